# `property UNIT NAME` prints a property of a systemd unit. systemd 219 has no `--value`, and prints
# `EnvironmentFiles` without its last letter. `remember UNIT NAME,NAME…` asks for several at once, and `property`
# then answers from that.
#
# Arguments:  none
# Output:     none
# Exit codes: does not exit

remembered='' remembered_names=''
# shellcheck disable=SC2317 # not every script calls it
remember() {
    # On a host with containers, a function stands in for systemctl.
    [ "$(command -v systemctl)" != systemctl ] || return 0
    shown_properties=$(systemctl show --property="$2" "$1" 2> /dev/null) || return 0
    remembered="$remembered
of ${1%.service}
$shown_properties"
    remembered_names="$remembered_names ${1%.service},$2,"
}
property() (
    set -f
    for names in $remembered_names; do
        case $names in "${1%.service},$2,"* | "${1%.service},"*",$2,"*) ;; *) continue ;; esac
        IFS='
' section=
        for line in $remembered; do
            case $line in
                'of '*) section=${line#of } ;;
                "${2%s}="* | "${2%s}s="*) [ "$section" != "${1%.service}" ] || printf '%s\n' "${line#*=}" ;;
            esac
        done
        exit 0
    done
    systemctl show --property="$2" "$1" 2> /dev/null | sed "s/^${2%s}s*=//"
)
