# Says who besides root can change a path, and runs commands as such an account. Accounts are numbers, and
# `any` stands for every user. A script that runs as the login may set `$as` to its way of becoming root.
#
# Arguments:  none
# Output:     none
# Exit codes: does not exit

as='' me=$(id -u)
# Lists each folder, link and file on the way to the path $1.
path_parts() (
    rest=$1/ at='' links=0
    case $1 in /*) set -- / ;; *) echo any; exit ;; esac
    while [ -n "$rest" ]; do
        part=${rest%%/*} rest=${rest#*/}
        case $part in '' | .) continue ;; ..) at=${at%/*}; continue ;; esac
        if [ "$at/$part" = /proc ] || [ "$links" -gt 16 ]; then echo any; exit; fi
        if $as test -L "$at/$part"; then
            set -- "$@" "$at/$part"
            rest=$($as readlink -n "$at/$part"; echo /)$rest links=$((links + 1))
            case $rest in /*) at= ;; esac
        else
            $as test -e "$at/$part" || break
            at=$at/$part
            set -- "$@" "$at"
        fi
    done
    # A sticky folder protects only the entries that exist.
    if $as test -k "$at"; then echo any; fi
    $as ls -ldnq -- "$@" 2> /dev/null || echo any
)
# The accounts, other than root and ours, that can change one of these paths. A word may have one on each line.
writers_of() (
    set +e
    printf '%s\n' "$@" | while IFS= read -r one; do [ -z "$one" ] || path_parts "$one"; done |
        while read -r mode _ owner group _; do
            echo "${owner:-any}"
            case $mode in
                l* | d????????[tT]*) ;;
                ????????w* | ?????w????+) echo any ;;
                ?????w*) [ "$group" = 0 ] || members_of "$group" ;;
            esac
        done | awk -v me="$me" '$0 != 0 && $0 != me && !seen[$0]++'
)
members_of() {
    # A directory service need not list the members of its groups.
    grep -q "^[^:]*:[^:]*:$1:" /etc/group || echo any
    awk -F : -v group="$1" '$4 == group { print $3 }' /etc/passwd
    for member in $(getent group "$1" | cut -d : -f 4 | tr , ' '); do uid_of "$member"; done
}
uid_of() { case $1 in '') return 1 ;; *[!0-9]*) id -u -- "$1" 2> /dev/null ;; *) echo "$1" ;; esac; }
is_roots() { [ -z "$(writers_of "$@")" ]; }
# `as_account ACCOUNT COMMAND...`. Unlike runuser, chroot needs no name for the account, and logs no session.
as_account() (
    who=$1
    shift
    [ "$who" != any ] || who=65534
    if [ "$who" != 0 ] && { [ "$me" = 0 ] || [ -n "$as" ]; }; then
        groups=$(id -G "$who" 2> /dev/null | tr ' ' , | grep .) || groups=65534
        set -- chroot --userspec="$who:${groups%%,*}" --groups="$groups" / env -i LC_ALL=C PATH="$PATH" "$@"
    fi
    $as "$@" 7<&-
)
