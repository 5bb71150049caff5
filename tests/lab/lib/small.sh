# shellcheck shell=bash disable=SC2154
# Small changes as whole commands, each beside rabbitmqctl over SSH doing the same.

SMALL_ROUNDS=${SMALL_ROUNDS:-5}

# rabbitmqctl can neither declare nor bind, and has no look: its peers for those evaluate the broker's own functions.
peer() { in_operator ssh -F "$LAB_STATE/ssh_config" rabbit-node1 "rabbitmqctl $1"; }

timed_peer() { timed_into "$CASE_DIR/$1.peer" peer "$2" > /dev/null; } # figure words

timed_run() { # figure name-to-confirm runbook argument...
    timed_into "$CASE_DIR/$1.ours" rmqtop run "${@:3}" --execute --confirm "$2" --confirm lab
    ((code == 0)) || fail "$3 succeeds"
}

fill_counted() { # queue...
    local queue
    for queue; do numbered confirm "$queue" 20; done
    eventually 30 "the messages are counted" is_counted "$queue" 20
}

first_connection() { api rabbit-node1 connections | jq -er 'first(.[] | select(.user == "guest")).name'; }
has_no_connection() { ! first_connection; }

open_connection() {
    eventually 30 "the last connection has gone" has_no_connection
    start idle numbered await small 1000
    eventually 30 "the connection is listed" first_connection
}

small_round() { # queue type
    local pid queue='rabbit_misc:r(<<\"/\">>, queue, <<\"theirs\">>)'
    timed_run declare small queue-declare small --type "$1"
    timed_peer declare "eval \"rabbit_amqqueue:declare($queue, true, false, [{<<\\\"x-queue-type\\\">>, longstr, <<\\\"$1\\\">>}], none, none).\""
    timed_run bind small bind amq.direct --to small --key small
    timed_peer bind "eval \"rabbit_binding:add({binding, rabbit_misc:r(<<\\\"/\\\">>, exchange, <<\\\"amq.direct\\\">>), <<>>, $queue, []}, none).\""
    timed_run look small queue-look small
    timed_peer look 'list_queues name messages'
    timed_run policy small policy-set ours --pattern '^small$' --definition '{"max-length":100}'
    timed_peer policy "set_policy theirs '^theirs$' '{\"max-length\":100}'"
    delete_policies
    fill_counted theirs small
    timed_run purge small queue-purge small
    timed_peer purge 'purge_queue theirs'
    open_connection
    timed_run close small connection-close "$(first_connection)"
    open_connection
    pid=$(ctl node1 --no-table-headers list_connections pid | head -n 1)
    timed_peer close "close_connection '$pid' measured"
    timed_run delete small queue-delete small
    timed_peer delete 'delete_queue theirs'
    end_background
}

figures_of_small() {
    local i figure types=(classic quorum)
    for ((i = 0; i < SMALL_ROUNDS; i++)); do small_round "${types[i % 2]}"; done
    for i in {1..50}; do declare_queue "many.$i" "${types[i % 2]}"; done
    for ((i = 0; i < SMALL_ROUNDS; i++)); do
        fill_counted many.{1..50}
        timed_run many lab queue-purge --pattern '^many\.'
    done
    delete_queues
    for figure in purge delete declare bind close look policy; do
        printf '%-8s' "$figure"
        ratio_of_sums "$CASE_DIR/$figure.ours" "$CASE_DIR/$figure.peer" "$([[ $figure == policy ]] && echo 3 || echo 1.5)"
    done
    printf '50 purges against one'
    ratio_of_sums "$CASE_DIR/many.ours" "$CASE_DIR/purge.ours" 3
}
