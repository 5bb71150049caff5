# shellcheck shell=bash disable=SC2154
# Policies and mirrors: set, confirmed by other nodes, left alone when nothing is to change, and
# cleared. Whatever the release does not support, the user may not do, or would be random, is
# reported before anything is sent.

HA_TWO='{"ha-mode":"exactly","ha-params":2,"ha-sync-mode":"manual"}'

has_mirrors() { [[ $RELEASE == 3.* ]]; }

# A policy as the broker's own tool reports it, on one line, or nothing.
policy_by_ctl() { # node name
    ctl "$1" list_policies --formatter json |
        jq -cr --arg name "$2" '.[] | select(.name == $name) | [.pattern, (.definition | if type == "string" then fromjson else . end), .priority, .["apply-to"]]'
}

# The policy that a queue reports, through another node than the first.
policy_on() { # queue
    ctl node3 list_queues name policy --formatter json |
        jq -r --arg name "$1" '.[] | select(.name == $name).policy | if . == "" or . == null then "none" else . end'
}

is_under() { [[ $(policy_on "$1") == "$2" ]]; }

copies_of() { # queue
    ctl node2 list_queues name slave_pids --formatter json |
        jq --arg name "$1" '.[] | select(.name == $name) | (.slave_pids // "" | if type == "string" then (if . == "" then [] else split(",") end) else . end | length) + 1'
}

has_copies() { [[ $(copies_of "$1") == "$2" ]]; }

# The operator's requests that change something, one per line.
writes() { writes_recorded | grep -oE '(PUT|POST|DELETE|PATCH) /[^ ]*'; }

expect_writes() { # request...
    local wanted
    wanted=$(printf '%s\n' "$@")
    eventually 5 "the request is recorded" test "$(writes)" = "$wanted"
}

case_a_policy_is_set_proved_and_cleared() {
    local definition='{"max-length":1000}' key=max-length
    ! has_mirrors || definition='{"ha-mode":"all"}' key=ha-mode
    declare_queue orders classic
    declare_queue paid quorum
    eventually 30 "it has statistics" counts_ready paid 0
    record_requests
    rmqtop plan policy-set ha-all --pattern '^' --definition "$definition"
    expect_code 0
    for word in 'matches every name' 'gain' "$key" orders 'policy-clear ha-all' exchanges; do
        expect "the plan has $word" says "$word"
    done
    rmqtop plan policy-set ha-all --pattern '^' --definition "$definition" --format sh
    expect_code 0
    expect "sh satisfies shellcheck" shellcheck --shell=sh "$out"
    expect "sh has the request" grep -q '^curl .*--request PUT .*/policies/%2F/ha-all$' "$out"
    expect_not "the password in it" grep -qF "$(< "$LAB_STATE/password")" "$out"
    rmqtop run policy-set ha-all --pattern '^' --definition "$definition"
    expect_code 0
    rmqtop --read-only run policy-set ha-all --pattern '^' --definition "$definition" --execute
    expect_code 2
    expect "the broker heard the reads" reads_recorded rabbit-node1
    expect_not "a writing request before --execute" writes_recorded

    rmqtop run policy-set ha-all --pattern '^' --definition "$definition" --execute --confirm ha-all
    expect_code 0
    expect_same "the policy by rabbitmqctl" "[\"^\",$definition,0,\"all\"]" "$(policy_by_ctl node2 ha-all)"
    expect "in force on the queue, as another node says" is_under orders ha-all
    has_mirrors || expect "the run waited for the quorum queue" says 'in force on 2 queues'
    ! has_mirrors || expect "three copies" has_copies orders 3
    expect_writes 'PUT /api/policies/%2F/ha-all'
    rmqtop run policy-set ha-all --pattern '^' --definition "$definition" --execute
    expect_code 0
    expect "that there was nothing to do" says 'nothing to do'
    expect_writes 'PUT /api/policies/%2F/ha-all'

    rmqtop plan policy-clear ha-all
    expect_code 0
    expect "the way back" says "policy-set ha-all --pattern='^' --definition='$definition'"
    rmqtop run policy-clear ha-all --execute --confirm ha-all
    expect_code 0
    expect_same "policies left" "" "$(policy_by_ctl node2 ha-all)"
    expect "no policy on the queue, as another node says" is_under orders none
    ! has_mirrors || expect "one copy" has_copies orders 1
    rmqtop run policy-clear ha-all --execute
    expect_code 0
    expect "that there was no such policy" says 'nothing to do'
    expect_writes 'PUT /api/policies/%2F/ha-all' 'DELETE /api/policies/%2F/ha-all'
    expect_not "the password in the journal" grep -rqF "$(< "$LAB_STATE/password")" "$CASE_DIR/state"
}

