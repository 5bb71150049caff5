# shellcheck shell=bash disable=SC2154
# `rolling-restart` of the whole cluster, with a client that publishes through the VIP throughout,
# and an operator whose machine fails half-way.

PUBLISHER=rabbit-node3
NOTES=/root/publish.notes
# Quorum queues, a stream, and, if the release has mirrors, a mirrored queue.
LOAD=(orders invoices stream:events)
[[ $RELEASE != 3.10 ]] || LOAD+=(mirrored)

publisher() { # argument...
    inside "$PUBLISHER" escript /root/publish.escript "$@" "amqp://guest:guest@$LAB_VIP:5671/%2f" \
        "$NOTES" "${LOAD[@]}"
}

noted() { # how many lines with these words
    inside "$PUBLISHER" grep -c "$1" "$NOTES" || true
}

has_published() { inside "$PUBLISHER" test -e "$NOTES" && (($(noted '^orders ') > ${1:-0})); }

server_is() { # host server status
    in_operator curl -sS -f -m 5 "http://${LAB_ADDRESS[$1]}:8100/stats;csv" |
        grep "^rabbitmq_cluster,$2,.*,$3," > /dev/null # -q would close the pipe before curl is done
}

resumed() { # run; a host counts a killed operator as its holder for some seconds
    rmqtop resume "$1" --execute --confirm lab
    [[ $code != 5 ]]
}

announced() { any_line '.what.event == "announced"' < "$CASE_DIR/first.out"; }

stopping() { # id of a step, by the run in the background
    local step
    step=$(jq -ne --arg id "$1" \
        '[inputs | .what | select(.event == "announced")][0].plan.steps | map(.id) | index($id)' \
        < "$CASE_DIR/first.out")
    any_line ".what | .event == \"sending\" and .step == $step" < "$CASE_DIR/first.out"
}

declare_load() {
    # A deleted stream leaves a coordinator, whose quorum counts every member for good.
    use_up_lab
    local queue
    for queue in orders invoices; do
        expect "a queue" declare_queue "$queue" quorum
        eventually 20 "$queue has three replicas online" queue_on_three_nodes "$queue"
    done
    expect "a stream" declare_queue events stream
    if [[ $RELEASE == 3.10 ]]; then
        # As in the article: new mirrors synchronise only on request.
        ctl node1 set_policy ha '^mirrored$' '{"ha-mode":"all"}' > /dev/null
        declare_on node2 mirrored
        eventually 20 "mirrored has three copies" has_copies mirrored 3
    fi
    cp "$E2E_DIR/lib/publish.escript" "$(host_root "$PUBLISHER")/root/"
    inside "$PUBLISHER" rm -f "$NOTES" "$NOTES.stop"
}

nothing_confirmed_is_lost() { # pid of the publisher
    inside "$PUBLISHER" touch "$NOTES.stop"
    eventually 40 "the client has ended" gone "$1"
    expect_same "confirmed messages that are lost" 0 "$(publisher --missing 2> /dev/null | grep -E '^[0-9]+$')"
}

case_every_member_is_restarted_while_a_client_publishes() {
    local node id before=() after=() killed
    declare_load
    rmqtop run rolling-restart --execute --confirm "$NODE3"
    expect_code 4
    tell_haproxy rabbit-node2 mq-node3 maint
    eventually 10 "mq-node3 is in maint on rabbit-node2" server_is rabbit-node2 mq-node3 MAINT
    for node in node1 node2 node3; do before+=("$(runtime_identity "$node")"); done
    start publisher publisher
    eventually 40 "the client publishes" has_published

    start first rmqtop_raw run rolling-restart --execute --confirm lab --format jsonl
    killed=${background[-1]}
    while_running "the plan is announced" announced
    while_running "the second member is stopped" stopping "stop-node $NODE3"
    kill -KILL -- "-$killed"
    wait "$killed" 2> /dev/null || true
    id=$(the_run)
    eventually 40 "the hosts are free again" resumed "$id"
    expect_code 0
    rmqtop runs "$id" --format json
    expect "done, in one journal" shows '.run | .outcome.outcome == "done" and (.resumed | length == 1)'
    expect "whoever holds the VIP was stopped last, each once" shows \
        '.run.steps | map(select(.sendings > 0 and (.id | startswith("stop-node"))) | .id) | length == 3 and (.[-1] | endswith("node1"))'

    for node in node1 node2 node3; do after+=("$(runtime_identity "$node")"); done
    for node in 0 1 2; do
        expect_not "the Erlang VM that ran before on node$((node + 1))" test "${before[node]}" = "${after[node]}"
    done
    # A late check on a busy machine is visible for some seconds; a server left in drain stays that
    # way.
    eventually 30 "rabbit-node1 uses all three" servers_up rabbit-node1
    expect "what an administrator took out stays out" server_is rabbit-node2 mq-node3 MAINT
    tell_haproxy rabbit-node2 mq-node3 ready
    nothing_confirmed_is_lost "${background[0]}"
    figure "a rolling restart under load: $(noted '^orders ') confirmed to each queue, connections lost: $(noted '^lost')," \
        "messages published again because nothing was said of them for 10 s: $(noted never_confirmed)," \
        "longest without a confirmation: $(inside "$PUBLISHER" sed -n 's/^longest //p' "$NOTES") ms"
    eventually 60 "check ends with 0" check_ends_with 0
}

