# shellcheck shell=bash disable=SC2154
# A cluster whose nodes have long names (`rabbit@host.example.net`): it is found, a member leaves and
# joins, and every member is restarted.

# The command line tools then do not know about it.
long_names_only_in_the_unit() { # host
    inside "$1" sh -c "rm /etc/rabbitmq/rabbitmq-env.conf && mkdir -p $UNIT_CHANGES &&
        printf '[Service]\nEnvironment=RABBITMQ_USE_LONGNAME=true\n' > $UNIT_CHANGES/long.conf && systemctl daemon-reload"
}

case_a_cluster_with_long_names_is_found_and_changed() {
    local THIRD=rabbit@rabbit-node3.$LAB_DOMAIN
    new_lab --long-names
    long_names_only_in_the_unit rabbit-node3
    RMQTOP_PASSWORD=$(< "$LAB_STATE/password")
    export RMQTOP_PASSWORD
    : > "$CASE_DIR/config.toml"
    find_cluster --cluster lab "root@${LAB_ADDRESS[rabbit-node1]}"
    expect_code 0
    expect "the long name" grep -qF "$THIRD" "$CASE_DIR/config.toml"
    expect "its address" grep -qxF "address = \"${LAB_ADDRESS[rabbit-node3]}\"" "$CASE_DIR/config.toml"
    expect "nothing is wrong" check_ends_with 0
    destroy leave "$THIRD"
    expect_code 0
    expect_same "members" 2 "$(api rabbit-node1 nodes | jq length)"
    destroy join "$THIRD"
    expect_code 0
    rmqtop run rolling-restart --execute --confirm lab
    expect_code 0
    expect "three running members" all_nodes_run rabbit-node1
    eventually 20 "check ends with 0" check_ends_with 0
}
