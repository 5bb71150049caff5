# Resets a service's start counter and starts it.
#
# Arguments:  UNIT
# Output:     none
# Exit codes: that of systemctl

systemctl reset-failed "$1"; exec systemctl start "$1"
