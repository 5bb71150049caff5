# Reports the units of the broker and of HAProxy, and what listens on the host.
#
# Arguments:  BROKER_UNIT HAPROXY_UNIT
# Output:     a block of systemd's `KEY=VALUE` lines for each unit; `uptime=SECONDS`; `sockets=known` and
#             `listens=ADDRESS` for each TCP socket, if they could be listed
# Exit codes: 0, or that of systemctl

. lib/base.sh
. lib/show_unit.sh

broker=$1 haproxy=$2
set -- --property=LoadState --property=ActiveState --property=SubState \
    --property=Result --property=NRestarts --property=ExecMainCode --property=ExecMainStatus \
    --property=ExecMainExitTimestampMonotonic --property=InactiveExitTimestampMonotonic \
    --property=StateChangeTimestampMonotonic --property=TimeoutStartUSec
if has_systemd; then
    systemctl show "$broker" "$haproxy" "$@"
else
    show_unit "$broker" "$@" && echo && show_unit "$haproxy" "$@"
fi || exit
echo
read -r uptime _ < /proc/uptime && echo "uptime=$uptime"
sockets=$(ss -Hltn 2>/dev/null) && echo sockets=known &&
    echo "$sockets" | while read -r _ _ _ local _; do echo "listens=$local"; done
exit 0
