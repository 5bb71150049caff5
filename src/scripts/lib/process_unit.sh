# `unit_of PROCESS PROGRAM` tells a service from a program that was started by hand.
#
# Arguments:  none
# Output:     none
# Exit codes: does not exit

. lib/property.sh

# The unit of the process $1, if it is made for the program $2. What cron, rc.local, sshd or a check script
# starts is in their unit. Below a unit, its owner may name the groups.
unit_of() {
    unit=$(sed -n -e '/\/user@/d' -e 's#^[^/]*\(/[^/]*\.slice\)*/\([^/]*\)\.service$#\2#p' "$1/cgroup" 2> /dev/null | head -n 1)
    [ -n "$unit" ] || return 0
    word=$2
    [ "$2" != beam.smp ] || word=rabbit
    main=$(property "$unit.service" MainPID)
    if [ "$(cat "/proc/$main/comm" 2> /dev/null)" = "$2" ] ||
        { echo "$unit"; property "$unit.service" ExecStart; } | grep -qi "$word"; then
        echo "$unit"
    fi
}
