# shellcheck shell=bash disable=SC2154
# Outages are noticed by what they do to messages and clients, and a healthy site is silent.

# A user with a virtual host of the same name.
add_own_vhost() { # name
    local user
    put "vhosts/$1" '{}'
    put "users/$1" '{"password":"word","tags":""}'
    for user in "$1" guest "$LAB_USER"; do put "permissions/$1/$user" '{"configure":".*","write":".*","read":".*"}'; done
}

start_in_vhost() { # name script argument...; the argument URL stands for its login
    local words=("${@:3}")
    start "$1" in_operator /usr/bin/python3 -B "$E2E_DIR/lib/$2" "${words[@]/#URL/amqp://$1:word@$LAB_VIP:5671/$1}"
}

disconnect_user() { ctl node1 close_all_user_connections "$1" maintenance > /dev/null; }

check_has() { rmqtop check --format json && shows "any(.findings[]; $1)"; } # filter

break_store() { # fault
    local name=shop-$1
    case $1 in
        password) put "users/$name" '{"password":"another","tags":""}' && disconnect_user "$name" ;;
        permission) api rabbit-node1 "permissions/$name/$name" -X DELETE && disconnect_user "$name" ;;
        limit) put "vhost-limits/$name/max-connections" '{"value":0}' && disconnect_user "$name" ;;
        vhost) api rabbit-node1 "vhosts/$name" -X DELETE ;;
        *) echo "$1" > "$CASE_DIR/$1" ;;
    esac
}

close_port() { # host port
    nsenter --net="/run/netns/$(host_ns "$1")" nft "table inet e2e { chain input { type filter hook input priority 0; tcp dport $2 drop; }; }"
}

set_all_servers() { # state
    local node
    for node in node{1,2,3}; do tell_haproxy rabbit-node1 "mq-$node" "$1"; done
    end_sessions rabbit-node1
}

queue_loses() { check_has ".id == \"F1\" and .subject == \"$1\" and .severity == \"$2\" and (tostring | test(\"$3\"))"; }

case_vanishing_messages_are_told_from_limits_that_work_as_designed() {
    use_up_lab
    touches lossy requeuing rejecting caught misrouted expiring parked
    add_own_vhost lossy
    start_in_vhost lossy lossy_clients.py URL requeuing rejecting caught misrouted expiring ticker delayed due unread calls
    eventually 180 "the delivery limit" queue_loses requeuing critical 'delivery limit of 5'
    eventually 60 "rejections" queue_loses rejecting critical 'no dead-letter exchange'
    eventually 60 "dead letters that are kept" queue_loses caught warning 'dead-lettered to parked'
    eventually 60 "dead letters that are not" queue_loses misrouted critical 'routes them to no queue'
    eventually 60 "expiry" queue_loses expiring critical 'expire after 3s'
    expect "direct replies arrive" grep -q reply "$CASE_DIR/lossy.out"
    expect "the healthy ones are silent" shows 'all(.findings[]; (.id != "Q11" or .severity == "info") and (.subject | IN("ticker", "delayed", "due", "unread", "calls") | not))'
    expect "the dead letters are where it said" test "$(api rabbit-node1 queues/lossy/parked | jq .messages)" -gt 0
}

# A root, an intermediate and a certificate for a broker.
make_chain() (
    cd "$CASE_DIR" || exit
    issue() { openssl req -x509 -newkey rsa:2048 -nodes -days 90 -subj "/CN=$1" -keyout "$1.key" -out "$1.pem" "${@:2}"; }
    issue root && issue middle -CA root.pem -CAkey root.key &&
        issue leaf -CA middle.pem -CAkey middle.key -addext basicConstraints=CA:FALSE -addext subjectAltName=DNS:mq.example.org
) 2> /dev/null

