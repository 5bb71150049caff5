# shellcheck shell=bash disable=SC2154
# What quorum-migrate keeps, what it notices of clients, how it fails, and its way back.

queue_client() { in_operator /usr/bin/python3 "$E2E_DIR/lib/queue_clients.py" "${LAB_ADDRESS[rabbit-${1}]}" "${@:2}"; } # node command...
types_on() { ctl "$1" list_queues --no-table-headers name type | sort | xargs; } # node
is_open() { api "rabbit-$1" vhost-limits | jq -e 'all(.value | tostring | contains("max-connections") | not)'; } # node
expect_in() { eventually 20 "$1 has $2 messages" holds_messages "$@"; } # queue messages
holds_messages() { ctl node1 list_queues --no-table-headers name messages | grep -xF "$1"$'\t'"$2"; }
migrate_all() { carry_out quorum-migrate --pause-clients --clients-ready; }
migration_killed_at() { expect "the run gets there" killed_at "$1" run quorum-migrate --pause-clients --clients-ready; }

# With their AMQP types, which no list shows.
exact_bindings() { ctl node1 eval 'lists:sort(rabbit_binding:list(<<"/">>)).'; }
exact_arguments() { # key
    ctl node1 eval "lists:sort([{amqqueue:get_name(Q), lists:keyfind(<<\"$1\">>, 1, amqqueue:get_arguments(Q))}
        || Q <- rabbit_amqqueue:list()])."
}

case_a_migration_keeps_routes_and_is_undone() {
    local bindings arguments id
    put policies/%2F/lazy '{"pattern":"^typed","apply-to":"queues","definition":{"queue-mode":"lazy","max-length":77}}'
    queue_client node1 shop
    bindings=$(exact_bindings) arguments=$(exact_arguments x-max-length)
    migrate_all
    expect "what other protocols notice" says 'also in its STOMP destination'
    id=$(the_run)
    expect_same "the types" "billing quorum dead quorum orders quorum spare quorum typed quorum" "$(types_on node1)"
    expect_same "the bindings" "$bindings" "$(exact_bindings)"
    queue_client node1 reject billing
    expect_in dead 20
    carry_out quorum-migrate --undo "$id" --pause-clients
    [[ $RELEASE != 4.* ]] || expect "what classic means now" says 'one copy'
    expect_same "the types" "billing classic dead classic orders classic spare classic typed classic" "$(types_on node1)"
    expect_same "the bindings and arguments" "$bindings $arguments" "$(exact_bindings) $(exact_arguments x-max-length)"
    expect_same "the policies" lazy "$(api rabbit-node1 policies | jq -r '.[].name')"
    rmqtop run queue-replay dead --into exchange --execute --confirm dead
    expect_code 0
    expect_in orders 40
    expect_in billing 20
}

case_a_moved_message_keeps_the_key_that_it_needs() {
    local bindings
    queue_client node1 shop
    bindings=$(exact_bindings)
    rmqtop run queue-move billing --to spare --execute --confirm billing
    expect_code 0
    expect_same "the bindings" "$bindings" "$(exact_bindings)"
    queue_client node1 reject spare
    expect_in dead 20
    rmqtop run queue-replay dead --into queue --execute --confirm dead
    expect_code 0
    queue_client node1 reject spare
    expect_in dead 20
    expect_in orders 20
}

case_a_killed_migration_is_critical_on_every_machine() {
    local id
    queue_client node1 many 120
    migration_killed_at 'queues done'
    another_machine
    rmqtop check
    expect_code 2
    expect "the cause" says 'a migration in vhost / is locking clients out'
    id=$(grep -o 'rmqtop resume [0-9a-f-]*' "$out" | cut -d' ' -f3 | sort -u)
    eventually 40 "the hosts are free again" resumed "$id"
    expect_code 0
    expect "each queue has its binding and its messages" queue_client node1 verify 120
    rmqtop check
    expect_not "the finding" says Q20
}

case_a_killed_migration_is_undone() {
    local id
    queue_client node1 many 120
    migration_killed_at 'queues done'
    id=$(the_run)
    eventually 40 "the hosts are free again" undone "$id"
    expect_code 0
    expect_same "the types" classic "$(ctl node1 list_queues --no-table-headers type | sort -u)"
    expect "each queue has its binding and its messages" queue_client node1 verify 120
}

