# shellcheck shell=bash disable=SC2154
# Faults that stop messages or clients while every member runs, and their remedies.

traffic() { start "$1" in_operator /usr/bin/python3 "$LAB_DIR/lib/traffic.py" "$LAB_VIP:5671" "$1"; }
put() { api rabbit-node1 "$1" -X PUT --data-binary "$2"; } # path body
finds() { status_shows "any(.findings[]; .id == \"$1\" and (tostring | test(\"$2\")))"; } # id pattern
begins_with() { status_shows ".findings[0] | .severity == \"critical\" and (.title | test(\"$1\"))"; }
enable_links() { inside "$1" rabbitmq-plugins -q enable rabbitmq_shovel_management rabbitmq_federation_management; }
can_connect() { numbered_on "${1:-rabbit-node1}" await kept 0 2> /dev/null; }

add_canary() {
    printf '\n[clusters.lab.canary]\nusername = "%s"\npassword_file = "%s"\n' "$LAB_USER" "$LAB_STATE/password" \
        >> "$(config_file)"
}

case_messages_that_do_not_flow_are_named() {
    only_watch
    # The samples remember unroutable messages for minutes.
    use_up_lab
    inside rabbit-node1 sh -c 'systemctl stop rabbitmq-server && cd /var/lib/rabbitmq && mv mnesia old && mkdir mnesia &&
        mount -t tmpfs -o size=600m tmpfs mnesia && cp -a old/. mnesia && systemctl start rabbitmq-server'
    eventually 60 "the member gets clients again" servers_up rabbit-node1
    traffic faulty
    traffic pinning
    eventually 60 "the exchange without a binding" finds Q11 'exchange unbound'
    eventually 30 "the full queue" finds Q13 'full is full.*10 messages'
    eventually 30 "its bindings and its publisher" finds Q11 'come from .* of user.*it has no binding'
    eventually 30 "the stuck dead letters" finds Q14 'expiring holds 300'
    eventually 30 "the client with all channels" finds D23 'leaker.* 2047 of'
    expect "they are warnings" check_ends_with 1
    # In a small data directory, segments cannot be the cause.
    jq -n '{routing_key: "pinned", properties: {}, payload_encoding: "string", payload: ("x" * 5000000)}' > "$CASE_DIR/large"
    for _ in {1..24}; do api rabbit-node1 exchanges/%2F/amq.default/publish -d "@$CASE_DIR/large" > /dev/null; done
    ctl node1 set_disk_free_limit 100000GB
    eventually 30 "the alarm" finds D10 'disk alarm'
    expect_not "a queue is blamed for a limit that no disk reaches" finds D10 'unacknowledged in'
    ctl node1 set_disk_free_limit 550MB
    eventually 60 "the queue that pins segments" finds D10 'unacknowledged in.*pinned'
}

case_trends_are_seen_by_a_single_check() {
    only_watch
    use_up_lab
    printf '[[clusters.lab.thresholds.queues]]\npattern = "^back"\nmin_consumers = 1\noldest_s = 20
[[clusters.lab.thresholds.exchanges]]\npattern = "fanout"\nmin_per_minute = 1\n' >> "$(config_file)"
    traffic growing
    traffic churning
    eventually 60 "the old message" finds T1 'message at the head of backlog'
    expect "the missing consumer" finds T1 'backlog has 0 consumers'
    expect "the silent exchange" finds T1 'amq.fanout got 0'
    eventually 360 "the churn" finds D24 'keep reconnecting'
    eventually 180 "the backlog" finds Q12 'backlog keeps growing'
}

case_a_queue_crosses_its_warning_and_its_critical_threshold() {
    printf '[[clusters.lab.thresholds.queues]]\npattern = "^pay$"\nmessages = %s\ncritical = %s\n' \
        10 false 30 true >> "$(config_file)"
    declare_queue pay classic
    numbered confirm pay 20
    eventually 60 "the warning" finds T1 'than 10'
    expect "check warns" check_ends_with 1
    numbered confirm pay 20
    eventually 60 "the critical finding" finds T1 'than 30'
    expect "it replaces the warning" shows '[.findings[] | select(.id == "T1").severity] == ["critical"]'
    expect "check is critical" check_ends_with 2
}

case_a_busy_cluster_raises_no_warning() {
    only_watch
    traffic healthy
    RUN_SECONDS=1800 rmqtop watch
    expect_same "watch ran until its time limit" "$TIMEOUT_CODE" "$code"
    expect "watch reports" any_line '.event == "node"' < "$out"
    expect "the clients worked all the time" kill -0 "${background[0]}"
    expect_not "a warning" grep -E '"severity":"(warning|critical|unknown)"' "$out"
    expect "check ends with 0" check_ends_with 0
}

put_shovel() { # name source-uri source-queue destination-uri destination-queue
    put "parameters/shovel/%2F/$1" \
        '{"value":{"src-uri":"'"$2"'","src-queue":"'"$3"'","dest-uri":"'"$4"'","dest-queue":"'"$5"'","reconnect-delay":600}}'
}

