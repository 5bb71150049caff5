# shellcheck shell=bash disable=SC2034,SC2154
# What must hold on every release: after a change of membership or a restart, all that is replicated is whole.
# The brokers' own tools and another client judge that.

has_streams() { [[ $RELEASE != 3.8* ]]; }
can_mirror() { [[ $RELEASE == 3.* ]]; }

# Twenty messages each. The replicated queues are named in `replicated`.
fill_every_type() {
    local queue
    replicated=(orders)
    declare_on node2 single
    declare_queue orders quorum
    if has_streams; then declare_queue events stream && replicated+=(events); fi
    if can_mirror; then
        declare_on node1 mirrored1
        declare_on node3 mirrored3
        replicated+=(mirrored1 mirrored3)
    fi
    for queue in single "${replicated[@]}"; do numbered confirm "$queue" 20; done
}

# Every member runs the coordinator, and it counts all three.
coordinator_is_whole() {
    ctl node1 eval 'C = rabbit_stream_coordinator, {ok, All, _} = ra:members({C, node()}),
        length([N || {_, N} <- All, is_pid(rpc:call(N, erlang, whereis, [C]))]).' | grep -qx 3
}

mirrors_are_in_sync() {
    ctl node1 list_queues name messages synchronised_slave_pids --formatter json |
        jq -e 'map(select(.name | startswith("mirrored")) | .messages, (.synchronised_slave_pids | length)) == [20, 1, 20, 1]'
}

expect_whole() { # [members]
    expect_members "${1:-$THREE}" node1 node3
    expect_same "replicas of orders" "node1 node2 node3" "$(replicas orders)"
    if has_streams; then
        expect_same "replicas of events" "node1 node2 node3" "$(replicas events)"
        expect "the stream coordinator" coordinator_is_whole
    fi
    ! can_mirror || expect "synchronised mirrors, with all messages" mirrors_are_in_sync
    eventually 60 "check ends with 0" check_ends_with 0
}

case_a_cluster_with_every_type_of_queue_stays_whole() {
    local queue replicated
    use_up_lab
    fill_every_type
    init_as_lab
    eventually 30 "check ends with 0" check_ends_with 0
    rmqtop logs --format json
    expect "a row for each entry of a log" shows '[.[] | select(.program == "broker")] | length > 20'
    rmqtop plan upgrade-advice
    expect_code 0
    expect_not "advice that migrates to Khepri unasked" says 'enable_feature_flag all'

    # The new mirrors lack the messages.
    ! can_mirror || expect_done mirror-majority --pattern '^mirrored'
    expect_done rolling-restart --confirm lab
    expect_whole

    destroy leave "$THIRD"
    expect_code 0
    expect "what is not whole" says 'too few replicas'
    rmqtop plan quorum-grow "$THIRD"
    expect_code 2
    destroy join "$THIRD"
    expect_code 0
    expect_whole

    inside rabbit-node3 systemctl stop rabbitmq-server
    destroy forget "$THIRD"
    expect_code 0
    ! has_streams || expect_same "replicas of events" "node1 node2" "$(replicas events)"
    destroy rejoin "$THIRD"
    expect_code 0
    expect_whole

    if [[ $RELEASE == 3.12 || $RELEASE == 4.1 ]]; then
        destroy node-type "$THIRD" ram
        expect_code 0
        expect_whole "$TWO, ram node3"
    fi

    expect_same "messages in single" 20 "$(numbered list single 100 | wc -l)"
    # Without node1, everything depends on the member that came back.
    inside rabbit-node1 systemctl stop rabbitmq-server
    for queue in "${replicated[@]}"; do
        eventually 60 "$queue confirms a message" numbered_on rabbit-node3 confirm "$queue" 1
        expect_same "messages in $queue" "$(seq 0 19)" "$(numbered_on rabbit-node3 first "$queue" 20 | sort -n)"
    done
}

case_a_lost_stream_coordinator_is_found_and_restored() {
    declare_queue events stream
    numbered confirm events 20
    # As a reset leaves it.
    ctl node1 eval "rabbit_stream_queue:delete_replica(<<\"/\">>, <<\"events\">>, '$THIRD')."
    ctl node3 eval 'ra:force_delete_server(coordination, {rabbit_stream_coordinator, node()}).'
    expect_not "the stream coordinator" coordinator_is_whole
    eventually 30 "both findings, with their remedy" status_shows \
        '[.findings[] | select(.runbook == "quorum-grow").id] | sort == ["Q10", "Q9"]'
    expect_done quorum-grow "$THIRD"
    expect "the stream coordinator" coordinator_is_whole
    expect_same "replicas of events" "node1 node2 node3" "$(replicas events)"
    eventually 30 "check ends with 0" check_ends_with 0
}

case_a_node_that_was_reset_by_hand_joins_for_good() {
    ctl node3 stop_app
    ctl node3 reset
    destroy join "$THIRD"
    expect_code 0
    inside rabbit-node3 systemctl restart rabbitmq-server
    expect_members "$THREE" node1 node3
}

case_a_member_that_came_back_blank_is_critical_and_rejoins() {
    [[ $RELEASE == 4.2 ]] || skip "only 4.2 forgets a join that follows a reset"
    ctl node3 stop_app
    ctl node3 reset
    ctl node3 join_cluster rabbit@rabbit-node1
    ctl node3 start_app
    declare_queue orders quorum
    numbered confirm orders 20
    inside rabbit-node3 systemctl restart rabbitmq-server
    expect_members 'disc node3' node3
    eventually 30 "it is the first finding" status_shows '.findings[0] | [.id, .severity, .runbook] == ["N10", "critical", "rejoin"]'
    rmqtop plan forget "$THIRD"
    expect_code 0
    destroy rejoin "$THIRD"
    expect_code 0
    inside rabbit-node3 systemctl restart rabbitmq-server
    expect_members "$THREE" node1 node3
    expect_same "replicas of orders" "node1 node2 node3" "$(replicas orders)"
    expect_same "messages in orders" 20 "$(numbered list orders 100 | wc -l)"
    eventually 60 "check ends with 0" check_ends_with 0
}
