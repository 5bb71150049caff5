# shellcheck shell=bash disable=SC2154
# `measure busy`: commands and the console on a populated lab, from far away and with OpenSSH's default key exchange.
# Each sample is followed by its peer, one rabbitmqctl over SSH.

BUSY_ROWS=${BUSY_ROWS:-check status url purge look policy move console}
BUSY_SAMPLES=${BUSY_SAMPLES:-3}
DISTANCE=${DISTANCE:-150}
BUSY_VHOST=retail-de
declare -A BUSY_GOALS=([check]=1 [status]=1 [url]=0.5 [purge]=1.5 [look]=1.5 [policy]=1.5 [move]=5 [console]=0.8)

# Only the operator's requests pass the link, whichever host or proxy they go to.
record_link() {
    start link in_operator tcpdump -i laptop -n -l -A -s 600 --immediate-mode 'tcp dst portrange 15672-15673'
    eventually 30 "tcpdump listens" grep -qs 'listening on' "$CASE_DIR/link.err"
}

count_requests() { # row
    end_background
    grep -aoE '(GET|HEAD|PUT|POST|DELETE) /api/[^ ]*' "$CASE_DIR/link.out" > "$CASE_DIR/requests" || true
    wc -l < "$CASE_DIR/requests" >> "$CASE_DIR/busy-$1.requests"
    [[ -z ${REQUESTS_DIR:-} ]] || install -D -m 644 "$CASE_DIR/requests" "$REQUESTS_DIR/$1.txt"
    rm "$CASE_DIR"/link.{out,err}
}

sample() { # row command...
    record_link
    timed_into "$CASE_DIR/busy-$1.ours" "${@:2}"
    count_requests "$1"
}

sample_run() { # row runbook argument...
    sample "$1" rmqtop run "${@:2}" --vhost "$BUSY_VHOST" --execute --confirm measured --confirm lab
    expect_code 0
}

sample_peer() { # row words
    timed_into "$CASE_DIR/busy-$1.peer" "$LAB" ssh rabbit-node1 "rabbitmqctl $2" > /dev/null < /dev/null
}

measured_is_counted() { api rabbit-node1 "queues/$BUSY_VHOST/measured" | jq -e '.messages >= 20'; }

fill_measured() {
    api rabbit-node1 "queues/$BUSY_VHOST/measured" -X PUT -d '{"durable":true}'
    api rabbit-node1 "exchanges/$BUSY_VHOST/amq.default/publish?copy=[1-20]" > /dev/null \
        -d '{"routing_key":"measured","properties":{},"payload":"x","payload_encoding":"string"}'
    eventually 60 "the messages are counted" measured_is_counted
}

remove_measured() {
    local kind
    for kind in queues policies; do api rabbit-node1 "$kind/$BUSY_VHOST/measured" -X DELETE 2> /dev/null || true; done
}

busy_check() {
    sample check rmqtop check
    ((code <= 2)) || fail "check comes to a verdict"
    ((code == 0)) || echo "  check ended with $code: $(head -n 1 "$out")"
    sample_peer check cluster_status
}

busy_status() {
    sample status rmqtop status
    expect_code 0
    sample_peer status cluster_status
}

check_by_url() { as_operator "$RMQTOP" "http://$LAB_USER@${LAB_ADDRESS[rabbit-node1]}:15672" check > "$out" || (($? <= 2)); }

busy_url() {
    sample url check_by_url
    sample_peer url cluster_status
}

busy_purge() {
    fill_measured
    sample_run purge queue-purge measured
    sample_peer purge "purge_queue -p $BUSY_VHOST measured"
}

busy_look() {
    fill_measured
    sample_run look queue-look measured
    sample_peer look "list_queues -p $BUSY_VHOST name messages"
}

busy_policy() {
    local pattern='^(mailer|search)[.]' definition='{"max-length":1000000}'
    sample_run policy policy-set measured --pattern "$pattern" --definition "$definition" --apply-to queues
    remove_measured
    sample_peer policy "set_policy -p $BUSY_VHOST --apply-to queues measured '$pattern' '$definition'"
}

busy_move() {
    in_operator /usr/bin/python3 -c '
import sys, pika
with pika.BlockingConnection(pika.URLParameters(sys.argv[1])) as connection:
    channel = connection.channel()
    for name in "measured", "moved":
        channel.queue_declare(name, durable=True)
    for _ in range(2000):
        channel.basic_publish("", "measured", b"x" * 1000, pika.BasicProperties(delivery_mode=2))
' "amqp://guest:guest@${LAB_ADDRESS[rabbit-node1]}/$BUSY_VHOST"
    eventually 60 "the messages are counted" measured_is_counted
    sample_run move queue-move measured --to moved
    sample_peer move "delete_queue -p $BUSY_VHOST moved"
}

shows_the_site() { on_screen 'nodes 3/3.*VIP ok' && grep -qE 'QUEUE [0-9]+\w* (of|ago)' "$out"; }

open_on_the_site() {
    open_terminal monitor
    eventually 180 "the console shows nodes, VIP and queues" shows_the_site
}

busy_console() {
    sample console open_on_the_site
    sample_peer console cluster_status
}

median_of() { # figure
    local samples
    mapfile -t samples < "$CASE_DIR/busy-$1"
    median "${samples[@]}"
}

print_busy_row() { # row
    awk -v row="$1" -v ours="$(median_of "$1.ours")" -v peer="$(median_of "$1.peer")" \
        -v requests="$(median_of "$1.requests")" -v goal="${BUSY_GOALS[$1]}" 'BEGIN {
        printf "  %-8s %5.1f s against %4.1f s: ratio %5.2f (goal %s), %3d requests\n",
            row, ours / 1e6, peer / 1e6, ours / peer, goal, requests
    }'
}

figures_of_busy() (
    for row in $BUSY_ROWS; do [[ -v BUSY_GOALS[$row] ]] || usage_error "no such row: '$row' (${!BUSY_GOALS[*]})"; done
    [[ $BUSY_SAMPLES =~ ^[1-9][0-9]*$ && $DISTANCE =~ ^[0-9]+$ ]] || usage_error "BUSY_SAMPLES and DISTANCE are numbers"
    [[ -d $SITE_STATE ]] || die "instance '$LAB_NAME' is not populated (lab populate)"
    install_packages tcpdump tmux
    # shellcheck disable=SC2064 # restores the present settings
    trap "end_background; remove_measured; lab_distance $(current_distance); lab_kex $(current_kex)" EXIT
    lab_distance "$DISTANCE"
    lab_kex default
    echo "from $DISTANCE ms away, against rabbitmqctl over SSH; medians of $BUSY_SAMPLES:"
    for row in $BUSY_ROWS; do
        for ((round = 0; round < BUSY_SAMPLES; round++)); do
            remove_measured
            "busy_$row"
        done
        print_busy_row "$row"
    done
)
