# shellcheck shell=bash disable=SC2154
# What 4.4 does differently, and in part late releases of 4.3.

case_a_grant_that_disconnects_its_user_is_weighed_like_a_disconnect() {
    start_holding owner node3 own mine 500
    eventually 60 "its connection is listed" is_connected guest
    rmqtop run permission-set guest --read '.+' --execute --confirm guest --confirm lab
    expect_code 2
    rmqtop run permission-clear guest --execute --confirm guest --confirm lab
    expect_code 2
    jq -n '{vhosts: [], permissions: [{user: "guest", vhost: "/", configure: ".*", write: ".*", read: ".+"}]}' \
        > "$CASE_DIR/permissions.json"
    restore_definitions "$CASE_DIR/permissions.json"
    expect_code 2
    new_vhost other
    put permissions/other/guest '{"configure":".*","write":".*","read":".*"}'
    rmqtop run permission-set guest --vhost other --read '.+' --execute --confirm guest
    expect_code 0
    expect "nothing is lost so far" ctl_shows mine messages 500

    rmqtop run permission-set guest --read '.+' --accept-loss --execute --confirm guest --confirm lab
    expect_code 0
    eventually 30 "the loss was real" ctl_shows mine messages ''
    put permissions/%2F/guest '{"configure":".*","write":".*","read":".*"}'
    drop_vhost other
}

case_a_quorum_that_the_user_cannot_see_is_not_taken_for_safe() {
    new_vhost shop
    new_vhost forgotten
    put queues/forgotten/pair '{"durable":true,"arguments":{"x-queue-type":"quorum","x-quorum-initial-group-size":2}}'
    add_shop_user watcher monitoring '^$'
    put permissions/%2F/watcher '{"configure":"^$","write":"^$","read":"^$"}'
    eventually 60 "an administrator is refused" is_refused_by_check P5 stop-app rabbit-node1
    log_in_as watcher
    rmqtop plan stop-app rabbit-node1 --format json
    expect "so is a user without that virtual host" shows 'any(.refusal.preflight[]?; .id == "P5" and .verdict != "passed")'
    put permissions/forgotten/watcher '{"configure":"^$","write":"^$","read":"^$"}'
    api rabbit-node1 queues/forgotten/pair -X DELETE
    eventually 60 "with a permission everywhere it may" is_planned stop-app rabbit-node1
    api rabbit-node1 users/watcher -X DELETE
    drop_vhost forgotten
    drop_vhost shop
}

case_a_series_of_deletes_keeps_a_scheduled_message() {
    local queue
    for queue in first second; do
        declare_queue "$queue" quorum
        eventually 30 "it is counted as empty" counts_ready "$queue" 0
    done
    start schedule in_operator /usr/bin/python3 -c 'import pika, sys, time
connection = pika.BlockingConnection(pika.ConnectionParameters(sys.argv[1]))
channel = connection.channel()
channel.confirm_delivery()
print("ready", flush=True)
try:
    while channel.queue_declare("first", passive=True):
        time.sleep(0.01)
except pika.exceptions.ChannelClosedByBroker:
    channel = connection.channel()
    channel.confirm_delivery()
    due = {"x-opt-delivery-time": int(time.time() + 3600) * 1000}
    channel.basic_publish("", "second", b"later", pika.BasicProperties(headers=due), mandatory=True)
    print("confirmed", flush=True)' "${LAB_ADDRESS[rabbit-node1]}"
    eventually 60 "the publisher waits for the first delete" grep -qs ready "$CASE_DIR/schedule.out"
    rmqtop run queue-delete first second --if-empty --execute --confirm lab
    expect "the message was confirmed" grep -q confirmed "$CASE_DIR/schedule.out"
    expect_same "the queues left" second "$(names_of_queues)"
    expect_in second 1
}

late_client() { in_operator /usr/bin/python3 "$E2E_DIR/lib/late_clients.py" "${LAB_ADDRESS[rabbit-$1]}" "${@:2}"; } # node command argument...

