# Ends the command that was last started in the background as soon as the script's input ends. OpenSSH keeps a
# command without a terminal running after a lost connection (openssh crate, issue 87).
#
# Arguments:  none
# Output:     none
# Exit codes: does not exit

exec > /dev/null 2>&1
cat
kill $!
