# shellcheck shell=bash disable=SC2154
# Clients that waste CPU or memory are named, and an idle console still notices what matters.

start_hog() { start "$1" in_operator /usr/bin/python3 -B "$E2E_DIR/lib/hogs.py" "amqp://guest:guest@${2:-$LAB_VIP:5671}/%2F" "$1"; } # kind [address]

usage_names() { # name words command...
    "${@:3}" list usage --format json && shows "any(.[:3][]; (.name | test(\"$1\")) and (.doing | test(\"$2\")))"
}

leads_by_memory() { "${@:2}" list usage --sort memory --format json && shows "any(.[:3][]; .name == \"$1\")"; } # name command...

scrape_api() { api rabbit-node2 'overview?lengths_age=600&lengths_incr=5&copy=[1-100000]' > /dev/null; }

case_each_hog_leads_the_usage() {
    local hog kind
    use_up_lab
    put users/watcher "{\"password\":\"$(< "$LAB_STATE/password")\",\"tags\":\"monitoring\"}"
    for hog in 'polling:polls an empty queue' 'channels:opens .* channels a second' 'declaring:creates .* queues a second'; do
        kind=${hog%%:*}
        start_hog "$kind"
        eventually 60 "$kind is named with SSH" usage_names "$kind-app" "${hog#*:}" rmqtop
        eventually 60 "$kind is named by URL" usage_names "$kind-app" "${hog#*:}" ask_by_url watcher
        end_background
    done
    start_hog subscribing
    eventually 60 "a leak of consumers leads by memory" leads_by_memory subscribing-app ask_by_url watcher
    end_background
    start scraper scrape_api
    eventually 60 "a scraper's address is named" usage_names 'management API' 'serves [0-9.]+ for' rmqtop
    end_background
    start_hog connecting
    eventually 60 "its user is named by URL" usage_names guest 'opens .* connections' ask_by_url "$LAB_USER"
    open_terminal monitor
    eventually 30 "the console is open" on_screen 'nodes 3/3'
    press h
    eventually 60 "the first row names it" on_screen '▌ connecting-app .*opens .* connections/s'
    expect "the CPU is shown" on_screen 'CPU of rabbit-node3: RabbitMQ [0-9]+ %, whole host'
}

case_leaked_queues_and_missing_acks_are_named_and_closed_from_usage() {
    # The API names the owner of an exclusive queue only on the owner's node.
    start_hog leaking "${LAB_ADDRESS[rabbit-node1]}"
    start_hog holding
    open_browser holding
    press h
    eventually 90 "the consumer is named" on_screen 'holding-app .*never acked, holds 20'
    eventually 90 "the leak is named" on_screen 'leaking-app .* [0-9]{3} queues'
    press / holding-app Enter
    eventually 10 "the key is offered" on_screen 'x closes its connections'
    press x
    eventually 30 "its plan opens" on_screen '1 connection of holding-app will be closed'
}

case_loops_of_requests_and_leaked_consumers_are_named() {
    start_hog binding
    start_hog cancelling
    start_hog subscribing
    open_browser binding
    press h / app Enter
    eventually 90 "the loop of bindings is named" on_screen 'binding-app .*busy, with few'
    eventually 90 "the loop of consumers is named" on_screen 'cancelling-app .*busy, with few'
    eventually 90 "the leak is named" on_screen 'subscribing-app .* consumers'
}

has_memory_alarm() { ctl node3 status --formatter json | jq -e '.alarms != []'; }
has_no_memory_alarm() { ctl node3 status --formatter json | jq -e '.alarms == []'; }

case_an_open_transaction_is_named_before_and_in_its_alarm() {
    local connection holder='(.causes | tostring | test("transaction-app .user guest. holds about .* open transaction"))'
    use_up_lab
    ctl node3 set_vm_memory_high_watermark absolute 520MB
    start_hog transaction "${LAB_ADDRESS[rabbit-node3]}"
    eventually 240 "the time that is left is told" check_has ".id == \"N8\" and $holder"
    eventually 240 "the alarm begins" has_memory_alarm
    eventually 30 "the alarm names it by URL" url_check_has ".id == \"D10\" and $holder"
    eventually 30 "the alarm names it with SSH" check_has ".id == \"D10\" and $holder"
    connection=$(grep -oE "connection-close '[^']+" "$out" | head -n 1 | cut -d "'" -f 2)
    rmqtop run connection-close "$connection" --execute --accept-loss --confirm "$connection" --confirm lab
    expect_code 0
    eventually 120 "its remedy ends the alarm" has_no_memory_alarm
}

case_a_resting_console_on_a_busy_site_notices_a_hung_consumer_and_refused_logins() {
    local began
    use_up_lab
    "$LAB" populate
    open_terminal --log-file "$CASE_DIR/requests" monitor
    eventually 300 "only moving queues are sampled" grep -qs 'msg_rates_incr=20.*use_regex' "$CASE_DIR/requests"
    add_own_vhost jobs
    start_in_vhost jobs workers.py URL "$CASE_DIR" hang
    eventually 60 "the consumer hangs" grep -qsx 100 "$CASE_DIR/hang.sent"
    began=$SECONDS
    eventually 240 "it is reported" on_screen '▲ .*hang .vhost jobs.'
    figure "a new queue's hung consumer: $((SECONDS - began)) s"
    put users/search '{"password":"another","tags":""}'
    eventually 150 "the continued log names the user" on_screen 'refused the login of search'
}
