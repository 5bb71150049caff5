# Captures VRRP adverts for two seconds. Without `-v`, tcpdump does not print their password. It sees packets
# before the host's firewall does, and `-p` keeps the interfaces as they are.
#
# Arguments:  none
# Output:     tcpdump's lines; `end` proves that it is complete
# Exit codes: 0; 1 if tcpdump failed; 69 without it

. lib/base.sh

command -v tcpdump > /dev/null || { echo 'tcpdump is not installed' >&2; exit 69; }
timeout 2 tcpdump --immediate-mode -lnpt -c 200 -i any proto 112
case $? in 0 | 124) echo end ;; *) exit 1 ;; esac
