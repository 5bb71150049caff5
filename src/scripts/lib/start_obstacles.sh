# `inspect_broker` and `inspect_front PROGRAM UNIT` report how a program last failed, and what on its host would
# stop it now. The broker's files are judged by its own account; those of a container are out of its reach.
#
# Arguments:  those of the script: NODE BROKER_UNIT
# Output:     `of PROGRAM`; `failed start|run RESULT`, `said TEXT` for each error, and `changed` if one of the files
#             has changed since; then `NAME VALUE...` for each fact
# Exit codes: 77 for anyone but root, who could not read the journal

. lib/broker_files.sh
. lib/broker_errors.sh
. lib/front_errors.sh
. lib/cookie_file.sh
. lib/unit.sh

if [ "$me" != 0 ]; then
    echo "only root may read the logs of a start" >&2
    exit 77
fi
node=$1
# `report PROGRAM UNIT FILE...`, with the errors of the failure in `$errors`.
report() {
    echo "of $1"
    unit=$2
    shift 2
    [ "$(property "$unit" LoadState)" != masked ] || echo masked
    [ -n "$failure" ] || return 0
    echo "failed $failure $result"
    printf '%s\n' "$errors" | sed -n 's/^./said &/p'
    named=$(printf '%s\n' "$errors" | grep -oE '/[a-z]+/[A-Za-z0-9_@%+./-]+' | grep -v '^/var/log/' | sort -u | head -n 20)
    # shellcheck disable=SC2046,SC2086 # lists of paths
    if changed_after "$began" "$@" $(property "$unit" FragmentPath) $(property "$unit" DropInPaths) $(variable_files "$unit") ||
        changed_after "$ended" $named; then
        echo changed
    fi
    echo "descriptors $(property "$unit" LimitNOFILE)"
    sockets=$(ss -Hltnp 2> /dev/null) || return 0
    echo sockets
    printf '%s\n' "$sockets" | grep -v "pid=$(property "$unit" MainPID)," |
        sed -n 's/^[^ ]* *[0-9]* *[0-9]* *[^ ]*:\([0-9][0-9]*\) .*users:(("\([^"]*\)",pid=\([0-9]*\).*/listens \1 \3 \2/p' | head -n 200
}
inspect_front() (
    last_failure "$2"
    [ "$1" = haproxy ] || printed=$(printf '%s\n' "$printed" | grep -iE 'exist|error|unable|fail|cannot|denied')
    errors=$(printf '%s\n' "$printed" | front_errors "$1"; printf '%s\n' "$printed" | grep -E 'Failed at step|^Dependency failed')
    find_start "$1" "$2"
    # shellcheck disable=SC2086 # a list of paths
    report "$1" "$2" $files "/etc/$1"/*
    [ "$(cat /proc/sys/net/ipv4/ip_nonlocal_bind 2> /dev/null)" != 1 ] || echo nonlocal
)
# The first enabled plugin with a module that the error of the boot names. An archive has its names in plain text.
blame_plugin() { # errors
    boot_error=$(printf '%s\n' "$1" | grep 'during startup') || return 0
    for plugin in $(text_of "$plugins" | sed 's/%.*//' | grep -oE '[a-z][a-z0-9_]*' | head -n 60); do
        modules=$(printf '%s\n' "$folders" | tr : '\n' | while IFS= read -r folder; do
            printf '%s\n' "$folder/$plugin"/ebin/*.beam "$folder/$plugin"-*/ebin/*.beam
            for archive in "$folder/$plugin"-*.ez; do
                if open_file "$archive"; then head -c 50000000 "$opened" | grep -aoE '/ebin/[a-z0-9_]+\.beam'; fi
            done
        done 2> /dev/null | sed -n 's|.*/\([a-z0-9_]*_[a-z0-9_]*\)\.beam$|\1|p')
        if [ -n "$modules" ] && printf '%s\n' "$boot_error" | grep -qwF -e "$modules"; then
            echo "blames $plugin"
            return
        fi
    done
}
inspect_name() {
    found=$(timeout 2 getent hosts "${node#*@}") || return 0
    echo resolves
    addresses=$(ip -o address show 2> /dev/null) || return 0
    for address in $(printf '%s\n' "$found" | cut -d ' ' -f 1); do
        case $address in 127.*) return ;; esac
        case $addresses in *" $address/"* | *" $address "*) return ;; esac
    done
    echo "elsewhere $address"
}
inspect_broker() (
    last_failure "${box_broker:-$service}"
    errors=$([ -z "$failure" ] || broker_errors)
    plugins=$(set_to ENABLED_PLUGINS_FILE)
    plugins=${plugins:-$etc/enabled_plugins}
    set --
    for file in "$new" "$others"/*.conf; do [ ! -f "$file" ] || set -- "$@" "$file"; done
    definitions=$(for key in load_definitions 'definitions\.local\.path' 'management\.load_definitions'; do configured "$key"; done | head -n 1)
    [ -d "$broker_root/plugins" ] || broker_root=$(readlink -f /usr/lib/rabbitmq/bin/rabbitmq-server | sed 's|/sbin/[^/]*$||')
    folders=$(set_to PLUGINS_DIR)
    folders=${folders:-$prefix/usr/lib/rabbitmq/plugins:$broker_root/plugins}
    installed=$(printf '%s\n' "$folders" | tr : '\n' | while IFS= read -r folder; do [ ! -d "$folder" ] || echo "$folder"; done)
    # shellcheck disable=SC2086 # a list of paths
    report broker "$service" "$@" "$advanced" "$old" "$plugins" "$etc/rabbitmq-env.conf" /etc/hosts ${definitions:+"$definitions"} $installed
    echo "plugins $plugins"
    [ -z "$definitions" ] || echo "definitions $definitions"
    [ -z "${box_broker:-}" ] || exit 0
    blame_plugin "$errors"
    line=$(text_of "$etc/rabbitmq-env.conf" | sh -n 2>&1 | sed -n '1s/^[^0-9]*\([0-9][0-9]*\):.*/\1/p')
    [ -z "$line" ] || printf 'refused shell\t%s\t%s\n' "$etc/rabbitmq-env.conf" "$line"
    data=$(set_to MNESIA_DIR)
    data=${data:-$(data_base)/$node}
    echo "data $data"
    for folder in "$data" "$logs"; do
        [ -d "$folder" ] || folder=${folder%/*}
        ! space=$(stat -f -L -c '%a %S %d %c' -- "$folder" 2> /dev/null) || echo "space $space $folder"
    done
    findmnt -n -o OPTIONS,TARGET -T "$data" 2> /dev/null | tail -n 1 |
        sed -n -E 's/^(ro(,[^ ]*)?|[^ ]*,emergency_ro[^ ]*) +/readonly /p'
    inspect_name
    account=$(broker_account) || exit 0
    echo "account $(id -un "$account" 2> /dev/null || echo "$account")"
    for name in SupplementaryGroups BindPaths BindReadOnlyPaths; do property "$service" "$name"; done | grep -q . && echo privileged
    if [ -f "$cookie" ] && ! sets_cookie; then
        as_account "$account" test -r "$cookie" && is_read=1 || is_read=0
        echo "cookie $is_read $(stat -L -c '%a %s' "$cookie") $cookie"
    fi
    {
        as_account "$account" find -H "${data%/*}" "$logs" ${log:+"$log"} -maxdepth 0 ! -writable -printf 'unwritable %u %p\0'
        as_account "$account" timeout 4 find -H "$data" "$data-feature_flags" "$data.pid" -xdev ! -type l \
            \( ! -writable -o ! -readable \) -printf 'unwritable %u %p\0' -prune
    } 2> /dev/null | tr '\n\0' '?\n' | head -n 40
    search=$(variables_of "$service" | sed -n 's/^PATH=//p' | tail -n 1)
    as_account "$account" env HOME="${cookie%/*}" PATH="${RMQTOP_PATH:-${search:-$PATH}}:$PATH" ERL_CRASH_DUMP_SECONDS=0 \
        timeout 12 erl +S 1 +sbwt none -noinput -boot no_dot_erlang -eval '
. lib/broker_check.erl
' -extra "$folders" "$plugins" "$advanced" "$old" "$@" 2> /dev/null < /dev/null |
        grep -E '^(refused |checked$)' | tail -n 20
)
