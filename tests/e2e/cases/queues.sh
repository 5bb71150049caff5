# shellcheck shell=bash disable=SC2154
# Queues are purged and deleted, and the brokers' own tools agree. What a broker would not check for
# its type of queue is checked before anything is sent.

queue_path() { jq -rn --arg name "$1" '"queues/%2F/\($name | @uri)"'; }

# As the management API counts them, every five seconds.
counts_ready() { # queue messages
    [[ $(api rabbit-node3 "$(queue_path "$1")" | jq .messages_ready) == "$2" ]]
}

put_message() { # queue
    jq -cn --arg key "$1" '{properties: {delivery_mode: 2}, routing_key: $key, payload: "x", payload_encoding: "string"}' |
        api rabbit-node1 exchanges/%2F/amq.default/publish -X POST --data-binary @-
    eventually 20 "a message is counted in $1" counts_ready "$1" 1
}

names_of_queues() { ctl node2 list_queues name --formatter json | jq -r '.[].name'; }

case_queues_are_purged_and_deleted() {
    local name
    for name in classic quorum; do
        declare_queue "a/$name" "$name"
        put_message "a/$name"
        rmqtop plan queue-purge "a/$name"
        expect_code 0
        expect "how much is lost" says '1 ready message'
        rmqtop run queue-purge "a/$name" --execute --confirm "a/$name"
        expect_code 4
        rmqtop run queue-delete "a/$name" --if-empty --execute --confirm "a/$name" --confirm lab
        expect_code 2
        expect "that it has a message" says "a/$name has 1 message"
        expect "the message still there" counts_ready "a/$name" 1
        rmqtop run queue-purge "a/$name" --execute --confirm "a/$name" --confirm lab
        expect_code 0
        expect_same "the messages left" "" "$(numbered list "a/$name" 1)"
        rmqtop run queue-delete "a/$name" --if-empty --if-unused --execute --confirm "a/$name" --confirm lab
        expect_code 0
        expect_same "the queues left" "" "$(names_of_queues)"
    done
    expect "its definition kept" grep -rqF 'a/quorum' "$CASE_DIR/state"
    # A broker deletes a stream whatever it holds, even if told to delete it only if it is empty.
    declare_queue log stream
    put_message log
    rmqtop run queue-delete log --if-empty --execute --confirm log --confirm lab
    expect_code 2
    rmqtop run queue-purge log --execute --confirm log --confirm lab
    expect_code 2
    expect "why not" says 'which cannot be purged'
    expect_same "the queues left" log "$(names_of_queues)"
}

# Numbers as messages, from 1 on, over one connection.
put_numbers() { # queue count
    local url="http://${LAB_ADDRESS[rabbit-node1]}:15672/api/exchanges/%2F/amq.default/publish"
    seq "$2" | jq -r --arg key "$1" --arg url "$url" '
        {properties: {delivery_mode: 2}, routing_key: $key, payload: tostring, payload_encoding: "string"}
        | "next", "url = \"\($url)\"", "user = \"guest:guest\"", "output = \"/dev/null\"",
          "data-binary = \(tojson | tojson)"' | sed 1d > "$CASE_DIR/numbers"
    in_operator curl -sS -K "$CASE_DIR/numbers"
    eventually 30 "all messages are counted in $1" counts_ready "$1" "$2"
}

numbers_in() { # queue
    api rabbit-node1 "$(queue_path "$1")/get" -m 60 -X POST --data-binary \
        '{"count":9999,"ackmode":"ack_requeue_true","encoding":"auto"}' | jq -r '.[].payload'
}

# As many as take some seconds to move. A window is a thirtieth of them.
MANY=30000

put_many() { # queue count
    numbered fill "$1" "$2"
    eventually 30 "all messages are counted in $1" counts_ready "$1" "$2"
}

has_moved_some() { grep -qE "of $MANY moved, .*/s, .* left" "$CASE_DIR/move.out"; }

# The broker puts back the messages of the killed process once it notices the lost connection.
none_is_lost() {
    numbered list from "$MANY" > "$CASE_DIR/stayed"
    # Those in flight at the kill arrive a second time when the move is resumed.
    numbered list to "$((MANY * 2))" > "$CASE_DIR/come"
    [[ $(sort -u "$CASE_DIR/stayed" "$CASE_DIR/come" | wc -l) == "$MANY" ]]
}

