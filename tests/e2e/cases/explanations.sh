# shellcheck shell=bash disable=SC2154,SC2016
# An outage is told with its own cause, and blames nobody else.

url_check_has() { ask_by_url "$LAB_USER" check --format json && expect_fair_blame "$out" && shows "any(.findings[]; $1)"; } # filter

# Each has a user and a virtual host of its name.
start_steady_applications() { # name...
    local name
    for name; do
        add_own_vhost "$name"
        mkdir "$CASE_DIR/$name"
        start_in_vhost "$name" workers.py URL "$CASE_DIR/$name" good.quorum
    done
    eventually 180 "the traffic is steady" grep -qsx 400 "$CASE_DIR/$name/good.quorum.done"
}

second_worker() { # URL; it acknowledges until the file `hang` exists
    in_operator /usr/bin/python3 -c '
import os, sys, pika
parameters = pika.URLParameters(sys.argv[1])
parameters.client_properties = {"connection_name": "second-worker"}
channel = pika.BlockingConnection(parameters).channel()
for delivery, _, _ in channel.consume("good"):
    os.path.exists(sys.argv[2]) or channel.basic_ack(delivery.delivery_tag)' "$1" "$CASE_DIR/hang"
}

holds_few() { api rabbit-node1 queues/jobs/good | jq -e '.messages < 10'; }

case_one_hung_worker_of_two_is_named_and_closed_by_a_key() {
    local began
    use_up_lab
    touches good jobs
    add_own_vhost jobs
    start_in_vhost jobs workers.py URL "$CASE_DIR" good bulk
    eventually 60 "the queue exists" test -s "$CASE_DIR/good.done"
    start second second_worker "amqp://jobs:word@$LAB_VIP:5671/jobs"
    SIZE=80x24 open_console
    eventually 60 "both work" grep -qsx 100 "$CASE_DIR/good.sent"
    touch "$CASE_DIR/hang"
    began=$SECONDS
    eventually 240 "the console names it" on_screen 'second-worker of user jobs on good'
    figure "named after $((SECONDS - began)) s"
    expect "so does check" check_has '.id == "Q22" and .severity == "warning" and (.title | test("good-worker") | not)'
    as_operator script -qc "$RMQTOP --config $(config_file) --color never check" /dev/null > "$out" < /dev/null
    expect "briefly on a terminal" test "$(wc -l < "$out")" -le 6
    expect "with the remedy" says 'plan connection-close'
    plan_by_key '!' connection-close
    answer_prompt y
    eventually 60 "the other worker does its messages" holds_few
}

case_stopped_traffic_names_the_refusals_beside_it() {
    use_up_lab
    start_steady_applications mail shop pay
    touches mail good.quorum
    put users/mail '{"password":"another","tags":""}'
    disconnect_user mail
    # A shared virtual host is no proof of a cause.
    eventually 120 "the password" check_has '.id == "F2" and (.consequence_of | not)
        and any(.evidence[]; test("^at the same time: .* login of mail"))'
    touches shop pay 'rabbit-node[12]'
    on_balancers 'systemctl stop haproxy'
    eventually 120 "a URL is enough for the load balancers" url_check_has '.id == "F2" and .severity == "warning" and (.title | test("lost their consumers"))'
}

case_a_failed_login_service_is_one_finding() {
    use_up_lab
    touches nobody
    inside rabbit-node1 rabbitmq-plugins -q enable rabbitmq_auth_backend_http
    ctl node1 eval 'application:set_env(rabbitmq_auth_backend_http, user_path, "http://127.0.0.1:9/user"),
        application:set_env(rabbit, auth_backends, [rabbit_auth_backend_internal, rabbit_auth_backend_http]).'
    start app application retry "amqp://nobody:word@${LAB_ADDRESS[rabbit-node1]}/%2F"
    eventually 90 "the service is blamed" check_has '.severity == "warning" and (.causes[0] | test("external service"))'
    sleep 30
    rmqtop check --format json
    expect "once" shows '[.findings[] | select(.severity != "info")] | length == 1'
    expect_not "the client is blamed" says 'correct the client'
}

