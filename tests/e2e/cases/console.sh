# shellcheck shell=bash disable=SC2154
# The console itself, in tmux.

case_the_deepest_of_very_many_queues_is_found() {
    local odd='zz "a\b",} ä'
    declare_many 2010
    declare_queue "$odd" quorum
    put_numbers "$odd" 7
    expect "without Prometheus, the API counts" lists queues \
        '(.[0].queue | startswith("zz")) and (map(.ready) | .[0] == 7 and add == 7 and length == 2011)' --sort ready
    expect "unsorted, they are streamed" are_all_streamed
    rmqtop plan policy-set short --pattern '^zz' --definition '{"max-length":2}'
    expect "a plan counts what would be lost" says '5 messages'
    each with_prometheus -- "${LAB_HOSTS[@]}"
    eventually 30 "every node names its plugin" all_export
    eventually 20 "the same with the counts of Prometheus" are_all_streamed
    expect "names and messages alone need no list" lists queues \
        'length == 2011 and (.[0] | keys == ["queue", "ready"] and .ready == 7)' --columns queue,ready --sort ready
    expect "a chosen column gets its figures" lists queues 'map(.consumers) | unique == [0]' --columns consumers
    # The plugin of 3.10 does not escape names, so the API counts as long as one has a quote.
    if [[ $RELEASE == 3.10 ]]; then
        ctl node1 delete_queue "$odd"
        declare_queue 'zz ,} ä' quorum
        put_numbers 'zz ,} ä' 7
    fi
    open_console monitor
    press 3
    eventually 40 "the rows on screen have figures without a sweep" on_screen 'orders\.1001 .* 0 B'
    press Y
    eventually 60 "Prometheus counts" on_screen 'all counted .* by Prometheus'
    press / 'ready:>6' Enter
    eventually 60 "one queue is that deep" on_screen 'Queues 1 of 2011'
    eventually 20 "it has its figures" on_screen 'zz .*3/3 online +7 +0 +[1-9][0-9]* B'
    without_prometheus rabbit-node3
    press r
    eventually 60 "one node without the plugin is enough for the API to count" on_screen 'by the API'
    each without_prometheus -- rabbit-node1 rabbit-node2
    remove_many
}

are_all_streamed() {
    lists queues 'map(.ready) | length == 2011 and add == 7 and all(. != null)'
}

all_export() {
    api rabbit-node1 nodes | jq -e 'all(.[]; any(.contexts[]; .port == "15692"))'
}

case_no_key_changes_anything_in_a_read_only_console() {
    local keys=(1 2 3 4 5 6 7 8 9 0 a a a Enter Enter Enter y y j k Tab Space Escape Escape C-p r) i host
    declare_queue orders quorum
    put_numbers orders 3
    record_commands
    record_requests
    open_console monitor
    press 6
    eventually 30 "three checks take 3 s to notice a fault" on_screen 'mq-node1 +UP .* 3s'
    RANDOM=11
    for ((i = 0; i < 500; i++)); do press "${keys[RANDOM % ${#keys[@]}]}"; done
    expect "the console is still there" on_screen READ-ONLY
    press C-c
    eventually 60 "it has handled every key" is_closed
    expect "it read the API" reads_recorded rabbit-node1
    expect_not "it wrote to the API" writes_recorded
    for host in "${LAB_HOSTS[@]}"; do
        recorded "$host" > "$CASE_DIR/commands"
        expect "it read $host" test -s "$CASE_DIR/commands"
        expect_not "it changed $host" grep -E 'systemd-run|flock|set server|_app|systemctl (start|stop|re)' "$CASE_DIR/commands"
    done
    expect "the messages are there" counts_ready orders 3
}

is_closed() { ! terminal has-session; }

case_a_resting_console_shows_a_fault_and_keys_show_messages() {
    declare_queue letters quorum
    put_numbers letters 3
    eventually 30 "the messages are counted" counts_ready letters 3
    open_console
    eventually 60 "the console rests" on_screen ':[0-9]{2} <[0-9]+s'
    ctl node3 stop_app
    eventually 20 "the fault shows without a key" on_screen 'app stopped'
    press 3 / letters Enter
    eventually 30 "the queue is listed" on_screen 'letters .*2/3 online'
    press a Enter Enter
    eventually 30 "the plan takes keys" on_screen 'esc goes back, nothing is done'
    press y
    eventually 30 "the messages are shown" on_screen 'Messages 3'
    ctl node3 start_app
}

case_a_newcomer_gets_there_in_a_few_keys() {
    declare_queue shallow classic
    declare_queue deep classic
    put_numbers shallow 1
    put_numbers deep 7
    eventually 30 "the messages are counted" counts_ready deep 7
    open_console
    press 3
    eventually 30 "the deepest is first" on_screen '▌ deep '
    press m
    eventually 30 "its messages are shown without a question" on_screen 'Messages 7'
    eventually 30 "they are all back" counts_ready deep 7
    terminal -N new-session -d -x 80 -y 24 \
        "$RMQTOP --config $(config_file) run restart-app rabbit-node3 --execute --confirm rabbit@rabbit-node3; sleep 60"
    eventually 120 "the run ends" on_screen 'done: the cluster confirmed'
    expect "a line for a step" grep -qE '[0-9]/[0-9] stop .*: done' "$out"
    expect_not "a command" grep -E '^ *[0-9.]+s +[$] ' "$out"
}