case_no_message_is_lost_though_their_mover_is_killed() {
    declare_queue from quorum
    declare_queue to classic
    put_many from "$MANY"
    config_file > /dev/null
    start move rmqtop_raw run queue-move from --to to --execute --confirm from --format jsonl
    eventually 30 "some messages have moved" has_moved_some
    kill_rmqtop
    eventually 30 "every message is in one of the queues" none_is_lost
    expect "some on both sides" test -s "$CASE_DIR/stayed" -a -s "$CASE_DIR/come"
    expect "at most one window in both queues" test "$(sort "$CASE_DIR/stayed" "$CASE_DIR/come" | uniq -d | wc -l)" -le $((MANY / 30))
    # The look at them has changed their count for some seconds.
    eventually 20 "those that are left are counted" counts_ready from "$(wc -l < "$CASE_DIR/stayed")"
    eventually 30 "the host is free again" move_resumed "$(newest_run)"
    expect_code 0
    eventually 15 "nothing left" counts_ready from 0
}

move_resumed() { # id
    rmqtop resume "$1" --execute --confirm from
    ((code != 5))
}

# Each number arrives once, and the limit holds for both parts together.
case_a_move_is_stopped_and_resumed() {
    declare_queue from quorum
    declare_queue to classic
    put_many from $((MANY + 10))
    config_file > /dev/null
    start move rmqtop_raw run queue-move from --to to --limit "$MANY" --execute --confirm from --format jsonl
    eventually 30 "some messages have moved" has_moved_some
    signal_rmqtop TERM
    eventually 30 "the run is over" gone "${background[-1]}"
    expect "it was interrupted" jq -se '.[-1].what.outcome.outcome == "interrupted"' "$CASE_DIR/move.out"
    rmqtop runs "$(newest_run)"
    expect "its step was stopped" grep -qE 'stopped: [0-9]+ left to move' "$out"
    expect_not "a failure" says failed
    move_resumed "$(newest_run)"
    expect_code 0
    expect "the first $MANY, in order" cmp <(seq 0 $((MANY - 1))) <(numbered list to $((2 * MANY)))
}

soft_limit() { # commands host
    inside "$2" rabbitmqctl -q eval "application:set_env(rabbit, quorum_commands_soft_limit, $1)."
}

# The first message goes alone, so each step ends with a whole window of acknowledgements. With a low
# limit, the channel holds most of them back.
case_the_last_messages_of_a_move_are_not_doubled() {
    local name
    declare_queue to classic
    for name in one two; do
        declare_queue "$name" quorum
        put_numbers "$name" 140
    done
    each soft_limit 2 -- "${LAB_HOSTS[@]}"
    for _ in {1..5}; do
        rmqtop run queue-move one two --to to --limit 26 --execute --confirm lab
        ((code == 0)) || break
    done
    each soft_limit 32 -- "${LAB_HOSTS[@]}"
    expect_code 0
    expect "each number once from each queue" cmp <(seq 130 | sed p) <(numbers_in to | sort -n)
    expect "only the others are left" cmp <(seq 131 140) <(numbers_in two)
}

digest_of() { sed -n "s/^message $1,.* digest //p" "$out"; }

# A consumer takes the first message after the look; on 3.10 the look itself reorders the quorum queue.
case_chosen_messages_are_moved_wherever_they_are() {
    local type only
    for type in classic quorum; do
        declare_queue "$type" "$type"
        declare_queue "$type.to" classic
        put_numbers "$type" 40
        expect_done queue-look "$type"
        only=(--only "$(digest_of 3)" "$(digest_of 7)")
        api rabbit-node1 "$(queue_path "$type")/get" -X POST --data-binary \
            '{"count":1,"ackmode":"ack_requeue_false","encoding":"auto"}'
        expect_done queue-move "$type" "${only[@]}" --to "$type.to" --confirm "$type"
        eventually 20 "the others are counted" counts_ready "$type" 37
        rmqtop run queue-move "$type" "${only[@]}" --to "$type.to" --execute --confirm "$type"
        expect "that they are gone" says "2 of the chosen messages: no longer ready in $type"
        expect_same "what was moved" $'3\n7' "$(numbers_in "$type.to")"
        expect_same "the others" 37 "$(numbers_in "$type" | sort -u | wc -l)"
    done
}

case_a_long_look_keeps_the_order() {
    api rabbit-node1 queues/%2F/long -X PUT --data-binary \
        '{"durable":true,"arguments":{"x-queue-type":"quorum","x-delivery-limit":9}}'
    put_numbers long 110
    for _ in 1 2 3; do expect_done queue-look long --limit 100; done
    expect "the same order" cmp <(seq 110) <(numbers_in long)
}

may_write() { # pattern
    api rabbit-node1 permissions/%2F/rmqtop -X PUT --data-binary "{\"configure\":\".*\",\"write\":\"$1\",\"read\":\".*\"}"
}

