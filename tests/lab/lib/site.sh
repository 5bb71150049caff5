# shellcheck shell=bash
# `lab populate` and `lab logins`: gives a running cluster the plugins, proxies, virtual hosts and applications of a
# busy site. The clients are in site/.

SITE_APT=(python3-pip python3-pika python3-celery python3-oslo.messaging python3-qpid-proton python3-stomp)
SITE_PIP=(rstream==1.1.1)
SITE_NODE=26
SITE_NPM=(amqplib@2.4.6 mqtt@5.18.1)

SITE_STATE=$LAB_STATE/site
SITE_PLUGINS=(rabbitmq_{management,prometheus,mqtt,stomp,stream,stream_management})
SITE_SERVICES=(ordering billing shipping catalog mailer search)
# Each of these virtual hosts has a user of the same name.
SITE_VHOSTS=(openstack celery iot events legacy)
SITE_PYTHON_APPLICATIONS=(openstack worker reminders web streams erp warehouse)
# The brokers' listeners. HAProxy shares their hosts, so it binds the next port.
SITE_LISTENERS=(mqtt:1883 stomp:61613 stream:5552 management:15672)

client_libraries() {
    local hash
    hash=$({ /usr/bin/python3 -V && echo "${SITE_PIP[*]} ${SITE_NPM[*]}"; } | sha256sum)
    printf '%s/clients-%s' "$LAB_CACHE" "${hash:0:10}"
}

install_clients() (
    mkdir -p "$LAB_CACHE"
    exec 6> "$LAB_CACHE/clients.lock"
    flock 6
    install_packages "${SITE_APT[@]}"
    node -e "process.exit(+(parseInt(process.versions.node) < $SITE_NODE))" 2> /dev/null ||
        die "the clients need Node.js $SITE_NODE or later (https://nodejs.org)"
    folder=$(client_libraries)
    [[ ! -e $folder/complete ]] || return 0
    say "installing ${SITE_PIP[*]} ${SITE_NPM[*]}"
    rm -rf --one-file-system "$folder"
    {
        /usr/bin/python3 -m pip install --target "$folder/python" "${SITE_PIP[@]}" &&
            npm install --ignore-scripts --no-audit --no-fund --prefix "$folder" "${SITE_NPM[@]}"
    } > "$LAB_CACHE/clients.log" 2>&1 < /dev/null || die "the clients could not be installed (log: $LAB_CACHE/clients.log)"
    touch "$folder/complete"
)

enable_on_3() { inside "$1" rabbitmq-plugins -q enable "${SITE_PLUGINS[@]}" rabbitmq_amqp1_0 > /dev/null; } # host

# Celery and oslo.messaging need deprecated features, which a broker permits only when it starts.
enable_on_4() { # host
    local etc
    etc=$(host_root "$1")/etc/rabbitmq
    printf 'deprecated_features.permit.%s = true\n' transient_nonexcl_queues global_qos >> "$etc/rabbitmq.conf"
    (IFS=, && echo "[${SITE_PLUGINS[*]}].") > "$etc/enabled_plugins"
    inside "$1" systemctl restart rabbitmq-server
}

enable_protocols() {
    local host
    case $(< "$LAB_STATE/release") in
        3.*) for host in "${LAB_HOSTS[@]}"; do enable_on_3 "$host"; done ;;
        # With Mnesia, members that stop together may each wait for the others.
        4.[01]) for host in "${LAB_HOSTS[@]}"; do enable_on_4 "$host"; done ;;
        *) each enable_on_4 -- "${LAB_HOSTS[@]}" ;;
    esac
    for host in "${LAB_HOSTS[@]}"; do wait_until 60 "$host sees three running nodes" all_nodes_run "$host"; done
}

