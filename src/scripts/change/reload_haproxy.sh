# Reloads a HAProxy that was started by hand, with its own program, arguments, variables and folder. The new
# process takes over the ports, and the old one serves its clients until they leave (`-sf`).
#
# One that has given up root needs root again, but could have rewritten its arguments and variables since. It
# keeps only options that name nothing but root's files, and the variables that those files use.
#
# Arguments:  UNIT, which does not run it
# Output:     HAProxy's alerts, on standard error
# Exit codes: 0; 70 if it refused, or HAProxy did, and the old process still serves

. lib/base.sh
. lib/runner.sh
. lib/refuse.sh

find_start haproxy "$1"
old=$process
[ -n "$old" ] || refuse 'no HAProxy runs outside its service'
find_runner haproxy "$1" || refuse "$objection"
# A master reloads its workers itself.
if pgrep -x -P "${old#/proc/}" haproxy > /dev/null; then
    as_account "$uid" sh -c 'kill -USR2 "$0"' "${old#/proc/}"
    exit
fi
read -r _ _ _ parent _ session _ < "$old/stat"
[ "$parent" = 1 ] || [ "$session" = "${old#/proc/}" ] ||
    refuse 'HAProxy runs in the foreground of another program, which would start it a second time'
# Without root, the new process could fail after it has told the old one to stop.
[ "$runner" = 0 ] || ! began_as_root "$old" ||
    refuse "root started HAProxy, but another user can change $program or its files, or they name another user now"
variables=$(tr '\0' '\n' < "$old/environ" | grep '^[A-Za-z_][A-Za-z0-9_]*=')
[ "$uid" = "$(read_uid "$old" && echo "$uid")" ] || refuse 'HAProxy has ended'
words=$(printf '%s\n' "$words" | awk 'NR == 1 || /^-D$/ || pids && /^[0-9]+$/ { next } !(pids = /^-s[ft]$/)')

need_plain_options() {
    while [ $# != 0 ]; do
        case ${2:-} in /*) path=$2 ;; *) path=$folder/${2:-}; is_roots "$folder" || path=/proc ;; esac
        case $1 in
            -q | -V | -d[ekprGRSV]) shift; continue ;;
            --) shift; [ $# = 0 ] || { path=$1; shift; set -- -f "$path" -- "$@"; }; continue ;;
            -f) printf '%s\n' "$entries" | grep -qxF -- "$path" ;;
            -[nNmL]) case ${2:-} in '' | -* | *[!A-Za-z0-9_.-]*) false ;; esac ;;
            -p) is_roots "$path" && grep -qx "${old#/proc/}" "$path" && ! grep -q '[^0-9]' "$path" ;;
            -x) is_roots "${path%/*}/" && [ -S "$path" ] && printf '%s\n' "$text" | grep -qF "socket $path " ;;
            *) false ;;
        esac || refuse "root cannot verify the option $1 of a HAProxy that has given up root; start it with -W"
        shift 2
    done
}
# With `nbproc`, several processes have these arguments.
pids=$(for process in $(processes_of haproxy "$1"); do
    [ "$(cksum < "$process/cmdline")" != "$(cksum < "$old/cmdline")" ] || echo "${process#/proc/}"
done)
set --
while IFS= read -r word; do set -- "$@" "$word"; done << END
$words
END
if [ "$runner" != "$uid" ]; then
    text=$(printf '%s\n' "$files" | while IFS= read -r file; do text_of "$file"; done | grep -v '^[[:space:]]*#')
    need_plain_options "$@"
    variables=$(printf '%s\n' "$variables" | while IFS= read -r variable; do
        if printf '%s\n' "$text" | grep -qE "([$][{]?|(env|defined)[(])${variable%%=*}\b"; then printf '%s\n' "$variable"; fi
    done)
    odd=$(printf '%s\n' "$variables" | sed -n 's|=.*[/[:space:]].*||p' | head -n 1)
    [ -z "$odd" ] || refuse "root cannot verify the variable $odd of a HAProxy that has given up root; start it with -W"
fi
# The new process belongs where the old one is, and must not end with this login.
sed -n 's/^0:://p; s/^[0-9]*:name=systemd:/\/systemd/p' "$old/cgroup" | while read -r group; do
    echo $$ > "/sys/fs/cgroup$group/cgroup.procs"
done 2> /dev/null
# A pipe would stay open if the daemon kept it.
said=$(mktemp) || exit 70
trap 'rm -f "$said"' EXIT
# shellcheck disable=SC2086 # a list of numbers
launch "$program" -sf $pids -D "$@" > "$said" 2>&1 ||
    refuse "$(grep -F '[ALERT]' "$said" | grep -viE 'pass|secret|token|auth' | head -n 4)"
