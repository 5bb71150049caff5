# shellcheck shell=bash disable=SC2154
# A filter deletes exactly the messages that a second implementation chooses: tests/conservation/filters.py.
# CONSERVATION_SEED chooses other messages and filters.

compare_filters() { # random-filters
    local report=$CASE_DIR/filters.out
    mark_expectation
    if ! as_operator /usr/bin/python3 -B "$E2E_DIR/../conservation/filters.py" "$RMQTOP" \
        "${LAB_ADDRESS[rabbit-node1]}" --seed "${CONSERVATION_SEED:-1}" --filters "$1" > "$report" 2>&1; then
        cat "$report"
        fail "each filter chooses what the manual says"
    fi
    figure "$(tail -n 1 "$report")"
}

case_filters_choose_what_the_manual_says() { compare_filters 16; }
case_filters_choose_what_the_manual_says_in_200_more() { compare_filters 200; }

publish_stamped() { # queue timestamp
    api rabbit-node1 exchanges/%2F/amq.default/publish -X POST \
        -d "{\"routing_key\":\"$1\",\"payload\":\"\",\"payload_encoding\":\"string\",\"properties\":{\"timestamp\":$2}}"
}

is_after() { ((EPOCHSECONDS > $1)); } # seconds

case_a_resumed_purge_counts_ages_from_its_plan() {
    local later
    without_ssh
    fill_orders classic 50000
    expect "the run begins" killed_at ' read, ' run queue-purge classic --match 'age:>0s' --confirm classic
    later=$((EPOCHSECONDS + 1))
    publish_stamped classic 1750000000
    publish_stamped classic "$later"
    eventually 10 "both are in the past" is_after "$later"
    await_ready classic 50002
    RUN_SECONDS=600 rmqtop resume "$(the_run)" --execute --confirm classic --confirm lab
    expect_code 0
    expect "it sees both" says '1 deleted; looked at 50002 of 50002'
    expect_same "only the older one is gone" 50001 "$(queue_client node1 ready_count classic classic)"
}
