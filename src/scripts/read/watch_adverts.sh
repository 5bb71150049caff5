# Streams VRRP adverts until its input ends. Without `-v`, tcpdump does not print their password.
#
# Arguments:  none
# Output:     tcpdump's lines
# Exit codes: 69 without tcpdump

. lib/base.sh

command -v tcpdump > /dev/null || exit 69
tcpdump --immediate-mode -lnt -i any proto 112 2> /dev/null &
. lib/until_hangup.sh