has_delayed() { api rabbit-node1 "queues/%2F/$1" | jq -e --argjson least "$2" '.messages_delayed >= $least'; } # queue least

case_delayed_messages_are_counted_and_not_called_lost() {
    local queue queues=(requeued)
    put queues/%2F/requeued '{"durable":true,"arguments":{"x-queue-type":"quorum","x-delayed-retry-type":"all",
        "x-delayed-retry-min":600000,"x-delayed-retry-max":600000}}'
    if is_since 4.4; then
        declare_queue scheduled quorum
        queues+=(scheduled)
    fi
    for queue in "${queues[@]}"; do start "$queue" late_client node1 delay "$queue" "$queue"; done
    for queue in "${queues[@]}"; do eventually 300 "two minutes of $queue messages wait" has_delayed "$queue" 1100; done
    expect "no loss, and no stopped traffic" has_no_finding F1 F2
    rmqtop history --format json
    expect_not "a loss in the past" says 'were rejected'
    stop_background
    declare_queue target quorum
    numbered confirm requeued 3
    eventually 30 "three are ready" counts_at_least_ready requeued 3
    rmqtop plan queue-move requeued --to target
    expect "a move names those that stay" says 'messages will be left out'
}

counts_at_least_ready() { api rabbit-node1 "queues/%2F/$1" | jq -e --argjson least "$2" '.messages_ready >= $least'; } # queue least

# The voters of the Raft group for sole connections.
sole_voters_are() { # node names
    ctl "$1" eval '{ok, All, _} = ra:members({rabbit_sole_conn_ra, node()}), io:format("~s~n", [lists:join(" ", lists:sort([atom_to_list(N) || {_, N} <- All]))]).' |
        sed 's/rabbit@rabbit-//g' | grep -x "$2"
}

serve_sole_connections() {
    use_up_lab
    expect "a sole connection opens" late_client node1 sole first
    eventually 90 "every member votes" sole_voters_are node1 'node1 node2 node3'
}

expect_sole_connections_after_recovery() {
    RUN_SECONDS=280 rmqtop run recover-lost-node --fenced --execute --confirm lab
    expect_code 0
    expect "only the survivor votes" sole_voters_are node1 node1
    expect "a sole connection opens" late_client node1 sole first
    expect "the queues have their messages" both_queues_are_served
}

case_sole_connections_are_served_after_a_lost_majority() {
    serve_sole_connections
    fill_queues_of_node1
    power_off node2 node3
    eventually 90 "the lost majority is reported" first_finding_is N5
    expect_not "a sole connection opens" late_client node1 sole second
    expect_sole_connections_after_recovery
}

# The survivor's boot waits five minutes for that group.
case_a_booting_survivor_does_not_wait_for_sole_connections() {
    serve_sole_connections
    fill_queues_of_node1
    power_off node1 node2 node3
    power_on node1
    expect_sole_connections_after_recovery
}

case_a_member_leaves_and_joins_the_group_of_sole_connections() {
    serve_sole_connections
    destroy leave "$THIRD"
    expect_code 0
    expect "it has no vote" sole_voters_are node1 'node1 node2'
    destroy join "$THIRD"
    expect_code 0
    expect "it serves a sole connection" late_client node3 sole second
    eventually 90 "it votes again" sole_voters_are node1 'node1 node2 node3'
}

has_two_clients_on_a_socket() { api rabbit-node1 connections | jq -e 'map(select(.port == 0)) | length == 2'; }

