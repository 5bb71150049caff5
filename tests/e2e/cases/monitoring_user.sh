# shellcheck shell=bash disable=SC2154
# The user that the manual prescribes for watching: the tag monitoring, and no access to any resource.

denied_requests() {
    ctl node1 eval 'lists:sum([proplists:get_value(auth_attempts_failed, Row)
        || Rows <- element(1, rpc:multicall(rabbit_core_metrics, get_auth_attempts, [])), Row <- Rows]).'
}

case_the_monitoring_user_sees_everything_that_it_may() {
    only_watch
    local list before
    declare_queue watched quorum
    before=$(denied_requests)
    eventually 20 "no source fails" status_shows 'readable | length > 0 and all(.error == null)'
    eventually 20 "check ends with 0" check_ends_with 0
    for list in exchanges bindings vhosts consumers limits; do
        rmqtop list "$list"
        expect_code 0
    done
    rmqtop queues
    expect "the queue" says watched
    expect_same "the requests that the brokers have denied" "$before" "$(denied_requests)"
    rmqtop list users
    expect "a forbidden list names the missing tag" says 'lacks a tag'
}
