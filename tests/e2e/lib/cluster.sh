# shellcheck shell=bash
# How the tests inspect and change the lab's cluster: its own reports about itself (never through
# rmqtop), the faults they inject, and the repair.

LAB_DIR=$(readlink -f -- "$E2E_DIR/../lab")
LAB=$LAB_DIR/lab
for part in common releases roots network hosts cluster config site conditions; do
    # shellcheck source=/dev/null
    . "$LAB_DIR/lib/$part.sh"
done

# rabbit-node1 → node1, as the cases write it.
host() { printf 'rabbit-%s' "$1"; }

is_since() { printf '%s\n' "$1" "$RELEASE" | sort --version-sort --check=quiet; } # release

ctl() { # node command...
    local node=$1
    shift
    inside "$(host "$node")" rabbitmqctl -q "$@"
}

# The root supervisor of the app (a new process after every start of the app)
# and the process of the Erlang VM on the host (the same as long as it lives).
app_identity() { ctl "$1" eval 'whereis(rabbit_sup).'; }
runtime_identity() { ctl "$1" eval 'os:getpid().'; }

holder_is() { # node
    local other
    for other in "${LAB_BALANCERS[@]}"; do
        if [[ $other == "$(host "$1")" ]]; then
            holds_vip "$other" || return 1
        else
            ! holds_vip "$other" || return 1
        fi
    done
}

# systemctl ends with 3 for a unit that is not active.
unit_active() { inside "$1" systemctl --quiet is-active "$2.service" || return $(($? == 3 ? 1 : $?)); }

app_runs() { # host
    inside "$1" rabbitmqctl -q eval 'rabbit:is_running().' | grep -qx true
}

# What this node's own API reports about every node, without changing figures.
membership() { # node
    api "$(host "$1")" nodes | jq -c '[.[] | {name, type, running}] | sort_by(.name)'
}

declare_queue() { # name type; the name is put into JSON and the address by jq
    local path body
    path=$(jq -rn --arg name "$1" '"queues/%2F/\($name | @uri)"')
    body=$(jq -cn --arg type "$2" '{durable: true, arguments: {"x-queue-type": $type}}')
    api rabbit-node1 "$path" -X PUT --data-binary "$body"
}

# An AMQP client that is not rmqtop.
numbered_on() { # host fill|confirm|await|count|list|first queue messages
    in_operator /usr/bin/python3 "$LAB_DIR/lib/numbered.py" "${LAB_ADDRESS[$1]}" "${@:2}"
}

numbered() { numbered_on rabbit-node1 "$@"; }

queue_on_three_nodes() { # name
    local path
    path=$(jq -rn --arg name "$1" '"queues/%2F/\($name | @uri)"')
    api rabbit-node1 "$path" | jq -e '(.online | length) == 3'
}

delete_queues() {
    local path
    api rabbit-node1 'queues?columns=vhost,name' |
        jq -r '.[] | "queues/\(.vhost | @uri)/\(.name | @uri)"' |
        while read -r path; do api rabbit-node1 "$path" -X DELETE; done
}

delete_exchanges() {
    local path
    api rabbit-node1 'exchanges?columns=vhost,name' |
        jq -r '.[] | select(.name | test("^(amq\\.|$)") | not) | "exchanges/\(.vhost | @uri)/\(.name | @uri)"' |
        while read -r path; do api rabbit-node1 "$path" -X DELETE; done
}

delete_policies() {
    local path
    api rabbit-node1 policies |
        jq -r '.[] | "policies/\(.vhost | @uri)/\(.name | @uri)"' |
        while read -r path; do api rabbit-node1 "$path" -X DELETE; done
}

# The place for a case's changes to the broker's unit.
UNIT_CHANGES=/run/systemd/system/rabbitmq-server.service.d

# Removes a case's rules from the host's packet filter.
allow_all() { # host
    nsenter --net="/run/netns/$(host_ns "$1")" nft delete table inet e2e 2> /dev/null || true
}

