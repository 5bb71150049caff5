# Enables the management API. A package's wrapper leaves `rabbitmq-plugins` the rights of root, though the tool
# runs code from files of the broker's account. So it runs as that account, which must be able to write the
# list of plugins.
#
# Arguments:  NODE SECONDS
# Output:     none
# Exit codes: 0, or that of the command that failed

. lib/broker_tool.sh

set -eu
list=/etc/rabbitmq/enabled_plugins
if [ -z "${RMQTOP_ROOT:-}" ] && ! runuser -u rabbitmq -- test -w "$list"; then
    if is_roots "$list"; then
        [ -e "$list" ] || (umask 022; echo '[].' > "$list")
        chown rabbitmq "$list"
    elif [ -e "$list" ]; then
        runuser -u rabbitmq -- sh -c 'cp "$0" "$0.new" && mv -f "$0.new" "$0"' "$list"
    fi
fi
broker_tool rabbitmq-plugins "$1" "$2" enable rabbitmq_management > /dev/null