has_replicas() { lists queues ".[0].replicas == \"$2\"" --filter "$1" --sort queue; }

# They are listed without statistics, which lack what a policy sets before 4.3.
case_policies_and_mirrors_are_seen_among_very_many_queues() {
    declare_many 2010
    declare_queue mail classic
    put_message mail
    ctl node1 set_operator_policy -p many limit '1000$' '{"max-length":50}' --apply-to queues
    expect_done policy-set cap --vhost many --pattern '000$' --definition '{"max-length":99}'
    expect "where it applies" says 'cap is in force on 2 queues'
    expect "the operator policy" says 'applies too, and the lower limit wins'
    if has_mirrors; then
        expect_done policy-set ha-two --pattern '^mail' --definition "$HA_TWO"
        eventually 20 "its mirror lags" has_replicas mail '1/2 in sync'
        expect "check reports it" lags mail
        expect "an export has both facts" exports mail '.replicas == "1/2 in sync" and .ready == 1'
        expect_done mirror-sync mail
        expect "its mirror is in sync" has_replicas mail '2/2 in sync'
        # Only this release applies the key to classic queues.
        expect_done policy-set low --vhost many --pattern '999$' --definition '{"max-in-memory-length":9}'
        expect "where that applies" says 'low is in force on 2 queues'
    fi
    api rabbit-node3 queues/%2F/lone -X PUT --data-binary \
        '{"durable":true,"arguments":{"x-queue-type":"stream","x-initial-cluster-size":1}}'
    eventually 30 "the stream has its replica" has_replicas lone 'single copy'
    rmqtop plan stop-node rabbit-node3
    expect_code 2
    expect "why it is refused" says 'would lose the quorum of lone'
    expect "an export has the replica" exports lone '.replicas == "single copy"'
    ctl node3 stop_app
    eventually 30 "an export has the fault" exports lone '.state | IN("down", "no replica", "no majority")'
    without_logins expect "also without SSH" exports lone '.state | IN("down", "no replica", "no majority")'
    ctl node3 start_app
    remove_many
}

# Without --sort, a long list is printed while it is read.
exports() { lists queues ".[0] | $2" --filter "$1"; } # queue condition

plans_to_wait() {
    rmqtop plan policy-clear cap
    says 'has not reached late'
}

case_a_policy_changes_while_its_queue_is_down() {
    api rabbit-node3 queues/%2F/late -X PUT --data-binary '{"durable":true,"arguments":{"x-queue-type":"classic"}}'
    expect_done policy-set cap --pattern '^late' --definition '{"max-length":9}'
    expect_done policy-set other --pattern '^other' --definition '{"max-length":9}'
    ctl node3 stop_app
    expect_done policy-clear cap
    expect "what it loses" says 'loses max-length=9: late'
    expect "what is not proved" says 'not confirmed for 1 queue'
    [[ $RELEASE != 3.10 ]] || expect "the warning" says 'misses this change'
    ctl node3 start_app
    if [[ $RELEASE == 3.10 ]]; then
        expect_same "the policy that the broker kept" cap "$(ctl node2 list_queues policy --no-table-headers)"
        eventually 30 "a second plan says so" plans_to_wait
        # The remedy that the plan names.
        expect_done policy-set other --pattern '^other' --definition '{"max-length":9}' --priority 1
    fi
    expect_done policy-clear cap
    expect_same "its policy" "" "$(ctl node2 list_queues policy --no-table-headers)"
}

lags() { # [queue]
    rmqtop check
    says "${1:-orders} has no mirror in sync"
}

