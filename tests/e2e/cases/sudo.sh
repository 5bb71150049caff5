# shellcheck shell=bash disable=SC2154
# Hosts on which the operator logs in as an ordinary user, and commands that need root use sudo.

OPERATOR=anna

# A user with the operator's key; sudo allows what the rules say.
admit_operator() { # host rules
    local home
    inside "$1" sh -c "id -u $OPERATOR > /dev/null 2>&1 || useradd --create-home --shell /bin/sh $OPERATOR"
    home=$(host_root "$1")/home/$OPERATOR
    install -d -m 700 "$home/.ssh"
    cp "$LAB_STATE/id.pub" "$home/.ssh/authorized_keys"
    chown -R --reference="$home" "$home/.ssh"
    printf '%s\n' "$2" > "$(host_root "$1")/etc/sudoers.d/rmqtop"
    chmod 440 "$(host_root "$1")/etc/sudoers.d/rmqtop"
    inside "$1" visudo --check --quiet
}

dismiss_operator() { # host
    rm -f "$(host_root "$1")/etc/sudoers.d/rmqtop"
    inside "$1" sh -c "loginctl terminate-user $OPERATOR 2> /dev/null; userdel --remove --force $OPERATOR 2> /dev/null" || true
}

as_that_operator() {
    sed -i -E "s/^ssh = \"(root@)?([^\"]*)\"/ssh = \"$OPERATOR@\2\"\nsudo = true/" "$(config_file)"
    expect "the configuration has the login" grep -q "^ssh = \"$OPERATOR@" "$(config_file)"
}

case_an_operator_who_is_not_root_works_through_sudo() {
    local host
    for host in "${LAB_HOSTS[@]}"; do admit_operator "$host" "$OPERATOR ALL=(root) NOPASSWD: ALL"; done
    as_that_operator
    rmqtop status --format json
    expect_code 0
    expect "three running nodes" shows '[.nodes[] | select(.state == "running")] | length == 3'
    eventually 30 "check ends with 0, so that every source answers" check_ends_with 0
    destroy leave "$THIRD"
    expect_code 0
    expect_members "$TWO" node1 node2
    destroy join "$THIRD"
    expect_code 0
    expect_members "$THREE" node1 node2 node3
    rmqtop run rolling-restart --only "$THIRD" --execute --confirm "$THIRD"
    expect_code 0
    expect "the app of node3 runs" app_runs rabbit-node3
    rmqtop run lb-deploy --adopt rabbitmq_cluster --execute --confirm lab
    expect_code 0
    rmqtop run lb-deploy --undo "$(newest_run)" --execute --confirm lab
    expect_code 0

    rmqtop plan stop-app "$THIRD" --format sh
    expect_code 0
    expect "a script that a person could run there" grep -q 'sudo -n -- rabbitmqctl' "$out"

    # A single command that is not allowed is named before anything is sent.
    admit_operator rabbit-node3 "$OPERATOR ALL=(root) NOPASSWD: ALL, !/usr/sbin/rabbitmqctl * stop_app"
    rmqtop run restart-app "$THIRD" --execute --confirm "$THIRD"
    expect_code 2
    expect "the command that is refused" says 'rabbit-node3 refuses'
    expect "it by its words" says 'stop_app'
    for host in "${LAB_HOSTS[@]}"; do dismiss_operator "$host"; done
}

# Grants exactly what `rmqtop rights` prints for watching and for the families of these runbooks: the
# lines of sudoers, and of the tags that would do, the first.
grant_printed_rights() { # runbook...
    local host tags
    rmqtop rights --format json
    expect_code 0
    jq '[.rights[] | select(.purpose == "watching" or any(.runbooks[]; IN($ARGS.positional[]))) | .needs[]]' \
        "$out" --args "$@" > "$CASE_DIR/needs"
    for host in "${LAB_HOSTS[@]}"; do
        admit_operator "$host" "$(jq -r --arg host "$host" \
            '.[] | select(.kind == "sudo" and any(.of[]; . == $host)) | .what' "$CASE_DIR/needs")"
    done
    tags=$(jq -r '[.[].what | capture("^the tag (?<tag>[a-z]+)").tag] | unique | join(",")' "$CASE_DIR/needs")
    put_operator "$tags"
}

put_operator() { # tags
    api rabbit-node1 "users/$OPERATOR" -X PUT --data-binary \
        "$(jq -cn --arg tags "$1" --rawfile word "$LAB_STATE/password" '{$tags, password: ($word | rtrimstr("\n"))}')"
    api rabbit-node1 "permissions/%2F/$OPERATOR" -X PUT --data-binary '{"configure":"^$","write":"^$","read":"^$"}'
}

as_an_operator_without_rights() {
    local host
    for host in "${LAB_HOSTS[@]}"; do admit_operator "$host" ''; done
    put_operator management
    as_that_operator
    sed -i "s/^username = .*/username = \"$OPERATOR\"/" "$(config_file)"
}

dismiss_everywhere() {
    each dismiss_operator -- "${LAB_HOSTS[@]}"
    api rabbit-node1 "users/$OPERATOR" -X DELETE
}

misses_a_right_for() { # purpose or runbook
    rmqtop rights --format json
    expect_code 0
    shows "any(.rights[] | select(any(.purpose, .runbooks[]; . == \"$1\")) | .needs[]; .state == \"missing\")"
}

case_the_printed_rights_are_enough_to_watch_and_to_restart_a_node() {
    declare_queue orders quorum
    as_an_operator_without_rights
    expect "rights for watching are missing" misses_a_right_for watching

    grant_printed_rights
    expect_not "no right for watching is missing" misses_a_right_for watching
    eventually 30 "check ends with 0, so that every source answers" check_ends_with 0
    expect "rights for restart-node are missing" misses_a_right_for restart-node
    rmqtop run restart-node "$THIRD" --execute --confirm "$THIRD"
    expect_code 2
    expect "the host that refuses" says 'rabbit-node3 refuses'

    grant_printed_rights restart-node
    expect_not "no right for restart-node is missing" misses_a_right_for restart-node
    rmqtop run restart-node "$THIRD" --execute --confirm "$THIRD"
    expect_code 0
    expect "three running members" all_nodes_run rabbit-node1
    dismiss_everywhere
}

case_the_printed_rights_are_enough_for_membership_and_a_rolling_restart() {
    declare_queue orders quorum
    as_an_operator_without_rights
    grant_printed_rights leave join
    eventually 30 "check ends with 0" check_ends_with 0
    destroy leave "$THIRD"
    expect_code 0
    expect_members "$TWO" node1 node2
    destroy join "$THIRD"
    expect_code 0
    expect_members "$THREE" node1 node2 node3

    inside rabbit-node1 rabbitmq-queues -q grow "$THIRD" all
    eventually 30 "the queue has three members again" queue_on_three_nodes orders
    grant_printed_rights rolling-restart
    rmqtop run rolling-restart --execute --confirm lab
    expect_code 0
    expect "three running members" all_nodes_run rabbit-node1
    dismiss_everywhere
}