case_dead_links_are_named_and_restarted() {
    local far='amqp://far:hunter22@127.0.0.1' near='amqp://near:hunter22@127.0.0.1' name
    each enable_links -- "${LAB_HOSTS[@]}"
    for name in out late; do
        declare_queue "$name" classic
        numbered fill "$name" 20
    done
    # Every release lists a shovel that fails after it has connected. 4.0 never lists one that cannot reach its source,
    # and only by chance one that cannot reach its destination.
    put users/near '{"password":"hunter22","tags":""}'
    put permissions/%2F/near '{"configure":"^$","write":"^$","read":"^$"}'
    put_shovel relay amqp:// out "$near" in
    put_shovel inlet "$far" late amqp:// landed
    put parameters/federation-upstream/%2F/origin '{"value":{"uri":"'$far'","exchange":"amq.fanout","reconnect-delay":600}}'
    put policies/%2F/fed '{"pattern":"^amq.topic$","definition":{"federation-upstream":"origin"}}'
    eventually 30 "the shovel" finds Q15 'shovel relay'
    eventually 30 "the shovel that cannot connect" finds Q15 'shovel inlet'
    eventually 30 "the link, with the broker's reason" finds Q15 'link origin.*ACCESS_REFUSED'
    expect_not "its password" says hunter22
    put users/far '{"password":"hunter22","tags":""}'
    for name in far near; do put "permissions/%2F/$name" '{"configure":".*","write":".*","read":".*"}'; done
    rmqtop run link-restart relay --execute
    expect_code 0
    expect "the messages have crossed" numbered count in 20
    if api rabbit-node1 shovels | jq -e 'any(.name == "inlet")' > /dev/null; then
        rmqtop run link-restart inlet --execute
        expect_code 0
    else
        rmqtop run link-restart inlet --execute
        expect_code 2
        expect "the reason" says 'no member lists the shovel inlet'
        expect "the advice works" inside rabbit-node1 sh -c "$(grep -ohm1 'rabbitmqctl eval [^`]*' "$out" "$err" | head -1)"
    fi
    eventually 20 "its messages have crossed too" numbered count landed 20
    rmqtop run link-restart origin --execute
    expect_code 0
    expect_same "the link" running "$(api rabbit-node1 federation-links | jq -r '.[].status')"
    for name in parameters/shovel/%2F/{relay,inlet} parameters/federation-upstream/%2F/origin users/{far,near}; do
        api rabbit-node1 "$name" -X DELETE
    done
}

# For some minutes after a member boots, it starts stopped virtual hosts on all members (seen on 4.0.5).
reconcile_vhosts() { # true|false
    ctl node1 eval "rpc:multicall(application, set_env, [rabbit, vhost_process_reconciliation_enabled, $1])."
}

case_a_vhost_is_started_and_limited() {
    local host
    declare_queue kept classic
    reconcile_vhosts false
    # A start that is already scheduled, ten seconds after a member came up, happens regardless.
    sleep 11
    ctl node2 eval 'rabbit_vhost_sup_sup:stop_and_delete_vhost(<<"/">>).'
    expect_not "node2 takes clients" can_connect rabbit-node2
    eventually 20 "first its server is taken out" finds Q6 'lb-server mq-node2 drain'
    for host in "${LAB_BALANCERS[@]}"; do tell_haproxy "$host" mq-node2 drain; done
    eventually 20 "the finding offers the runbook" finds Q6 'vhost-start / --on rabbit@rabbit-node2'
    for host in "${LAB_BALANCERS[@]}"; do use_all_servers "$host"; done
    rmqtop run vhost-start / --execute --format jsonl
    expect_code 0
    expect "it was rmqtop that started it" any_line '.what.event == "sending"' < "$out"
    expect "node2 takes clients again" can_connect rabbit-node2
    reconcile_vhosts true
    local owner
    for owner in --vhost=/ --user=guest; do
        rmqtop run connection-limit 0 "$owner" --execute --confirm lab --confirm guest
        expect_code 0
        expect_not "a client gets in" can_connect
        rmqtop run connection-limit none "$owner" --execute
        expect_code 0
        expect "a client gets in again" can_connect
    done
}

case_definitions_are_restored_without_a_loss() {
    local copy=$CASE_DIR/copy.json
    declare_queue gone quorum
    declare_queue deep classic
    api rabbit-node1 bindings/%2F/e/amq.direct/q/gone -d '{"routing_key":"k"}'
    put users/app '{"password":"hunter22","tags":"monitoring"}'
    put policies/%2F/cap '{"pattern":"^deep$","definition":{"max-length":5}}'
    ctl node1 export_definitions - > "$copy"
    delete_policies
    api rabbit-node1 queues/%2F/gone -X DELETE
    put users/app '{"password":"other","tags":""}'
    numbered fill deep 20
    rmqtop run definitions-restore "$copy" --execute --confirm lab
    expect_code 2
    expect "the loss is named" says '15 messages will be dropped from deep'
    expect "nothing was lost" numbered count deep 20
    rmqtop run definitions-restore "$copy" --execute --confirm lab
    expect_code 0
    expect "what it overwrites" says 'overwrites users: app'
    expect "the password" ctl node1 authenticate_user app hunter22
    expect "the binding" grep -q 'amq.direct.*gone' <(ctl node1 list_bindings)
    expect "the policy" api rabbit-node1 policies/%2F/cap
    expect_not "a hash in the journal" grep -rqF "$(jq -r '.users[] | select(.name == "app").password_hash' "$copy")" \
        "$CASE_DIR/state/rmqtop/runs"
    rmqtop run definitions-restore "$(the_run)" --execute --confirm lab
    expect "that run's own copy brings the other password back" ctl node1 authenticate_user app other
    api rabbit-node1 users/app -X DELETE
}