case_a_user_who_may_not_publish_takes_no_last_delivery() {
    api rabbit-node1 queues/%2F/frail -X PUT --data-binary \
        '{"durable":true,"arguments":{"x-queue-type":"quorum","x-delivery-limit":1}}'
    put_numbers frail 3
    may_write '^$'
    for _ in 1 2; do rmqtop run queue-look frail --execute; done
    may_write '.*'
    if ! is_since 4.3; then
        expect "what it lacks" says 'the write permission for amq.default'
        for _ in 1 2; do expect_done queue-look frail; done
        expect "that copies replaced them" says '3 at the delivery limit'
    fi
    expect "its messages" cmp <(seq 3) <(numbers_in frail)
}

# The broker's statistics show a new message only after some seconds.
case_a_quorum_queue_that_has_just_got_a_message_is_not_empty() {
    declare_queue late quorum
    for _ in 1 2 3; do
        eventually 30 "it is counted as empty" counts_ready late 0
        put_message_again late
        rmqtop run queue-delete late --if-empty --execute --confirm late --confirm lab
        expect "why it stays" says 'late has 1 message'
        eventually 30 "it has its message" counts_ready late 1
        api rabbit-node1 queues/%2F/late/contents -X DELETE
    done
    eventually 30 "it is counted as empty" counts_ready late 0
    expect_done queue-delete late --if-empty --confirm late --confirm lab
    expect_same "the queues left" "" "$(names_of_queues)"
}

# Freezes the leader of a queue on node1 for 8 s, as soon as it has this many ready messages.
freeze_at() { # queue messages [Erlang to run on Leader afterwards]
    inside rabbit-node1 rabbitmqctl -q eval "
        {ok, Queue} = rabbit_amqqueue:lookup(rabbit_misc:r(<<\"/\">>, queue, <<\"$1\">>)),
        Leader = whereis('%2F_$1'),
        spawn(fun Wait() ->
            case rabbit_amqqueue:stat(Queue) of
                {ok, $2, _} -> erlang:suspend_process(Leader), timer:sleep(8000), ${3:-ok};
                _ -> is_process_alive(Leader) andalso timer:sleep(1) == ok andalso Wait()
            end
        end)."
}

# If the leader needs more than 250 ms, the broker answers that the queue is empty and unused.
case_a_quorum_queue_with_a_slow_leader_is_not_empty() {
    declare_queue slow quorum
    eventually 30 "it is counted as empty" counts_ready slow 0
    freeze_at slow 1
    put_message_again slow
    rmqtop run queue-delete slow --if-empty --execute --confirm slow --confirm lab
    expect "why it stays" says 'slow has 1 message'
    eventually 30 "it has its message" counts_ready slow 1
    # Such a queue refuses the fetch that proves its leader.
    api rabbit-node1 queues/%2F/single -X PUT --data-binary \
        '{"durable":true,"arguments":{"x-queue-type":"quorum","x-single-active-consumer":true}}'
    eventually 30 "it is counted as empty" counts_ready single 0
    expect_done queue-delete single --if-empty --confirm single --confirm lab
}

# The last deliveries or their acknowledgement die with the leader, which until then seems to have an
# empty queue.
case_a_move_whose_leader_dies_at_the_end_doubles_nothing_unseen() {
    declare_queue from quorum
    declare_queue to quorum
    put_numbers from 20
    freeze_at from 0 'exit(Leader, kill)'
    rmqtop run queue-move from --to to --execute --confirm from
    numbers_in to > "$CASE_DIR/come"
    expect "none arrived twice" cmp <(seq "$(wc -l < "$CASE_DIR/come")") "$CASE_DIR/come"
    eventually 60 "every message is in one of the queues" twenty_exist
    if ((code == 0)); then
        expect "all arrived once" cmp <(seq 20) "$CASE_DIR/come"
        expect_same "what is left" "" "$(< "$CASE_DIR/stayed")"
    elif grep -qxFf "$CASE_DIR/come" "$CASE_DIR/stayed"; then
        expect "that some may be doubled" says 'may be in both places'
    fi
}

twenty_exist() {
    numbers_in from > "$CASE_DIR/stayed" && cmp <(seq 20) <(sort -nu "$CASE_DIR/come" "$CASE_DIR/stayed")
}

has_policy_cap() { api rabbit-node1 queues/%2F/full | jq -e '.policy == "cap"'; }

case_a_look_at_a_full_queue_loses_nothing() {
    api rabbit-node1 queues/%2F/full -X PUT --data-binary \
        '{"durable":true,"arguments":{"x-queue-type":"quorum","x-delivery-limit":1}}'
    put_numbers full 30
    api rabbit-node1 policies/%2F/cap -X PUT --data-binary \
        '{"pattern":"^full$","definition":{"max-length":10,"overflow":"reject-publish"}}'
    eventually 30 "the policy applies" has_policy_cap
    for _ in 1 2; do rmqtop run queue-look full --execute; done
    is_since 4.3 || expect "why it is refused" says 'could be the last delivery'
    expect_same "its messages" 30 "$(numbers_in full | wc -l)"
}

# Three messages over an exchange, which their consumer rejects.
put_dead_letters() {
    api rabbit-node1 exchanges/%2F/shop -X PUT --data-binary '{"type":"topic","durable":true}'
    api rabbit-node1 queues/%2F/work -X PUT --data-binary '{"durable":true,"arguments":{"x-queue-type":"quorum",
        "x-dead-letter-exchange":"","x-dead-letter-routing-key":"dead"}}'
    api rabbit-node1 bindings/%2F/e/shop/q/work -X POST --data-binary '{"routing_key":"eu.*"}'
    declare_queue dead classic
    local number
    for number in 1 2 3; do
        api rabbit-node1 exchanges/%2F/shop/publish -X POST --data-binary "{\"properties\":{\"delivery_mode\":2,
            \"user_id\":\"guest\"},\"routing_key\":\"eu.$number\",
            \"payload\":\"{\\\"order\\\":\\\"secret-$number\\\"}\",\"payload_encoding\":\"string\"}"
    done
    eventually 20 "three messages are in work" counts_ready work 3
    api rabbit-node1 queues/%2F/work/get -X POST --data-binary \
        '{"count":3,"ackmode":"reject_requeue_false","encoding":"auto"}'
    eventually 20 "three dead letters" counts_ready dead 3
}

