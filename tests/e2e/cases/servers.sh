# shellcheck shell=bash disable=SC2154
# `lb-server` beyond the runtime state: what survives a reload, sessions that are closed, and a load
# balancer that takes commands only through its statistics page. And two answers that need no fault of
# the load balancers: `alarm-relief` and `upgrade-advice`.

case_a_server_is_set_through_the_page_and_kept() {
    local name
    config_file > /dev/null
    sed -i 's/ socket = "[^"]*",//' "$CASE_DIR/config.toml"
    rmqtop run lb-server mq-node2 drain --execute --confirm mq-node2
    expect_code 2
    expect "what the page lacks" says 'its page has no'
    for name in "${LAB_BALANCERS[@]}"; do
        cp "$(config_of "$name")" "$CASE_DIR/$name.cfg"
        printf '    stats show-legends\n    stats admin if TRUE\n' >> "$(config_of "$name")"
        cp "$(config_of "$name")" "$CASE_DIR/$name.admin"
        reload_haproxy "$name"
    done
    cp "$E2E_DIR/lib/crowd.escript" "$(host_root rabbit-node3)/root/"
    start crowd lively_crowd
    eventually 60 "12 clients are connected" lists connections 'length == 12'

    rmqtop run lb-server mq-node2 drain --shut-after 1s --execute --confirm mq-node2
    expect_code 0
    expect "drained on both" is_on_both mq-node2 DRAIN
    eventually 20 "its clients are on the others" lists connections \
        'length == 12 and all(.node != "rabbit@rabbit-node2")'
    rmqtop run lb-server mq-node2 weight=2 --execute
    expect_code 2
    expect "why not" says 'cannot set a weight'

    rmqtop run lb-server mq-node2,mq-node3 maint --keep --execute --confirm lab
    expect_code 0
    for name in "${LAB_BALANCERS[@]}"; do reload_haproxy "$name"; done
    expect "mq-node2 is out after a reload" is_on_both mq-node2 MAINT
    expect "mq-node3 is out after a reload" is_on_both mq-node3 MAINT
    rmqtop run lb-server mq-node2,mq-node3 ready --keep --execute
    expect_code 0
    # Here the page gets two requests: the server is down first, and then ready.
    rmqtop run stop-app rabbit-node2 --execute --confirm rabbit@rabbit-node2
    expect_code 0
    expect "left to its checks" is_on_both mq-node2 DOWN
    for name in "${LAB_BALANCERS[@]}"; do
        expect "the file of $name as it was" cmp "$CASE_DIR/$name.admin" "$(config_of "$name")"
        cp "$CASE_DIR/$name.cfg" "$(config_of "$name")"
        reload_haproxy "$name"
    done
}

case_an_alarm_is_relieved_and_an_upgrade_is_advised() {
    rmqtop plan upgrade-advice
    expect_code 0
    expect "the release that it starts from" says "$RELEASE"
    ctl node2 set_vm_memory_high_watermark 0.0001 > /dev/null
    eventually 30 "status names what relieves it" answered alarm-relief
    await_alarm_in_statistics node2
    rmqtop run alarm-relief rabbit-node2 memory=40 --execute
    expect_code 0
    expect "no alarm, by the broker's own check" api rabbit-node1 health/checks/alarms
    eventually 30 "check ends with 0" check_ends_with 0
}
