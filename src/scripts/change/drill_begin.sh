# Causes a drill's fault in a systemd unit. When the unit ends, for any reason, the host repairs the fault.
# Its name is fixed, so a second drill on the same host is refused.
#
# Arguments:  stop|freeze SECONDS UNIT UNIT_TO_START..., or cut-off SECONDS
# Output:     none
# Exit codes: that of systemd-run, or of nft if it does not work

. lib/base.sh

fault=$1 seconds=$2 unit=${3:-}
case $fault in
    stop)
        shift 3
        breaks="systemctl stop $unit" repairs="systemctl start $*"
        ;;
    freeze)
        shift 3
        breaks="systemctl kill --signal=SIGSTOP $unit" repairs="systemctl kill --signal=SIGCONT $unit; systemctl start $*"
        ;;
    cut-off)
        nft list tables > /dev/null || exit
        # Packets are dropped before anything else sees them, and ARP too; otherwise the host would still
        # answer for the VIP. It begins a second later, so that this command can still return.
        breaks="sleep 1; nft \"add table inet rmqtop_drill; \
            add chain inet rmqtop_drill in { type filter hook input priority -500; policy drop; }; \
            add chain inet rmqtop_drill out { type filter hook output priority -500; policy drop; }; \
            add rule inet rmqtop_drill in iif lo accept; add rule inet rmqtop_drill out oif lo accept; \
            add table arp rmqtop_drill; \
            add chain arp rmqtop_drill in { type filter hook input priority 0; policy drop; }; \
            add chain arp rmqtop_drill out { type filter hook output priority 0; policy drop; }\""
        repairs='nft delete table inet rmqtop_drill; nft delete table arp rmqtop_drill'
        ;;
esac
exec systemd-run --quiet --collect --unit=rmqtop-drill --property=ExecStopPost="/bin/sh -c '$repairs'" \
    /bin/sh -c "$breaks && exec sleep $seconds"
