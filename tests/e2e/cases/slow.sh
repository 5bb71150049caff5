# shellcheck shell=bash disable=SC2154
# Members and hosts that are slow, but work.

# The kernel goes on accepting connections to the API, while clients and peers are served as before.
mute_api() { # node suspend|resume
    ctl "$1" eval "[sys:$2(Sup) || {Ref, _, Sup} <- ranch_server:get_connections_sups(),
        ranch:get_port(Ref) =:= 15672]." > /dev/null
}

is_slow_and_not_killed() { # members
    status_shows "any(.findings[]; .id == \"N14\" and .severity == \"warning\" and (.evidence | map(select(startswith(\"changed \") | not)) | length) == $1)
        and all(.findings[].evidence[]; contains(\"went away\") | not)
        and all(.nodes[]; .state == \"running\") and all(.findings[]; .severity != \"critical\" and .runbook == null)"
}

case_a_mute_member_is_hung_only_if_it_does_no_work() {
    local node
    use_up_lab
    put_clients_to_work
    mute_api node3 suspend
    without_logins expect "its peers show that it works" is_slow_and_not_killed 1
    for node in node1 node2; do mute_api $node suspend; done
    expect "their hosts show that they work" is_slow_and_not_killed 3
    for node in node1 node2 node3; do mute_api $node resume; done
    signal_broker STOP
    expect "a frozen one hangs" status_shows '.nodes[2].state == "hung" and any(.findings[]; .runbook == "stop-node --kill")'
    signal_broker CONT
}

case_a_policy_is_set_on_starved_hosts_from_one_vhost_alone() {
    "$LAB" populate --small
    "$LAB" starve 8
    rmqtop --log-file "$CASE_DIR/requests" run policy-set day --vhost retail-fr --pattern '^mailer' \
        --definition message-ttl=86400000 --apply-to queues --execute
    expect_code 0
    expect "its own queues are listed" grep -q '/api/queues/retail-fr?' "$CASE_DIR/requests"
    expect_not "no others are" grep -q '/api/queues?' "$CASE_DIR/requests"
    expect "slow hosts are awaited" status_shows 'all(.nodes[]; .state == "running")
        and all(.sources[] | select(.source | IN("management", "queues", "services", "vip", "haproxy")); .error == null)'
    "$LAB" starve off
    expect "the broker has the policy" grep -q day <(ctl node2 list_policies -p retail-fr)
}
