# shellcheck shell=bash disable=SC2154,SC2016
# The outages that the tests of diagnosis replay. `tests/run record` records them again.

bug() { damage "$3" "$1" set_bug "$1" "$2"; } # queue bug fault
debug() { repair "$2" "$1" set_bug "$1"; }    # queue fault

move_vip_and_back() {
    damage keepalived_stopped rabbit-node1 inside rabbit-node1 systemctl stop keepalived
    sleep 30
    repair keepalived_stopped rabbit-node1 inside rabbit-node1 systemctl start keepalived
}

case_record_a_pause_and_rounds_of_vip_moves() {
    begin_recording
    bug mail away consumer_stopped
    bug orders away consumer_stopped
    sleep 60
    debug mail consumer_stopped
    debug orders consumer_stopped
    for _ in 1 2 3; do
        sleep 60
        record_history
        move_vip_and_back
        sleep 120
    done
    record_history
    end_recording pause_and_vip_rounds 150
}

case_record_mistakes_of_applications() {
    begin_recording orders.quorum payments.quorum mail audit search reports invoices
    bug mail missing queue_missing
    sleep 15
    bug audit tls tls_to_plain_port
    sleep 15
    bug search plugin plugin_missing
    sleep 15
    bug reports loop requeue_loop
    sleep 75
    repair queue_missing mail put queues/shop/mail.retry '{"durable":true}'
    debug audit tls_to_plain_port
    sleep 15
    debug search plugin_missing
    debug reports requeue_loop
    end_recording application_mistakes 110
}

declare_bound() { # queue
    put "queues/shop/$1" '{"durable":true}'
    api rabbit-node1 "bindings/shop/e/events/q/$1" -X POST -d "{\"routing_key\":\"$1\"}"
}

declare_anew() { api rabbit-node1 "queues/shop/$1" -X DELETE && sleep 8 && put "queues/shop/$1" '{"durable":true}'; }

case_record_queues_that_expire_or_are_declared_anew() {
    begin_recording
    damage policy_set mail put policies/shop/tidy '{"pattern":"^mail$","definition":{"expires":20000}}'
    bug orders away consumer_stopped
    sleep 15
    bug mail away consumer_stopped
    truth broke queue_deleted mail
    sleep 35
    debug mail consumer_stopped
    damage queue_deleted audit declare_anew audit
    sleep 62
    debug orders consumer_stopped
    sleep 30
    repair policy_set mail api rabbit-node1 policies/shop/tidy -X DELETE
    repair queue_deleted mail declare_bound mail
    repair queue_deleted audit declare_bound audit
    end_recording queue_changes 100
}

case_record_drained_members_and_a_wrong_vhost() {
    local host
    begin_recording
    for host in rabbit-node2 rabbit-node3; do damage member_drained "$host" inside "$host" rabbitmq-upgrade -q drain; done
    sleep 20
    bug mail vhost vhost_missing
    sleep 90
    for host in rabbit-node2 rabbit-node3; do repair member_drained "$host" inside "$host" rabbitmq-upgrade -q revive; done
    sleep 40
    debug mail vhost_missing
    end_recording drained_members 80
}

case_record_a_restart_and_a_failed_start() {
    begin_recording
    damage member_stopped rabbit-node2 inside rabbit-node2 systemctl stop rabbitmq-server
    sleep 30
    repair member_stopped rabbit-node2 inside rabbit-node2 systemctl start rabbitmq-server
    sleep 50
    damage member_stopped rabbit-node3 inside rabbit-node3 sh -c 'systemctl stop rabbitmq-server
        chmod 644 /var/lib/rabbitmq/.erlang.cookie; systemctl start --no-block rabbitmq-server'
    sleep 50
    protect_cookie
    allow_starts rabbit-node3
    repair member_stopped rabbit-node3 inside rabbit-node3 systemctl restart rabbitmq-server
    end_recording restarts 80
}

# The check takes too long while /run/slow exists, and then weighs enough to move the VIP.
case_record_a_flapping_vip() {
    on_balancers 'sed -i "s/^exec pgrep/[ ! -e \/run\/slow ] || sleep 5\n&/" /etc/keepalived/haproxy_check.sh
        sed -i "s/interval 5/interval 2/; s/weight 10/weight -60/" /etc/keepalived/keepalived.conf; systemctl restart keepalived'
    eventually 30 "node1 holds the VIP" holder_is node1
    begin_recording
    truth broke check_flapping rabbit-node1
    for _ in 1 2 3 4; do
        inside rabbit-node1 touch /run/slow
        sleep 12
        inside rabbit-node1 rm /run/slow
        sleep 28
    done
    truth repaired check_flapping rabbit-node1
    end_recording flapping_vip 110
}

case_record_reloads_that_cut_every_client() {
    on_balancers 'sed -i "s/^global/&\n    hard-stop-after 5s/" /etc/haproxy/haproxy.cfg; systemctl restart haproxy'
    begin_recording
    truth broke haproxy_reloaded rabbit-node1
    for _ in 1 2 3 4 5 6 7; do
        inside rabbit-node1 systemctl reload haproxy
        sleep 25
    done
    truth repaired haproxy_reloaded rabbit-node1
    end_recording reloads 90
}

