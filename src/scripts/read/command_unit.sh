# Reports the transient unit in which a change runs.
#
# Arguments:  UNIT, without `.service`
# Output:     systemd's `KEY=VALUE` lines; `Printed=yes` if its command was started; `Booted=yes` if the host
#             may have lost track of it; an empty line; the command's output
# Exit codes: 0; 127 without systemd or systemd-run; or that of systemctl

[ -d /run/systemd/system ] && command -v systemd-run >/dev/null || exit 127
systemctl show "$1.service" --property=LoadState --property=ActiveState \
    --property=ExecMainCode --property=ExecMainStatus || exit
[ ! -e "/run/rmqtop/$1.out" ] || echo Printed=yes
[ ! -e /run/rmqtop/first ] || echo Booted=yes
echo
if [ -r "/run/rmqtop/$1.out" ]; then head -c 65536 "/run/rmqtop/$1.out"; fi
