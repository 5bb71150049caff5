# shellcheck shell=bash disable=SC2034,SC2154
# How `measure` compares quorum-migrate with two shovel passes, and upgrade with a bare script.

timed_into() { # file command...
    local begun
    begun=$(now_us)
    "${@:2}"
    echo $(($(now_us) - begun)) >> "$1"
}

ratio_of_sums() { # ours theirs goal
    awk -v goal="$3" '{ sum[NR == FNR] += $1 / 1e6 }
        END { printf "  %.1f s against %.1f s in all: ratio %.2f (goal %s)\n", sum[1], sum[0], sum[1] / sum[0], goal }' "$1" "$2"
}

figures_of_migrate() {
    local i type
    config_file > /dev/null
    each shovel_plugin enable -- "${LAB_HOSTS[@]}"
    for ((i = 0; i < MOVE_ROUNDS; i++)); do
        fill_source classic "$MESSAGES"
        RUN_SECONDS=900 timed_into "$CASE_DIR/migrate" \
            rmqtop run quorum-migrate source --pause-clients --clients-ready --execute --confirm source
        expect_code 0
        numbered count source "$MESSAGES"
        delete_queues
        for type in classic quorum; do
            fill_source "$type" "$MESSAGES" quorum
            move_by_shovel "$CASE_DIR/passes"
            count_and_clear "$MESSAGES"
        done
    done
    each shovel_plugin disable -- "${LAB_HOSTS[@]}"
    echo "quorum-migrate of $MESSAGES messages of 1 kB, the whole command, against two shovel passes:"
    ratio_of_sums "$CASE_DIR/migrate" "$CASE_DIR/passes" 1.5
}

queue_clients() { in_operator /usr/bin/python3 "$E2E_DIR/lib/queue_clients.py" "${LAB_ADDRESS[rabbit-node1]}" "$1" "${PAUSE_QUEUES:-500}"; }

# Each side gets new classic queues in a broker without others.
figures_of_pause() {
    config_file > /dev/null
    queue_clients many
    RUN_SECONDS=900 timed_into "$CASE_DIR/whole" rmqtop run quorum-migrate --pause-clients --clients-ready --execute --confirm lab
    expect_code 0
    echo "quorum-migrate of ${PAUSE_QUEUES:-500} queues, a tenth with 20 messages, against a script that deletes, declares and binds:"
    grep -o 'kept out for roughly [^;]*' "$out" | sed 's/^/  the plan: /'
    awk '/clients are kept out of/ { begun = $1 + 0 } /limit of vhost .* is as before/ { print int(($1 - begun) * 1e6) }' \
        "$out" > "$CASE_DIR/paused"
    queue_clients verify
    delete_queues
    queue_clients many
    timed_into "$CASE_DIR/bare" queue_clients redeclare
    delete_queues
    echo "the whole command:"
    ratio_of_sums "$CASE_DIR/whole" "$CASE_DIR/bare" 1.5
    echo "its pause:"
    ratio_of_sums "$CASE_DIR/paused" "$CASE_DIR/bare" 1.5
}

upgrade_by_script() {
    local node host
    for node in node2 node3 node1; do
        inside "rabbit-$node" rabbitmq-upgrade -q await_online_quorum_plus_one
        for host in "${LAB_BALANCERS[@]}"; do tell_haproxy "$host" "mq-$node" drain; done
        inside "rabbit-$node" sh -ec 'rabbitmq-upgrade -q drain; systemctl stop rabbitmq-server
            cp -a /var/lib/rabbitmq/mnesia /var/lib/rabbitmq/copy; /root/install-4.2
            systemctl start rabbitmq-server; rabbitmqctl -q await_online_nodes 3'
        for host in "${LAB_BALANCERS[@]}"; do tell_haproxy "$host" "mq-$node" ready; done
        eventually 60 "the member gets clients again" servers_up rabbit-node1
    done > /dev/null
    inside rabbit-node1 rabbitmq-queues -q rebalance all > /dev/null
}

upgrade_by_rmqtop() {
    RUN_SECONDS=900 rmqtop run upgrade --to 4.2 --install-command /root/install-4.2 --execute --confirm lab
    expect_code 0
}

# Each gets a new lab.
figures_of_upgrade() {
    local by
    for by in script rmqtop; do
        { "$LAB" down && "$LAB" up 3.13; } > /dev/null
        offer_release 4.2
        fill_source quorum 1000
        timed_into "$CASE_DIR/$by" "upgrade_by_$by"
        numbered count source 1000
    done
    echo "upgrade of three members from 3.13 to 4.2, against a bare script:"
    ratio_of_sums "$CASE_DIR/rmqtop" "$CASE_DIR/script" 1.2
}
