# Reloads a HAProxy that was started by hand, with its own program, arguments, variables and folder. The new
# process takes over the ports, and the old one serves its clients until they leave (`-sf`).
#
# Arguments:  UNIT, which does not run it
# Output:     HAProxy's alerts, on standard error
# Exit codes: 0; 70 if it refused, or HAProxy did, and the old process still serves

. lib/base.sh
. lib/unit.sh
. lib/refuse.sh

old=$(started_by_hand haproxy "$1") || refuse 'no HAProxy runs outside its service'
program=$(program_of haproxy "$1")
read -r _ _ _ parent _ session _ < "$old/stat"
# A master reloads its workers itself.
if [ "$(cat "/proc/$parent/comm")" = haproxy ]; then
    kill -USR2 "$parent"
    exit
fi
[ "$parent" = 1 ] || [ "$session" = "${old#/proc/}" ] ||
    refuse 'HAProxy runs in the foreground of another program, which would start it a second time'
folder=$(start_folder "$old")
[ ! -d "$folder" ] || cd "$folder" || exit 70

set --
while IFS= read -r word; do set -- "$@" "$word"; done << END
$(
    tr '\0' '\n' < "$old/environ" | grep '^[A-Za-z_][A-Za-z0-9_]*='
    echo --
    # With `nbproc`, several processes have these arguments.
    printf '%s\n' "$program" -sf
    for process in $(processes_of haproxy); do
        [ "$(cksum < "$process/cmdline")" != "$(cksum < "$old/cmdline")" ] || echo "${process#/proc/}"
    done
    echo -D
    tr '\0' '\n' < "$old/cmdline" | awk 'NR == 1 || /^-D$/ || pids && /^[0-9]+$/ { next } !(pids = /^-s[ft]$/)'
)
END
# Variables may hold secrets, so they are not arguments of `env`.
while [ "$1" != -- ]; do
    export "${1?}"
    shift
done
shift
# The new process belongs where the old one is, and must not end with this login.
sed -n 's/^0:://p; s/^[0-9]*:name=systemd:/\/systemd/p' "$old/cgroup" | while read -r group; do
    echo $$ > "/sys/fs/cgroup$group/cgroup.procs"
done 2> /dev/null
# A pipe would stay open if the daemon kept it.
said=$(mktemp) || exit 70
trap 'rm -f "$said"' EXIT
"$@" < /dev/null > "$said" 2>&1 || refuse "$(grep -F '[ALERT]' "$said" | grep -viE 'pass|secret|token|auth' | head -n 4)"
