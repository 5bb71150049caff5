# Names the nodes that run on the host. epmd knows only the part before the `@`, but every node keeps a file
# open in a folder that has its whole name.
#
# Arguments:  NODE BROKER_UNIT
# Output:     a name on each line; `end` proves that it is complete
# Exit codes: 0

. lib/base.sh
. lib/process.sh

{
    processes_of beam.smp "${2:-}"
    [ -z "${box_broker:-}" ] || processes_in "$box_broker" beam.smp
} | while read -r process; do
    find "$process/fd" -lname '*/quorum/*/names.dets' -exec readlink {} + 2> /dev/null
done | sed 's|/names.dets$||; s|.*/||'
echo end
