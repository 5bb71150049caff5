# Runs the operator's install command, or without one starts the broker. A package may start it too. After a
# failure the service is stopped, because systemd would try again forever.
#
# Arguments:  NODE BROKER_UNIT [COMMAND MARKER]
# Output:     the end of the command's output; after a failure, what the broker said about its start
# Exit codes: 0 (and then MARKER exists), or that of the command

. lib/broker_env.sh

began=$(date +%s)
logged=$(wc -c 2> /dev/null < "$log" || echo 0)
said=$(mktemp)
sh -c "${3:-systemctl reset-failed $service 2> /dev/null; systemctl start $service}" > "$said" 2>&1 < /dev/null
code=$?
tail -n 40 "$said"
rm -f "$said"
if [ "$code" = 0 ]; then
    [ -z "${4:-}" ] || touch -- "$4"
    exit
fi
systemctl stop "$service"
errors() { sed -nE '/BOOT FAILED|\[(error|critical)\]|[Ee]rror/,$p' | grep -viE 'cookie|\[(info|notice|debug)\]' | head -n 120 | grep .; }
tail -c "+$((logged + 1))" "$log" 2> /dev/null | errors || {
    find "$logs" -maxdepth 1 \( -name "$service*.log" -o -name 'startup_*' \) -newermt "@$began" -exec tail -qn 60 {} +
    journalctl --unit="$service" --since="@$began" --output=cat --no-pager
} 2> /dev/null | errors
exit "$code"
