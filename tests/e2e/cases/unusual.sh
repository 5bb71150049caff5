# shellcheck shell=bash disable=SC2154
# Faults that leave every service "active", and those that take minutes to cause. As in faults.sh, each
# is the first finding; where a runbook is offered, it must mend it.

# Runs the runbook that the first finding offers.
take_the_answer() { # name to confirm
    local words
    rmqtop check
    read -ra words < <(sed -n 's/.*answer: .* plan //p' "$out")
    rmqtop run "${words[@]}" --execute --confirm "$1"
    expect_code 0
    is_well_again
}

case_frozen_programs_are_named_and_mended() {
    put_clients_to_work
    inside rabbit-node1 pkill -STOP -x haproxy
    named_first critical 'HAProxy hangs on rabbit-node1' 'does not answer' 'HAProxy hangs on rabbit-node1'
    take_the_answer rabbit-node1
    inside rabbit-node2 pkill -STOP -x keepalived
    eventually 20 "no standby" is_first warning 'without a standby' 'keepalived is frozen on rabbit-node2'
    take_the_answer rabbit-node2
    inside rabbit-node1 pkill -STOP -x keepalived
    eventually 20 "two holders" is_first critical 'at the same time' 'keepalived is frozen on rabbit-node1'
    take_the_answer rabbit-node1
}

order_haproxy() { inside "$1" sh -c "echo '$2' | socat - UNIX-CONNECT:/run/haproxy/admin.sock"; } # host command

restart_haproxy_with() { # sed script
    local file=/etc/haproxy/haproxy.cfg
    keep rabbit-node1 "$file"
    sed -i "$1" "$(host_root rabbit-node1)$file"
    inside rabbit-node1 systemctl restart haproxy
    put_back rabbit-node1 "$file"
}

# Connections that only take up room: a broker drops each after ten seconds.
# shellcheck disable=SC2016
idlers() { in_operator bash -c 'while :; do exec {_}<> "/dev/tcp/$0/5671"; sleep 0.3; done' "$LAB_VIP"; }

case_limits_that_keep_clients_out_are_named() {
    only_watch
    local host node
    order_haproxy rabbit-node1 'disable frontend rabbitmq_cluster'
    named_first critical 'rabbit-node1 accepts no clients' 'paused' 'rabbit-node1 accepts no clients'
    restart_haproxy_with 's/^ *server .*/& maxconn 1/'
    start idlers idlers
    named_first critical 'every server of rabbitmq_cluster is full' 'maxconn' 'is full'
    stop_background
    restart_haproxy_with 's/maxconn 4096/maxconn 5/'
    start idlers idlers
    eventually 20 "the process is full" is_first critical 'is full: 5 connections in total' 'global'
    stop_background
    inside rabbit-node1 systemctl restart haproxy
    for host in "${LAB_BALANCERS[@]}"; do
        for node in node1 node2 node3; do tell_haproxy "$host" "mq-$node" drain; done
    done
    rmqtop check
    for host in "${LAB_BALANCERS[@]}"; do use_all_servers "$host"; done
    expect "the way back" says 'plan lb-server mq-node1 ready'
    # In its first minutes a broker starts a stopped virtual host again.
    for node in node1 node2 node3; do ctl "$node" eval 'catch rabbit_vhosts:disable_reconciliation().'; done
    ctl node1 eval 'supervisor2:terminate_child(rabbit_vhost_sup_sup, element(4, hd(ets:lookup(rabbit_vhost_sup_sup, <<"/">>)))).'
    named_first critical 'virtual host / is stopped on rabbit@rabbit-node1' '' 'virtual host / is stopped'
    ctl node1 restart_vhost
    canary_sends_messages
    ctl node1 set_vhost_limits '{"max-connections": 0}'
    rmqtop check
    ctl node1 clear_vhost_limits
    expect_code 2
    expect "the limit" says 'the brokers refuse new clients'
    is_well_again
}

freeze() { echo "$2" > "$LAB_CGROUP/$1/payload/cgroup.freeze"; } # host 1|0

