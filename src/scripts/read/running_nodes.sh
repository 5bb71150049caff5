# Names the nodes that run on the host. epmd knows only the part before the `@`, but every node keeps a file
# open in a folder that has its whole name.
#
# Arguments:  none
# Output:     a name on each line; `end` proves that it is complete
# Exit codes: 0

. lib/base.sh

grep -lx beam.smp /proc/[0-9]*/comm 2> /dev/null | while read -r process; do
    find "${process%/comm}/fd" -lname '*/quorum/*/names.dets' -exec readlink {} + 2> /dev/null
done | sed 's|/names.dets$||; s|.*/||'
echo end
