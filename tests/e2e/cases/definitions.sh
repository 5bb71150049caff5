# shellcheck shell=bash disable=SC2154,SC2016
# Saved definitions come back as they were, and a file that the broker would reject changes nothing.

drop_vhost() { api rabbit-node1 "vhosts/$1" -X DELETE 2> /dev/null || true; }

new_vhost() { # name
    drop_vhost "$1"
    api rabbit-node1 "vhosts/$1" -X PUT
    put "permissions/$1/$LAB_USER" '{"configure":".*","write":".*","read":".*"}'
}

restore_definitions() { rmqtop run definitions-restore "$@" --execute --confirm lab; }

# What rabbitmqctl says of a virtual host.
vhost_contents() { # vhost
    local list
    for list in 'queues name type durable arguments' 'exchanges name type internal' bindings policies operator_policies; do
        # shellcheck disable=SC2086
        ctl node1 list_$list -p "$1" --formatter json
    done | jq -cS '.[] | del(.vhost) | (.arguments | arrays) |= (map([first, last]) | sort)' | sort
}

fill_vhost() { # vhost
    put "queues/$1/plain" '{"durable":true}'
    put "queues/$1/safe" '{"durable":true,"arguments":{"x-queue-type":"quorum","x-delivery-limit":7}}'
    put "exchanges/$1/orders" '{"type":"topic","durable":true}'
    api rabbit-node1 "bindings/$1/e/orders/q/safe" -d '{"routing_key":"k"}'
    put "policies/$1/cap" '{"pattern":"^plain$","definition":{"max-length":900}}'
    put "operator-policies/$1/most" '{"pattern":".","apply-to":"queues","definition":{"max-length":500}}'
}

bind_exclusively() { # vhost
    in_operator /usr/bin/python3 -c '
import pika, sys
connection = pika.BlockingConnection(pika.URLParameters(sys.argv[1]))
channel = connection.channel()
channel.queue_declare("mine", exclusive=True)
channel.queue_bind("mine", "amq.fanout")
print("bound", flush=True)
connection.sleep(600)' "amqp://guest:guest@${LAB_ADDRESS[rabbit-node1]}/$1"
}

# The API lists a plugin some seconds after it has started.
links_are_listed() {
    api rabbit-node1 nodes | jq -e 'all(.[]; any(.enabled_plugins[]; test("shovel")) and any(.applications[]; .name == "rabbitmq_shovel"))'
}

case_a_deleted_vhost_comes_back_with_its_metadata() {
    local before user
    drop_vhost typed
    ctl node1 add_vhost typed --description 'the tills' --tags eu,retail --default-queue-type quorum
    for user in guest "$LAB_USER"; do put "permissions/typed/$user" '{"configure":".*","write":".*","read":".*"}'; done
    put queues/typed/orders '{"durable":true}'
    put queues/typed/plain '{"durable":true,"arguments":{"x-queue-type":"classic"}}'
    before=$(api rabbit-node1 vhosts/typed | jq -cS .metadata)
    runs_by_url typed vhost-delete typed
    restore_definitions "$(the_run)" --vhost typed
    expect_code 0
    expect_same "its metadata" "$before" "$(api rabbit-node1 vhosts/typed | jq -cS .metadata)"
    expect "an application declares its queue as before" put queues/typed/orders '{"durable":true}'
    put queues/typed/new '{"durable":true}'
    expect_same "the types" 'new quorum;orders quorum;plain classic;' "$(listed list_queues -p typed name type)"
    drop_vhost typed
}

