# Finds the files that the broker reads: `$new` (rabbitmq.conf) and the folder `$others`, and those with Erlang
# terms, `$old` and `$advanced`. `$new` or `$old` is empty if the broker ignores it.
#
# Arguments:  those of the script: NODE BROKER_UNIT
# Output:     none
# Exit codes: does not exit

. lib/broker_env.sh

main=$(set_to CONFIG_FILE)
main=${main:-$etc/rabbitmq}
# A node that finds the old format does not read the new one.
case $main in *.conf) old= ;; *) old=${main%.config}.config ;; esac
main=${main%.conf}
new=${main%.config}.conf
# shellcheck disable=SC2034 # for the script
if [ -n "$old" ] && [ -f "$box_root$old" ]; then new=; fi
others=$(set_to CONFIG_FILES)
others=${others:-$etc/conf.d}
advanced=$(set_to ADVANCED_CONFIG_FILE)
advanced=${advanced:-$etc/advanced.config}
