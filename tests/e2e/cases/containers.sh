# shellcheck shell=bash disable=SC2154
# A host whose broker, HAProxy and keepalived run in Podman containers: `init` finds them, their
# faults are named, and the runbooks act on them.

only_on 4.3 programs_in_containers_are_found_watched_and_changed

case_programs_in_containers_are_found_watched_and_changed() {
    local SECOND=rabbit@rabbit-node2
    use_up_lab
    "$LAB" contain rabbit-node2
    RMQTOP_PASSWORD=$(< "$LAB_STATE/password")
    export RMQTOP_PASSWORD
    : > "$CASE_DIR/config.toml"
    find_cluster --cluster lab "root@${LAB_ADDRESS[rabbit-node1]}"
    expect_code 0
    expect "its containers" grep -qxF \
        'container = { broker = "mq", haproxy = "balancer", keepalived = "vrrp" }' "$CASE_DIR/config.toml"
    eventually 60 "check ends with 0" check_ends_with 0

    rmqtop run stop-node "$SECOND" --execute --confirm "$SECOND"
    expect_code 0
    expect "the container has ended" [ "$(inside rabbit-node2 podman inspect --format '{{.State.Status}}' mq)" = exited ]
    expect "it is down" status_shows 'node("node2").state == "down"'
    rmqtop run start-node "$SECOND" --execute
    expect_code 0

    destroy leave "$SECOND"
    expect_code 0
    expect_same "members" 2 "$(api rabbit-node1 nodes | jq length)"
    destroy join "$SECOND"
    expect_code 0

    inside rabbit-node2 podman stop -t 2 balancer
    rmqtop run service rabbit-node2 haproxy start --execute
    expect_code 0
    RUN_SECONDS=240 rmqtop run rolling-restart --execute --confirm lab
    expect_code 0
    expect "three running members" all_nodes_run rabbit-node1
    eventually 20 "check ends with 0" check_ends_with 0
}