case_a_saved_copy_brings_a_whole_vhost_back() {
    local before run copy
    each enable_links -- "${LAB_HOSTS[@]}"
    eventually 60 "the plugins are listed" links_are_listed
    new_vhost saved
    fill_vhost saved
    put exchanges/saved/inner '{"type":"fanout","durable":true,"internal":true}'
    api rabbit-node1 bindings/saved/e/orders/e/inner -d '{"routing_key":"#"}'
    put parameters/shovel/saved/relay '{"value":{"src-uri":"amqp:///saved","src-queue":"safe",
        "dest-uri":"amqp:///saved","dest-queue":"plain","dest-publish-properties":{"delivery_mode":2}}}'
    put parameters/federation-upstream/saved/origin '{"value":{"uri":["amqp:///saved"]}}'
    put global-parameters/saved '{"value":{"ports":{"1883":"saved"}}}'
    before=$(vhost_contents saved)
    start client bind_exclusively saved
    while_running "an exclusive queue is bound" grep -q bound "$CASE_DIR/client.out"
    # A limit that is below the number of queues does not remove any.
    put vhost-limits/saved/max-queues '{"value":1}'
    rmqtop run queue-delete plain --vhost saved --execute --confirm plain --confirm lab
    expect_code 0
    stop_background
    api rabbit-node1 parameters/shovel/saved/relay -X DELETE
    drop_vhost saved
    api rabbit-node1 global-parameters/saved -X DELETE
    run=$(the_run)
    # A broker can keep and export a queue of a deleted virtual host.
    copy=$(echo "$CASE_DIR/state/rmqtop/definitions/$run".*)
    sed -i 's/"queues":\[/&{"vhost":"gone","name":"orphan"},/' "$copy"
    # The management API of 3.10 leaves out the binding of an exclusive queue, which its rabbitmqctl exports.
    [[ $RELEASE != 3.10 ]] || sed -i 's/"bindings":\[/&{"vhost":"saved","source":"amq.fanout","destination":"mine","destination_type":"queue","routing_key":"","arguments":{}},/' "$copy"
    # With this, rabbitmqctl 3.10 cannot export the copy that the restore saves first.
    put parameters/federation-upstream-set/%2F/some '{"value":[{"upstream":"origin"}]}'
    restore_definitions "$run"
    api rabbit-node1 parameters/federation-upstream-set/%2F/some -X DELETE
    expect_code 0
    expect "the queue that is left out" says 'orphan in gone'
    expect "the binding that is left out" says 'amq.fanout to mine'
    expect_same "the virtual host" "$before" "$(vhost_contents saved)"
    expect "the shovel" grep -q 'relay.*"delivery_mode":2' <(ctl node1 list_parameters -p saved)
    expect "the global parameter" grep -qF '{"ports":{"1883":"saved"}}' <(ctl node1 list_global_parameters)
    api rabbit-node1 global-parameters/saved -X DELETE
    api rabbit-node1 parameters/shovel/saved/relay -X DELETE
    drop_vhost saved
}

case_a_restored_queue_has_its_saved_type() {
    drop_vhost typed
    jq -n '{vhosts: [{name: "typed", metadata: {default_queue_type: "quorum"}}], queues: [("classic", "quorum", "stream")
        | {vhost: "typed", name: ., type: ., durable: true, auto_delete: false, arguments: {}}]}' > "$CASE_DIR/copy.json"
    restore_definitions "$CASE_DIR/copy.json"
    expect_code 0
    expect_same "names and types" 'classic classic quorum quorum stream stream' \
        "$(ctl node1 list_queues -s -p typed name type | sort | xargs)"
    drop_vhost typed
}

case_an_operator_policy_is_restored_unless_it_drops_messages() {
    local copy=$CASE_DIR/copy.json
    declare_queue deep classic
    numbered fill deep 20
    ctl node1 set_operator_policy most '^deep$' '{"max-length":500}'
    ctl node1 export_definitions - > "$copy"
    restore_definitions "$copy"
    api rabbit-node1 operator-policies/%2F/most -X DELETE
    expect_code 0
    expect_not "an unchanged policy is overwritten" says overwrites
    jq '(.parameters | .. | select(. == 500)) = 5' "$copy" > "$copy.low"
    restore_definitions "$copy.low"
    expect_code 2
    expect "the loss" says '15 messages will be dropped from deep'
    restore_definitions "$copy"
    expect_code 0
    expect "the policy" grep -qF '{"max-length":500}' <(ctl node1 list_operator_policies)
    api rabbit-node1 operator-policies/%2F/most -X DELETE
    expect "nothing was lost" numbered count deep 20
}

case_the_export_of_one_vhost_is_restored() {
    new_vhost one
    drop_vhost other
    fill_vhost one
    api rabbit-node1 definitions/one > "$CASE_DIR/copy.json"
    restore_definitions "$CASE_DIR/copy.json"
    expect_code 2
    expect "the option" says --vhost
    restore_definitions "$CASE_DIR/copy.json" --vhost other
    expect_code 0
    expect_same "the virtual host" "$(vhost_contents one)" "$(vhost_contents other)"
    drop_vhost one
    drop_vhost other
}

# Whether the broker answers an import with success, and then has the entry: it omits some queues silently.
broker_imports() { # file
    api rabbit-node1 definitions --data-binary "@$1" 2> /dev/null || return 1
    api rabbit-node1 definitions | grep -F '"probe"' > /dev/null
}

# The broker is the judge of each entry.
case_a_plan_refuses_the_entries_that_the_broker_rejects() {
    local part entry file=$CASE_DIR/copy.json path
    while read -r part entry; do
        jq -n --arg part "$part" --argjson entry "$entry" '{vhosts: [],
            ($part): [{vhost: "/", name: "probe", durable: true, auto_delete: false, pattern: "^probe"} + $entry]}' > "$file"
        rmqtop plan definitions-restore "$file"
        expect_not "a secret is shown" says hunter22
        if broker_imports "$file"; then
            path=$part/%2F
            [[ $part != users ]] || path=users
            api rabbit-node1 "$path/probe" -X DELETE
            expect_same "the plan for $entry" 0 "$code"
        else
            expect_same "the plan for $entry" 2 "$code"
            expect "the entry is named" grep -qE "${part/_/ }: .*probe" "$out" "$err"
        fi
    done < "$E2E_DIR/../fixtures/definitions.txt"
}
