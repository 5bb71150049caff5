# shellcheck shell=bash disable=SC2154
# Messages are found, saved, edited and put back, without SSH.

on_queue() { # queue runbook argument...
    RUN_SECONDS=600 rmqtop run "${@:2}" --execute --confirm "$1" --confirm lab
    expect_code 0
}

is_ready() { api rabbit-node1 "queues/%2F/$1" | jq -e ".messages == $2 and .messages_ready == $2"; } # queue messages
await_ready() { eventually 60 "$1 has $2 ready messages" is_ready "$@"; } # queue messages
lines_of() { wc -l < "$CASE_DIR/$1"; } # file

fill_orders() { # type messages
    declare_queue "$1" "$1"
    queue_client node1 orders "$1" "$2"
    await_ready "$1" "$2"
}

mend_and_put_back() { # queue
    jq -c '.body |= sub("poison"; "mended")' "$CASE_DIR/bad" | sed '1s/^/\xef\xbb\xbf/; s/$/\r\n/' > "$CASE_DIR/mended"
    on_queue "$1" queue-import "$CASE_DIR/mended" --to "$1"
    rm "$CASE_DIR/bad"
}

case_bad_messages_are_found_saved_and_put_back() {
    without_ssh
    fill_orders quorum 3000
    on_queue quorum queue-look quorum --match 'body:"id":2907,'
    expect "a compressed body is found and decoded" says '"id": 2907'
    RUN_SECONDS=600 rmqtop run queue-export quorum --match poison --remove --output "$CASE_DIR/bad" --execute --confirm quorum
    # Each order has a binary header, which a search of the whole message cannot judge.
    expect_code 6
    expect "what was not judged" says '2997 could not be judged'
    expect "how far it looked" says '3 saved and removed; looked at 3000 of 3000'
    expect_same "its mode" 600 "$(stat -c %a "$CASE_DIR/bad")"
    refused_for 'never overwritten' queue-export quorum --output "$CASE_DIR/bad"
    mend_and_put_back quorum
    expect_same "the queue" "0 twice, in order" "$(queue_client node1 mended quorum 3000)"
    expect_not "a body in a journal" grep -rq 'state.\{1,6\}\(fine\|mended\)' "$CASE_DIR/state/rmqtop/runs"
    on_queue lab definitions-save --vhost / --output "$CASE_DIR/definitions"
    api rabbit-node1 queues/%2F/quorum -X DELETE
    on_queue lab definitions-restore "$CASE_DIR/definitions"
    expect_same "the restored queue" "quorum quorum" "$(types_on node1)"
}

# Kills a run once it has printed the pattern, and resumes it.
killed_and_resumed() { # pattern queue runbook argument...
    expect "the run gets to '$1'" killed_at "$1" run "${@:3}" --confirm "$2"
    RUN_SECONDS=600 rmqtop resume "$(the_run)" --execute --confirm "$2" --confirm lab
    expect_code 0
}

case_three_among_50000_are_mended_despite_kills() {
    local type digest
    without_ssh
    for type in classic quorum; do
        fill_orders "$type" 50000
        on_queue "$type" queue-look "$type" --match body:poison
        expect_same "the messages that are back when the look ends" 50000 "$(queue_client node1 ready_count "$type" "$type")"
        expect "all three" says '3 found; looked at 50000 of 50000'
        digest=$(grep -o 'digest [0-9a-f]*' "$out" | sed -n '2s/digest //p')
        await_ready "$type" 50000
        on_queue "$type" queue-export "$type" --only "$digest" --output "$CASE_DIR/one-$type"
        expect_same "one by its digest" m-25000 "$(jq -r .properties.message_id "$CASE_DIR/one-$type")"
        await_ready "$type" 50000
        killed_and_resumed ' read, ' "$type" queue-purge "$type" --match body:poison --save "$CASE_DIR/bad"
        expect "the way back" says "queue-import $CASE_DIR/bad --to=$type"
        mend_and_put_back "$type"
        eventually 60 "the statistics show them" has_ready_at_least "$type" 50000
        killed_and_resumed ' moved, ' "$type" queue-export "$type" --remove --output "$CASE_DIR/all-$type"
        expect "jq reads every line" jq -e . "$CASE_DIR/all-$type"
        killed_and_resumed ' [0-9]{5} of' "$type" queue-import "$CASE_DIR/all-$type" --to "$type"
        queue_client node1 mended "$type" 50000 > "$CASE_DIR/counted"
        figure "$type: $(< "$CASE_DIR/counted")"
        expect "no more twice than the plans say" test "$(cut -d' ' -f1 "$CASE_DIR/counted")" -le 5100
    done
}

has_ready_at_least() { api rabbit-node1 "queues/%2F/$1" | jq -e ".messages_ready >= $2"; } # queue messages

# In a mount namespace of its own, whose small disk is copied out at the end.
# shellcheck disable=SC2034 # the expectations read $code
on_small_disk() { # argument...
    code=0
    mkdir -p "$CASE_DIR/disk"
    # shellcheck disable=SC2016
    as_operator unshare --mount sh -c 'mount -t tmpfs -o size=200k disk "$0"; "$@"; code=$?; cp -r "$0" "$0.after"; exit $code' \
        "$CASE_DIR/disk" "$RMQTOP" --config "$(config_file)" run "$@" --execute --confirm quorum > "$out" 2> "$err" || code=$?
}

case_a_full_disk_and_an_alarm_lose_no_message() {
    without_ssh
    use_up_lab
    fill_orders quorum 3000
    on_small_disk queue-export quorum --output "$CASE_DIR/disk/copy"
    expect_code 1
    expect_same "half a copy" "" "$(ls "$CASE_DIR/disk.after")"
    rmdir "$CASE_DIR/disk.after"
    await_ready quorum 3000
    on_small_disk queue-export quorum --remove --output "$CASE_DIR/disk/first"
    expect_code 1
    expect "the reason" says 'No space left'
    await_ready quorum "$((3000 - $(lines_of disk.after/first)))"
    ctl node1 set_vm_memory_high_watermark 0.00001
    await_alarm_in_statistics node1
    on_queue quorum queue-export quorum --remove --output "$CASE_DIR/rest"
    expect_same "each message is in one file" "$(seq 0 2999 | md5sum)" \
        "$(jq .headers.n.int32 "$CASE_DIR"/{disk.after/first,rest} | sort -n | md5sum)"
}

case_queues_are_chosen_by_pattern_and_saved() {
    local name command
    without_ssh
    for name in tmp.a tmp.b kept; do declare_queue "$name" classic && numbered fill "$name" 5; done
    declare_queue tmp.c quorum
    for name in tmp.a tmp.b kept; do await_ready "$name" 5; done
    await_ready tmp.c 0
    on_queue lab queue-delete --pattern '^tmp\.' --save "$CASE_DIR/saved"
    expect "what the file cannot hold" grep -q 'AMQP 1.0.*loses.*subject' "$out"
    expect "the plan lists them" says 'tmp.a, tmp.b and tmp.c'
    expect_same "what is left" "kept classic" "$(types_on node1)"
    read -ra command < <(grep -o 'queue-import .*from=tmp.b.*' "$out")
    refused_for 'several queues' queue-import "$CASE_DIR/saved" --to kept
    on_queue tmp.b "${command[@]}"
    expect "its messages are back" numbered count tmp.b 5
    on_queue kept queue-purge kept --limit 2
    await_ready kept 3
    on_queue kept queue-move kept --to new --create
    expect_same "the others" "2 3 4" "$(numbered list new 9 | xargs)"
}
