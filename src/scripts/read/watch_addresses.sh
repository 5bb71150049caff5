# Streams changes of the host's addresses until its input ends.
#
# Arguments:  none
# Output:     the lines of `ip -o monitor address`
# Exit codes: not used

. lib/base.sh

ip -o monitor address &
. lib/until_hangup.sh
