# `as_broker TOOL WORD...` runs a tool of RabbitMQ. After lib/installation.sh it does so as the broker's user,
# with its cookie and folders.
#
# Arguments:  none
# Output:     the tool's
# Exit codes: does not exit

as_broker() (
    if [ -n "${RMQTOP_ROOT:-}" ]; then
        cd / || exit
        set -- env HOME="$RMQTOP_HOME" PATH="$PATH" ${RMQTOP_DATA:+"RABBITMQ_MNESIA_BASE=$RMQTOP_DATA"} "$@"
        [ "$(id -un)" = "$RMQTOP_USER" ] || set -- runuser -u "$RMQTOP_USER" -- "$@"
    fi
    "$@"
)
