# shellcheck shell=bash disable=SC2154
# A member leaves and joins the proxies of every protocol, while clients count their failed logins.

# Beside those of the site: other names, `track`, one server that an operator disables, and another service.
add_unusual_proxies() { # balancer
    cat >> "$(config_of "$1")" << 'END'

listen devices
    bind :1885
    server a rabbit-node1:1883 track mqtt/rabbit-node1
    server c rabbit-node3:1883 track mqtt/rabbit-node3

listen held
    bind :61615
    server a rabbit-node1:61613 check inter 5000
    server c rabbit-node3:61613 check inter 5000

listen shell
    bind :2222
    server rabbit-node1 rabbit-node1:22
    server rabbit-node3 rabbit-node3:22
END
    cp "$(config_of "$1")" "$CASE_DIR/$1.cfg"
    reload_haproxy "$1"
    eventually 30 "the held server is out" hold_server "$1"
}

# Right after a reload, the old process may still answer.
hold_server() { ask_haproxy "$1" 'set server held/c state maint; show stat' | grep '^held,c,.*,MAINT,'; } # balancer

ask_haproxy() { inside "$1" sh -c "echo '$2' | socat - UNIX-CONNECT:/run/haproxy/admin.sock"; } # balancer command

# Whether exactly these proxies send clients to the third host, on each load balancer.
node3_is_in() { # proxy...
    local name
    for name in "${LAB_BALANCERS[@]}"; do
        ask_haproxy "$name" 'show stat' |
            awk -F, '$2 ~ /node3$|^c$/ && $18 ~ /^(UP|no check)/ { print $1 }' | xargs > "$CASE_DIR/proxies.out"
        [[ $(< "$CASE_DIR/proxies.out") == "$*" ]] || return 1
    done
}

expect_node3_back() {
    local name
    eventually 30 "it is in all proxies but the held one" node3_is_in rabbitmq_cluster mqtt stomp stream management devices shell
    for name in "${LAB_BALANCERS[@]}"; do
        expect "the file of $name as it was" cmp "$CASE_DIR/$name.cfg" "$(config_of "$name")"
    done
}

run_on_node3() { # runbook argument...
    rmqtop run "$@" rabbit-node3 --accept-loss --execute --confirm rabbit@rabbit-node3 --confirm lab
    expect_code 0
}

expect_headline() { # runbook words
    SIZE=80x24 open_terminal run "$1" rabbit-node3 --accept-loss --execute
    eventually 120 "$1 asks" on_screen 'to confirm'
    press rabbit@rabbit-node3 Enter
    eventually 20 "$1 asks again" on_screen 'type lab to confirm'
    expect "the headline of $1" says "$2"
    expect "the fullest queue" says 'zz.errors (2000)'
    press no Enter
    eventually 30 "$1 is cancelled" terminal_is_closed
}

# Only haproxy.cfg tells where the servers of a stopped HAProxy point.
expect_servers_by_host_name() {
    inside rabbit-node2 systemctl stop haproxy
    ctl node3 stop_app
    eventually 60 "forget can be planned" plans_to_forget_node3
    expect_same "the ports that its file disables" '5672 1883 61613 5552 15672 1883 61613' "$(
        jq -r '.plan.steps[] | select(.host == "rabbit-node2") | .change.file | tostring' "$out" |
            grep -oP 'rabbit-node3:\K[0-9]+' | xargs
    )"
}

plans_to_forget_node3() { rmqtop plan forget rabbit-node3 --accept-loss --format json && ((code == 0)); }

case_a_member_leaves_and_joins_every_proxy() {
    local name
    use_up_lab
    "$LAB" populate --small
    for name in "${LAB_BALANCERS[@]}"; do add_unusual_proxies "$name"; done
    for name in idle zz.errors; do
        api rabbit-node3 "queues/%2F/$name" -X PUT -d '{"durable":true,"arguments":{"x-queue-type":"classic"}}'
    done
    numbered fill zz.errors 2000
    await_ready zz.errors 2000
    expect_headline leave 'rabbit@rabbit-node3 leaves, and becomes a blank cluster'
    expect_headline forget 'rabbit@rabbit-node3 will no longer be a member'

    expect_node3_back
    start_logins
    run_on_node3 rolling-restart --only
    expect "how to spread the clients" says 'clients-rebalance'
    expect_node3_back
    run_on_node3 stop-app
    expect "a stopped member is in no proxy" node3_is_in shell
    run_on_node3 forget
    run_on_node3 rejoin
    expect_node3_back
    eventually 120 "its replicas count again" no_quorum_at_stake rabbit-node3
    run_on_node3 leave
    expect "only the other service is left" node3_is_in shell
    expect_no_failed_logins
    reload_haproxy rabbit-node2
    expect "also after a reload" node3_is_in shell

    ask_haproxy rabbit-node1 'set server stomp/rabbit-node3 state ready'
    expect_not "the counter notices a proxy to the blank node" "$LAB" logins 6
    rmqtop check
    expect "and so does check" says 'HAProxy sends clients of stomp to rabbit@rabbit-node3, which is not a member'
    ask_haproxy rabbit-node1 'set server stomp/rabbit-node3 state maint'

    # Another machine has no journal of the leave.
    rm -r "$CASE_DIR/state"
    start_logins
    run_on_node3 join
    expect_node3_back
    expect_no_failed_logins
    eventually 120 "its replicas count again" no_quorum_at_stake rabbit-node3
    expect_servers_by_host_name
}
