# Runs the operator's install command, or without one starts the broker. A package may start it too. After a
# failure the service is stopped, because systemd would try again forever.
#
# Arguments:  NODE BROKER_UNIT [COMMAND MARKER]
# Output:     the end of the command's output; after a failure, what the broker said about its start
# Exit codes: 0 (and then MARKER exists), or that of the command

# shellcheck disable=SC2317 # not every shared function is called
. lib/broker_env.sh
. lib/broker_user.sh
. lib/write_file.sh
. lib/without_secrets.sh

began=$(date +%s)
logged=$(open_broker_file "$log" && wc -c < "$opened" || echo 0)
said=$(mktemp)
if [ -n "${RMQTOP_PATH:-}" ] && is_roots_installation; then PATH=$RMQTOP_PATH:$PATH; fi
sh -c "${3:-systemctl reset-failed $service 2> /dev/null; systemctl start $service}" > "$said" 2>&1 < /dev/null
code=$?
tail -n 40 "$said"
rm -f "$said"
if [ "$code" = 0 ]; then
    [ -z "${4:-}" ] || (enter_folder "$(dirname -- "$4")" && write_file "${4##*/}" touch new) || exit 1
    exit
fi
systemctl stop "$service"
errors() { sed -nE '/BOOT FAILED|\[(error|critical)\]|[Ee]rror/,$p' | grep -viE 'cookie|\[(info|notice|debug)\]' |
    without_secrets . | head -n 120 | grep .; }
{ open_broker_file "$log" && tail -c "+$((logged + 1))" "$opened"; } | errors || {
    find "$logs" -maxdepth 1 \( -name "$service*.log" -o -name 'startup_*' \) -newermt "@$began" |
        while read -r file; do ! open_broker_file "$file" || tail -n 60 "$opened"; done
    journalctl --unit="$service" --since="@$began" --output=cat --no-pager
} 2> /dev/null | errors
exit "$code"
