# Removes the unit of a change once its result is fetched. Its emptied output file stays for a day, as proof
# that the command started.
#
# Arguments:  UNIT, without `.service`
# Output:     none
# Exit codes: 0, unless the file cannot be written

systemctl stop "$1.service" 2>/dev/null
systemctl reset-failed "$1.service" 2>/dev/null
: > "/run/rmqtop/$1.out"