# systemd refuses the sixth start within ten minutes (the unit of 4.3); starts by earlier cases must
# not count for a later one.
allow_starts() { # host
    inside "$1" sh -c "[ ! -d $UNIT_CHANGES ] || { rm -r $UNIT_CHANGES && systemctl daemon-reload; }"
    inside "$1" systemctl reset-failed rabbitmq-server || true
}

mend_host() { # host
    local host=$1 unit
    [[ $(cut_state "$host") == connected ]] || "$LAB" heal "$host"
    host_pid "$host" > /dev/null || "$LAB" boot "$host"
    forget_recorder "$host"
    allow_all "$host"
    allow_starts "$host"
    # Data that an earlier run set aside would pass for that of the next one.
    inside "$host" sh -c 'cd /var/lib/rabbitmq && rm -rf mnesia.bak-* mnesia/*/quorum/*.bak-*' || true
    # Sessions of an operator who was cut off would stay for hours.
    inside "$host" pkill -f 'root@notty' || true
    for unit in rabbitmq-server $(is_balancer "$host" && echo haproxy keepalived); do
        unit_active "$host" "$unit" || inside "$host" systemctl restart --no-block "$unit"
    done
}

# A stopped app and a drained node both refuse the API; rabbitmqctl distinguishes them, but it
# starts an Erlang VM for each question, so it is only used if needed.
mend_app() { # host
    wait_until 90 "rabbitmq-server is active on $1" broker_active "$1" || return 1
    ! closed "$1" || app_runs "$1" || inside "$1" rabbitmqctl -q start_app
    ! closed "$1" || inside "$1" rabbitmq-upgrade -q revive
}

closed() { ! api "$1" whoami > /dev/null 2>&1; }

tell_haproxy() { # host server state
    inside "$1" sh -c "echo 'set server rabbitmq_cluster/$2 state $3' | socat - UNIX-CONNECT:/run/haproxy/admin.sock"
}

# A server that a case took out stays out until it is put back.
use_all_servers() { # host
    local node file
    file=$(host_root "$1")/etc/haproxy/haproxy.cfg
    ! grep -q 'rmqtop: .*not a member' "$file" || sed -i 's/ disabled # rmqtop: .*not a member//' "$file"
    for node in node1 node2 node3; do tell_haproxy "$1" "mq-$node" ready || return 1; done
}

# HAProxy keeps the sessions of clients that a move of the VIP has cut off until they time out.
end_sessions() { # host
    local node
    for node in node1 node2 node3; do
        inside "$1" sh -c "echo 'shutdown sessions server rabbitmq_cluster/mq-$node' | socat - UNIX-CONNECT:/run/haproxy/admin.sock" ||
            return 1
    done
}

mend_vip() {
    local host
    for host in "${LAB_BALANCERS[@]}"; do
        # keepalived does not manage an address that was added by hand.
        [[ $host == rabbit-node1 ]] || ! holds_vip "$host" || inside "$host" ip addr del "$LAB_VIP/32" dev eth0
    done
    holds_vip rabbit-node1 || inside rabbit-node1 systemctl restart keepalived
}

# The statistics show a new replica some seconds late.
replicas_are_listed() {
    api rabbit-node1 'queues?columns=type,online' --max-time 120 | jq -e 'all(.type != "quorum" and .type != "stream" or (.online | length) == 3)'
}

# A former leader's list stands beside the current one for up to two minutes. jq sees only the last of them.
has_one_replica_list() { # vhost/queue
    api rabbit-node1 "queues/$1?columns=online" --max-time 120 | grep -o '"online":[^]]*' | sort -u | awk 'END { exit NR != 1 }'
}

# A member that has just come back does not count for a quorum until it has caught up.
no_quorum_at_stake() { # host
    # 3.8.9 has no such endpoint.
    if [[ $RELEASE == 3.8 ]]; then
        inside "$1" rabbitmq-queues -q check_if_node_is_quorum_critical
    else
        api "$1" health/checks/node-is-quorum-critical
    fi
}

