# shellcheck shell=bash disable=SC2154
# Clients that a running broker turns away. Each case does only what rmqtop says, and has no canary.

TLS_FILES=$E2E_DIR/../fixtures/tls

application() { # once|retry|leak url [CA file]
    in_operator /usr/bin/python3 "$E2E_DIR/lib/application.py" "$@"
}

# HAProxy takes turns, so these reach every server.
vip_admits() { # scheme://user:password [CA file]
    for _ in 1 2 3; do application once "$1@$LAB_VIP:5671/%2F" "${@:2}" 2> /dev/null || return 1; done
}

put_json() { api rabbit-node1 "$1" -X PUT -d "$2"; }

add_application_user() {
    put_json users/app '{"password":"word","tags":""}'
    put_json permissions/%2F/app '{"configure":".*","write":".*","read":".*"}'
}

# The last line of a case that began with use_up_lab, and has undone its changes.
lab_is_restored() { rm "$LAB_STATE/used-up"; }

was_advised() { grep -qE -e "$1" "$CASE_DIR/advice"; }

# Runs the first command in backticks that the last finding gives and that begins with these words.
run_named_command() { # host words
    inside "$1" sh -c "$(grep -oP "\`\K$2[^\`]*" "$CASE_DIR/advice" | tail -n 1)"
}

third_is_back() {
    application once "amqp://guest:guest@${LAB_ADDRESS[rabbit-node3]}/%2F" && check_ends_with 0 &&
        is_on_both mq-node3 UP
}

expect_taken_out_and_put_back() {
    expect "first its server is taken out" was_advised '^round 1: rmqtop run lb-server mq-node3 drain.*exit 0'
    expect "at last it is put back" was_advised 'rmqtop run lb-server mq-node3 ready.*exit 0'
    expect "clients are served" vip_admits amqp://guest:guest
    expect "no message is lost" both_queues_are_served
}

times_refused() { grep -c refused "$CASE_DIR/app.out" || true; }

has_been_refused() { (($(times_refused) >= $1)); }

application_works() { [[ $(tail -n 1 "$CASE_DIR/app.out") == served ]]; }

refused_again() { # times
    eventually 60 "the application is refused" has_been_refused $(($(times_refused) + $1))
}

case_refusals_of_a_user_are_named_and_end_with_the_repair() {
    add_application_user
    expect_not "a typing error is refused" application once "amqp://app:wrod@$LAB_VIP:5671/%2F" 2> /dev/null
    expect "it raises no alert" check_ends_with 0
    start app application retry "amqp://app:word@$LAB_VIP:5671/%2F"

    api rabbit-node1 permissions/%2F/app -X DELETE
    refused_again 6
    expect "a single check sees it" check_ends_with 2
    follow_advice application_works
    expect "the first login ends the finding" check_ends_with 0

    put_json permissions/%2F/app '{"configure":"^$","write":".*","read":".*"}'
    refused_again 6
    follow_advice application_works
    expect "only what was refused is added" was_advised 'permission-set app --configure=\^amq..gen- --add: exit 0'
    eventually 60 "the finding ends" check_ends_with 0

    put_json user-limits/app/max-connections '{"value":1}'
    start leak application leak "amqp://app:word@$LAB_VIP:5671/%2F"
    refused_again 6
    follow_advice application_works
    expect "the limit was raised" was_advised 'connection-limit 2 --user=app.*exit 0'

    put_json users/app '{"password":"another","tags":""}'
    refused_again 6
    rmqtop check
    expect "the user is named" says 'refused the login of app'
    refused_again 60
    without_logins rmqtop check
    expect "without SSH the counters show it" says 'logins in the last'
    end_background
    api rabbit-node1 users/app -X DELETE
    eventually 90 "nothing is left" check_ends_with 0
}

chown_as_advised() { run_named_command rabbit-node3 chown; }

case_a_message_store_that_root_owns_is_named() {
    use_up_lab
    fill_both_queues
    inside rabbit-node3 sh -c 'chown -R root: /var/lib/rabbitmq/mnesia/*/msg_stores/vhosts/*/msg_store_persistent'
    ctl node3 eval 'exit(rabbit_vhost_msg_store:vhost_store_pid(<<"/">>, msg_store_persistent), kill).'
    eventually 30 "the virtual host stops" check_ends_with 2
    expect_not "some clients are refused" vip_admits amqp://guest:guest
    ADVICE_SETTLE_SECONDS=1 follow_advice third_is_back 'next: .chown' chown_as_advised
    expect "the file is named" was_advised 'root owns .*/msg_store_persistent'
    expect_taken_out_and_put_back
    lab_is_restored
}

restart_third_with() { # line of its unit
    inside rabbit-node3 sh -c "mkdir -p $UNIT_CHANGES; printf '[Service]\n%s\n' '$1' > $UNIT_CHANGES/case.conf
        systemctl daemon-reload; systemctl restart rabbitmq-server"
    eventually 60 "the load balancers use it" servers_up rabbit-node1
}

restore_third() {
    end_background
    allow_starts rabbit-node3
    inside rabbit-node3 systemctl restart rabbitmq-server
    api rabbit-node1 users/app -X DELETE
}

leak_into() { # address
    start leak application leak "amqp://app:word@$1/%2F"
    eventually 90 "the member refuses the next connection" test -s "$CASE_DIR/leak.out"
}

case_leaked_connections_use_up_the_descriptors() {
    local server settle=1
    # There connection-close is offered, and the broker waits half a minute for a client that does not answer it.
    [[ $RELEASE != 3.* ]] || settle=35
    use_up_lab
    add_application_user
    restart_third_with LimitNOFILE=300
    fill_both_queues
    leak_into "${LAB_ADDRESS[rabbit-node3]}"
    ADVICE_SETTLE_SECONDS=$settle follow_advice third_is_back "restart the client on $LAB_OPERATOR_ADDRESS" end_background
    expect "the cause comes first" was_advised '^round 1: S15 '
    expect "the host is named" was_advised "sockets: [0-9]+ from $LAB_OPERATOR_ADDRESS"
    expect "the user is named" was_advised 'the user app holds'
    expect_not "nothing is killed" was_advised 'kill'
    expect_taken_out_and_put_back

    end_background
    rm "$CASE_DIR/advice"
    for server in 1 2; do tell_haproxy rabbit-node1 "mq-node$server" drain; done
    leak_into "$LAB_VIP:5671"
    use_all_servers rabbit-node1
    ADVICE_SETTLE_SECONDS=$settle follow_advice third_is_back
    expect_taken_out_and_put_back
    restore_third
    lab_is_restored
}

raise_connection_max() { sed -i /^connection_max/d "$(host_root rabbit-node3)/etc/rabbitmq/rabbitmq.conf"; }

case_a_member_at_its_connection_limit_is_taken_out() {
    use_up_lab
    add_application_user
    echo 'connection_max = 20' >> "$(host_root rabbit-node3)/etc/rabbitmq/rabbitmq.conf"
    restart_third_with ''
    fill_both_queues
    leak_into "${LAB_ADDRESS[rabbit-node3]}"
    ADVICE_SETTLE_SECONDS=1 follow_advice third_is_back 'restart app@' end_background
    expect "the limit is named" was_advised '^round 1: S11 '
    expect "the leaking user is capped" jq -e '.[0].value["max-connections"] < 20' <(api rabbit-node1 user-limits/app)
    expect_taken_out_and_put_back
    raise_connection_max
    restore_third
    lab_is_restored
}

# Erlang notices a file with a newer date within two minutes, but never one that was copied with an old date.
install_certificate() { # host certificate [key]
    local file
    file=$(host_root "$1")/etc/rabbitmq/mq.pem
    cat "$TLS_FILES/$2" "${3:-$TLS_FILES/key.pem}" > "$file"
    chmod 644 "$file"
    touch -d 2020-01-01 "$file"
}

serve_expired_amqps() { # host line of rabbitmq.conf...
    install_certificate "$1" expired.pem
    printf '%s\n' 'listeners.ssl.default = 5673' ssl_options.{cert,key}'file = /etc/rabbitmq/mq.pem' "${@:2}" \
        >> "$(host_root "$1")/etc/rabbitmq/rabbitmq.conf"
    inside "$1" systemctl restart rabbitmq-server
}

case_a_renewed_certificate_is_loaded_without_a_restart() {
    local before conf client=(application once "amqps://guest:guest@${LAB_ADDRESS[rabbit-node3]}:5673/%2F" "$TLS_FILES/certificate.pem")
    use_up_lab
    conf=$(host_root rabbit-node3)/etc/rabbitmq/rabbitmq.conf
    serve_expired_amqps rabbit-node3
    before=$(app_identity node3)
    eventually 30 "it is critical" check_ends_with 2
    expect "the file is named" says '/etc/rabbitmq/mq.pem on rabbit-node3'
    rmqtop run certificate-reload --execute
    expect "an expired file is refused" says 'refused: certificate-reload: /etc/rabbitmq/mq.pem on rabbit-node3 has expired'
    install_certificate rabbit-node3 certificate.pem <(openssl genrsa 2048)
    rmqtop run certificate-reload rabbit-node3 --execute
    expect "another key is refused" says 'does not match'
    install_certificate rabbit-node3 certificate.pem
    expect_not "the new file alone does not help" "${client[@]}" 2> /dev/null
    follow_advice true
    expect "the reload was offered" was_advised 'rmqtop run certificate-reload.*exit 0'
    expect "a client that verifies is served" "${client[@]}"
    expect_same "the application has kept running" "$before" "$(app_identity node3)"
    eventually 30 "check ends with 0" check_ends_with 0
    sed -i /ssl/d "$conf"
    lab_is_restored
}

renew_on_brokers() {
    local host
    for host in "${LAB_HOSTS[@]}"; do install_certificate "$host" certificate.pem; done
}

vip_admits_over_tls() { vip_admits amqps://guest:guest "$TLS_FILES/certificate.pem"; }

case_the_certificate_of_the_brokers_and_their_api_expires() {
    local host
    use_up_lab
    cp -r "$TLS_FILES" "$CASE_DIR/tls"
    TLS_FILES=$CASE_DIR/tls
    openssl req -x509 -key "$TLS_FILES/key.pem" -subj /CN=renewed -days 90 -addext basicConstraints=CA:FALSE \
        -addext "subjectAltName=DNS:mq.example.org$(printf ',IP:%s' "${LAB_ADDRESS[@]}")" -out "$TLS_FILES/certificate.pem"
    fill_both_queues
    for host in "${LAB_HOSTS[@]}"; do
        serve_expired_amqps "$host" management.{tcp.port=15672,ssl.port=15671} management.ssl.{cert,key}'file = /etc/rabbitmq/mq.pem'
    done
    for host in "${LAB_BALANCERS[@]}"; do
        sed -i s/:5672/:5673/ "$(host_root "$host")/etc/haproxy/haproxy.cfg"
        inside "$host" systemctl reload haproxy
    done
    sed -i "s|^port = 15672|port = 15671\nscheme = \"https\"\nca_file = \"$TLS_FILES/certificate.pem\"|" "$(config_file)"
    expect_not "nobody can connect" vip_admits_over_tls
    expect "it is critical" check_ends_with 2
    expect_not "the configuration is not blamed" says ca_file
    follow_advice vip_admits_over_tls 'renewed certificate in /etc/rabbitmq/mq.pem' renew_on_brokers
    eventually 60 "check ends with 0" check_ends_with 0
    expect "the quorum queue has its messages" numbered count replicated 100
    expect "the classic queue has its messages" numbered count single 100
}

renew_on_balancers() {
    local host
    for host in "${LAB_BALANCERS[@]}"; do
        cat "$TLS_FILES/${1:-certificate.pem}" "$TLS_FILES/key.pem" > "$(host_root "$host")/root/mq.pem"
    done
}

case_the_certificate_of_haproxy_is_not_valid_yet() {
    local host file=/etc/haproxy/haproxy.cfg
    use_up_lab
    renew_on_balancers early.pem
    for host in "${LAB_BALANCERS[@]}"; do
        keep "$host" "$file"
        sed -i 's|bind :5671|& ssl crt /root/mq.pem|' "$(host_root "$host")$file"
        inside "$host" systemctl reload haproxy
    done
    expect_not "nobody can connect" vip_admits_over_tls
    follow_advice vip_admits_over_tls 'renewed certificate in /root/mq.pem' renew_on_balancers
    expect "what was wrong" was_advised 'is not valid yet'
    eventually 30 "check ends with 0" check_ends_with 0
    for host in "${LAB_BALANCERS[@]}"; do
        put_back "$host" "$file"
        inside "$host" systemctl reload haproxy
    done
    lab_is_restored
}