case_the_settings_and_clients_of_4_4_are_understood() {
    local socket=/var/lib/rabbitmq/amqp.sock name
    use_up_lab
    printf '%s\n' 'listeners.tcp.default = 5672' "listeners.tcp.local = unix:$socket:0" 'management.listeners.tcp.a = 15672' \
        'node_tags.zone = c' 'quorum_queue.member_placement_tag = zone' >> "$(host_root rabbit-node3)/etc/rabbitmq/rabbitmq.conf"
    rmqtop lint
    expect_not "a complaint about them" grep -E 'rabbitmq.conf:[2-9]' "$out"
    inside rabbit-node3 rabbitmq-plugins -q enable rabbitmq_stomp
    expect_done restart-node rabbit-node3 --confirm "$THIRD"
    expect "no port 0, and no untested release" has_no_finding F4 N11

    expect_done policy-set zones --pattern '^zoned' --apply-to quorum_queues --definition '{"member-placement-tag":"zone"}' --confirm zones
    expect_not "a doubt about its key" says 'has no member-placement-tag'

    start stomp late_client node3 stomp news
    eventually 60 "STOMP is known to have no rates" has_uncounted_stomp

    start bridge inside rabbit-node3 socat TCP-LISTEN:5999,fork,reuseaddr "UNIX-CONNECT:$socket"
    for name in one two; do
        start "$name" in_operator /usr/bin/python3 -c 'import pika, sys
pika.BlockingConnection(pika.ConnectionParameters(sys.argv[1], 5999, connection_attempts=10)).sleep(600)' "${LAB_ADDRESS[rabbit-node3]}"
    done
    eventually 60 "two clients use the socket" has_two_clients_on_a_socket
    refused_for 'several connections' connection-close ":0 -> $socket:0"
}

has_uncounted_stomp() {
    rmqtop list applications --format json
    jq -e 'any(.[]; .library == "STOMP client" and .publish == null)' "$out"
}

case_an_upgrade_to_4_4_that_was_begun_by_hand_is_finished() {
    local node
    ! why_unavailable 4.4 || skip "$(why_unavailable 4.4)"
    use_up_lab
    offer_release 4.4
    shop fill "$BACKLOG"
    declare_queue kept quorum
    declare_queue events stream
    numbered confirm kept 100
    numbered confirm events 100
    start shop shop publish "$CASE_DIR/stop"
    eventually 20 "the client publishes" has_grown 2
    inside rabbit-node3 sh -ec 'systemctl stop rabbitmq-server; /root/install-4.4; systemctl start rabbitmq-server'
    rmqtop run upgrade-advice
    expect "the advice" says '4.3 → 4.4'
    eventually 60 "the rest can be planned" is_planned upgrade --to 4.4 --install-command /root/install-4.4
    carry_out upgrade --to 4.4 --install-command /root/install-4.4
    carry_out feature-enable
    for node in node1 node2 node3; do
        expect "$node runs 4.4 with its flag" grep '^{"4\.4\..*",true}$' \
            <(ctl "$node" eval '{rabbit_misc:version(), rabbit_feature_flags:is_enabled(list_to_atom("rabbitmq_4.4.0"))}.')
    done
    eventually 30 "the client is back" has_grown "$(wc -l < "$CASE_DIR/shop.out")"
    touch "$CASE_DIR/stop"
    wait "${background[-1]}"
    shop count "$BACKLOG" "$CASE_DIR/shop.out" > "$CASE_DIR/counted"
    figure "$(< "$CASE_DIR/counted")"
    expect "the quorum queue has its messages" has_100 list kept
    expect "the stream has its messages" has_100 first events
}

has_delivery_limit() { api rabbit-node1 "queues/%2F/$1" | jq -e --argjson limit "$2" '.delivery_limit == $limit'; } # queue limit

case_messages_past_a_lowered_delivery_limit_survive_a_look() {
    local queue
    for queue in looked exported; do
        declare_queue "$queue" quorum
        numbered confirm "$queue" 1
        start_holding "$queue" node1 reject "$queue" 5
        numbered confirm "$queue" 2
    done
    put policies/%2F/lower '{"pattern":"^(looked|exported)$","definition":{"delivery-limit":3}}'
    for queue in looked exported; do
        eventually 60 "the limit is in force" has_delivery_limit "$queue" 3
        eventually 30 "the messages are counted" counts_ready "$queue" 3
    done
    new_vhost shop
    add_shop_user reader management '^$'
    put permissions/%2F/reader '{"configure":"^$","write":"^$","read":".*"}'
    log_in_as reader
    rmqtop run queue-look looked --execute
    expect "who cannot make a copy takes nothing" says 'no message was taken'
    log_in_as "$LAB_USER"
    api rabbit-node1 users/reader -X DELETE
    drop_vhost shop
    expect_done queue-look looked
    expect "it tells of the copy" says 'at the delivery limit: republished'
    expect_done queue-export exported --output "$CASE_DIR/export.jsonl" --confirm exported
    expect_same "the messages in the file" 3 "$(grep -c routing_key "$CASE_DIR/export.jsonl")"
    for queue in looked exported; do expect_same "the messages in $queue" '0 0 1' "$(numbered list "$queue" 10 | sort -n | xargs)"; done
}