case_a_silent_member_and_its_lost_worker_are_told() {
    use_up_lab
    start_steady_applications shop
    declare_queue invoices quorum
    touches '(rabbit@)?rabbit-node[123]' mq-node3 invoices good.quorum shop guest /
    start invoices in_operator /usr/bin/python3 -c '
import sys, threading, pika
connect = lambda host: pika.BlockingConnection(pika.ConnectionParameters(host)).channel()
threading.Thread(target=lambda: list(connect(sys.argv[2]).consume("invoices", auto_ack=True))).start()
channel = connect(sys.argv[1])
while not channel.basic_publish("", "invoices", b""):
    channel.connection.sleep(0.2)' "${LAB_ADDRESS[rabbit-node1]}" "${LAB_ADDRESS[rabbit-node3]}"
    sleep 45
    inside rabbit-node3 systemctl restart rabbitmq-server
    eventually 200 "the worker is missed" url_check_has '.id == "F5" and .subject == "invoices"
        and any(.evidence[]; test("^changed .*node3"))'
    "$LAB" cut rabbit-node3 --peers
    eventually 60 "the stall is told" check_has '(.impact[0] // "" | test("may be stalled")) and (.title | test("node3"))'
    eventually 120 "the others give up" url_check_has '.id == "D16"'
    "$LAB" heal rabbit-node3
    for _ in {1..6}; do expect_not "a replica is called damaged" url_check_has 'tostring | test("delete_member|damaged file")'; done
}

case_rare_statistics_invent_no_loss_and_hide_none() {
    local end
    new_lab --tuned
    add_own_vhost jobs
    touches slow rejecting expiring jobs
    start_in_vhost jobs workers.py URL "$CASE_DIR" slow good poll
    end=$((SECONDS + 200))
    while ((SECONDS < end)); do
        expect_not "a growing queue loses messages, or stops" check_has '.id[:1] == "F"'
        sleep 7
    done
    expect "the interval is told" check_has '.id == "S18" and (.title | test("60 s"))'
    expect "and the backlog" check_matches '^(OK|WARNING) lab: slow .*growing'
    rmqtop connections --format json
    expect "busy connections have a rate" shows '[.. | objects | .in? | numbers | select(. > 0)] | length >= 5'
    start lossy in_operator /usr/bin/python3 -B "$E2E_DIR/lib/lossy_clients.py" "amqp://jobs:word@$LAB_VIP:5671/jobs" rejecting expiring
    declare_queue fresh classic
    eventually 30 "its first report" has_consumers fresh 0
    numbered_on rabbit-node1 confirm fresh 77
    rmqtop plan queue-delete fresh
    expect "a plan counts what came since" says 'with 77 messages'
    eventually 300 "a real loss is found" check_has '.id == "F1" and .subject == "expiring"'
}

case_plans_count_a_foreign_backlog_and_print_what_they_send() {
    use_up_lab
    each enable_links -- "${LAB_HOSTS[@]}"
    add_own_vhost old
    put queues/old/full '{"durable":true,"arguments":{"x-max-length":1,"x-overflow":"reject-publish"}}'
    put parameters/shovel/old/relay '{"value":{"src-uri":"amqp://","src-exchange":"amq.fanout","src-exchange-key":"","dest-uri":"amqp:///old","dest-queue":"full","src-prefetch-count":1}}'
    eventually 30 "the shovel listens" publish_to_fanout
    for _ in {1..49}; do publish_to_fanout > /dev/null; done
    sleep 12
    rmqtop plan vhost-delete old
    expect "the backlog is counted" grep -qE '49 messages.*shovel relay' "$out"
    rmqtop run vhost-delete old --execute --confirm old --confirm lab
    expect_code 0

    put permissions/%2F/old '{"configure":"^$","write":"^$","read":"^$"}'
    put topic-permissions/%2F/old '{"exchange":"amq.topic","write":"^$","read":".*"}'
    rmqtop plan permission-set old --write '.*'
    expect "the topic permission" says 'topic permission on amq.topic still refuses'

    jq -n '{vhosts: [{name: "/"}, {name: "other"}], queues: [("/", "other") | {vhost: ., name: "saved", type: "quorum", durable: true, auto_delete: false, arguments: {}}]}' > "$CASE_DIR/saved.json"
    rmqtop plan definitions-restore "$CASE_DIR/saved.json" --vhost / --format sh
    in_operator sh -c "$(grep '^bash -c' "$out" | sed "s/--user $LAB_USER/--user guest:guest/")"
    expect_same "what the curl line imports" '/ quorum' "$(api rabbit-node1 queues | jq -r '.[] | select(.name == "saved") | "\(.vhost) \(.type)"')"
    numbered_on rabbit-node1 confirm saved 3
    sleep 11
    TZ=CET-1 rmqtop plan queue-purge saved --match 'timestamp:<2026-03-01T14:30'
    expect "both times" says '14:30 UTC is 2026-03-01 15:30 CET here'
}

publish_to_fanout() {
    api rabbit-node1 exchanges/%2F/amq.fanout/publish -d '{"properties":{},"routing_key":"","payload":"","payload_encoding":"string"}' | jq -e .routed
}
