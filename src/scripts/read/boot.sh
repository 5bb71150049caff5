# Reports what the host's broker applies at every start: the limits of its configuration, and the definitions that it
# imports. Those hold passwords or their hashes, so no probe has this script.
#
# Arguments:  NODE BROKER_UNIT
# Output:     `set KEY VALUE` for each setting, with the keys of rabbitmq.conf; `memory KIB`; `enables PLUGIN`; for each source of
#             definitions `import PATH` or `remote`, and then `file PATH` with `content BASE64`, `unreadable` or `large`
#             for each of its files; `stored BASE64` for the hash of the last import. If the files have changed since the
#             Erlang VM started: `moves PATH` for another data directory; `drops PLUGIN...`; `changes KEY OLD NEW`
#             and `resets KEY OLD NEW`, or `uncompared`; then `vm` and the same again for a start in that VM, or
#             `unasked`. `end` proves that it is complete
# Exit codes: 0; 77 if a file of the configuration cannot be read

. lib/broker_files.sh
. lib/broker_tool.sh
. lib/own_vm.sh

# The bytes of definitions that one report sends.
ROOM=20000000
room=$ROOM
keys='(management\.)?load_definitions|definitions\.(import_backend|local\.path|skip_if_unchanged|hashing\.algorithm)'
keys="$keys|(vm_memory_high_watermark|disk_free_limit)\.(absolute|relative)|total_memory_available_override_value"
keys="$keys|cluster_name|cluster_formation\.target_cluster_size_hint"
must_open() {
    open_broker_file "$1" && return
    echo "cannot read $1" >&2
    exit 77
}
of_conf() ( # file depth
    [ -f "$1" ] && [ "$2" -lt 5 ] || exit 0
    must_open "$1"
    found=$(tr -d '\r' < "$opened" | sed -n -E "s/^[[:space:]]*($keys)[[:space:]]*=[[:space:]]*/\1 /p; s/^[[:space:]]*include[[:space:]]+/include /p" |
        sed -E "s/^([^ ]* )'([^']*)'.*/\1\2/; t
            s/[[:space:]]*(#.*)?\$//")
    printf '%s\n' "$found" | while read -r key value; do
        [ -n "$key" ] || continue
        if [ "$key" != include ]; then printf '%s %s\n' "$key" "$value"; continue; fi
        case $value in /*) ;; *) value=${1%/*}/$value ;; esac
        for part in $value; do of_conf "$part" $(($2 + 1)) || exit; done
    done
)
of_terms() {
    [ -f "$1" ] || return 0
    must_open "$1"
    split_terms < "$opened"
}
# Prints `APPLICATION.NAME TERM` for each setting, and for each entry of `definitions`, without white space.
split_terms() {
    awk '{
        for (at = 1; at <= length($0); at++) {
            sign = substr($0, at, 1)
            if (is_quoted) {
                if (sign == "\\") sign = substr($0, ++at, 1)
                else if (sign == "\"") is_quoted = 0
            } else if (sign == "%") break
            else if (sign ~ /[ \t\r\047]/) continue
            else if (sign == "\"") is_quoted = 1
            else if (sign == "{" || sign == "[") { depth++; name[depth] = ""; value[depth] = ""; is_named[depth] = 0; opens = 1 }
            else if (sign == "}" || sign == "]") {
                if (depth == 4 && name[4] != "definitions") print name[2] "." name[4] " " value[4]
                if (depth == 6 && name[4] == "definitions") print name[2] ".definitions." name[6] " " value[6]
                depth--
            } else if (sign == "," && !is_named[depth]) { is_named[depth] = 1; opens = 1 }
            else if (!is_named[depth]) name[depth] = name[depth] sign
            for (level = 4; level <= depth - opens && level <= 6; level++)
                if (is_named[level] && length(value[level]) < 5000) value[level] = value[level] sign
            opens = 0
        }
    }'
}
of_arguments() {
    { property "$service" Environment; for file in $variable_files; do text_of "$file"; done; echo "$env_conf"; } |
        grep -v '^[[:space:]]*#' | tr -d "\\\\\"'" | grep -oE -- '-rabbit[a-z_]* +[a-z_]+ +[^ ]+' | awk '{ print substr($1, 2) "." $2, $3 }'
}
# A limit in Erlang terms replaces both of its keys in rabbitmq.conf.
as_conf() {
    tr -d '"' | sed -E -n 's/ <<(.*)>>$/ \1/
        s/^rabbitmq_management\.load_definitions /rabbit.management.load_definitions /
        s/^rabbit\.definitions\.local_path /rabbit.definitions.local.path /
        s/^rabbit\.definitions\.hashing_algorithm /rabbit.definitions.hashing.algorithm /
        s/^rabbit\.(vm_memory_high_watermark|disk_free_limit) [{](mem_)?(absolute|relative),(.*)[}]$/rabbit.\1.\3 \4/
        s/^rabbit\.vm_memory_high_watermark /rabbit.vm_memory_high_watermark.relative /
        s/^rabbit\.disk_free_limit /rabbit.disk_free_limit.absolute /
        s/^rabbit\.//p' | grep -E "^($keys) " | awk '$1 ~ /\.relative$/ { key = $1; sub(/relative$/, "absolute", key); print key } 1'
}
conf=$(for file in "$new" "$others"/*.conf; do of_conf "$file" 0 || exit; done) || exit
if [ -f "$old" ]; then terms=$(of_terms "$old") || exit; else terms=$(of_terms "$advanced") || exit; fi
settings=$(printf '%s\n' "$conf"; { printf '%s\n' "$terms"; of_arguments; } | as_conf)
setting() { printf '%s\n' "$settings" | sed -n "s/^$1 //p" | tail -n 1; }
send() {
    printf 'file %s\n' "$1"
    if ! open_broker_file "$1"; then echo unreadable; return; fi
    room=$((room - $(stat -L -c %s "$opened")))
    if [ "$room" -lt 0 ]; then echo large; return; fi
    printf 'content '
    base64 -w 0 "$opened" || exit
    echo
}
import() {
    case $1 in '' | none) return ;; /*) ;; *) set -- "$prefix/var/lib/rabbitmq/$1" ;; esac
    printf 'import %s\n' "$1"
    if [ ! -d "$1" ]; then send "$1"; return; fi
    for file in "$1"/.[!.]* "$1"/*; do [ ! -e "$file" ] || send "$file"; done
}
node=$1
report() {
    printf '%s\n' "$settings" | sed -n 's/^./set &/p'
    sed -n 's/^MemTotal: *\([0-9]*\).*/memory \1/p' /proc/meminfo
    plugins=$(set_to ENABLED_PLUGINS_FILE)
    text_of "${plugins:-$etc/enabled_plugins}" | sed 's/%.*//' | grep -oE '[a-z][a-z0-9_]*' | sed 's/^/enables /'
    case $settings in *definitions*) ;; *) return ;; esac
    import "$(setting 'management\.load_definitions')"
    import "$(setting load_definitions)"
    case $(setting 'definitions\.import_backend') in
        '' | *local*) import "$(setting 'definitions\.local\.path')" ;;
        *) echo remote ;;
    esac
    [ "$(setting 'definitions\.skip_if_unchanged')" = true ] || return 0
    broker_tool rabbitmqctl "$node" 10 eval 'base64:encode(rabbit_definitions_hashing:stored_global_hash()).' 2> /dev/null |
        sed -n 's|^<<"\([A-Za-z0-9+/=]*\)">>$|stored \1|p'
}
# Asking the VM takes a second, which is spent only if a setting may have left the files.
may_remember() {
    if [ -n "${BOX_FACTS:-}" ]; then
        case $BOX_FACTS in *ActiveState=active*) return 0 ;; *) return 1 ;; esac
    fi
    case $(property "$service" MainPID) in '' | 0) return 1 ;; esac
    began=$(date -d "$(property "$service" ExecMainStartTimestamp)" +%s 2> /dev/null) || return 0
    # shellcheck disable=SC2046,SC2086 # lists of paths
    [ -n "$(find -L "$etc" "$others" "${new:-$old}" "$advanced" $variable_files $(property "$service" DropInPaths) \
        -newerct "@$began" 2> /dev/null | head -n 1)" ]
}
# The files of a container are out of reach of an Erlang VM on its host.
pending() {
    [ -z "${BOX_FACTS:-}" ] || return 0
    if ! state=$(broker_tool rabbitmqctl "$node" 10 eval '
. lib/running_state.erl
' 2> /dev/null); then
        echo uncompared
        return
    fi
    printf '%s\n' "$state" | grep '^drops '
    name=$(set_to NODENAME)
    case $name in '') name=$node ;; *@*) ;; *) name=$name@${node#*@} ;; esac
    data=$(set_to MNESIA_DIR)
    data=${data:-$(data_base)/$name}
    in_use=$(printf '%s\n' "$state" | sed -n 's/^data //p')
    case $data in *[\$\`]*) ;; *) [ "$(readlink -m "$data")" = "$(readlink -m "$in_use")" ] || echo "moves $data" ;; esac
    set --
    for file in "$new" "$others"/*.conf; do [ ! -f "$file" ] || set -- "$@" "$file"; done
    [ -f "$old" ] && terms_file=$old || terms_file=$advanced
    compared=$(in_own_vm "$(broker_account)" '
. lib/pending_settings.erl
' "$(plugin_folders)" "$(printf '%s\n' "$state" | sed -n 's/^running //p')" "$terms_file" "$@")
    case $compared in *compared) printf '%s\n' "$compared" | grep -E '^(changes|resets) ' ;; *) echo uncompared ;; esac
}
report
if may_remember; then
    changes=$(pending)
    printf '%s\n' "$changes" | grep .
    # `start_app` reads the files again, but forgets nothing.
    if terms=$(broker_tool rabbitmqctl "$node" 10 eval '[{App, [{Key, Value} || {Key, Value} <- application:get_all_env(App),
        lists:member(Key, [load_definitions, definitions, vm_memory_high_watermark, disk_free_limit,
        total_memory_available_override_value])]} || App <- [rabbit, rabbitmq_management]].' 2> /dev/null); then
        replaced=$(printf '%s\n' "$settings" | sed -n 's/^\([a-z_][a-z_]*\).*/\1/p' | tr '\n' '|')
        settings=$(printf '%s\n' "$terms" | split_terms | as_conf | grep -vE "^(${replaced}none)([. ]|\$)"; printf '%s\n' "$settings")
        room=$ROOM
        echo vm
        report
        printf '%s\n' "$changes" | grep -v '^resets ' | grep .
    else
        echo unasked
    fi
fi
echo end
