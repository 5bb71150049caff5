# Prints the settings that move the broker's data.
#
# Arguments:  BROKER_UNIT
# Output:     `Base=PATH`; `FILE:LINE` for each setting in a file, then `Environment=` with the unit's variables
# Exit codes: that of systemctl

set -- "" "$1"
. lib/broker_env.sh

echo "Base=$(data_base)"
for file in "$etc/rabbitmq-env.conf" /etc/default/rabbitmq-server; do
    text_of "$file" | grep -E '^[[:space:]]*(export[[:space:]]+)?(RABBITMQ_)?(MNESIA|DATA)_(BASE|DIR)=' |
        while IFS= read -r line; do printf '%s:%s\n' "$file" "$line"; done
done
systemctl show "$service" --property=Environment