# The clients' errors of an earlier fault stay for a while, as info.
is_the_only() {
    status_shows "[faults[] | select(.consequence_of == null and (.severity != \"info\" or .id[:1] != \"A\")) | .title]
        | length == 1 and (.[0] | test(\"$1\"))"
}

case_a_frozen_host_and_a_stopped_sshd_are_one_finding_each() {
    only_watch
    use_up_lab
    put_clients_to_work
    inside rabbit-node1 systemctl stop ssh
    eventually 12 "sshd" is_the_only 'SSH to rabbit-node1 fails'
    inside rabbit-node1 systemctl start ssh
    freeze rabbit-node1 1
    eventually 20 "the host" is_the_only 'the host rabbit-node1 hangs'
    without_logins eventually 20 "the host, without SSH" is_first critical 'the host rabbit-node1 hangs' 'look at the console'
    freeze rabbit-node1 0
}

is_all_down() { check_ends_with 2 && says 'refuse connections on their management ports too'; }

# Only the hosts know why a start fails. Without them the sentence is less exact, but no less severe.
case_failed_starts_are_named_without_ssh() {
    only_watch
    local cookie=/var/lib/rabbitmq/.erlang.cookie host
    use_up_lab
    keep rabbit-node3 "$cookie"
    inside rabbit-node3 systemctl stop rabbitmq-server
    inside rabbit-node3 sh -c "printf ANOTHERCOOKIEANOTHER > $cookie"
    inside rabbit-node3 systemctl start --no-block rabbitmq-server
    eventually 120 "the cookie" is_first '(warning|critical)' 'rabbit-node3' cookie
    without_logins eventually 12 "the member" is_first critical 'rabbit-node3 is not running' 'no SSH is configured'
    inside rabbit-node3 systemctl kill -s KILL rabbitmq-server || true
    for host in rabbit-node3 rabbit-node2 rabbit-node1; do inside "$host" systemctl stop rabbitmq-server; done
    inside rabbit-node2 systemctl start --no-block rabbitmq-server
    eventually 90 "whom it waits for" status_shows 'any(.findings[]; .title | test("rabbit-node2 is starting.*rabbit-node1"))'
    expect "no majority comes first" shows '.findings[0] | .id == "N5" and .severity == "critical"'
    without_logins eventually 30 "critical without SSH" is_all_down
}

case_a_partition_is_named_with_and_without_ssh() {
    only_watch
    use_up_lab
    put_clients_to_work
    ticktime 8
    "$LAB" cut rabbit-node3 --peers
    eventually 90 "both sides go on alone" is_first critical 'network partition' 'network between the sides'
    expect "no member is said to return" shows 'all(.findings[]; .title | contains("running again") | not)'
    named_first critical 'network partition: .*node2 on one side' 'network between the sides' 'network partition'
}

case_the_canary_shows_its_certificate() {
    only_watch
    local host file=/etc/haproxy/haproxy.cfg tls=$E2E_DIR/../fixtures/tls without
    openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=canary -days 2 \
        -keyout "$CASE_DIR/own.key" -out "$CASE_DIR/own.crt" 2> /dev/null
    cat "$CASE_DIR"/own.{crt,key} > "$CASE_DIR/own.pem"
    printf '\n[clusters.lab.canary]\nusername = "%s"\npassword_file = "%s"\ntls_name = "mq.example.org"
ca_file = "%s"\nbroker_tls = false\n' "$LAB_USER" "$LAB_STATE/password" "$tls/certificate.pem" >> "$(config_file)"
    for host in "${LAB_BALANCERS[@]}"; do
        keep "$host" "$file"
        cat "$tls/certificate.pem" "$tls/key.pem" > "$(host_root "$host")/root/server.pem"
        cp "$CASE_DIR/own.crt" "$(host_root "$host")/root/clients.pem"
        sed -i 's|bind :5671|& ssl crt /root/server.pem ca-file /root/clients.pem verify required|' "$(host_root "$host")$file"
        inside "$host" systemctl restart haproxy
        put_back "$host" "$file"
    done
    rmqtop check
    without=$(head -n 1 "$out")
    printf 'client_cert = "%s"\n' "$CASE_DIR/own.pem" >> "$(config_file)"
    rmqtop status --format json
    for host in "${LAB_BALANCERS[@]}"; do inside "$host" systemctl restart haproxy; done
    expect "served on every path" shows 'faults == [] and all(.vips[], .load_balancers[]; .canary.result == "served")'
    expect "without it the canary blames itself, not: $without" grep -q '^WARNING.*TLS fails for the canary' <<< "$without"
}

case_conflicting_policies_and_a_deaf_holder_are_linted() {
    only_watch
    declare_queue orders classic
    ctl node1 set_policy short '^ord' '{"max-length": 10}'
    ctl node1 set_policy long 'ers$' '{"max-length": 99}'
    nsenter --net="/run/netns/$(host_ns rabbit-node1)" nft -f - << 'NFT'
table inet e2e {
    chain input {
        type filter hook input priority 0; policy drop;
        meta l4proto { tcp, udp, icmp } accept
    }
}
NFT
    rmqtop lint
    allow_all rabbit-node1
    expect "the policies" says 'L2 the policies long and short of / have the same priority'
    expect "the firewall" says 'L19 nftables blocks by default'
    without_logins rmqtop lint
    expect "the policies, without SSH" says ' L2 '
}

has_opened() { any_line ".finding.id == \"$1\"" < "$CASE_DIR/watch.out"; } # id

has_moved_back() { any_line '.event == "vip_moved" and (.to | tostring | test("node1"))' < "$CASE_DIR/watch.out"; }

# D21 is no finding: the timeline tells of the move, and L14 warns of it.
case_a_watcher_sees_what_one_look_cannot() {
    only_watch
    use_up_lab
    start watch rmqtop_raw watch
    inside rabbit-node1 systemctl stop keepalived
    eventually 20 "the VIP has left" holder_is node2
    eventually 20 "that is seen" has_opened V1
    inside rabbit-node1 systemctl start keepalived
    eventually 20 "D21: the VIP moves back" has_moved_back
    restart_haproxy_with 's/120s/8s/'
    cp "$E2E_DIR/lib/publish.escript" "$(host_root rabbit-node2)/root/"
    declare_queue orders quorum
    start publisher a_publisher
    eventually 60 "it is connected" lists connections 'length == 1'
    ctl node2 set_vm_memory_high_watermark absolute 1MB
    eventually 60 "D11: blocked connections time out" has_opened D11
    await_alarm_in_statistics node2
    ctl node2 set_vm_memory_high_watermark 0.4
    inside rabbit-node3 rabbitmq-plugins -q disable rabbitmq_management rabbitmq_management_agent
    eventually 120 "D15: no statistics" has_opened D15
}
