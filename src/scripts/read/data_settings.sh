# Prints the settings that move the broker's data.
#
# Arguments:  BROKER_UNIT
# Output:     `FILE:LINE` for each setting in a file, then `Environment=` with the unit's variables
# Exit codes: that of systemctl

. lib/base.sh

grep -HsE '^[[:space:]]*(export[[:space:]]+)?(RABBITMQ_)?(MNESIA|DATA)_(BASE|DIR)=' \
    /etc/rabbitmq/rabbitmq-env.conf /etc/default/rabbitmq-server
systemctl show "$1" --property=Environment
