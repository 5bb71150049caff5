# shellcheck shell=bash disable=SC2154,SC2016
# Outages that an application causes. It has recovered when it has done every confirmed message.

store() { in_operator /usr/bin/python3 "$E2E_DIR/lib/store.py" "$1" "amqp://guest:guest@$2/%2F" "$CASE_DIR/fault"; }

deploy() { echo "$1" > "$CASE_DIR/fault"; }

mend_store() { deploy none; }

store_says() { [[ $(tail -n 1 "$CASE_DIR/store.out") == "$1 "* ]]; }

store_is_served() { store_says served; }

open_store() { # [address]
    mend_store
    start store store run "${1:-$LAB_VIP:5671}"
    eventually 30 "the application works" store_is_served
}

close_store() {
    end_background
    api rabbit-node1 queues/%2F/shop.orders -X DELETE
}

empty_logs() {
    local host
    for host in rabbit-node{1,2,3}; do inside "$host" truncate -s 0 "/var/log/rabbitmq/rabbit@$host.log"; done
}

check_matches() { # regex [option...]
    rmqtop check "${@:2}"
    grep -qE -e "$1" "$out"
}

no_application_is_blamed() { ! check_matches '^(warning|critical) .* A[0-9]+$'; }

# The operator changes the application only if the first finding names it, the cause and the change.
outage_is_ended() { # fault cause remedy
    deploy "$1"
    eventually 20 "$1: the application fails" store_says failing
    eventually 60 "$1: a single check names the cause" check_matches "^(WARNING|CRITICAL) .*$2"
    follow_advice store_is_served "next: $3" mend_store
}

MISMATCH='billing \(user guest\) declared the queue shop.orders with x-message-ttl = 60000, but it existed without x-message-ttl'
REDECLARE='change the application to declare the queue shop.orders without x-message-ttl'

case_a_bad_deployment_is_named_and_its_advice_ends_the_outage() {
    open_store
    outage_is_ended argument "$MISMATCH" "$REDECLARE"
    close_store
    # The next case expects a quiet cluster, and the finding would last another 15 s.
    empty_logs
}

# As `docker logs --timestamps` would print them.
logs_of_all_members() {
    local host
    for host in rabbit-node{1,2,3}; do
        inside "$host" tail -n 2000 "/var/log/rabbitmq/rabbit@$host.log" | sed "s/^/$(date -u +%FT%T.%NZ) /"
    done
}

given_log_names_the_cause() {
    logs_of_all_members > "$CASE_DIR/given.log"
    rmqtop_raw check --broker-log - < "$CASE_DIR/given.log" > "$out" || true
    grep -qE -e "^(WARNING|CRITICAL) .*$MISMATCH" "$out"
}

limit_messages() { # bytes
    local node
    for node in node{1,2,3}; do ctl "$node" eval "application:set_env(rabbit, max_message_size, $1)." > /dev/null; done
}

case_advice_ends_the_outages_that_applications_cause() {
    local limit
    open_store
    start habits store habits "$LAB_VIP:5671"
    eventually 40 "healthy habits are noted" check_matches '^info .*job .* asked for the queue shop.optional'
    expect_code 0

    deploy argument
    eventually 60 "the API confirms that the flow has stopped" check_matches "^CRITICAL .*$MISMATCH"
    rmqtop logs --filter inequivalent
    expect "logs has the whole entry" grep -qE 'Channel error on .* inequivalent arg' "$out"
    expect "a given log serves without SSH" without_logins given_log_names_the_cause
    follow_advice store_is_served "next: $REDECLARE" mend_store
    eventually 40 "the finding ends" no_application_is_blamed
    expect "an old log says so" check_matches 'given log ends .* ago' --broker-log "$CASE_DIR/given.log"
    expect_code 0
    rmqtop check --broker-log "$(config_file)"
    expect_code 3

    outage_is_ended heartbeat 'billing .* missed heartbeats' 'make the application keep its connection served'
    eventually 60 "the finding ends" no_application_is_blamed
    outage_is_ended tag 'billing .* acknowledged messages twice' 'make the application acknowledge each message once'
    eventually 40 "the finding ends" no_application_is_blamed
    outage_is_ended tag-once 'billing .* has not consumed since' 'restart the application'
    eventually 40 "the finding ends" no_application_is_blamed
    outage_is_ended exchange 'checkout .* the exchange shop.events, which did not exist' '.*correct the name'
    eventually 40 "the finding ends" no_application_is_blamed
    limit=$(ctl node1 eval 'element(2, application:get_env(rabbit, max_message_size)).')
    limit_messages 16777216
    outage_is_ended size 'checkout .* 17.8 MB, above max_message_size' 'make the application split that message'
    limit_messages "$limit"
    close_store
    eventually 40 "the finding ends" no_application_is_blamed
}

