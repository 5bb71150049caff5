# shellcheck shell=bash disable=SC2034,SC2154
# Programs that do not come from packages: the article's HAProxy, and the generic Unix build of RabbitMQ.

init_as_lab() {
    RMQTOP_PASSWORD=$(< "$LAB_STATE/password")
    export RMQTOP_PASSWORD
    : > "$CASE_DIR/config.toml"
    find_cluster --cluster lab "root@${LAB_ADDRESS[rabbit-node1]}"
    expect_code 0
}

# Under /usr/local, on no PATH, without a unit or a socket, and started from a login.
as_the_article() { # host
    # shellcheck disable=SC2016
    "$LAB" ssh "$1" 'set -e; home=/usr/local/haproxy-2.1.8
        systemctl --quiet disable --now haproxy
        rm -f /lib/systemd/system/haproxy.service /etc/init.d/haproxy
        systemctl daemon-reload
        mkdir -p $home/sbin
        mv /usr/sbin/haproxy $home/sbin/
        cd /etc/haproxy
        sed -i "/stats socket/d; s|chroot .*|chroot $home|; s|^ *daemon|&\n    pidfile $home/haproxy.pid|" haproxy.cfg
        PATH=$PATH:$home/sbin haproxy -f haproxy.cfg' < /dev/null
}

connection_names() { ctl node1 list_connections --no-table-headers name | sort | grep .; }

case_the_articles_haproxy_is_adopted_and_operated() {
    local before
    use_up_lab
    each as_the_article -- "${LAB_BALANCERS[@]}"
    eventually 30 "rabbit-node1 holds the VIP" holder_is node1
    init_as_lab
    start client in_operator /usr/bin/python3 -c "import pika
pika.BlockingConnection(pika.ConnectionParameters('$LAB_VIP', 5671)).sleep(600)"
    eventually 20 "a client is connected" connection_names
    before=$(connection_names)
    expect_done lb-deploy --adopt rabbitmq_cluster --confirm lab
    expect_done service rabbit-node1 haproxy reload --confirm rabbit-node1
    expect_same "the client's connection" "$before" "$(connection_names)"
    expect "the socket" inside rabbit-node1 test -S /run/haproxy-rmqtop.sock
    expect "the newest process serves" page_is_new rabbit-node1
    expect_done vip-deploy --adopt VI_1 --confirm lab

    destroy leave "$THIRD"
    expect_code 0
    expect "its server is out" is_on_both mq-node3 MAINT
    destroy join "$THIRD"
    expect_code 0
    eventually 30 "its server is back" is_on_both mq-node3 UP
    expect_done rolling-restart --confirm lab
    expect "servers were drained" says 'send no new clients'
    eventually 60 "check ends with 0" check_ends_with 0
}

# The broker of rabbit-node3 moves to /opt, with its configuration and data, and no tool stays on the PATH.
move_to_opt() {
    # shellcheck disable=SC2016
    inside rabbit-node3 sh -ec 'home=/opt/rabbitmq
        systemctl stop rabbitmq-server
        cp -a /usr/lib/rabbitmq/lib/rabbitmq_server-* $home
        rm -r /usr/lib/rabbitmq /usr/sbin/rabbitmq*
        sed -i "s|^SYS_PREFIX=.*|SYS_PREFIX=\${RABBITMQ_HOME}|" $home/sbin/rabbitmq-defaults
        mkdir -p $home/etc $home/var/lib/rabbitmq $home/var/log/rabbitmq
        mv /etc/rabbitmq $home/etc/
        mv /var/lib/rabbitmq/mnesia $home/var/lib/rabbitmq/
        chown -R rabbitmq: $home/var
        printf "[Service]\nType=notify\nNotifyAccess=all\nUser=rabbitmq\nWorkingDirectory=$home\nExecStart=%s\nExecStop=%s\n" \
            $home/sbin/rabbitmq-server "$home/sbin/rabbitmqctl shutdown" > /etc/systemd/system/rabbitmq-server.service
        systemctl daemon-reload
        systemctl start rabbitmq-server'
}

case_a_broker_under_opt_is_found_and_operated() {
    use_up_lab
    move_to_opt
    eventually 60 "check ends with 0" check_ends_with 0
    rmqtop lint
    expect "its rabbitmq.conf" says /opt/rabbitmq/etc/rabbitmq/rabbitmq.conf
    rmqtop run restart-app "$THIRD" --execute --confirm "$THIRD"
    expect_code 2
    expect "the missing program" says 'rabbit-node3 has no rabbitmqctl'
    expect "its server was not touched" is_on_both mq-node3 UP

    init_as_lab
    expect_same "hosts with an installation" 1 "$(grep -c '^install = { root = "/opt/rabbitmq"' "$CASE_DIR/config.toml")"
    expect_done restart-app "$THIRD" --confirm "$THIRD"
    expect_done stop-node "$THIRD" --confirm "$THIRD"
    expect_done start-node "$THIRD"
    expect_done stop-cluster --confirm lab
    expect_done start-cluster
    inside rabbit-node3 systemctl stop rabbitmq-server
    destroy forget "$THIRD"
    expect_code 0
    destroy rejoin "$THIRD"
    expect_code 0
    expect "its old data stands aside" inside rabbit-node3 sh -c 'test -d /opt/rabbitmq/var/lib/rabbitmq/mnesia.bak-*'
    expect_members "$THREE" node1
    expect "three running members" all_nodes_run rabbit-node1
}

case_a_run_that_never_reached_the_broker_returns_its_servers() {
    local tool
    tool=$(host_root rabbit-node3)/usr/local/sbin/rabbitmqctl
    printf '#!/bin/sh\necho "erl: not found" >&2\nexit 127\n' > "$tool"
    chmod +x "$tool"
    rmqtop run restart-app "$THIRD" --execute --confirm "$THIRD"
    rm "$tool"
    expect_not "it succeeded" test "$code" = 0
    expect "what became of its servers" says 'back in service'
    expect "they get clients" is_on_both mq-node3 UP
    rmqtop resume "$(newest_run)" --execute --confirm "$THIRD"
    expect_code 0
    expect "they were drained again first" says 'mq-node3 drain'
    expect "they get clients" is_on_both mq-node3 UP
}
