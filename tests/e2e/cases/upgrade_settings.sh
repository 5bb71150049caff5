# shellcheck shell=bash disable=SC2154
# Settings that a newer release has removed.

case_removed_settings_are_refused_before_an_upgrade() {
    local etc file=/etc/rabbitmq/conf.d/90-old.conf app
    [[ $RELEASE == 3.13 ]] || skip "these settings end with 3.13"
    ! why_unavailable 4.1 || skip "$(why_unavailable 4.1)"
    use_up_lab
    offer_release 4.1
    carry_out feature-enable
    etc=$(host_root rabbit-node3)/etc/rabbitmq
    mkdir -p "$etc/conf.d"
    printf '%s\n' '# From the old days.' 'mqtt.default_user = canary' 'mqtt.default_pass = canary' \
        'classic_queue.default_version = 1' 'frame_max = 4096' 'max_message_size = 1048576' \
        'mirroring_sync_batch_size = 100' > "$etc/conf.d/${file##*/}"
    echo '[{rabbitmq_amqp1_0, [{default_user, "canary"}]}].' > "$etc/advanced.config"
    chmod -R a+rX "$etc/conf.d" "$etc/advanced.config"
    inside rabbit-node3 rabbitmq-plugins -q enable rabbitmq_mqtt rabbitmq_federation
    ctl node3 set_parameter federation-upstream open '{"uri":"amqps://a:canary@127.0.0.1:1"}'
    ctl node3 set_parameter federation-upstream told '{"uri":"amqps://127.0.0.1:1?verify=verify_none"}'
    app=$(app_identity node3)

    rmqtop run upgrade --to 4.1 --install-command /root/install-4.1 --only rabbit-node3 --execute --confirm lab
    expect_code 2
    expect "the key" says "on rabbit-node3, $file line 2 sets mqtt.default_user"
    expect "the value" says 'line 4 gives classic_queue.default_version'
    expect "the frames" says 'line 5 gives frame_max'
    expect "the packets" says 'line 6 leaves mqtt.max_packet_size_authenticated'
    expect_not "a secret" says canary
    expect_same "the member is untouched" "$app" "$(app_identity node3)"
    rmqtop run upgrade-advice --to 4.1
    expect_code 0
    expect "what is ignored" says 'line 7 sets mirroring_sync_batch_size'
    expect "what advanced.config sets" says 'advanced.config sets rabbitmq_amqp1_0.default_user'
    expect "the plugins" says 'all come with RabbitMQ'
    expect_not "a secret" says canary
    # This release has Erlang 26 already, so only the node's own answer shows which links would stop.
    ctl node3 eval "$(cd "$LAB_DIR/../../src/scripts" && sed '/^[%.]/d' lib/members.erl read/node_release.erl)" > "$CASE_DIR/release"
    expect "the links" grep -qF '"unverified_links":["federation-upstream open (vhost /)"]' "$CASE_DIR/release"
    expect_not "a secret" grep -q canary "$CASE_DIR/release"

    sed -i '/^mqtt/d; /^classic/d; /^frame/d' "$etc/conf.d/${file##*/}"
    echo 'mqtt.max_packet_size_authenticated = 1048576' >> "$etc/conf.d/${file##*/}"
    carry_out upgrade --to 4.1 --only rabbit-node3 \
        --install-command "/root/install-4.1 && echo anonymous_login_user = devices >> $file"
    expect_same "the release and the user" '{"4.1.3",{ok,<<"devices">>}}' \
        "$(ctl node3 eval '{rabbit_misc:version(), application:get_env(rabbit, anonymous_login_user)}.')"
    rmqtop run upgrade-advice --to 4.2
    expect "the plugins of both releases" says 'all come with RabbitMQ'
}
