# shellcheck shell=bash disable=SC2154
# Membership: whole procedures on node3, with queues of every kind on it. The results are checked
# with `rabbitmqctl` and the management API, and every runbook is run a second time, when it must
# send nothing.

THIRD=rabbit@rabbit-node3

destroy() { # runbook node argument...
    rmqtop run "$@" --execute --confirm "$2" --confirm lab
}

# Members and their types, as a node's own rabbitmqctl reports them.
members() { # node
    inside "$(host "$1")" rabbitmqctl --silent --formatter json cluster_status |
        jq -c '[(.disk_nodes[] | "disc \(.)"), ((.ram_nodes // [])[] | "ram \(.)")] | sort | map(sub("rabbit@rabbit-"; "")) | join(", ")'
}

members_are() { # node wanted
    [[ $(members "$1") == "\"$2\"" ]]
}

THREE='disc node1, disc node2, disc node3'
TWO='disc node1, disc node2'

expect_members() { # wanted node...
    local wanted=$1 node
    shift
    for node; do
        expect_same "the members as $node knows them" "\"$wanted\"" "$(members "$node")"
    done
}

# The commands that change something; `reset-failed` is systemd's.
CHANGES='(stop|start)_app|[^-]reset( |$)|join_cluster|forget_cluster_node|change_cluster_node_type|set_cluster_name|shrink|grow|systemctl (stop|start) rabbitmq'

# The same again: it is already done, and nothing is sent.
sends_nothing() { # command...
    local name
    record_commands
    "$@"
    expect_code 0
    for name in "${LAB_HOSTS[@]}"; do
        recorded "$name" | sed "s/['\"\\\\]//g" > "$CASE_DIR/sent-$name"
        expect_not "a change sent to $name by the second $*" grep -E "$CHANGES" "$CASE_DIR/sent-$name"
        forget_recorder "$name"
    done
}

declare_on() { # node name: a classic queue there
    api "$(host "$1")" "queues/%2F/$2" -X PUT \
        --data-binary "{\"durable\":true,\"node\":\"rabbit@rabbit-$1\",\"arguments\":{\"x-queue-type\":\"classic\"}}"
}

publish() { # queue...: three lasting messages each
    local queue
    for queue; do
        for _ in 1 2 3; do
            api rabbit-node1 'exchanges/%2F/amq.default/publish' > /dev/null --data-binary \
                "{\"properties\":{\"delivery_mode\":2},\"routing_key\":\"$queue\",\"payload\":\"x\",\"payload_encoding\":\"string\"}"
        done
    done
}

messages() { # queue, as node1 reports them; empty if there is no such queue
    inside rabbit-node1 rabbitmqctl --silent list_queues name messages | awk -v q="$1" '$1 == q { print $2 }'
}

# The management API of 3.10 reports the former leader's list for up to two minutes.
replicas() { # queue: the members with a replica, as reported by rabbitmqctl on node1
    if [[ $RELEASE == 3.[89]* ]]; then # list_queues has no such column yet
        ctl node1 eval "{ok, Q} = rabbit_amqqueue:lookup({resource, <<\"/\">>, queue, <<\"$1\">>}),
            maps:get(nodes, amqqueue:get_type_state(Q))." | grep -o 'node[0-9]' | sort | xargs
        return
    fi
    inside rabbit-node1 rabbitmqctl --silent --formatter json list_queues name members |
        jq -r --arg queue "$1" '.[] | select(.name == $queue) | .members | map(sub("rabbit@rabbit-"; "")) | sort | join(" ")'
}

replicas_are() { # queue wanted
    [[ $(replicas "$1") == "$2" ]]
}

# A quorum queue and a stream on all nodes, a classic queue only on node3, and, if the release has
# mirrors, a mirrored classic queue led by node3.
fill() {
    declare_queue orders quorum
    declare_queue events stream
    declare_on node3 sessions
    if [[ $RELEASE == 3.10 ]]; then
        ctl node1 set_policy ha '^mirrored$' '{"ha-mode":"all","ha-sync-mode":"automatic"}' > /dev/null
        declare_on node3 mirrored
    fi
    eventually 20 "orders has three replicas" queue_on_three_nodes orders
    publish orders sessions
    [[ $RELEASE != 3.10 ]] || publish mirrored
    # The broker emits its figures every five seconds.
    eventually 30 "the figures of all queues are out" figures_out
}

figures_out() {
    api rabbit-node1 queues | jq -e '[.[] | select(.type != "stream")] | all(.messages == 3)'
}

expect_kept() { # the queues with another copy
    expect_same "messages in orders" 3 "$(messages orders)"
    [[ $RELEASE != 3.10 ]] || expect_same "messages in mirrored" 3 "$(messages mirrored)"
    expect_same "the queue with its only copy on node3" "" "$(messages sessions)"
}

is_a_copy() { # file
    [[ $(stat -c %a "$1") == 600 ]] && jq -e 'any(.queues[]; .name == "orders") and (.users | length > 0)' "$1"
}

