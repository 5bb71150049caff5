# shellcheck shell=bash disable=SC2154
# Clusters of another shape: with IPv6 addresses, and with two nodes on one host.

# 192.168.0.12 is fd00::12.
ipv6_of() { printf 'fd00::%s' "${LAB_ADDRESS[$1]##*.}"; }

move_to_ipv6() { # host
    local root
    root=$(host_root "$1")
    inside "$1" ip addr add "$(ipv6_of "$1")/64" dev eth0 nodad
    sed -i 's/^192\.168\.0\./fd00::/' "$root/etc/hosts"
    printf '{inet6, true}.\n' > "$root/etc/rabbitmq/erl_inetrc"
    printf '%s\n' 'SERVER_ADDITIONAL_ERL_ARGS="-kernel inetrc '"'/etc/rabbitmq/erl_inetrc'"' -proto_dist inet6_tcp"' \
        'CTL_ERL_ARGS="-proto_dist inet6_tcp"' > "$root/etc/rabbitmq/rabbitmq-env.conf"
    printf 'management.tcp.ip = ::\n' >> "$root/etc/rabbitmq/rabbitmq.conf"
    is_balancer "$1" || return 0
    sed -i -E "s/bind :/bind :::/; s/ rabbit-node1:/ [$(ipv6_of rabbit-node1)]:/; s/ rabbit-node2:/ $(ipv6_of rabbit-node2):/" \
        "$root/etc/haproxy/haproxy.cfg"
    sed -i '/smtp_server/!s/192\.168\.0\./fd00::/; /authentication {/,/}/d' "$root/etc/keepalived/keepalived.conf"
    inside "$1" systemctl restart haproxy keepalived
}

broker_service() { inside "$2" systemctl "$1" rabbitmq-server; } # verb host

# No host has an IPv4 address any more. HAProxy has its servers in brackets, without them, and by name.
only_ipv6() {
    local host
    each broker_service stop -- "${LAB_HOSTS[@]}"
    in_operator ip addr add fd00::1/64 dev br0 nodad
    each move_to_ipv6 -- "${LAB_HOSTS[@]}"
    for host in "${LAB_HOSTS[@]}"; do inside "$host" ip -4 addr flush dev eth0; done
    sed -i 's/192\.168\.0\./fd00::/' "$LAB_STATE"/{hosts.txt,known_hosts,ssh_config}
    each broker_service start -- "${LAB_HOSTS[@]}"
}

case_a_cluster_is_reached_over_ipv6() {
    use_up_lab
    only_ipv6
    find_anew "http://[$(ipv6_of rabbit-node1)]:15672"
    expect_code 0
    eventually 30 "check ends with 0" check_ends_with 0
    find_anew "root@$(ipv6_of rabbit-node1)"
    expect_code 0
    expect "the VIP" grep -qF 'vip = "fd00::200"' "$CASE_DIR/config.toml"
    printf '\n[clusters.lab.canary]\nusername = "%s"\npassword_env = "RMQTOP_PASSWORD"\n' "$LAB_USER" >> "$(config_file)"
    expect_all_seen 3
    expect_calm_console 3
    destroy leave "$THIRD"
    expect_code 0
    destroy join "$THIRD"
    expect_code 0
    expect_done vip-drill --confirm lab
    expect_done lb-deploy --adopt rabbitmq_cluster --confirm lab
    sed -i 's/^ssh = .*/&\nvia_ssh = true/' "$(config_file)"
    expect_all_seen 3
}

# A unit, ports and files of its own; it shares the user, the cookie and the tools with the first.
add_second_node() {
    local root host
    root=$(host_root rabbit-node3)
    printf 'loopback_users = none\nlisteners.tcp.default = 5673\nmanagement.tcp.port = 15673\n' > "$root/etc/rabbitmq/second.conf"
    cat > "$root/etc/systemd/system/rabbitmq-second.service" << 'UNIT'
[Service]
Type=notify
NotifyAccess=all
User=rabbitmq
WorkingDirectory=/var/lib/rabbitmq
Environment=RABBITMQ_NODENAME=second RABBITMQ_DIST_PORT=25673 RABBITMQ_CONFIG_FILE=/etc/rabbitmq/second.conf
ExecStart=/usr/lib/rabbitmq/bin/rabbitmq-server
[Install]
WantedBy=multi-user.target
UNIT
    inside rabbit-node3 systemctl -q enable --now rabbitmq-second
    ctl node3 -n second stop_app
    ctl node3 -n second reset
    ctl node3 -n second join_cluster rabbit@rabbit-node1
    ctl node3 -n second start_app
    for host in "${LAB_BALANCERS[@]}"; do
        sed -i '/server mq-node3/{p;s/mq-node3/mq-second/;s/5672/5673/}' "$(host_root "$host")/etc/haproxy/haproxy.cfg"
        inside "$host" systemctl restart haproxy
    done
}

case_two_nodes_share_a_host() {
    local second=second@rabbit-node3 before
    use_up_lab
    add_second_node
    find_anew "root@${LAB_ADDRESS[rabbit-node1]}"
    expect_code 0
    expect "its unit" grep -qF 'broker = "rabbitmq-second"' "$CASE_DIR/config.toml"
    expect_all_seen 4
    expect_calm_console 4
    rmqtop lint
    expect "its own file" says 'rabbit-node3-second:/etc/rabbitmq/second.conf'
    rmqtop rights
    expect "its ports" says 25673

    before=$(runtime_identity node3)
    expect_done stop-node "$second" --confirm "$second"
    expect "only it is down" status_shows "[.nodes[] | select(.state != \"running\") | [.name, .state]] == [[\"$second\", \"down\"]]"
    expect_done start-node "$second"
    destroy leave "$second"
    expect_code 0
    expect_same "members" 3 "$(api rabbit-node1 nodes | jq length)"
    destroy join "$second"
    expect_code 0
    expect_same "the process of the first" "$before" "$(runtime_identity node3)"
    expect_done rolling-restart --confirm lab
    expect_all_seen 4
}