# Their routing keys, and whether any has the headers of a dead letter.
letters_in() { # queue
    api rabbit-node1 "$(queue_path "$1")/get" -X POST --data-binary \
        '{"count":9,"ackmode":"ack_requeue_true","encoding":"auto"}' |
        jq -c '[([.[].routing_key] | sort), any(.[]; .properties | objects | .headers | objects | has("x-death"))]'
}

# How often a broker has warned that rmqtop cut its connection.
cut_connections() {
    local name
    for name in "${LAB_HOSTS[@]}"; do cat "$(host_root "$name")"/var/log/rabbitmq/rabbit@*.log; done |
        grep -c 'warning.*closing AMQP connection.* - rmqtop' || true
}

case_messages_are_shown_and_dead_letters_published_again() {
    local cut
    cut=$(cut_connections)
    put_dead_letters
    rmqtop --read-only run queue-look dead --execute
    expect_code 2
    rmqtop run queue-look dead --execute
    expect_code 0
    expect "the body" says '"order": "secret-3"'
    expect "where it died" says 'died in work: rejected'
    expect_not "a body on the disk" grep -rq secret- "$CASE_DIR/state"
    expect "still three dead letters" counts_ready dead 3
    rmqtop run queue-replay dead --execute --confirm dead
    expect_code 0
    eventually 20 "three messages are in work again" counts_ready work 3
    expect_same "their keys, and no deaths" '[["eu.1","eu.2","eu.3"],false]' "$(letters_in work)"
    rmqtop run queue-replay work --execute --confirm work
    expect_not "messages that never died are left alone" test "$code" = 0
    expect "why they stay" says 'it was never dead-lettered'
    expect_same "the same messages" '[["eu.1","eu.2","eu.3"],false]' "$(letters_in work)"

    # Looks must not use up the deliveries of a message.
    api rabbit-node1 queues/%2F/frail -X PUT --data-binary \
        '{"durable":true,"arguments":{"x-queue-type":"quorum","x-delivery-limit":1}}'
    put_message frail
    for _ in 1 2 3 4; do
        rmqtop run queue-look frail --execute
        expect_code 0
    done
    expect_same "its message" '[["frail"],false]' "$(letters_in frail)"

    declare_queue log stream
    put_message log
    put_message_again log
    rmqtop run queue-look log --execute --from first --limit 1
    expect_code 0
    expect "the first message of a stream" says 'message 0, via the default exchange with key log'
    rmqtop run queue-look log --execute --limit 1
    expect "the last one" says 'message 1, via'
    expect_same "warnings of the brokers about rmqtop" "$cut" "$(cut_connections)"
}