case_a_member_is_kicked_out_and_rejoins() {
    # A deleted stream leaves a coordinator, whose quorum counts every member for good.
    use_up_lab
    # For a moment its row does not show who has a replica.
    declare_queue fresh stream
    rmqtop plan leave "$THIRD"
    expect_code 0
    expect "the stream that counts on node3" says 'remove the replicas of streams'
    api rabbit-node1 queues/%2F/fresh -X DELETE
    fill
    rmqtop plan leave "$THIRD" --accept-loss
    expect_code 0
    expect "a stream counts on node3; what takes it off" says "remove the replicas of streams from $THIRD"
    rmqtop plan forget "$THIRD"
    expect_code 2
    expect "the queue that is lost, with its messages" grep -q '1 queue with 3 messages .* deleted: sessions' "$out"
    destroy forget "$THIRD" --accept-loss
    expect_code 0
    expect "a private copy of what was defined" is_a_copy "$(sed -n 's/.* previous definitions are saved in //p' "$out")"
    expect_members "$TWO" node1 node2
    expect_same "replicas of orders" "node1 node2" "$(replicas orders)"
    eventually 30 "the stream has no replica on node3" replicas_are events "node1 node2"
    expect_kept
    expect_not "the app of node3 runs" app_runs rabbit-node3
    sends_nothing destroy forget "$THIRD"

    destroy rejoin "$THIRD"
    expect_code 0
    expect_members "$THREE" node1 node2 node3
    expect "the app of node3 runs" app_runs rabbit-node3
    expect_kept
    expect_same "replicas of events" "node1 node2 node3" "$(replicas events)"
    sends_nothing destroy rejoin "$THIRD"
    rmqtop run quorum-grow "$THIRD" --execute
    expect_code 0
    expect_same "replicas of orders" "node1 node2 node3" "$(replicas orders)"
}

case_a_member_turns_to_ram_and_back() {
    if is_since 4.3; then
        destroy node-type "$THIRD" ram
        expect_code 2
        expect "version and store" says "RAM nodes were removed in RabbitMQ 4.3; this is RabbitMQ $(ctl node1 version) · khepri"
        expect "what to do instead" says instead:
        expect_members "$THREE" node1 node2 node3
        return
    fi
    destroy node-type "$THIRD" ram
    expect_code 0
    expect_members "$TWO, ram node3" node1 node2 node3
    sends_nothing destroy node-type "$THIRD" ram
    destroy node-type "$THIRD" disc
    expect_code 0
    expect_members "$THREE" node1 node2 node3
    destroy join "$THIRD" --ram
    expect_code 2
    expect "it is a disc member, and what turns it" says "node-type $THIRD ram"
}

case_a_cluster_is_renamed() {
    local node
    rmqtop run rename-cluster 'orders "west"' --execute
    expect_code 0
    for node in node1 node2 node3; do
        expect_same "the name as $node knows it" 'orders "west"' \
            "$(inside "$(host "$node")" rabbitmqctl --silent --formatter json cluster_status | jq -r .cluster_name)"
    done
    sends_nothing rmqtop run rename-cluster 'orders "west"' --execute
    rmqtop run rename-cluster "$LAB_CLUSTER_NAME" --execute
    expect_code 0
}

cookie_of() { # node
    cat "$(host_root "$(host "$1")")/var/lib/rabbitmq/.erlang.cookie"
}

case_a_kicked_out_node_is_wiped_and_joins() {
    local data=/var/lib/rabbitmq/mnesia
    rmqtop plan wipe "$THIRD"
    expect_code 2
    expect "a member is not wiped" says "lists $THIRD as a member"
    destroy forget "$THIRD"
    expect_code 0
    destroy wipe "$THIRD"
    expect_code 0
    expect_members 'disc node3' node3
    expect "the old data stands aside, whole" eval \
        "inside rabbit-node3 sh -c 'test -d $data.bak-*/$THIRD'"
    expect_members "$TWO" node1
    sends_nothing destroy wipe "$THIRD"
    destroy join "$THIRD"
    expect_code 0
    expect_members "$THREE" node1 node2 node3
}

statistics_list_two_members() { api rabbit-node1 'queues?columns=members,memory' | grep -E '"members":\[[^],]+,[^],]+]'; }
statistics_list_only_two_members() { statistics_list_two_members | grep memory | grep -vF "$THIRD"; }

# Statistics lag by seconds. Here they are frozen, which leaves nothing to chance.
case_a_replica_that_statistics_lack_leaves_with_its_member() {
    use_up_lab
    declare_queue orders quorum
    eventually 30 "the queue has its replicas" queue_on_three_nodes orders
    inside rabbit-node1 rabbitmq-queues -q delete_member orders "$THIRD"
    eventually 30 "the statistics follow" statistics_list_only_two_members
    ctl node1 eval 'sys:suspend(queue_metrics_metrics_collector).'
    inside rabbit-node1 rabbitmq-queues -q add_member orders "$THIRD"
    expect "the statistics are outdated" statistics_list_two_members
    rmqtop plan leave "$THIRD"
    expect "the plan has the step" says "remove all quorum queue replicas from $THIRD"
    destroy leave "$THIRD"
    expect_code 0
    expect_same "the members of the queue, by rabbitmqctl" 2 \
        "$(ctl node1 --formatter json list_queues members | jq '.[0].members | length')"
}
