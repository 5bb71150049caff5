# shellcheck shell=bash disable=SC2154
# A file holds a change that does its harm only when a run applies it.

case_a_reload_that_splits_the_vip_fails() {
    use_up_lab
    inside rabbit-node2 sed -i 's/auth_pass .*/auth_pass another/' /etc/keepalived/keepalived.conf
    rmqtop run service rabbit-node2 keepalived reload --execute --confirm rabbit-node2
    expect_code 1
    expect "the standby has the VIP too" has_address rabbit-node2 "$LAB_VIP"
    expect "so has its holder" has_address rabbit-node1 "$LAB_VIP"
}

has_address() { inside "$1" ip -brief address | grep -F " $2/"; } # host address

case_the_vip_does_not_move_to_a_standby_that_drops_its_packets() {
    use_up_lab
    inside rabbit-node2 sed -i '/^vrrp_instance/a no_accept' /etc/keepalived/keepalived.conf
    inside rabbit-node2 systemctl reload keepalived
    eventually 60 "the move is refused" is_refused_by_check P170 vip-move
    expect "the VIP stays" holder_is node1
    inside rabbit-node2 sed -i '/^no_accept$/d' /etc/keepalived/keepalived.conf
    inside rabbit-node2 systemctl restart keepalived
    eventually 60 "without the keyword it may move" is_planned vip-move
    rmqtop run vip-move --execute --confirm lab
    expect_code 0
}

is_refused_by_check() { # id runbook argument...
    rmqtop plan "${@:2}" --format json
    shows "any(.refusal.preflight[]?; .id == \"$1\" and .verdict == \"failed\")"
}

case_restored_restrictions_name_the_clients_that_they_shut_out() {
    declare_queue orders classic
    put_numbers orders 1
    start_holding worker node1 hold orders
    eventually 60 "its connection is listed" is_connected guest
    jq -n '{vhosts: [], parameters: [{component: "vhost-limits", vhost: "/", name: "limits", value: {"max-connections": 0}}]}' \
        > "$CASE_DIR/limit.json"
    rmqtop plan definitions-restore "$CASE_DIR/limit.json"
    expect "a limit names them" says 'from coming back'
    jq -n '{vhosts: [], topic_permissions: [{user: "guest", vhost: "/", exchange: "amq.topic", write: "^old", read: ".*"}]}' \
        > "$CASE_DIR/topic.json"
    rmqtop plan definitions-restore "$CASE_DIR/topic.json"
    expect "so does a first topic permission" says 'the saved topic permissions of guest'
}

case_a_reload_that_breaks_one_server_is_named_and_fails() {
    use_up_lab
    rmqtop plan service rabbit-node1 haproxy reload
    expect_not "a file in use is not named" says 'has changed'
    inside rabbit-node1 sed -i -E '/server mq-node3 .*:5672/s/$/ send-proxy/
        s/timeout (client|server|tunnel) .*/timeout \1 20s/' /etc/haproxy/haproxy.cfg
    rmqtop run service rabbit-node1 haproxy reload --execute
    expect_code 4
    expect "the header is named" says 'PROXY protocol'
    expect "so is the timeout" says 'when idle for 20'
    rmqtop run service rabbit-node1 haproxy reload --execute --confirm rabbit-node1
    expect_code 1
}

case_a_restart_names_what_its_changed_files_do() {
    use_up_lab
    inside rabbit-node3 touch /etc/rabbitmq/rabbitmq.conf
    expect "the same settings stop nothing" is_planned restart-node rabbit-node3
    expect_not "and are not named" says 'a start of'

    inside rabbit-node3 sh -c 'sed -i /^loopback_users/d /etc/rabbitmq/rabbitmq.conf
        echo "max_message_size = 1024" >> /etc/rabbitmq/rabbitmq.conf'
    expect "a setting stops nothing" is_planned restart-node rabbit-node3
    expect "a removed one is named" says 'changes loopback_users'
    expect "so is a new one" says 'changes max_message_size'

    inside rabbit-node3 sh -c 'cp /etc/rabbitmq/enabled_plugins /tmp/plugins && echo "[]." > /etc/rabbitmq/enabled_plugins'
    expect "a plugin that would go is refused" is_refused_by_check P160 restart-app rabbit-node3
    inside rabbit-node3 sh -c 'cat /tmp/plugins > /etc/rabbitmq/enabled_plugins'
    expect "not once the file is back" is_planned restart-app rabbit-node3

    inside rabbit-node3 sh -c 'echo MNESIA_BASE=/var/lib/rabbitmq/elsewhere >> /etc/rabbitmq/rabbitmq-env.conf'
    expect "other data is refused" is_refused_by_check P160 rolling-restart
    expect "a stop, after which the data can be copied, is not" is_planned stop-node rabbit-node3
}

