# Prints what the broker's log says about its latest start, or else what its service printed: a start that
# fails early fails before there is a log.
#
# Arguments:  NODE BROKER_UNIT
# Output:     `log=TEXT` for each line
# Exit codes: 0; 77 for anyone but root

. lib/start_log.sh

start_log | grep . && exit 0
# A first attempt that is under way has not failed, so what the service printed is about an older one.
[ "$(property "$service" ActiveState) $(property "$service" NRestarts)" != 'activating 0' ] || exit 0
{
    for said in "$service.log" "$service.error.log" startup_log startup_err; do
        if open_broker_file "$logs/$said"; then tail -n 60 "$opened"; fi
    done
    journalctl --unit="$service" --output=cat --lines=60 --no-pager
} 2>/dev/null | without_secrets . | grep -E 'BOOT FAILED|inconsistent_cluster|protocol negotiation failed|[Ii]nvalid challenge|enospc|[Nn]o space left|duplicate_node_name|already running on|eaddrinuse|[Ee]rror' |
    tail -n 4 | sed 's/^/log=/'
exit 0