undone() { # run
    RUN_SECONDS=300 rmqtop run quorum-migrate --undo "$1" --execute --confirm lab
    [[ $code != 5 ]]
}

# The member that the plan chooses, and another one, which has the queues.
choose_members() {
    rmqtop plan quorum-migrate --pause-clients --clients-ready --format json
    expect_code 0
    own=$(jq -r '.plan.steps[] | select(.id == "migrate").host | ltrimstr("rabbit-")' "$out")
    other=node3
    [[ $own != node3 ]] || other=node2
}

# `stranded` is on the member that will be lost, and has no mirror.
prepare_power_loss() {
    use_up_lab
    declare_queue first classic
    choose_members
    api rabbit-node1 queues/%2F/first -X DELETE
    queue_client "$other" many 40
    api "rabbit-$other" queues/%2F/orders -X PUT -d '{"durable":true}'
    numbered_on "rabbit-$other" fill orders 20000
    # It dead-letters into orders by name, so its turn comes later.
    api "rabbit-$own" queues/%2F/stranded -X PUT \
        -d '{"durable":true,"arguments":{"x-dead-letter-exchange":"","x-dead-letter-routing-key":"orders"}}'
    numbered_on "rabbit-$own" fill stranded 10
}

expect_finished_on_two_members() {
    expect "the queue that is down is named" grep -q stranded "$@"
    expect "clients may connect" is_open "$other"
    expect_same "the queues that are not migrated" stranded \
        "$(api "rabbit-$other" queues | jq -r '.[] | select(.type != "quorum" or (.name | startswith("rmqtop"))).name')"
    expect "each queue has its binding and its messages" queue_client "$other" verify 40
    expect_same "the orders, in their order" "$(seq 0 19999 | md5sum)" \
        "$(numbered_on "rabbit-$other" drain orders 20000 | awk '!seen[$0]++' | md5sum)"
}

case_a_migration_outlives_its_member() {
    local own other
    prepare_power_loss
    start run rmqtop_raw run quorum-migrate --pause-clients --clients-ready --execute --confirm lab
    while_running "messages are on their way back" grep -q 'from rmqtop.holding.orders.* [1-9][0-9]* of' "$CASE_DIR/run.out"
    "$LAB" kill "rabbit-$own"
    wait "${background[-1]}" || code=$?
    cat "$CASE_DIR"/run.{out,err} > "$out"
    expect_code 1
    figure "$(grep -o '[0-9.]*s .*is as before$' "$out" | head -n 1)"
    expect_finished_on_two_members "$out"
}

case_a_migration_resumes_without_its_member() {
    local own other id
    prepare_power_loss
    migration_killed_at 'from rmqtop.holding.orders.* [1-9][0-9]* of'
    id=$(the_run)
    "$LAB" kill "rabbit-$own"
    another_machine
    eventually 150 "the others give the member up" is_given_up_by "$other"
    RUN_SECONDS=300 eventually 40 "the hosts are free again" resumed "$id"
    expect_code 1
    expect_finished_on_two_members "$out"
    api "rabbit-$other" queues/%2F/late -X PUT -d '{"durable":true}'
    migrate_all
    expect "a new plan names it too" says 'are not touched'
    "$LAB" boot "rabbit-$own"
    eventually 120 "the member is back" all_nodes_run "rabbit-$own"
    RUN_SECONDS=300 eventually 40 "the hosts are free again" resumed "$id"
    expect_code 0
    expect "its queue has its messages" numbered count stranded 10
}

is_given_up_by() { api "rabbit-$1" nodes | jq -e 'map(select(.running)) | length == 2'; } # node