case_a_proxy_protocol_mismatch_is_an_outage() {
    only_watch
    local host
    use_up_lab
    for host in "${LAB_BALANCERS[@]}"; do
        inside "$host" sh -c "sed -i '/server mq-/s/\$/ send-proxy/' /etc/haproxy/haproxy.cfg && systemctl restart haproxy"
    done
    eventually 30 "only HAProxy speaks it" begins_with 'no client can connect: HAProxy sends'
    for host in "${LAB_HOSTS[@]}"; do
        inside "$host" sh -c 'echo "proxy_protocol = true" >> /etc/rabbitmq/rabbitmq.conf && systemctl restart rabbitmq-server'
    done
    add_canary
    eventually 60 "both speak it" check_ends_with 0
    for host in "${LAB_BALANCERS[@]}"; do
        inside "$host" sh -c "sed -i 's/ send-proxy//' /etc/haproxy/haproxy.cfg && systemctl restart haproxy"
    done
    eventually 30 "only the brokers speak it" is_the_only 'no client can connect: the brokers expect'
    sed -i '/^ssh = /d' "$(config_file)"
    expect "without SSH it is still an outage" begins_with 'no client can connect'
}

case_a_renamed_host_is_named() {
    use_up_lab
    add_canary
    inside rabbit-node3 sh -c 'systemctl stop rabbitmq-server && echo "127.0.1.1 renamed" >> /etc/hosts &&
        hostname renamed && systemctl start rabbitmq-server'
    eventually 60 "the other name" is_the_only 'rabbit@renamed runs on rabbit-node3'
    eventually 30 "the remedy, once HAProxy uses the server" status_shows '.findings[0].runbook == "lb-server mq-node3 maint"'
    rmqtop run lb-server mq-node3 maint --execute --confirm mq-node3
    expect_code 0
    expect "the server is out" is_on_both mq-node3 MAINT
}

case_a_slow_password_command_is_not_the_clusters_fault() {
    only_watch
    add_canary
    sed -i "s|^password_file = .*|password_command = ['sh', '-c', 'sleep 8; cat $LAB_STATE/password']|" "$(config_file)"
    expect "check ends with 0" check_ends_with 0
}

balancers_survive() { status_shows ".redundancy[] | select(.layer == \"load_balancers\").spare == $1"; }

case_a_check_script_counts_for_redundancy() {
    only_watch
    local host script
    use_up_lab
    for host in "${LAB_BALANCERS[@]}"; do
        inside "$host" sh -c "sed -i '/^ *weight /d; /^vrrp_script/a weight 10' /etc/keepalived/keepalived.conf && systemctl restart keepalived"
    done
    script=$(host_root rabbit-node1)/etc/keepalived/haproxy_check.sh
    eventually 30 "the weight alone moves nothing" balancers_survive 0
    printf '#!/bin/sh\npgrep -x haproxy || /opt/failover\n' > "$script"
    eventually 15 "an unknown command may" balancers_survive null
    printf '#!/bin/sh\npgrep -x haproxy || systemctl --no-block stop keepalived\n' > "$script"
    eventually 15 "stopping keepalived does" balancers_survive 1
    inside rabbit-node1 systemctl stop haproxy
    eventually 20 "the VIP moves" holder_is node2
}

case_a_flapping_server_is_named() {
    only_watch
    start watch rmqtop_raw watch
    eventually 20 "watch has begun" test -s "$CASE_DIR/watch.out"
    for _ in 1 2 3 4; do
        inside rabbit-node1 sh -c "echo 'set server rabbitmq_cluster/mq-node3 health down' | socat - /run/haproxy/admin.sock"
        eventually 30 "the server is back" servers_up rabbit-node1
    done
    expect "a single look" finds H4 'mq-node3 may be flapping'
    eventually 40 "watch" grep -q 'mq-node3 is flapping' "$CASE_DIR/watch.out"
}

lines_on_a_terminal() { as_operator script -qc "$RMQTOP --color never --config $(config_file) $*" /dev/null < /dev/null | tee "$out" | wc -l; }

case_a_plan_fits_one_screen() {
    declare_queue kept quorum
    eventually 30 "the queue has its replicas" queue_on_three_nodes kept
    expect "leave" test "$(lines_on_a_terminal plan leave rabbit-node1)" -le 24
    expect "it is a plan" grep -q 'plan: leave' "$out"
    expect "rolling-restart" test "$(lines_on_a_terminal plan rolling-restart)" -le 24
    expect "--verbose" test "$(lines_on_a_terminal plan rolling-restart --verbose)" -gt 100
}