signal_runtime() { inside "$1" pkill "-$2" -x beam.smp; } # host signal

case_record_a_frozen_broker() {
    begin_recording
    damage member_frozen rabbit-node3 signal_runtime rabbit-node3 STOP
    sleep 100
    repair member_frozen rabbit-node3 signal_runtime rabbit-node3 CONT
    end_recording frozen_broker 100
}

case_record_workers_that_fail() {
    local role roles=(loop loop.quorum crash hang hang.quorum forget absent)
    begin_recording orders.quorum mail
    for role in "${roles[@]}"; do
        add_own_vhost "job-$role"
        start_in_vhost "job-$role" workers.py URL "$CASE_DIR" "$role"
        truth broke worker_broken "$role"
        sleep 5
    done
    sleep 130
    for role in "${roles[@]}"; do repair worker_broken "$role" touch "$CASE_DIR/$role.mended"; done
    end_recording failing_workers 80
}

mend_own_store() { # fault
    api rabbit-node1 "vhost-limits/shop-$1/max-connections" -X DELETE || true
    add_own_vhost "shop-$1"
    put "queues/shop-$1/shop.orders" '{"durable":true}'
    echo none > "$CASE_DIR/$1"
}

case_record_clients_that_are_refused() {
    local fault faults=(argument heartbeat tag tag-once exchange password permission limit vhost)
    for fault in "${faults[@]}"; do
        add_own_vhost "shop-$fault"
        echo none > "$CASE_DIR/$fault"
        start_in_vhost "shop-$fault" store.py run URL "$CASE_DIR/$fault"
    done
    begin_recording orders.quorum mail
    for fault in "${faults[@]}"; do damage "client_${fault/-/_}" "shop-$fault" break_store "$fault" && sleep 3; done
    sleep 110
    for fault in "${faults[@]}"; do repair "client_${fault/-/_}" "shop-$fault" mend_own_store "$fault"; done
    end_recording refused_clients 90
}

case_record_alarms() {
    begin_recording
    damage memory_alarm rabbit-node2 ctl node2 set_vm_memory_high_watermark 0
    sleep 120
    repair memory_alarm rabbit-node2 ctl node2 set_vm_memory_high_watermark 0.6
    sleep 70
    damage disk_alarm rabbit-node2 ctl node2 set_disk_free_limit 100000GB
    sleep 120
    repair disk_alarm rabbit-node2 ctl node2 set_disk_free_limit 50MB
    end_recording alarms 70
}

case_record_a_closed_path() {
    begin_recording
    damage servers_disabled rabbit-node1 set_all_servers maint
    sleep 70
    repair servers_disabled rabbit-node1 set_all_servers ready
    sleep 70
    damage port_filtered rabbit-node1 close_port rabbit-node1 5671
    sleep 90
    repair port_filtered rabbit-node1 allow_all rabbit-node1
    end_recording closed_path 80
}

case_record_a_power_cut_and_a_dead_haproxy() {
    begin_recording
    damage host_off rabbit-node3 "$LAB" kill rabbit-node3
    sleep 90
    "$LAB" boot rabbit-node3
    repair host_off rabbit-node3 wait_until 90 "it is back" all_nodes_run rabbit-node3
    sleep 50
    damage haproxy_stopped rabbit-node1 inside rabbit-node1 systemctl stop haproxy
    sleep 50
    repair haproxy_stopped rabbit-node1 inside rabbit-node1 systemctl start haproxy
    end_recording power_cut 80
}

edit_and_reload() { inside "$1" sh -c "sed -i -E '$3' /etc/$2/$2.conf /etc/$2/$2.cfg 2> /dev/null; systemctl reload $2"; } # host program edit

case_record_wrong_settings_of_the_front() {
    begin_recording
    damage vrrp_password rabbit-node2 edit_and_reload rabbit-node2 keepalived 's/auth_pass /&x/'
    sleep 60
    repair vrrp_password rabbit-node2 edit_and_reload rabbit-node2 keepalived 's/auth_pass x/auth_pass /'
    sleep 60
    damage haproxy_full rabbit-node1 limit_haproxy 5
    sleep 90
    repair haproxy_full rabbit-node1 limit_haproxy 4096
    sleep 20
    damage proxy_header rabbit-node1 edit_and_reload rabbit-node1 haproxy '/server mq-node/s/$/ send-proxy/'
    set_bug mail away && sleep 3 && set_bug mail
    truth broke consumer_stopped mail
    sleep 50
    repair proxy_header rabbit-node1 edit_and_reload rabbit-node1 haproxy 's/ send-proxy$//'
    truth repaired consumer_stopped mail
    end_recording front_settings 60
}

limit_haproxy() { inside rabbit-node1 sh -c "echo 'set maxconn global $1' | socat stdio /run/haproxy/admin.sock"; } # connections

