# shellcheck shell=bash disable=SC2154
# Streams whose replicas change.

stream_lists() { api rabbit-node1 'queues/%2F/log?columns=online' | grep -qE "\"online\":\[(\"[^\"]*\",?){$1}\]"; } # replicas

# Each change of replicas is an election, which another member may win.
regrow_under_a_new_leader() {
    ctl node1 eval "rabbit_stream_queue:delete_replica(<<\"/\">>, <<\"log\">>, '$NODE3')."
    eventually 60 "the statistics list two replicas" stream_lists 2
    ctl node1 eval "rabbit_stream_queue:add_replica(<<\"/\">>, <<\"log\">>, '$NODE3')."
    eventually 60 "the statistics list three replicas" stream_lists 3
    stream_lists 2
}

case_a_stream_that_has_just_grown_is_not_told_to_grow() {
    local node
    use_up_lab
    fill_stream log node1 3
    # Otherwise the former leader's statistics go at any time within two minutes.
    for node in node1 node2 node3; do ctl "$node" eval 'sys:suspend(rabbit_core_metrics_gc).'; done
    eventually 240 "the broker lists the replicas in two ways" regrow_under_a_new_leader
    rmqtop run rolling-restart
    expect_code 2
    expect "the advice is to wait" says 'try again in two minutes'
    expect_not "no more replicas are advised" says quorum-grow
    for node in node1 node2 node3; do ctl "$node" eval 'sys:resume(rabbit_core_metrics_gc).'; done
    # As the advice says.
    sleep 120
    rmqtop run rolling-restart
    expect_code 0
}
