# shellcheck shell=bash disable=SC2154
# Faults whose cause lies in another layer than their symptom. Each case puts its files back before it
# judges what it saw, so that a failure leaves nothing for the next case.

only_on 4.0 a_check_script_that_stops_keepalived_is_named an_expired_certificate_is_critical \
    clients_of_the_broker_on_the_vip_are_named lint_reads_conditions_scripts_and_both_peers

keep() { cp -p "$(host_root "$1")$2" "$CASE_DIR/$1-${2##*/}"; } # host path
put_back() { cp -p "$CASE_DIR/$1-${2##*/}" "$(host_root "$1")$2"; } # host path

keepalived_is_stopped() { [[ $(inside "$1" systemctl is-active keepalived) == inactive ]]; }

# The article's script gives HAProxy three seconds, and then stops keepalived.
case_a_check_script_that_stops_keepalived_is_named() {
    local script=/etc/keepalived/haproxy_check.sh
    keep rabbit-node2 "$script"
    printf '#!/bin/sh\npgrep -x haproxy > /dev/null || { sleep 3; systemctl --no-block stop keepalived; }\n' \
        > "$(host_root rabbit-node2)$script"
    inside rabbit-node2 systemctl stop haproxy
    eventually 30 "the script has stopped keepalived" keepalived_is_stopped rabbit-node2
    put_back rabbit-node2 "$script"
    eventually 15 "one story" status_shows \
        'any(.findings[]; .id == "H1" and any(.causes[]; contains("its check script stopped it")))'
    inside rabbit-node2 systemctl start haproxy keepalived
    eventually 30 "check ends with 0" check_ends_with 0
}

case_an_expired_certificate_is_critical() {
    local host file=/etc/haproxy/haproxy.cfg tls=$E2E_DIR/../fixtures/tls
    printf '\n[clusters.lab.canary]\nusername = "%s"\npassword_file = "%s"\ntls_name = "mq.example.org"
ca_file = "%s"\nbroker_tls = false\n' "$LAB_USER" "$LAB_STATE/password" "$tls/expired.pem" >> "$(config_file)"
    for host in "${LAB_BALANCERS[@]}"; do
        keep "$host" "$file"
        cat "$tls/expired.pem" "$tls/key.pem" > "$(host_root "$host")/root/expired.pem"
        sed -i 's|bind :5671|& ssl crt /root/expired.pem|' "$(host_root "$host")$file"
        inside "$host" systemctl restart haproxy
    done
    rmqtop check
    for host in "${LAB_BALANCERS[@]}"; do
        put_back "$host" "$file"
        inside "$host" systemctl restart haproxy
    done
    expect_code 2
    expect "what has happened" says 'has expired'
    rm "$CASE_DIR/config.toml"
    eventually 30 "check ends with 0" check_ends_with 0
}

crowd_past_haproxy() {
    inside rabbit-node3 escript /root/crowd.escript "amqp://guest:guest@$LAB_VIP:5672/%2f" 3
}

case_clients_of_the_broker_on_the_vip_are_named() {
    cp "$E2E_DIR/lib/crowd.escript" "$(host_root rabbit-node3)/root/"
    start crowd crowd_past_haproxy
    eventually 60 "3 clients are connected" lists connections 'length == 3'
    eventually 30 "check ends with 1" check_ends_with 1
    expect "the finding" says "3 clients are bypassing HAProxy on port 5672 of the VIP $LAB_VIP"
}

# No program loads these files, so the cluster is never affected.
case_lint_reads_conditions_scripts_and_both_peers() {
    local root path paths=(/etc/haproxy/haproxy.cfg /etc/keepalived/{keepalived.conf,haproxy_check.sh})
    root=$(host_root rabbit-node2)
    for path in "${paths[@]}"; do keep rabbit-node2 "$path"; done
    sed -i 's/^ *balance roundrobin/&\n    option httpchk\n.if 0\n    timeout client 5s\n.endif/' "$root${paths[0]}"
    sed -i 's/virtual_router_id 51/virtual_router_id 52/' "$root${paths[1]}"
    sed -i 's/$/\r/' "$root${paths[2]}"
    rmqtop lint
    for path in "${paths[@]}"; do put_back rabbit-node2 "$path"; done
    expect "HTTP checks at the AMQP port" says ' LN3 '
    expect "peers with different router ids" says ' L13 '
    expect "a script with the line ends of Windows" says ' LN30 '
    expect_not "a timeout in a branch that is never read" says ' L8 '
    eventually 30 "check ends with 0" check_ends_with 0
}
