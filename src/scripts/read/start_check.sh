# Reports what would keep the host's broker from starting, even if it runs now.
#
# Arguments:  NODE BROKER_UNIT
# Output:     that of lib/start_obstacles.sh; `end` proves that it is complete
# Exit codes: 0; 77 for anyone but root

. lib/start_obstacles.sh

inspect_broker
echo end