case_an_oversized_message_leaves_the_vhost_open() {
    local host
    use_up_lab
    queue_client node1 oversized
    declare_queue small classic
    for host in node1 node2 node3; do
        ctl "$host" eval 'application:set_env(rabbit, max_message_size, 1048576), persistent_term:put(max_message_size, 1048576).'
    done
    RUN_SECONDS=300 rmqtop run quorum-migrate --pause-clients --clients-ready --execute --confirm lab
    expect_code 1
    expect "the reason" says max_message_size
    expect "clients may connect" is_open node1
    expect_same "the queues" "mixed classic small quorum" "$(types_on node1)"
    expect_same "only the large one has another place" "10 $(seq 0 29 | grep -vx 10 | xargs)" "$(numbered list mixed 30 | xargs)"
}

advice_for() { jq -e --arg queue "$1" --arg words "$2" \
    '.plan.action.queues[] | select(.name == $queue) | tostring | test($words)' "$out" > /dev/null; } # queue pattern

advises() { # queue pattern
    rmqtop plan quorum-advice --format json
    advice_for "$@"
}

make_declarations_work() {
    use_up_lab
    each relax true -- node1 node2 node3
    ctl node1 update_vhost_metadata / --default-queue-type classic
}

case_ready_is_judged_by_the_clients() {
    ! is_since 4.3 || skip "this release denies global QoS"
    make_declarations_work
    start clients queue_client node2 habits
    eventually 40 "the statistics show the poll" advises polled 'needs_client_change.*basic.get'
    eventually 40 "and the exclusive consumer" advises sole 'needs_client_change.*exclusive'
    expect "global QoS" advice_for shared 'needs_client_change.*global QoS'
    expect "a client that will work" advice_for plain '"ready"'
    expect_not "a doubt about it" advice_for plain 'not checked'
    expect "no client" advice_for idle '"ready".*not checked'
    refused_for ready-only quorum-migrate --pause-clients
    carry_out quorum-migrate --pause-clients --ready-only
    expect "the rest" says 'left out: sole'
    expect_same "the types" "idle quorum plain quorum polled classic shared classic sole classic" "$(types_on node1)"
}

case_a_local_shovel_keeps_its_queues_classic() {
    [[ $RELEASE == 4.[23] ]] || skip "this release has no local shovels"
    use_up_lab
    each enable_links -- "${LAB_HOSTS[@]}"
    declare_queue feed quorum
    declare_queue fed classic
    put parameters/shovel/%2F/inner '{"value":{"src-protocol":"local","src-uri":"amqp://","src-queue":"feed",
        "dest-protocol":"local","dest-uri":"amqp://","dest-queue":"fed"}}'
    refused_for 'the local shovel inner' quorum-migrate fed --pause-clients --clients-ready
    api rabbit-node1 parameters/shovel/%2F/inner -X DELETE
    migrate_all
    expect_same "the types" "fed quorum feed quorum" "$(types_on node1)"
}

celery_python() {
    BROKER=amqp://${LAB_ADDRESS[rabbit-node1]} DONE=$CASE_DIR/done PYTHONPATH=$E2E_DIR/lib \
        in_operator /usr/bin/python3 -B "$@"
}

start_worker() { start "$1" celery_python -m celery -A celery_app worker --pool solo --without-mingle; } # name
has_done() { [[ $(sort -nu "$CASE_DIR/done") == "$(seq 0 "$1")" ]]; } # last-number

# Debian's Celery is older than 5.5, and so always uses global QoS.
case_a_celery_worker_is_warned_of_and_works_after_an_undo() {
    local id
    /usr/bin/python3 -c 'import celery' 2> /dev/null || skip "python3-celery is not installed"
    make_declarations_work
    touch "$CASE_DIR/done"
    start_worker first
    celery_python -m celery_app 0 10
    eventually 60 "the worker does its tasks" has_done 9
    eventually 30 "its QoS is seen" advises celery 'needs_client_change.*global QoS'
    end_background
    celery_python -m celery_app 10 30
    eventually 30 "it is known by its queue" advises celery '"reasons":."it looks like Celery'
    refused_for Celery quorum-migrate --pause-clients
    migrate_all
    id=$(the_run)
    start_worker second
    eventually 60 "the warning was true" grep -q 'NOT_IMPLEMENTED\|(540)' "$CASE_DIR"/second.{out,err}
    end_background
    carry_out quorum-migrate --undo "$id" --pause-clients
    start_worker third
    eventually 60 "the worker does the tasks that waited" has_done 29
}
