# shellcheck shell=bash disable=SC2154,SC2016
# The lists for scripts, compared with what the broker and the hosts say themselves.

# One client that publishes through the VIP, on a host without a load balancer.
client() {
    inside rabbit-node3 escript /root/publish.escript "amqp://guest:guest@$LAB_VIP:5671/%2f" \
        /root/lists.notes orders
}

lists() { # list filter argument...
    local list=$1 filter=$2
    shift 2
    rmqtop "$list" --format json "$@"
    ((code == 0)) && shows "$filter"
}

case_lists_say_what_the_cluster_says() {
    only_watch
    expect "a queue" declare_queue orders quorum
    expect "another queue" declare_queue mail classic
    eventually 20 "orders has three replicas online" queue_on_three_nodes orders
    eventually 20 "both queues with their types" lists queues \
        'map([.queue, .type, .replicas]) == [["mail", "classic", "single copy"], ["orders", "quorum", "3/3 online"]]' --sort queue
    expect "the other way round" lists queues 'map(.queue) == ["orders", "mail"]' --sort=-queue
    expect "only one" lists queues 'map(.queue) == ["mail"]' --filter mail
    rmqtop queues --format csv --sort queue
    expect_same "a heading and two rows" 3 "$(wc -l < "$out")"
    rmqtop queues --format csv --sort queue --columns type,queue
    expect_same "the chosen columns" "type,queue classic,mail quorum,orders" "$(xargs < "$out")"
    eventually 20 "both are counted" lists queues 'map(.ready) == [0, 0]'
    rmqtop queues --sort queue --columns queue,ready
    expect_same "numbers end with their heading" $'QUEUE   READY\nmail        0\norders      0' "$(< "$out")"
    rmqtop queues --columns queue,size
    expect_code 1
    rmqtop queues --sort size
    expect_code 1
    expect "the columns are named" says 'there is no column `size`; there are queue, vhost'
    expect "three nodes that run" lists nodes 'map(.state) == ["running", "running", "running"]'

    cp "$E2E_DIR/lib/publish.escript" "$(host_root rabbit-node3)/root/"
    start client client
    eventually 60 "the connection came through the load balancer at the VIP" lists connections \
        'length == 1 and all(.[]; .user == "guest" and .through == "rabbit-node1")'
    eventually 20 "its channel" lists channels 'length >= 1 and all(.[]; .user == "guest" and .through == "rabbit-node1")'
    eventually 30 "the rate and the size of its queue" lists queues '.[0].publish > 0 and .[0].bytes > 0' --sort publish
    expect "its session" lists list 'map(.sessions) | add == 1' haproxy --filter mq-node

    expect "hosts with their services, disks and clocks" lists hosts \
        'length == 3 and all(.[]; .broker == "active" and .disk_free > 0 and .memory_free > 0 and .clock < 5)'
    expect_same "the free memory of a host, in GB, roughly" 1 "$(
        jq --argjson kb "$(inside rabbit-node1 awk '$1 == "MemAvailable:" { print $2 }' /proc/meminfo)" \
            '(.[0].memory_free / 1024 / $kb) | if . > 0.8 and . < 1.25 then 1 else . end' "$out"
    )"
    log_in_as "$LAB_USER"
    expect "an administrator sees the users" lists list 'any(.[][]; . == "guest")' users
}

# The broker tells such a user only about its own share, and calls that the total.
case_a_user_of_few_rights_is_told_that_there_may_be_more() {
    expect "a queue that it may not see" declare_queue orders classic
    jq -n --rawfile password "$LAB_STATE/password" '{password: ($password | rtrimstr("\n")), tags: "management"}' |
        api rabbit-node1 users/tenant -X PUT --data-binary @-
    ctl node1 add_vhost shop
    ctl node1 set_permissions -p shop tenant '.*' '.*' '.*'
    ctl node1 set_permissions -p shop guest '.*' '.*' '.*'
    api rabbit-node1 queues/shop/own -X PUT --data-binary '{"durable":true}'
    sed -i 's/^username = "rmqtop"$/username = "tenant"/' "$(config_file)"
    eventually 20 "its own queue, with figures" lists queues 'map([.queue, .ready, .consumers]) == [["own", 0, 0]]'
    local list
    for list in queues connections channels; do
        rmqtop "$list"
        expect "$list are not said to be complete" says 'there may be more'
    done
    api rabbit-node1 users/tenant -X DELETE
    ctl node1 delete_vhost shop
}
