# `broker_tool PROGRAM NODE SECONDS WORD...` runs a command line tool of RabbitMQ. The tools do not see a
# `USE_LONGNAME` that is set only in the service.
#
# Arguments:  none
# Output:     none
# Exit codes: does not exit

. lib/broker_user.sh

broker_tool() (
    program=$1 node=$2 seconds=$3
    shift 3
    case $node in *@*.*) set -- --longnames "$@" ;; esac
    as_broker "$program" -n "$node" -t "$seconds" --silent "$@" < /dev/null
)