case_a_broken_chain_and_an_unknown_name_are_found_without_a_login() {
    local etc
    use_up_lab
    etc=$(host_root rabbit-node3)/etc/rabbitmq
    make_chain
    install -m 644 "$CASE_DIR"/{root.pem,leaf.pem,leaf.key} "$etc"
    printf '%s\n' 'listeners.ssl.default = 5673' 'stream.advertised_host = streams.invalid' \
        'ssl_options.'{cacertfile=/etc/rabbitmq/root.pem,certfile=/etc/rabbitmq/leaf.pem,keyfile=/etc/rabbitmq/leaf.key} >> "$etc/rabbitmq.conf"
    inside rabbit-node3 sh -c 'rabbitmq-plugins -q enable rabbitmq_stream && systemctl restart rabbitmq-server'
    eventually 60 "the chain is in doubt" check_has '.id == "F4" and .severity == "info" and (.title | test("issuer, middle"))'
    expect "the name is reported" check_has '.id == "F7" and (.title | test("streams.invalid"))'
    expect_not "the probe causes an alert" inside rabbit-node3 grep -q ALERT /var/log/rabbitmq/rabbit@rabbit-node3.log
    start app application retry "amqps://guest:guest@${LAB_ADDRESS[rabbit-node3]}:5673/%2F" "$CASE_DIR/root.pem"
    eventually 60 "failing clients make it an outage" check_has '.id == "F4" and .severity == "critical"'
    cat "$CASE_DIR/middle.pem" >> "$etc/leaf.pem"
    rmqtop run certificate-reload --execute --confirm my_rabbitmq_cluster
    eventually 60 "the advice ends it" application_works
    expect_not "the finding stays" check_has '.id == "F4"'
}

mqtt_twin() {
    in_operator env "NODE_PATH=$(client_libraries)/node_modules" node -e "
        require('mqtt').connect('mqtt://$LAB_VIP:1884', { clientId: 'twin', username: 'iot:iot', password: 'pw' }).on('error', () => {})"
}

case_outages_of_other_protocols_and_a_leak_are_named() {
    local runbook
    "$LAB" populate --small
    touch "$SITE_STATE"/hang-{erp,fraud-scoring}
    start twin mqtt_twin
    start other mqtt_twin
    eventually 120 "the shared id" check_has '.id == "F3" and .severity == "warning" and (.title + .causes[0] | test("twin.*an id that was in use"))'
    add_application_user
    put vhost-limits/%2F/max-connections '{"value":40}'
    start leak application leak "amqp://app:word@$LAB_VIP:5671/%2F"
    eventually 60 "the limit is reached" test -s "$CASE_DIR/leak.out"
    start app application retry "amqp://guest:guest@$LAB_VIP:5671/%2F"
    eventually 90 "the leak" check_has '.id == "S11" and .runbook == null and (.title | test("user app holds"))'
    for runbook in limit close; do grep -oP "rmqtop run \Kconnection-$runbook( \d+)? --user=app" "$out" | head -n 1; done > "$CASE_DIR/advice"
    while read -ra runbook; do rmqtop run "${runbook[@]}" --execute --confirm app --confirm my_rabbitmq_cluster; done < "$CASE_DIR/advice"
    eventually 90 "the advice lets the others in" application_works
    eventually 120 "the reader" check_has '.id == "F5" and (.title | test("fraud-scoring"))'
    eventually 120 "the AMQP 1.0 consumer" check_has '(.id | IN("F2", "F5", "Q7")) and (tostring | test("erp.invoices"))'
}

# Starts and kills applications of several habits, each time in a new virtual host.
come_and_go() {
    local turn=0
    while add_own_vhost "visitor$((++turn))"; do
        in_operator timeout 100 /usr/bin/python3 -B "$E2E_DIR/lib/lossy_clients.py" \
            "amqp://visitor$turn:word@$LAB_VIP:5671/visitor$turn" ticker delayed due unread calls
        in_operator timeout 60 env -C "$SITE_STATE" /usr/bin/python3 -B "$LAB_DIR/site/applications.py" worker
        in_operator timeout 100 /usr/bin/python3 -B "$E2E_DIR/lib/workers.py" \
            "amqp://visitor$turn:word@$LAB_VIP:5671/visitor$turn" "$CASE_DIR" good good.quorum poll rpc
    done
}