put_message_again() { # queue
    jq -cn --arg key "$1" '{properties: {}, routing_key: $key, payload: "y", payload_encoding: "string"}' |
        api rabbit-node1 exchanges/%2F/amq.default/publish -X POST --data-binary @-
}

case_leaders_are_spread_right_after_a_revive() {
    local name
    for name in q{1..6}; do declare_queue "$name" quorum; done
    eventually 60 "the queues have their replicas" replicas_are_listed
    inside rabbit-node3 rabbitmq-upgrade -q drain
    eventually 30 "the statistics show the drain" queue_list_shows 'all(.online | length == 2)'
    rmqtop run revive rabbit-node3 --execute
    expect_code 0
    rmqtop run rebalance --execute
    expect_code 0
    eventually 30 "the revived member leads queues" queue_list_shows 'any(.leader == "rabbit@rabbit-node3")'
}

queue_list_shows() { api rabbit-node1 queues | jq -e "$1"; }

case_connections_are_closed() {
    cp "$E2E_DIR/lib/publish.escript" "$(host_root rabbit-node3)/root/"
    declare_sink orders
    start client client
    eventually 60 "a client is connected" lists connections 'length == 1'
    local before
    before=$(api rabbit-node1 connections | jq -c 'map(.name)')
    rmqtop run connection-close --user guest --reason 'a test' --execute --confirm guest
    expect_code 0
    expect "its connection is gone" no_connection_of "$before"
    eventually 10 "the reason in a log" is_logged 'because "a test"'
}

no_connection_of() { # names
    api rabbit-node1 connections | jq -e --argjson before "$1" 'all(.[]; .name as $name | $before | index($name) | not)'
}

is_logged() { # words
    local host
    for host in "${LAB_HOSTS[@]}"; do
        ! inside "$host" grep -rqF "$1" /var/log/rabbitmq || return 0
    done
    return 1
}

case_a_queue_that_is_down_is_not_called_absent() {
    api rabbit-node3 queues/%2F/mail -X PUT -d '{"durable":true,"node":"rabbit@rabbit-node3"}'
    ctl node3 stop_app
    eventually 20 "the queue is down" lists queues 'map(.state) == ["down"] or map(.state) == ["stopped"]'
    rmqtop plan queue-purge mail
    expect_not "the plan denies that it exists" says 'has no queue'
    expect "it says why" grep -qE 'mail is (listed as down|down|stopped)' "$out"
    rmqtop plan queue-purge other
    expect "another one is absent" says 'has no queue other'
    expect "the queue is counted" status_shows '.broker.totals.queues == 1'
}

case_a_consumer_that_acknowledges_nothing_is_reported() {
    only_watch
    local type
    cp "$E2E_DIR/lib/publish.escript" "$(host_root rabbit-node3)/root/"
    for type in classic quorum; do
        declare_queue "$type" "$type"
        put_message "$type"
        start "$type" inside rabbit-node3 escript /root/publish.escript --hold amqp://guest:guest@localhost/%2f "$type"
        eventually 60 "the consumer of $type holds its message" counts_ready "$type" 0
        put_message "$type"
    done
    start watch watch_stamped
    # The wait itself is three minutes.
    for type in classic quorum; do
        eventually 260 "$type is stalled" watched \
            ".event == \"finding_opened\" and .finding.id == \"Q7\" and .finding.subject == \"$type\""
    done
    ctl node3 close_all_connections 'the test is over'
    eventually 60 "the finding closes" watched '.event == "finding_closed" and .finding.id == "Q7"'
}

case_a_long_body_is_cut_with_a_notice_and_can_be_had_whole() {
    local type number
    for type in classic quorum stream; do
        declare_queue "long-$type" "$type"
        for number in 1 2 3; do
            jq -cn --arg key "long-$type" --arg last "end-$number" '{properties: {}, routing_key: $key,
                payload: ([range(35000), $last] | tojson), payload_encoding: "string"}' |
                api rabbit-node1 exchanges/%2F/amq.default/publish -X POST --data-binary @- -o /dev/null
        done
        rmqtop run queue-look "long-$type" --from first --execute --format jsonl
        expect "scripts see which bodies are cut" any_line '.event == "looked" and
            (.looked.messages | map(.cut) == [true, true, false])' < "$out"
        rmqtop run queue-look "long-$type" --from first --execute
        expect_not "the end of the second body" says end-2
        # shellcheck disable=SC2046 # the options that it advises
        rmqtop run queue-look "long-$type" --execute $(sed -n 's/^cut after .*; \(.*\) prints this body whole$/\1/p' "$out" | tail -n 1)
        expect "the advice prints the second body to its end" says '"end-2"'
    done
}