# Says that no repair can undo what the case does from here on. Whether it passes or fails, the next
# case gets a new lab.
use_up_lab() { touch "$LAB_STATE/used-up"; }

# Replaces the lab by one that the next case cannot use.
new_lab() { # option of `lab up`
    "$LAB" up "$RELEASE" "$@" || exit "$NO_LAB_CODE"
    use_up_lab
}

is_used_up() { [[ -e $LAB_STATE/used-up || -d $SITE_STATE ]]; }

# Whatever happened to the cluster, when this returns three nodes run, both load balancers have
# three servers, and rabbit-node1 holds the VIP.
make_whole() {
    local host
    reset_conditions || return 1
    for host in "${LAB_HOSTS[@]}"; do mend_host "$host" || return 1; done
    # The runs of earlier cases would be evidence in this one.
    for host in "${LAB_HOSTS[@]}"; do rm -f "$(host_root "$host")"/var/lib/rmqtop/runs/*.jsonl; done
    each mend_app -- "${LAB_HOSTS[@]}" || return 1
    for host in "${LAB_HOSTS[@]}"; do
        wait_until 60 "$host sees three running nodes" all_nodes_run "$host" || return 1
    done
    # A member that was away for longer than the net tick stays cut off: rebuilding such a cluster
    # is quicker than repairing it.
    no_partition || return 1
    # The samples would show them to the next case.
    routed_everything || return 1
    delete_policies || return 1
    delete_queues || return 1
    delete_exchanges || return 1
    for host in "${LAB_HOSTS[@]}"; do
        wait_until 30 "no quorum depends on $host alone" no_quorum_at_stake "$host" || return 1
    done
    wait_until 15 "only rabbit-node1 holds $LAB_VIP" holder_is node1 || mend_vip
    wait_until 30 "only rabbit-node1 holds $LAB_VIP" holder_is node1 || return 1
    for host in "${LAB_BALANCERS[@]}"; do
        use_all_servers "$host" || return 1
        end_sessions "$host" || return 1
        wait_until 60 "haproxy on $host sees three servers up" servers_up "$host" || return 1
    done
    wait_until 30 "the statistics have no earlier traffic" forget_traffic
}

# A node's statistics lag by seconds. An alarm that ends before they show it would appear in the next case.
await_alarm_in_statistics() { # node
    eventually 30 "the statistics show the alarm" has_alarm_in_statistics "$1"
}

has_alarm_in_statistics() { # node
    api rabbit-node1 "nodes/rabbit@$(host "$1")" | jq -e .mem_alarm
}

# Takes a client's messages, which would otherwise be reported as unroutable or as a backlog.
declare_sink() { # name
    api rabbit-node1 "queues/%2F/$1" -X PUT -d '{"durable":true,"arguments":{"x-queue-type":"quorum","x-message-ttl":0}}'
}

routed_everything() {
    api rabbit-node1 overview | jq -e '[.message_stats | objects | .drop_unroutable, .return_unroutable] | add // 0 | . == 0' > /dev/null
}

has_counted_no_traffic() {
    api rabbit-node1 overview | jq -e '[.message_stats | objects | .[] | numbers] | all(. == 0)' > /dev/null
}

# The brokers' samples would show one case's traffic to the next, as a flow that has stopped.
# The API's own reset would also blank the nodes' figures.
forget_traffic() {
    has_counted_no_traffic && return
    ctl node1 eval '[rpc:multicall(ets, delete_all_objects, [Table]) || Table <- [vhost_stats_fine_stats,
        vhost_stats_deliver_stats, vhost_stats_coarse_conn_stats, vhost_msg_rates, exchange_stats_publish_in,
        exchange_stats_publish_out]].' > /dev/null
    has_counted_no_traffic
}