reset_peers() { # host
    inside "$1" nft 'add table inet blip; add chain inet blip in { type filter hook input priority 0; }
        add chain inet blip out { type filter hook output priority 0; }
        add rule inet blip in iifname eth0 tcp dport 25672 reject with tcp reset
        add rule inet blip out oifname eth0 tcp dport 25672 reject with tcp reset'
}

case_record_faults_that_heal_and_return() {
    begin_recording
    truth broke vip_removed rabbit-node1
    for _ in 1 2 3 4; do inside rabbit-node1 ip address del "$LAB_VIP/32" dev eth0 && sleep 16; done
    truth repaired vip_removed rabbit-node1
    sleep 30
    truth broke link_reset rabbit-node3
    for _ in 1 2 3 4; do
        reset_peers rabbit-node3
        sleep 10
        inside rabbit-node3 nft delete table inet blip
        sleep 20
    done
    truth repaired link_reset rabbit-node3
    end_recording brief_faults 80
}

case_record_changes_of_routes_and_policies() {
    begin_recording
    damage binding_removed audit api rabbit-node1 bindings/shop/e/events/q/audit/audit -X DELETE
    damage queue_limited mail put policies/shop/cap '{"pattern":"^mail$","definition":{"max-length":20}}'
    bug mail away consumer_stopped
    sleep 120
    repair binding_removed audit declare_bound audit
    repair queue_limited mail api rabbit-node1 policies/shop/cap -X DELETE
    debug mail consumer_stopped
    end_recording route_changes 80
}

dead_letter() { # queue target [more keys]
    put "policies/shop/$1-dlx" "{\"pattern\":\"^$1\$\",\"definition\":{\"dead-letter-exchange\":\"\",\"dead-letter-routing-key\":\"$2\"${3:-}}}"
}

worker_is_back() { api rabbit-node1 "queues/shop/$1" | jq -e '.consumers > 0 and .messages < 100' > /dev/null; } # queue

# None of these makes a broker log anything.
case_record_mistakes_that_raise_no_error() {
    local queue
    use_up_lab
    add_own_vhost shop
    put users/staging '{"password":"word","tags":""}'
    put permissions/shop/staging '{"configure":".*","write":".*","read":".*"}'
    for queue in mail-dead orders-retry; do put "queues/shop/$queue" '{"durable":true}'; done
    dead_letter mail mail-dead
    dead_letter orders orders-retry
    dead_letter orders-retry orders ',"message-ttl":500'
    put policies/shop/unrelated '{"pattern":"^nothing$","definition":{"max-length":5}}'
    set_bug mail picky
    set_bug search mute
    begin_recording orders invoices mail audit search
    truth broke dead_letters_collect mail-dead
    api rabbit-node1 policies/shop/unrelated -X DELETE
    damage connection_forgotten search drop_packets rabbit-node1 "tcp sport $(tail -n 1 "$CASE_DIR/search.port")"
    damage stray_consumer invoices touch "$CASE_DIR/invoices.intruder"
    set_bug audit burst
    sleep 20
    damage policy_displaced mail put policies/shop/limits '{"pattern":"^mail$","priority":5,"definition":{"max-length":100000}}'
    bug orders retry retry_loop
    sleep 100
    debug orders retry_loop
    repair stray_consumer invoices rm "$CASE_DIR/invoices.intruder"
    sleep 60
    repair policy_displaced mail api rabbit-node1 policies/shop/limits -X DELETE
    allow_all rabbit-node1
    set_bug search
    repair connection_forgotten search eventually 120 "the worker is back" worker_is_back search
    end_recording quiet_mistakes 80
}

case_record_a_wrong_port_and_missed_heartbeats() {
    begin_recording
    damage wrong_server_port mq-node2 edit_and_reload rabbit-node1 haproxy '/server mq-node2/s/:5672/:15672/'
    sleep 45
    repair wrong_server_port mq-node2 edit_and_reload rabbit-node1 haproxy '/server mq-node2/s/:15672/:5672/'
    sleep 35
    damage port_filtered rabbit-node1 close_port rabbit-node1 5671
    sleep 25
    repair port_filtered rabbit-node1 allow_all rabbit-node1
    end_recording wrong_port 110
}

case_record_packet_loss_and_a_hoarder() {
    begin_recording
    damage packet_loss rabbit-node3 drop_packets rabbit-node3 'iifname eth0 numgen random mod 10 lt 3'
    sleep 60
    repair packet_loss rabbit-node3 allow_all rabbit-node3
    sleep 50
    for node in node{1,2,3}; do ctl "$node" set_vm_memory_high_watermark absolute 330MB; done
    bug audit hoard worker_hoards
    sleep 90
    debug audit worker_hoards
    for node in node{1,2,3}; do ctl "$node" set_vm_memory_high_watermark 0.6; done
    end_recording lossy_member 60
}

record_healthy_site() { # name
    "$LAB" populate --small
    sleep 60
    start_consoles
    for _ in 1 2; do sleep 600 && record_history; done
    end_recording "$1" 600
}

case_record_a_healthy_site() { record_healthy_site "healthy_${RELEASE/./_}"; }
