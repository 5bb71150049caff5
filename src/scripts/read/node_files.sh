# Reports what a node left on its host's disk: members, who ran last, release, store, and its latest start.
# Paths are Debian's and Red Hat's, unless the broker's environment names others.
#
# Arguments:  NODE BROKER_UNIT
# Output:     `KEY=VALUE` lines
# Exit codes: 0; 77 for anyone but root, or for a file that is not the broker's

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
        open_broker_file "$data/$name" || { echo "the broker's user cannot read $data/$name" >&2; exit 77; }
        echo "$name=$(head -c 65536 "$opened" | tr '\n' ' ')"
    fi
done
if [ -f "$data/schema.DAT" ]; then echo mnesia=yes; fi
if [ -f "$data/force_load" ]; then echo force_load=yes; fi
if text_of "$data-feature_flags" | grep -qw khepri_db; then echo khepri=yes; fi
start_log
exit 0