leaders() {
    inside rabbit-node1 rabbitmqctl --silent --formatter json list_queues leader | jq '[.[].leader] | unique | length'
}

has_leaders() { [[ $(api rabbit-node1 queues | jq '[.[].leader] | unique | length') == "$1" ]]; } # members

case_leaders_are_spread_over_the_members() {
    local queue
    for queue in one two three; do declare_queue "$queue" quorum; done
    for queue in one two three; do eventually 20 "$queue has three replicas" queue_on_three_nodes "$queue"; done
    eventually 20 "one member leads all" has_leaders 1
    rmqtop run rebalance --execute --confirm lab
    expect_code 0
    expect_same "members that lead a queue, by rabbitmqctl" 3 "$(leaders)"
}

boot_of() { inside "$(host "$1")" cat /proc/sys/kernel/random/boot_id; }

# The client runs on the third host, which reboots when it has ended.
case_hosts_reboot_while_a_client_publishes() {
    local node before=() after=()
    declare_load
    for node in node1 node2 node3; do before+=("$(boot_of "$node")"); done
    inside rabbit-node2 systemctl --quiet disable haproxy
    rmqtop run rolling-restart --reboot --execute --confirm lab
    expect_code 2
    expect "what would not come back is named, with the answer" says "service rabbit-node2 haproxy enable"
    rmqtop run service rabbit-node2 haproxy enable --execute
    expect_code 0
    start publisher publisher
    eventually 40 "the client publishes" has_published

    start reboots rmqtop_raw run rolling-restart --reboot --only rabbit-node1 --only rabbit-node2 --execute --confirm lab
    eventually "$RUN_SECONDS" "the run has ended" gone "${background[-1]}"
    rmqtop runs "$(the_run)" --format json
    expect "done" shows '.run.outcome.outcome == "done"'
    expect "whoever holds the VIP rebooted last, each once" shows \
        '.run.steps | map(select(.sendings > 0 and (.id | startswith("reboot"))) | .id) | length == 2 and (.[-1] | endswith("node1"))'
    expect "the VIP left it before" shows '.run.steps | any(.sendings == 1 and (.id | startswith("vip")))'
    nothing_confirmed_is_lost "${background[0]}"
    figure "two reboots under load: longest without a confirmation:" \
        "$(inside "$PUBLISHER" sed -n 's/^longest //p' "$NOTES") ms"

    rmqtop run rolling-restart --reboot --only "$NODE3" --execute --confirm "$NODE3"
    expect_code 0
    for node in node1 node2 node3; do after+=("$(boot_of "$node")"); done
    for node in 0 1 2; do
        expect_not "the boot of before on node$((node + 1))" test "${before[node]}" = "${after[node]}"
    done
    eventually 30 "rabbit-node1 holds the VIP again" holder_is node1
    eventually 60 "check ends with 0" check_ends_with 0
}

node1_reports_online() { # how many replicas of its only queue
    ctl node1 eval '[length(proplists:get_value(online, element(2, R))) || R <- ets:tab2list(queue_metrics)].' |
        grep -Fx "[$1]"
}

# 4.0 writes both the reported and the current list, and jq would keep only the last.
api_lists_two_online() { api rabbit-node1 'queues?columns=online' | grep -E '"online":\[[^],]+,[^],]+]'; }

# A rolling restart may move a leader within seconds of a member's return. The former leader's last
# report then lasts for up to two minutes, and the API may prefer it. Here the reports are frozen
# instead, which leaves nothing to chance.
case_a_replica_that_is_back_is_online_whatever_old_statistics_say() {
    [[ $RELEASE != 3.10 ]] || skip "on 3.10 only statistics name the replicas of a stream"
    only_watch
    use_up_lab
    expect "a stream" declare_queue events stream
    eventually 40 "node1 reports three replicas" node1_reports_online 3
    ctl node3 stop_app
    eventually 40 "node1 reports two replicas" node1_reports_online 2
    ctl node1 eval 'sys:suspend(rabbit_osiris_metrics).'
    eventually 20 "the missing replica is seen" lists queues '.[0].replicas == "2/3 online"'
    ctl node3 start_app
    eventually 60 "check ends with 0" check_ends_with 0
    without_logins expect "all replicas, also without SSH" lists queues '.[0].replicas == "3/3 online"'
    expect "the statistics are still outdated" api_lists_two_online
}