case_a_migration_carries_messages_with_a_delivery_time() {
    declare_queue old classic
    numbered confirm old 5
    late_client node1 schedule old 5
    eventually 30 "the messages are counted" counts_ready old 10
    migrate_all
    expect_same "the queues" old "$(names_of_queues)"
    expect_in old 10
    eventually 30 "five have their time again" has_delayed old 5
}

case_a_key_with_three_wildcards_is_refused_before_any_change() {
    declare_queue wild classic
    refused_for 'more than two #' exchange-declare news --type topic --bind 'wild=#.a.#.b.#'
    refused_for 'more than two #' bind amq.topic --to wild --key '#.a.#.b.#'
    expect "the broker refuses it too" grep -q 400 <(api rabbit-node1 bindings/%2F/e/amq.topic/q/wild -d '{"routing_key":"#.a.#.b.#"}' 2>&1)
    expect_done bind amq.topic --to wild --key '#.a.#'
}

case_a_limit_behind_a_shovel_names_its_source() {
    use_up_lab
    each enable_links -- "${LAB_HOSTS[@]}"
    declare_queue source quorum
    declare_queue target classic
    put parameters/shovel/%2F/relay '{"value":{"src-uri":"amqp://","src-queue":"source","dest-uri":"amqp://","dest-queue":"target"}}'
    numbered confirm source 1
    expect_in target 1
    rmqtop plan policy-set cap --pattern '^target$' --definition '{"max-length":10,"overflow":"reject-publish"}' --format json
    expect "it needs a name" shows '.plan.harm == "disruption"'
    expect "the shovel is named" says 'the shovel relay puts back'
}

case_a_new_limit_of_a_plugin_is_named_before_a_restart() {
    use_up_lab
    inside rabbit-node3 rabbitmq-plugins -q enable rabbitmq_stomp
    rmqtop plan restart-node rabbit-node3
    expect_not "a change so far" says 'a start of'
    printf '%s\n' 'stomp.max_connections = 0' 'heartbeat = 7' >> "$(host_root rabbit-node3)/etc/rabbitmq/rabbitmq.conf"
    rmqtop plan restart-node rabbit-node3
    expect "the plugin's limit" says 'changes stomp.max_connections from'
    expect "the broker's own setting" says 'changes heartbeat from 60 to 7'
}

case_a_user_keeps_its_password_with_new_tags() {
    put users/clerk '{"password":"kept-1234","tags":"management"}'
    expect_done user-set clerk --tags monitoring --confirm clerk
    expect "its password works" shows_tag_of_clerk monitoring
    api rabbit-node1 users/clerk -X DELETE
}

shows_tag_of_clerk() { api rabbit-node1 whoami --user clerk:kept-1234 | jq -e --arg tag "$1" '.tags == [$tag]'; } # tag

case_plans_say_what_they_cannot_know_of_hashing_and_retained_messages() {
    declare_queue shard classic
    put exchanges/%2F/hashed '{"type":"x-modulus-hash","durable":true}'
    expect_done bind hashed --to shard --key 2 --confirm hashed
    expect "no promise about the key" says 'some messages to hashed will go'
    rmqtop plan unbind hashed --to shard --key 2 --accept-loss
    expect "the others are shared out anew" says 'other queues than before'
    new_vhost devices
    rmqtop plan vhost-delete devices
    expect "retained messages are named" says 'retained MQTT messages'
    drop_vhost devices
}