case_mirrors_follow_the_release() {
    declare_queue orders classic
    declare_queue paid quorum
    if ! has_mirrors; then
        rmqtop run policy-set ha-two --pattern '^' --definition "$HA_TWO" --execute
        expect_code 2
        for word in "$(tr -d '\n' < "$LAB_STATE/release")" 'not recognised policy settings' 'quorum queues'; do
            expect "the refusal has $word" says "$word"
        done
        rmqtop run mirror-majority --execute
        expect_code 2
        expect "the queue with a single copy" says orders
        expect_not "a queue that has replicas" says paid
        rmqtop run mirror-sync orders --execute
        expect_code 2
        expect "that mirrors were removed" says 'removed in RabbitMQ 4.0'
        return
    fi
    rmqtop run policy-set ha-two --pattern '^' --definition "$HA_TWO" --apply-to queues --execute
    expect_code 0
    expect "two copies" has_copies orders 2
    expect_not "the policy on a quorum queue" is_under paid ha-two
    rmqtop plan mirror-majority
    expect_code 0
    expect "that chance would decide" says 'only one of them applies'
    rmqtop run policy-clear ha-two --execute --confirm ha-two
    expect_code 0
    # Messages that are older than a mirror are copied only on request.
    api rabbit-node1 exchanges/%2F/amq.default/publish -X POST --data-binary \
        '{"properties":{"delivery_mode":2},"routing_key":"orders","payload":"x","payload_encoding":"string"}'
    rmqtop run mirror-majority --execute
    expect_code 0
    expect_same "the policy by rabbitmqctl" "[\"^\",$HA_TWO,0,\"queues\"]" "$(policy_by_ctl node2 mirror-majority)"
    expect "two copies" has_copies orders 2
    eventually 30 "check reports the mirror that lags" lags
    rmqtop plan mirror-sync orders
    expect_code 0
    expect "what it does to the queue" says 'accepts and delivers nothing'
    rmqtop run mirror-sync orders --execute --confirm orders
    expect_code 0
    expect "every copy is in sync" says 'every copy of orders is in sync'
    expect_same "mirrors in sync by rabbitmqctl" 1 \
        "$(ctl node2 list_queues name synchronised_slave_pids --formatter json | jq '.[] | select(.name == "orders") | .synchronised_slave_pids | length')"
    expect_not "a mirror that lags" lags
    rmqtop run mirror-sync orders --execute --confirm orders
    expect_code 0
    expect "that there was nothing to do" says 'nothing to do'
}

case_what_a_broker_would_refuse_is_reported_before_it_is_sent() {
    record_requests
    rmqtop run policy-set p --pattern '^ha(' --definition '{"max-length":1}' --execute
    expect_not "exit code 0" test "$code" = 0
    expect "where the pattern breaks" says 'at character 4'
    rmqtop run policy-set p --pattern '^' --definition '{"max-length" 1}' --execute
    expect_not "exit code 0" test "$code" = 0
    expect "where the JSON breaks" says 'line 1 column 15'
    rmqtop run policy-set p --pattern '^' --definition '{"max-length":1}' --apply-to queue --execute
    expect_not "exit code 0" test "$code" = 0
    expect "what it may apply to" says 'exchanges, queues'
    expect_not "a writing request" writes_recorded
    # Only the broker can find this fault, and its own message is shown.
    rmqtop run policy-set p --pattern '^' --definition '{"max-lenght":1}' --execute
    expect_code 1
    expect "the broker's reason" says 'are not recognised policy settings'
    expect_same "policies" "" "$(policy_by_ctl node2 p)"

    printf '{"password":"%s","tags":"monitoring"}' "$(< "$LAB_STATE/password")" |
        api rabbit-node1 users/watcher -X PUT --data-binary @-
    sed -i 's/^username = "rmqtop"$/username = "watcher"/' "$(config_file)"
    rmqtop run policy-set p --pattern '^' --definition '{"max-length":1}' --execute
    expect_code 2
    expect "the tag that is missing" says policymaker
    api rabbit-node1 users/watcher -X DELETE
}
