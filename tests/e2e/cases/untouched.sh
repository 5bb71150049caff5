# shellcheck shell=bash disable=SC2154
# Three hosts with nothing but the packages, and not all of them, become the cluster of the configuration. Case files run
# in the order of their names: this one must be late, because it is slow while builds run at the
# beginning.

only_on 4.3 hosts_with_nothing_but_packages_become_a_cluster

# Takes packages away, and offers them in a repository on the host's own disk: a lab has no internet.
purge() { # host package...
    local host=$1 root name file mirror
    shift
    root=$(host_root "$host")
    mirror=$(find_mirror)
    use_apt_proxy
    mkdir -p "$root/srv/packages"
    inside "$host" apt-cache show --no-all-versions "$@" |
        sed 's#^Filename: .*/#Filename: ./#' > "$root/srv/packages/Packages"
    for name; do
        file=$(inside "$host" apt-cache show --no-all-versions "$name" | sed -n 's/^Filename: //p')
        curl -sS -f -o "$root/srv/packages/${file##*/}" "${mirror%/}/$file"
    done
    echo 'deb [trusted=yes] file:/srv/packages ./' > "$root/etc/apt/sources.list"
    inside "$host" env DEBIAN_FRONTEND=noninteractive apt-get purge -y -q "$@" > "$CASE_DIR/purge.log" 2>&1
    inside "$host" apt-get update -q > "$CASE_DIR/update.log" 2>&1
}

crowd_of_operator() {
    local password
    password=$(< "$LAB_STATE/password")
    inside rabbit-node3 escript /root/crowd.escript "amqp://$LAB_USER:$password@$LAB_VIP:5671/%2f" 12
}

twelve_clients() { status_shows '.broker.totals.connections == 12'; }

case_hosts_with_nothing_but_packages_become_a_cluster() {
    local id host
    "$LAB" up "$RELEASE" --blank > "$CASE_DIR/up.log" 2>&1
    use_up_lab
    for host in "${LAB_HOSTS[@]}"; do eventually 90 "the broker of $host runs" app_runs "$host"; done
    # Its hosts file does not have the addresses of the others.
    host=$(host_root rabbit-node3)/etc/hosts
    grep -v 'rabbit-node[12]$' "$host" > "$CASE_DIR/hosts"
    cp "$CASE_DIR/hosts" "$host"
    inside rabbit-node1 systemctl --quiet disable rabbitmq-server
    purge rabbit-node1 socat
    purge rabbit-node2 haproxy keepalived
    purge rabbit-node3 rabbitmq-server
    printf '\n[clusters.lab.blueprint]\nqueue_default = "quorum"\n' >> "$(config_file)"
    rmqtop run bootstrap
    expect_code 2
    expect "how to install what is missing" says 'bootstrap --install'
    rmqtop run bootstrap --install --execute
    expect_code 4
    start boot rmqtop_raw run bootstrap --install --execute --confirm lab --format jsonl
    eventually 180 "join_cluster is sent" sent_by boot join_cluster
    kill_rmqtop
    id=$(newest_run)
    eventually 30 "the host is free again" member_resumed "$id"
    expect_code 0
    expect "nothing was sent twice" shows_sent_once "$id"
    expect_not "the password in the journal" grep -rqF "$(< "$LAB_STATE/password")" "$CASE_DIR/state" "$out" "$err"
    expect_same "the users" "$LAB_USER" "$(inside rabbit-node2 rabbitmqctl --silent list_users | awk '$1 != "user" { print $1 }')"
    expect_same "the type of a new queue" quorum "$(inside rabbit-node1 rabbitmqctl -q list_vhosts --no-table-headers default_queue_type)"
    expect "the broker starts with its host" inside rabbit-node1 systemctl is-enabled rabbitmq-server
    expect "socat, for the socket of HAProxy" inside rabbit-node1 socat -V
    eventually 20 "check ends with 0" check_ends_with 0
    sends_nothing rmqtop run bootstrap --execute --confirm lab

    # Clients survive the loss of the host that holds the VIP.
    cp "$E2E_DIR/lib/crowd.escript" "$(host_root rabbit-node3)/root/"
    start crowd crowd_of_operator
    eventually 60 "12 clients are connected" twelve_clients
    "$LAB" kill rabbit-node1
    eventually 15 "rabbit-node2 holds the VIP" holds_vip rabbit-node2
    eventually 90 "12 clients are connected again" twelve_clients
}
