# Prints the settings that move the broker's data.
#
# Arguments:  BROKER_UNIT
# Output:     `Base=PATH`; `FILE:LINE` for each setting in a file, then `Environment=` with the unit's variables
# Exit codes: that of systemctl

set -- "" "$1"
. lib/broker_env.sh

echo "Base=$(data_base)"
grep -HsE '^[[:space:]]*(export[[:space:]]+)?(RABBITMQ_)?(MNESIA|DATA)_(BASE|DIR)=' \
    "$etc/rabbitmq-env.conf" /etc/default/rabbitmq-server
systemctl show "$service" --property=Environment
