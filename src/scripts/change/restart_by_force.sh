# Kills a service and starts it.
#
# Arguments:  UNIT
# Output:     none
# Exit codes: that of systemctl

systemctl kill --signal=SIGKILL "$1"; exec systemctl restart "$1"
