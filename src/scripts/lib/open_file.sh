# `open_file PATH [ACCOUNTS]` opens a regular file as `$opened`, and sets `$real` to its path behind any link.
# It fails unless those who chose the file could read it themselves: the ACCOUNTS that named it, and the
# `$linkers` who can change a path with a link in it. A container's file must be in that container. It judges
# the open file, so swapping the path meanwhile gains nothing.
#
# Arguments:  none
# Output:     none
# Exit codes: does not exit

. lib/account.sh

opened=/proc/self/fd/7
open_file() {
    linkers=
    [ -f "$1" ] && [ -r "$1" ] && command exec 7< "$1" && [ -f "$opened" ] || return 1
    real=$(readlink "$opened")
    [ "$me" = 0 ] && [ -z "${BOX_FACTS:-}" ] || return 0
    case $1 in "${box_root:-${root:-//none}}"/*)
        grep -q "^$(awk '$1 == "mnt_id:" { print $2 }' /proc/self/fdinfo/7) " "${1%%/root/*}/mountinfo"
        return
        ;;
    esac
    [ "$real" = "$1" ] || linkers=$(writers_of "$1")
    # On Ubuntu syslog can write to /var/log, where the broker's folder may be a link to another disk.
    case ${linkers:+$1} in /var/log/*/*.log)
        [ "${real##*/}" != "${1##*/}" ] || linkers=$(echo "$linkers" | grep -vxF "$(uid_of syslog)")
        ;;
    esac
    is_readable_by "$linkers ${2:-}"
}
is_readable_by() {
    for reader in $1; do
        [ "$reader" != 0 ] || continue
        as_account "$reader" test -r "$real" < /dev/null || return 1
        # One who can change that path could have shown another file just now.
        is_roots "${real%/*}/" || stat -L -c '%u %g %A' "$opened" | awk -v uid="$reader" -v groups=" $(id -G "$reader" 2> /dev/null) " '
            { exit !($1 == uid || $3 ~ /r..$/ || $3 ~ /^....r/ && index(groups, " " $2 " ")) }' || return 1
    done
}
text_of() { for one; do if open_file "$one"; then cat "$opened"; echo; fi; done; }