# 10,000 lines a second, half of them with names that never come again. No client of the lab is that fast.
flood_log() {
    inside rabbit-node1 sh -c 'for second in $(seq 25); do
        awk -v at="$(date "+%F %T")" -v second="$second" "BEGIN { for (n = 0; n < 5000; n++) {
            head = sprintf(\"%s.%06d+00:00 [error] <0.%d.0>\", at, n, n)
            print head, \"Channel error on connection <0.1.0> (10.0.0.1:\" n \" -> 10.0.0.2:5672, vhost: \047/\047, user: \047flood\047), channel 1:\"
            print head, \"operation basic.get caused a channel exception not_found: no queue \047\" (n % 2 ? \"flooded\" : \"q\" second \"x\" n) \"\047 in vhost \047/\047\"
        } }" >> /var/log/rabbitmq/rabbit@rabbit-node1.log &
        sleep 1
    done'
}

log_is_large() { (($(inside rabbit-node1 stat -c %s /var/log/rabbitmq/rabbit@rabbit-node1.log) > 20000000)); }

case_a_flood_in_the_log_hides_no_error() {
    open_store "${LAB_ADDRESS[rabbit-node1]}"
    deploy argument
    start flood flood_log
    eventually 40 "the log outgrows what is read" log_is_large
    rmqtop check --log-file "$CASE_DIR/requests"
    expect "the slow error is named" grep -qE -e "$MISMATCH" "$out"
    expect "the flood is named" says 'user flood consumed from the queue flooded, which did not exist'
    expect "it stays short" test "$(wc -l < "$out")" -lt 40
    figure "$(grep -m 1 admission "$CASE_DIR/requests" | cut -c 1-200)"
    close_store
    sleep 1
    empty_logs
}

errors_are_read_with() { # lines of rabbitmq.conf, line of the unit
    inside rabbit-node3 sh -c "cp /etc/rabbitmq/rabbitmq.conf /tmp/rabbitmq.conf; printf '$1' >> /etc/rabbitmq/rabbitmq.conf"
    restart_third_with "$2"
    open_store "${LAB_ADDRESS[rabbit-node3]}"
    outage_is_ended argument "$MISMATCH" "$REDECLARE"
    close_store
    eventually 40 "the finding ends" no_application_is_blamed
    inside rabbit-node3 sh -c 'cat /tmp/rabbitmq.conf > /etc/rabbitmq/rabbitmq.conf'
}

logs_has_the_whole_entry() {
    rmqtop logs --filter inequivalent
    grep -qE 'node3 .* error +Channel error on .* inequivalent arg' "$out"
}

case_errors_are_read_from_the_journal_and_from_json() {
    use_up_lab
    errors_are_read_with 'log.file = false\nlog.console = true\n' StandardOutput=journal
    expect "logs joins the lines of the journal" logs_has_the_whole_entry
    errors_are_read_with 'log.console = true\nlog.console.formatter = json\n' StandardOutput=append:/var/log/rabbitmq/console.log
    errors_are_read_with 'log.file.formatter = json\n' StandardOutput=null
    inside rabbit-node3 sh -c "rm $UNIT_CHANGES/case.conf; systemctl daemon-reload; systemctl restart rabbitmq-server"
    lab_is_restored
}

case_errors_are_read_from_a_container() {
    [[ -x $(host_root rabbit-node2)/usr/bin/podman ]] || skip "the hosts of $RELEASE have no Podman"
    use_up_lab
    printf 'log.console = true\nlog.file = false\n' >> "$(host_root rabbit-node2)/etc/rabbitmq/rabbitmq.conf"
    "$LAB" contain rabbit-node2
    eventually 90 "the broker is back" all_nodes_run rabbit-node1
    find_anew "root@${LAB_ADDRESS[rabbit-node1]}"
    open_store "${LAB_ADDRESS[rabbit-node2]}"
    outage_is_ended argument "$MISMATCH" "$REDECLARE"
    close_store
}

idle_client() { # address
    in_operator /usr/bin/python3 -c '
import sys, pika
while True:
    try:
        pika.BlockingConnection(pika.URLParameters(sys.argv[1])).sleep(3600)
    except pika.exceptions.AMQPError:
        pass' "amqp://guest:guest@$1/%2F?heartbeat=60"
}

set_idle_timeouts() { # duration
    local host
    for host in "${LAB_BALANCERS[@]}"; do
        inside "$host" sed -i -E "s/^(\s*timeout (client|server)) .*/\1 $1/" /etc/haproxy/haproxy.cfg
        inside "$host" systemctl reload haproxy
    done
}

case_an_idle_timeout_is_named_and_a_lifted_limit_is_not() {
    local host
    for host in "${LAB_BALANCERS[@]}"; do inside "$host" cp /etc/haproxy/haproxy.cfg /root/haproxy.cfg.kept; done
    set_idle_timeouts 6s
    start idle idle_client "$LAB_VIP:5671"
    eventually 80 "the timeout is named" check_matches "^WARNING .*cut off by HAProxy's idle timeout of 6s"
    end_background
    for host in "${LAB_BALANCERS[@]}"; do
        inside "$host" sh -c 'cat /root/haproxy.cfg.kept > /etc/haproxy/haproxy.cfg && systemctl reload haproxy'
    done
    declare_queue kept classic
    expect "a client gets in" can_connect
    ctl node1 set_vhost_limits '{"max-connections":0}'
    for _ in {1..6}; do expect_not "a client gets in" can_connect; done
    expect "the limit is named" check_matches 'has reached its limit of 0'
    ctl node1 clear_vhost_limits
    expect_not "a limit that is gone is named" check_matches 'has reached its limit'
    empty_logs
}
