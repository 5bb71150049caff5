# Reports what a node left on its host's disk: members, who ran last, release, store, and its latest start.
# Paths are Debian's and Red Hat's, unless the broker's environment names others.
#
# Arguments:  NODE BROKER_UNIT
# Output:     `KEY=VALUE` lines
# Exit codes: 0; 77 for anyone but root

. lib/start_log.sh

systemctl show "$service" --property=ActiveState --property=InactiveEnterTimestampMonotonic
read -r uptime _ < /proc/uptime && echo "uptime=$uptime"
releases=/usr/lib/rabbitmq/lib/rabbitmq_server-
[ -z "$prefix${RMQTOP_ROOT:-}" ] || releases=$broker_root/plugins/rabbit_common-
for place in "$releases"*; do
    release=${place#"$releases"}
    if [ -e "$place" ]; then echo "release=${release%.ez}"; fi
done
if [ -n "$RABBITMQ_VERSION" ]; then echo "release=$RABBITMQ_VERSION"; fi
data=$(set_to MNESIA_DIR)
data=${data:-$(data_base)/$1}
if [ -d "$data" ]; then echo "data=$data"; fi
for name in nodes_running_at_shutdown cluster_nodes.config; do
    if [ -f "$data/$name" ]; then
        echo "$name=$(head -c 65536 "$data/$name" | tr '\n' ' ')"
    fi
done
if [ -f "$data/schema.DAT" ]; then echo mnesia=yes; fi
if [ -f "$data/force_load" ]; then echo force_load=yes; fi
if grep -qw khepri_db "$data-feature_flags" 2>/dev/null; then echo khepri=yes; fi
start_log
exit 0
