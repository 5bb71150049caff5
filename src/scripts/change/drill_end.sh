# Ends a drill's fault. Its unit may have ended by itself.
#
# Arguments:  none
# Output:     none
# Exit codes: 0

systemctl stop rmqtop-drill 2> /dev/null; exit 0
