# Decides which processes may stand for a service. Anybody can give a process any name, arguments and variables.
#
# `stands_for PROCESS PROGRAM [UNIT]` accepts one of root or of the service's own account. It sets `$uid`,
# `$program`, and `$account`, who chose how it was started. `processes_of PROGRAM [UNIT]` prints the folders in
# /proc of all that it accepts.
#
# Arguments:  none
# Output:     none
# Exit codes: does not exit

. lib/account.sh
. lib/process_unit.sh
. lib/haproxy_sections.sh

stands_for() {
    { read -r comm < "$1/comm"; } 2> /dev/null && [ "$comm" = "$2" ] && read_uid "$1" || return 1
    # Those of Neutron, of containers and of guests are not the host's own.
    ! grep -qs -e /neutron/ -e '^NSpid:.*[0-9][[:space:]][[:space:]]*[0-9]' "$1/cmdline" "$1/status" || return 1
    account=$uid words=
    if program=$($as readlink "$1/exe" 2> /dev/null); then
        program=${program% (deleted)}
        # Through a link, a user can give any name to a setuid program, which then runs as root.
        case ${program##*/} in *"$2"*) ;; *) return 1 ;; esac
        $as test ! -u "$1/exe" || return 1
    elif [ -z "${BOX_FACTS:-}" ] && { [ "$me" = 0 ] || [ -n "$as" ]; }; then
        return 1
    fi
    [ "$uid" != 0 ] || return 0
    if [ "$2" = haproxy ] && { [ -z "$program" ] || { began_as_root "$1" && is_roots "$program"; }; }; then
        read_arguments "$1" "$2"
        if [ -n "$program" ] && is_roots "$entries" "$files" && files_name_uid; then account=0; fi
        [ "$account" -ge 1000 ] && [ "$account" != 65534 ] || return 0
    fi
    is_service_account "$uid" "$2" "${3:-}" || has_own_unit "$1" "$2" ||
        { [ -n "${BOX_FACTS:-}" ] && grep -qsw "^Uid:.$uid" /proc/1/status; }
}
processes_of() (
    set +f
    for process in /proc/[0-9]*; do
        if stands_for "$process" "$1" "${2:-}"; then echo "$process"; fi
    done
)
read_uid() {
    while read -r key uid effective saved _; do
        [ "$key" != Uid: ] || { [ "$effective $saved" = "$uid $uid" ]; return; }
    done < "$1/status"
    return 1
} 2> /dev/null
is_service_account() {
    case $2 in beam.smp) set -- "$1" "${RMQTOP_USER:-rabbitmq}" "$3" ;; esac
    [ "$1" = "$(uid_of "$2")" ] || { [ -n "$3" ] && [ "$1" = "$(uid_of "$(property "$3" User)")" ]; }
}
# Whether root has installed a unit for it. systemd-run makes one for any command.
has_own_unit() (unit=$(unit_of "$1" "$2") && [ -n "$unit" ] && [ "$(property "$unit.service" Transient)" != yes ])
# HAProxy gives up root after its start. A process can forge this record (AT_UID), so it never decides alone.
began_as_root() {
    $as od -An -v -tuL "$1/auxv" 2> /dev/null |
        awk '$1 == 11 && $2 == 0 || $3 == 11 && $4 == 0 { found = 1 } END { exit !found }'
}
is_haproxy_file() {
    $as test -f "$1" &&
        $as awk -v sections="$sections" '$1 ~ sections { found = 1 } $1 ~ /^[^#]/ { text = 1 } END { exit text && !found }' "$1"
}
# Whether all `$files` are HAProxy's, and tell it to become `$uid`.
files_name_uid() {
    named=$(printf '%s\n' "$files" | while IFS= read -r one; do
        is_haproxy_file "$one" || exit
        $as awk '{ sub(/#.*/, ""); gsub(/["\047\r]/, "") } NF == 2 && $1 ~ /^(user|uid)$/ { print $2 }' "$one"
    done) || return 1
    for one in $named; do [ "$(uid_of "$one")" != "$uid" ] || return 0; done
    return 1
}
# Sets `$words` and `$folder` to what the process $1 was started with, and where. A daemon has left that folder.
read_arguments() {
    words=$(echo "$2"; tr '\0' '\n' < "$1/cmdline" | sed 1d)
    folder=$($as cat "$1/environ" | tr '\0' '\n' | sed -n 's|^PWD=/|/|p' | head -n 1 | grep . || $as readlink "$1/cwd")
    find_files
} 2> /dev/null
# Sets `$entries` to the configuration that `$words` name, and `$files` to the files in them.
# `$root` is where the host sees the files of a container.
find_files() {
    entries=$(printf '%s\n' "$words" | folder=$folder awk '
        function whole(path) { return (path ~ /^\// || folder == "" ? "" : folder "/") path }
        /haproxy$/ { is_haproxy = 1 }
        NR == 1 { folder = ENVIRON["folder"]; next }
        want == "-C" { folder = whole($0); want = ""; next }
        want || rest && NF { found[++count] = $0; want = ""; next }
        is_haproxy && /^--$/ { rest = 1; next }
        /^(-f|--use-file)$/ || is_haproxy && /^-C$/ { want = $0; next }
        sub(/^(-f|--use-file=)/, "") && $0 != "" { found[++count] = $0 }
        END { for (at = 1; at <= count; at++) print whole(found[at]) }')
    files=$(printf '%s\n' "$entries" | while IFS= read -r entry; do
        case $entry in /*) ;; *) printf '%s\n' "$entry"; continue ;; esac
        if [ -d "${root:-}$entry" ]; then
            find -H "${root:-}$entry" -maxdepth 1 -name '[!.]*.cfg' ! -name '*[[:cntrl:]]*' | sort | sed "s:^${root:-}::"
        else
            printf '%s\n' "$entry"
        fi
    done)
}
