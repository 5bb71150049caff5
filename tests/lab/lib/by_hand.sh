# shellcheck shell=bash disable=SC2154
# `bootstrap` beside a plain shell script that takes the same steps on the same blank hosts, over one SSH
# connection for each. The script gets the files that rmqtop wrote, and waits for the same end.

BUILT_FILES=(etc/haproxy/haproxy.cfg etc/keepalived/keepalived.conf etc/rabbitmq/conf.d/20-rmqtop.conf
    etc/sysctl.d/90-rmqtop.conf)

blank_hosts() {
    local host
    "$LAB" up "$RELEASE" --blank > /dev/null 2>&1
    for host in "${LAB_HOSTS[@]}"; do wait_until 90 "the broker of $host runs" app_runs "$host"; done
}

keep_built_files() { # host
    tar -C "$(host_root "$1")" --ignore-failed-read -cf "$CASE_DIR/$1.tar" "${BUILT_FILES[@]}" 2> /dev/null
}

on_blank() { # host command
    in_operator ssh -F "$LAB_STATE/ssh_config" -o ControlMaster=auto -o ControlPath="$CASE_DIR/%h" \
        -o ControlPersist=30 "$1" "$2"
}

three_servers_up() { # host
    local csv
    csv=$(in_operator curl -sS -f -m 5 "http://${LAB_ADDRESS[$1]}:8100/stats;csv")
    [[ $(grep -cE '^rabbitmq_cluster,rabbit-node[123],.*,UP,' <<< "$csv") == 3 ]]
}

bootstrap_by_hand() {
    local host cookie=/var/lib/rabbitmq/.erlang.cookie
    for host in "${LAB_HOSTS[@]}"; do on_blank "$host" 'tar -C / -xf -' < "$CASE_DIR/$host.tar"; done
    on_blank rabbit-node1 "set -e; rabbitmqctl stop_app; rabbitmqctl start_app
        rabbitmqctl add_user admin secret; rabbitmqctl set_user_tags admin administrator
        rabbitmqctl set_permissions admin '.*' '.*' '.*'
        rabbitmqctl add_user monitor secret; rabbitmqctl set_user_tags monitor monitoring
        rabbitmqctl delete_user guest; rabbitmq-plugins enable rabbitmq_management"
    for host in rabbit-node2 rabbit-node3; do
        on_blank rabbit-node1 "cat $cookie" | on_blank "$host" "set -e; new=\$(cat); systemctl stop rabbitmq-server
            printf %s \$new > $cookie; systemctl start rabbitmq-server
            rabbitmqctl stop_app; rabbitmqctl join_cluster rabbit@rabbit-node1; rabbitmqctl start_app
            rabbitmq-plugins enable rabbitmq_management"
    done
    on_blank rabbit-node1 'rabbitmqctl set_cluster_name lab'
    for host in "${LAB_BALANCERS[@]}"; do
        on_blank "$host" 'set -e; haproxy -c -f /etc/haproxy/haproxy.cfg; systemctl enable haproxy keepalived
            systemctl restart haproxy keepalived'
    done
    for host in "${LAB_BALANCERS[@]}"; do wait_until 60 "three servers are up" three_servers_up "$host"; done
    wait_until 30 "rabbit-node1 holds the VIP" holds_vip rabbit-node1
}

figures_of_bootstrap() {
    blank_hosts
    timed "$CASE_DIR/ours" rmqtop run bootstrap --execute --confirm lab
    expect_code 0
    each keep_built_files -- "${LAB_HOSTS[@]}"
    blank_hosts
    timed "$CASE_DIR/plain" bootstrap_by_hand
    echo "three blank hosts become a cluster:"
    spread "a plain shell script" "$CASE_DIR/plain"
    spread "rmqtop run bootstrap" "$CASE_DIR/ours"
    echo "  ratio $(jq -n "$(< "$CASE_DIR/ours") / $(< "$CASE_DIR/plain") * 100 | round / 100")"
}