add_proxies() { # balancer
    local listener port host
    for listener in "${SITE_LISTENERS[@]}"; do
        port=${listener#*:}
        printf '\nlisten %s\n    bind :%s\n    balance roundrobin\n' "${listener%:*}" $((port + 1))
        for host in "${LAB_HOSTS[@]}"; do
            printf '    server %s %s:%s check inter 5000\n' "$host" "$host" "$port"
        done
    done >> "$(host_root "$1")/etc/haproxy/haproxy.cfg"
    inside "$1" systemctl reload haproxy
    wait_until 60 "haproxy on $1 sees three servers up" servers_up "$1"
}

site_definitions() {
    jq -n --arg operator "$LAB_USER" --arg own "${SITE_VHOSTS[*]}" --slurpfile site "$SITE_STATE/site.json" '
        $site[0] as {$tenants, $services} | ($own / " ") as $own | {
            vhosts: [{name: ($tenants + $own)[]}],
            users: [{name: ($services + $own)[], tags: ""}, {name: "logins", tags: "management"} | .password = "pw"],
            permissions: [
                {vhost: $tenants[], user: $services[]},
                ($own[] | {vhost: ., user: .}),
                {vhost: ($tenants + $own)[], user: ($operator, "guest")},
                {vhost: "/", user: "logins"}
                | . + {configure: ".*", write: ".*", read: ".*"}
            ],
            queues: [{vhost: "legacy", name: "erp.invoices", durable: true, auto_delete: false, arguments: {"x-queue-type": "quorum"}}]
        }'
}

describe_site() { # pods-per-service devices compute-nodes tenant...
    jq -n --arg vip "$LAB_VIP" --arg release "$(< "$LAB_STATE/release")" --arg services "${SITE_SERVICES[*]}" \
        --argjson pods "$1" --argjson devices "$2" --argjson computes "$3" --arg tenants "${*:4}" \
        '{$vip, $release, $pods, $devices, $computes, services: ($services / " "), tenants: ($tenants / " ")}'
}

# Restarts the application whenever it ends, as a service manager would.
start_application() { # name command...
    local libraries
    libraries=$(client_libraries)
    # shellcheck disable=SC2016
    start_daemon applications "$SITE_STATE/$1.log" env -C "$SITE_STATE" \
        PYTHONPATH="$libraries/python" NODE_PATH="$libraries/node_modules" \
        sh -c 'while true; do "$@"; sleep 10; done' "$@"
}

start_applications() {
    local name
    for name in services devices; do start_application "$name" node "$LAB_DIR/site/$name.js"; done
    for name in "${SITE_PYTHON_APPLICATIONS[@]}"; do
        start_application "$name" /usr/bin/python3 "$LAB_DIR/site/applications.py" "$name"
    done
    for name in "${SITE_PYTHON_APPLICATIONS[@]}" services devices; do
        wait_until 600 "the application '$name' works" test -e "$SITE_STATE/ready-$name" ||
            die "the end of its log: $(tail -n 20 "$SITE_STATE/$name.log")"
    done
}

lab_populate() { # [--small]
    local size t0
    case $* in
        '') size=(4 400 30 {retail,wholesale,marketplace,outlet}-{de,fr,uk,us,jp,br}) ;;
        --small) size=(1 12 2 retail-{de,fr}) ;;
        *) usage_error "populate: unknown option '$*'" ;;
    esac
    need_up
    [[ $(< "$LAB_STATE/kind") == cluster && $(< "$LAB_STATE/release") != 3.8* ]] ||
        die "populate needs a cluster of 3.9 or later"
    take_lock 60
    [[ ! -d $SITE_STATE ]] || die "populate has already run on instance '$LAB_NAME' (lab up starts afresh)"
    install_clients 9>&-
    t0=$(now_cs)
    mkdir "$SITE_STATE"
    describe_site "${size[@]}" > "$SITE_STATE/site.json"
    enable_protocols
    each add_proxies -- "${LAB_BALANCERS[@]}"
    site_definitions | api rabbit-node1 definitions -m 300 --data-binary @-
    say "brokers and proxies ready after $(elapsed "$t0") s"
    start_applications
    say "instance '$LAB_NAME' is populated after $(elapsed "$t0") s"
}

lab_logins() { # [logins per protocol]
    [[ $* =~ ^([1-9][0-9]*)?$ ]] || usage_error "logins: '$*' is not a positive number"
    need_up
    [[ -d $SITE_STATE ]] || die "instance '$LAB_NAME' is not populated (lab populate)"
    join_cgroup applications
    exec nsenter --net="/run/netns/$(operator_ns)" -- /usr/bin/python3 "$LAB_DIR/site/logins.py" "$LAB_VIP" "$@"
}