case_a_populated_site_is_silent_for_half_an_hour() {
    local end checks=0
    "$LAB" populate
    start watch rmqtop_raw watch
    start visitors come_and_go
    end=$((SECONDS + ${SILENT_SECONDS:-1800}))
    while ((SECONDS < end)); do
        rmqtop check
        ((code == 0)) || cat "$out" >> "$CASE_DIR/alerts"
        checks=$((checks + 1))
        sleep 20
    done
    jq -c '.finding | objects | select(.severity != "info")' "$CASE_DIR/watch.out" >> "$CASE_DIR/alerts"
    figure "$checks checks"
    expect_same "the alerts of check and watch" '' "$(head -n 60 "$CASE_DIR/alerts")"
}

declare_with_dead_letters() {
    in_operator /usr/bin/python3 -c '
import sys, pika
with pika.BlockingConnection(pika.URLParameters(sys.argv[1])) as connection:
    connection.channel().queue_declare("jobs", durable=True, arguments={"x-dead-letter-exchange": "amq.fanout"})
' "amqp://app:word@${LAB_ADDRESS[rabbit-node1]}/%2F" 2> /dev/null
}

case_a_refusal_gets_its_missing_permission_and_is_found_in_a_saved_log() {
    local log=$CASE_DIR/saved.log
    add_application_user
    put permissions/%2F/app '{"configure":".*","write":".*","read":"^$"}'
    for _ in {1..8}; do
        expect_not "it may declare" declare_with_dead_letters
        sleep 0.5
    done
    cp "$(host_root rabbit-node1)/var/log/rabbitmq/rabbit@rabbit-node1.log" "$log"
    follow_advice declare_with_dead_letters
    expect "it got read" was_advised 'permission-set app --read'
    eventually 60 "the saved log is judged at its end" check_matches '^OK .*ago, the given log has 8 times' --broker-log "$log"
    grep access_refused "$log" > "$log.part"
    expect "lines from grep are no log" check_matches '^UNKNOWN .*lack lines' --broker-log "$log.part"
    expect "nor is nothing" check_matches '^UNKNOWN .*is empty' --broker-log /dev/null
    date '+%F %T [error] checkout failed' > "$log"
    rmqtop check --broker-log "$log"
    expect_code 3
    api rabbit-node1 users/app -X DELETE
}

case_open_sessions_do_not_hide_a_vip_that_drops_its_packets() {
    use_up_lab
    open_store
    on_balancers 'sed -i "s/#vrrp_strict/vrrp_strict/" /etc/keepalived/keepalived.conf && systemctl restart keepalived'
    eventually 30 "the application fails" store_says failing
    eventually 60 "the setting is named" check_has '.id == "V4" and .severity == "critical" and (tostring | test("vrrp_strict"))'
}

# A sensor and its subscriber. The sensor changes its topic once the file exists.
mqtt_sensor() { # file
    in_operator env "NODE_PATH=$(client_libraries)/node_modules" node -e "
        const connect = () => require('mqtt').connect('mqtt://$LAB_VIP:1884', { username: 'plant:plant', password: 'word' })
        const [sensor, backend] = [connect(), connect()]
        backend.subscribe('plant/+', { qos: 1 }).on('message', () => console.log('reading'))
        setInterval(() => sensor.publish(require('fs').existsSync('$1') ? 'v2/plant/a' : 'plant/a', 'x'.repeat(60), { qos: 1 }), 200)"
}

has_lines() { (($(wc -l < "$2") >= $1)); } # count file

case_lost_mqtt_messages_and_an_unread_backlog_are_noticed_with_only_a_url() {
    "$LAB" populate --small
    add_own_vhost plant
    add_own_vhost idle
    only_watch
    start sensor mqtt_sensor "$CASE_DIR/renamed"
    eventually 180 "readings arrive steadily" has_lines 400 "$CASE_DIR/sensor.out"
    touch "$CASE_DIR/renamed"
    start_in_vhost idle workers.py URL "$CASE_DIR" absent
    eventually 120 "the readings are missed" url_check_names 'vhost plant'
    eventually 120 "the backlog is named" url_check_names 'vhost idle'
}

url_check_names() { # words
    as_operator "$RMQTOP" --url "http://monitor@${LAB_ADDRESS[rabbit-node2]}:15672" check --format json > "$out" 2> "$err" || true
    shows "any(.findings[]; tostring | contains(\"$1\"))"
}
