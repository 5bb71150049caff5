# Reports why the programs of a host that do not run have failed, or would fail.
#
# Arguments:  NODE BROKER_UNIT SALT HAPROXY_UNIT KEEPALIVED_UNIT
# Output:     that of lib/start_obstacles.sh; `end` proves that it is complete
# Exit codes: 0; 77 for anyone but root

. lib/start_obstacles.sh

is_down() { [ "$(property "$1" ActiveState)" != active ] && [ "$(property "$1" LoadState)" != not-found ]; }
if [ -n "$1" ] && is_down "${box_broker:-$2}"; then inspect_broker; fi
if is_down "${box_haproxy:-$4}"; then inspect_front haproxy "${box_haproxy:-$4}"; fi
if is_down "${box_keepalived:-$5}"; then inspect_front keepalived "${box_keepalived:-$5}"; fi
echo end