case_a_firewall_rule_against_the_vip_is_named_before_it_moves() {
    local run
    use_up_lab
    inside rabbit-node2 nft "add table inet test; add chain inet test in { type filter hook input priority 0; };
        add rule inet test in ip daddr $LAB_VIP tcp dport 5671 drop"
    rmqtop run vip-move --execute --confirm lab
    expect_code 1
    expect "the plan has named the rule" says 'its firewall has a rule'
    run=$(sed -n 's/^to bring .* back first: rmqtop .*undo \([^ ]*\).*/\1/p' "$out" "$err")
    rmqtop undo "$run" --execute --confirm lab --confirm rabbit-node1
    expect_code 0
    expect "the way back brings the VIP back" holder_is node1
}

case_a_shovel_that_cannot_log_in_again_fails_the_restart() {
    local node uri=amqp://mover:old@${LAB_ADDRESS[rabbit-node1]}
    use_up_lab
    for node in node1 node2 node3; do enable_links "rabbit-$node"; done
    ctl node1 add_user mover old
    ctl node1 set_permissions mover '.*' '.*' '.*'
    api rabbit-node3 parameters/shovel/%2F/relay -X PUT \
        -d "{\"value\":{\"src-uri\":\"$uri\",\"src-queue\":\"outbox\",\"dest-uri\":\"$uri\",\"dest-queue\":\"inbox\"}}"
    eventually 60 "the shovel has connected" is_connected mover
    node=$(api rabbit-node1 shovels | jq -r first.node)
    ctl node1 change_password mover new
    RUN_SECONDS=300 rmqtop run restart-app "$node" --execute --confirm "$node"
    expect_code 1
    expect "the plan has named that" says 'stays down unless'
    expect "and the run has seen it" says 'the shovel relay is'
}

case_a_member_that_cannot_serve_the_clients_it_gets_is_named() {
    use_up_lab
    declare_queue orders quorum
    put_numbers orders 1
    start_holding worker node3 hold orders
    eventually 60 "its connection is listed" is_connected guest
    inside rabbit-node1 sh -c 'echo "connection_max = 1" >> /etc/rabbitmq/rabbitmq.conf'
    eventually 60 "a limit is named for a stop" names 'connection_max of 1' stop-app rabbit-node3
    expect "and for a server of HAProxy" names 'connection_max of 1' lb-server mq-node3 maint
    expect_not "but not for that member's own" names 'connection_max of 1' lb-server mq-node1 maint

    ctl node3 stop_app
    expect_not "equal plugins are not named" names 'unlike the other members' start-app rabbit-node3
    inside rabbit-node1 rabbitmq-plugins -q enable rabbitmq_consistent_hash_exchange
    inside rabbit-node2 rabbitmq-plugins -q enable rabbitmq_consistent_hash_exchange
    expect "a missing one is" names 'lacks rabbitmq_consistent_hash_exchange' start-app rabbit-node3
}

case_consumers_that_a_failover_cancels_are_named() {
    put policies/%2F/mirrored '{"pattern":"^stock$","definition":{"ha-mode":"all","ha-sync-mode":"automatic"}}'
    put queues/%2F/stock '{"durable":true,"node":"rabbit@rabbit-node3"}'
    start consumer in_operator /usr/bin/python3 -c 'import pika, sys
channel = pika.BlockingConnection(pika.ConnectionParameters(sys.argv[1])).channel()
channel.basic_consume("stock", print, arguments={"x-cancel-on-ha-failover": True})
channel.start_consuming()' "${LAB_ADDRESS[rabbit-node1]}"
    eventually 60 "a stop of its leader names it" names x-cancel-on-ha-failover stop-app rabbit-node3
    expect_not "that of a mirror does not" names x-cancel-on-ha-failover stop-app rabbit-node2
}

names() { # words runbook argument...
    rmqtop plan "${@:2}"
    says "$1"
}
