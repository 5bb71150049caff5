# shellcheck shell=bash disable=SC2034,SC2154
# How `measure` compares queue-move with a dynamic shovel that is as careful (ack-mode on-confirm).
# Both move the same persistent messages of 1 kB, in turns, and another client counts the result.

MESSAGES=${MESSAGES:-30000}
MANY_MESSAGES=${MANY_MESSAGES:-300000}
MOVE_ROUNDS=${MOVE_ROUNDS:-3}

is_counted() { # queue messages
    [[ $(api rabbit-node1 "queues/%2F/$1" | jq .messages_ready) == "$2" ]]
}

fill_source() { # type messages [type-of-target]
    declare_queue source "$1"
    declare_queue target "${3:-$1}"
    numbered fill source "$2"
    eventually 60 "the statistics show the source" is_counted source "$2"
    eventually 60 "the statistics show the target" is_counted target 0
}

count_and_clear() { # messages
    eventually 60 "the source is empty" is_counted source 0
    numbered count target "$1"
    api rabbit-node1 queues/%2F/source -X DELETE
    api rabbit-node1 queues/%2F/target -X DELETE
}

# Adds the time of the whole command to FILE, and leaves its peak memory in kB in FILE.rss.
move_by_rmqtop() { # file
    local begun
    last="rmqtop run queue-move" code=0
    begun=$(now_us)
    RUN_WITH="/usr/bin/time -f %M -o $1.rss" rmqtop_raw run queue-move source --to target --execute \
        --confirm source > "$out" 2> "$err" < /dev/null || code=$?
    printf '%s\n' $(($(now_us) - begun)) >> "$1"
    expect_code 0
}

# Adds the time from its creation until the target holds all messages to FILE.
move_by_shovel() { # file
    local begun watcher path=parameters/shovel/%2F/measured
    numbered await target "$MESSAGES" > "$CASE_DIR/arrived" &
    watcher=$!
    begun=$(now_us)
    api rabbit-node1 "$path" -X PUT --data-binary '{"value": {"src-uri": "amqp://", "src-queue": "source",
        "dest-uri": "amqp://", "dest-queue": "target", "ack-mode": "on-confirm"}}'
    wait "$watcher"
    printf '%s\n' $(($(< "$CASE_DIR/arrived") - begun)) >> "$1"
    eventually 60 "the shovel has acknowledged all" holds_nothing source
    api rabbit-node1 "$path" -X DELETE
}

holds_nothing() { [[ $(api rabbit-node1 "queues/%2F/$1" | jq .messages) == 0 ]]; } # queue

shovel_plugin() { inside "$2" rabbitmq-plugins -q "$1" rabbitmq_shovel > /dev/null; } # enable|disable host

compare_moves() { # type
    local i mover times=$CASE_DIR/$1 ours theirs
    for ((i = 0; i < MOVE_ROUNDS; i++)); do
        for mover in rmqtop shovel; do
            fill_source "$1" "$MESSAGES"
            "move_by_$mover" "$times-$mover"
            count_and_clear "$MESSAGES"
        done
    done
    echo "$MESSAGES messages of 1 kB, $1 to $1, each counted once in the target:"
    spread "a shovel, until the target holds all" "$times-shovel"
    spread "rmqtop run queue-move, the whole command" "$times-rmqtop"
    mapfile -t ours < "$times-rmqtop"
    mapfile -t theirs < "$times-shovel"
    awk -v ours="$(median "${ours[@]}")" -v theirs="$(median "${theirs[@]}")" \
        'BEGIN { printf "  %-46s %.2f (goal 1)\n", "ratio of the medians", ours / theirs }'
}

figures_of_move() {
    if ! /usr/bin/python3 -c 'import pika' 2> /dev/null || [[ ! -x /usr/bin/time ]]; then
        die "move needs the packages python3-pika and time"
    fi
    config_file > /dev/null
    each shovel_plugin enable -- "${LAB_HOSTS[@]}"
    compare_moves classic
    compare_moves quorum
    each shovel_plugin disable -- "${LAB_HOSTS[@]}"
    fill_source classic "$MANY_MESSAGES"
    move_by_rmqtop "$CASE_DIR/many"
    count_and_clear "$MANY_MESSAGES"
    echo "$MANY_MESSAGES messages of 1 kB, classic to classic, each counted once in the target:"
    spread "rmqtop run queue-move, the whole command" "$CASE_DIR/many"
    awk '{ printf "  %-46s %.1f MB (goal under 64)\n", "its peak resident memory", $1 * 1024 / 1e6 }' \
        "$CASE_DIR/many.rss"
}

# Runs a runbook on the queue `source`; its time is added to a file, and its peak memory is in FILE.kB.
timed_on_source() { # file runbook argument...
    RUN_WITH="/usr/bin/time -f %M -o $1.kB" timed_into "$1" rmqtop_raw run "${@:2}" --execute --confirm source > "$out"
}

export_and_import() { # type messages
    fill_source "$1" "$2"
    timed_on_source "$CASE_DIR/export" queue-export source --remove --output "$CASE_DIR/saved"
    eventually 60 "the statistics show the source" is_counted source 0
    timed_on_source "$CASE_DIR/import" queue-import "$CASE_DIR/saved" --to source
    rm "$CASE_DIR/saved"
    eventually 60 "the statistics show the source" is_counted source "$2"
}

figures_of_export() {
    local type i way
    config_file > /dev/null
    for type in classic quorum; do
        rm -f "$CASE_DIR"/{export,import,move}
        for ((i = 0; i < MOVE_ROUNDS; i++)); do
            export_and_import "$type" "$MESSAGES"
            timed_on_source "$CASE_DIR/move" queue-move source --to target
            count_and_clear "$MESSAGES"
        done
        for way in export import; do
            echo "queue-$way of $MESSAGES messages of 1 kB in a $type queue, against queue-move:"
            ratio_of_sums "$CASE_DIR/$way" "$CASE_DIR/move" 1.2
        done
    done
    export_and_import classic "$MANY_MESSAGES"
    numbered count source "$MANY_MESSAGES"
    delete_queues
    for way in export import; do
        echo "peak memory of queue-$way for $MANY_MESSAGES: $(($(< "$CASE_DIR/$way.kB") * 1024 / 1000000)) MB (goal 64)"
    done
}
