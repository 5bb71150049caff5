# shellcheck shell=bash disable=SC2154
# How `measure` takes each figure. It uses the functions of the end-to-end tests, and takes the two
# figures of a pair in turns, so that other load on the machine affects both.

IDLE_SECONDS=${IDLE_SECONDS:-60}
STEP_RUNS=${STEP_RUNS:-15}
WAITS=${WAITS:-20}
ROLLS=${ROLLS:-2}
QUEUES=${QUEUES:-20000}
# Every 120 s a broker collects the garbage of its metrics (`rabbit_core_metrics_gc`, `rabbit_mgmt_gc`).
# At 20,000 queues that costs more than a console does, so each window must hold it equally often.
LOAD_SECONDS=${LOAD_SECONDS:-120}
SNAPSHOTS=10
MEASURED=rabbit@rabbit-node3

# Microseconds of the wall clock.
now_us() { printf '%s' "${EPOCHREALTIME/./}"; }

# spread WORDS FILE: median and maximum of a file of microseconds.
spread() {
    sort -n "$2" | awk -v words="$1" '{ all[NR] = $1 / 1000 } END {
        printf "  %-46s median %7.1f ms   max of %d %7.1f ms\n", words, all[int((NR + 1) / 2)], NR, all[NR]
    }'
}

# timed FILE COMMAND...: adds how long it took to a file.
timed() {
    local file=$1 start
    shift
    start=$(now_us)
    "$@" > /dev/null 2>&1 < /dev/null
    printf '%s\n' $(($(now_us) - start)) >> "$file"
}

# ---- a snapshot of three hosts ----------------------------------------------

# The slowest requests that `status` must wait for, to three hosts at once.
bare_requests() {
    each bare_request -- "${LAB_HOSTS[@]}"
}

bare_request() { # host
    in_operator curl -s -f -o /dev/null -o /dev/null --config "$LAB_STATE/guest.curl" \
        "http://${LAB_ADDRESS[$1]}:15672/api/"{overview,nodes}
}

bare_logins() { each bare_login -- "${LAB_HOSTS[@]}"; }
bare_login() { in_operator ssh -F "$LAB_STATE/ssh_config" "$1" ip -o addr show; }

figures_of_snapshot() {
    local i
    for ((i = 0; i < SNAPSHOTS; i++)); do
        timed "$CASE_DIR/requests" bare_requests
        timed "$CASE_DIR/logins" bare_logins
        timed "$CASE_DIR/status" rmqtop status --format json
        timed "$CASE_DIR/tool" in_operator ssh -F "$LAB_STATE/ssh_config" rabbit-node1 rabbitmqctl cluster_status
    done
    echo "one snapshot of three hosts:"
    spread "curl overview and nodes, three at once" "$CASE_DIR/requests"
    spread "ssh ip addr, three at once" "$CASE_DIR/logins"
    spread "rmqtop status --format json" "$CASE_DIR/status"
    echo "the same, against rabbitmqctl cluster_status over SSH:"
    ratio_of_sums "$CASE_DIR/status" "$CASE_DIR/tool" 0.7
}

# ---- steps beside their bare commands ---------------------------------------

over_one_connection() { # command...
    in_operator ssh -F "$LAB_STATE/ssh_config" -S "$CASE_DIR/ctl" rabbit-node3 "$@"
}

all_well() {
    all_nodes_run rabbit-node1 && servers_up rabbit-node1 && servers_up rabbit-node2 &&
        no_quorum_at_stake rabbit-node2
}

# For each step with a command, in microseconds: from its start to the command, from the command to
# its end, and from there to the end of the step.
parts_of_steps() { # events
    jq -r -s 'map(.what + {at: (.elapsed.secs * 1000000 + .elapsed.nanos / 1000 | floor)}) | group_by(.step)[] | select(.[0].step != null)
        | (map({key: .event, value: .at}) | from_entries) as $at | select($at.sending)
        | [.[0].step, $at.sending - $at.step_started, $at.command_ended - $at.sending, $at.step_ended - $at.command_ended]
        | map(tostring) | join(" ")' "$1"
}

figures_of_steps() {
    local i verb step before command after
    in_operator ssh -F "$LAB_STATE/ssh_config" -M -S "$CASE_DIR/ctl" -f -N rabbit-node3
    for ((i = 0; i < STEP_RUNS; i++)); do
        eventually 60 "the cluster is well" all_well
        rmqtop run restart-app "$MEASURED" --execute --confirm "$MEASURED" --format jsonl
        expect_code 0
        cp "$out" "$CASE_DIR/events-$i"
        eventually 60 "the cluster is well" all_well
        for verb in stop_app start_app; do
            timed "$CASE_DIR/bare-$verb" over_one_connection rabbitmqctl -n "$MEASURED" -t 110 --silent "$verb"
        done
        while read -r step before command after; do
            verb=stop_app
            ((step == 0)) || verb=start_app
            printf '%s\n' "$before" >> "$CASE_DIR/before-$verb"
            printf '%s\n' "$command" >> "$CASE_DIR/command-$verb"
            printf '%s\n' "$after" >> "$CASE_DIR/after-$verb"
            printf '%s\n' $((before + command + after)) >> "$CASE_DIR/step-$verb"
        done < <(parts_of_steps "$CASE_DIR/events-$i")
    done
    in_operator ssh -F "$LAB_STATE/ssh_config" -S "$CASE_DIR/ctl" -O exit rabbit-node3 2> /dev/null
    for verb in stop_app start_app; do
        echo "the step $verb:"
        spread "the bare command over an open connection" "$CASE_DIR/bare-$verb"
        spread "the step, whole" "$CASE_DIR/step-$verb"
        spread "  of it: looking before it is sent" "$CASE_DIR/before-$verb"
        spread "  of it: the command" "$CASE_DIR/command-$verb"
        spread "  of it: until the cluster proves it" "$CASE_DIR/after-$verb"
    done
}

# ---- a rolling restart beside its bare commands -----------------------------

on_host() { # host command...
    local host=$1
    shift
    in_operator ssh -F "$LAB_STATE/ssh_config" -S "$CASE_DIR/ctl-$host" "$host" "$@"
}

# Includes servers with a failed check, too few to make them DOWN: HAProxy still sends them clients.
servers_take_clients() { # host
    local csv
    csv=$(in_operator curl -sS -f -m 5 "http://${LAB_ADDRESS[$1]}:8100/stats;csv")
    [[ $(grep -cE '^rabbitmq_cluster,mq-node[123],.*,UP( [0-9]+/[0-9]+)?,' <<< "$csv") == "${#LAB_HOSTS[@]}" ]]
}

# An expert who loses no time: the same commands and the same waits.
bare_rolling_restart() {
    local node host balancer state
    for node in node2 node3 node1; do
        host=$(host "$node")
        for state in drain ready; do
            for balancer in "${LAB_BALANCERS[@]}"; do
                on_host "$balancer" "echo 'set server rabbitmq_cluster/mq-$node state $state' | socat - UNIX-CONNECT:/run/haproxy/admin.sock"
            done
            if [[ $state == drain ]]; then
                until no_quorum_at_stake "$host"; do sleep 0.1; done
                on_host "$host" rabbitmq-upgrade drain
                on_host "$host" systemctl stop rabbitmq-server
                on_host "$host" systemctl start rabbitmq-server
                until all_nodes_run "$host" && no_quorum_at_stake "$host"; do sleep 0.1; done
            else
                for balancer in "${LAB_BALANCERS[@]}"; do
                    until servers_take_clients "$balancer"; do sleep 0.1; done
                done
            fi
        done
    done
    on_host rabbit-node2 rabbitmq-queues rebalance all
}

figures_of_rolling() {
    local i host queue
    for host in "${LAB_HOSTS[@]}"; do
        in_operator ssh -F "$LAB_STATE/ssh_config" -M -S "$CASE_DIR/ctl-$host" -f -N "$host"
    done
    for queue in orders invoices; do declare_queue "$queue" quorum; done
    for ((i = 0; i < ROLLS; i++)); do
        each allow_starts -- "${LAB_HOSTS[@]}"
        eventually 60 "the cluster is well" all_well
        timed "$CASE_DIR/rolled-bare" bare_rolling_restart
        eventually 60 "the cluster is well" all_well
        timed "$CASE_DIR/rolled" rmqtop run rolling-restart --execute --confirm lab
        expect_code 0
    done
    for host in "${LAB_HOSTS[@]}"; do
        in_operator ssh -F "$LAB_STATE/ssh_config" -S "$CASE_DIR/ctl-$host" -O exit "$host" 2> /dev/null
    done
    for queue in orders invoices; do api rabbit-node1 "queues/%2F/$queue" -X DELETE; done
    echo "a rolling restart of three members:"
    spread "its bare commands and waits" "$CASE_DIR/rolled-bare"
    spread "rmqtop run rolling-restart" "$CASE_DIR/rolled"
}

# ---- how soon a wait ends ---------------------------------------------------

# A packet filter makes the API of node3 refuse, like that of a stopped app; removing it is the
# moment for which the step that starts the app waits.
refuse_api() {
    nsenter --net="/run/netns/$(host_ns rabbit-node3)" nft -f - << 'NFT'
table inet e2e {
    chain input { type filter hook input priority 0; tcp dport 15672 reject with tcp reset; }
}
NFT
}

# The command has ended, and the step waits for its effect.
waits_for_api() {
    cut -d ' ' -f 2- "$CASE_DIR/waiting.out" | jq -se 'map(.what.event) | (index("command_ended") // 1e9) < (rindex("waiting") // -1)'
}

# When the end of the first step could be read, in microseconds of wall-clock time; the next step
# waits for the load balancers.
ended_at() {
    awk '/"step_ended"/ { print $1; exit }' "$CASE_DIR/waiting.out"
}

stamped() {
    rmqtop_raw "$@" | while IFS= read -r line; do printf '%s %s\n' "${EPOCHREALTIME/./}" "$line"; done
}

one_request() {
    in_operator curl -s -f -o /dev/null --config "$LAB_STATE/guest.curl" "http://${LAB_ADDRESS[rabbit-node3]}:15672/api/whoami"
}

figures_of_waits() {
    local i opened
    config_file > /dev/null
    for ((i = 0; i < WAITS; i++)); do
        eventually 60 "the cluster is well" all_well
        ctl node3 stop_app
        refuse_api
        eventually 15 "node3 is app_stopped" status_shows 'node("node3").state == "app_stopped"'
        start waiting stamped run start-app "$MEASURED" --execute --confirm "$MEASURED" --format jsonl
        eventually 60 "the step waits for the API" waits_for_api
        # Not in step with its polling.
        sleep "0.$((RANDOM % 90 + 10))"
        opened=$(now_us)
        allow_all rabbit-node3
        eventually 30 "the run is over" gone "${background[-1]}"
        printf '%s\n' $(($(ended_at) - opened)) >> "$CASE_DIR/waits"
        timed "$CASE_DIR/request" one_request
    done
    echo "a wait step, from the moment its condition is met to the end of the step:"
    spread "curl whoami, which proves it" "$CASE_DIR/request"
    spread "rmqtop" "$CASE_DIR/waits"
}

# ---- the console and the VIP ------------------------------------------------

figures_of_terminal() {
    prepare_bench
    as_operator "$BENCH" "$RMQTOP" "$(config_file)" "$IDLE_SECONDS"
}

figures_of_moves() {
    echo "a VIP move, from the host's own record to the line that reports it:"
    "$E2E_DIR/run" a_vip_move_is_reported_within_150_ms | sed -n 's/^ *VIP move/  VIP move/p'
}

# ---- twenty clusters in one list ----------------------------------------------

# Processor time of a process without its children, in milliseconds.
process_ms() { # pid
    local fields
    read -r -a fields < "/proc/$1/stat"
    printf '%s' $(((fields[13] + fields[14]) * 1000 / $(getconf CLK_TCK)))
}

fleet_lists() { # clusters
    terminal capture-pane -p > "$out" && (($(grep -c 'lab[0-9].* 3/3 ' "$out") == $1))
}

figures_of_fleet() {
    local clusters=20 i pid before begun
    for ((i = 1; i <= clusters; i++)); do
        lab_config | sed "/^default_cluster/d; s/clusters\.lab/&$i/"
    done > "$CASE_DIR/config.toml"
    open_terminal fleet
    eventually 120 "all clusters are listed" fleet_lists "$clusters"
    pid=$(terminal display-message -p '#{pane_pid}')
    before=$(process_ms "$pid") begun=$(now_us)
    sleep "$IDLE_SECONDS"
    echo "rmqtop fleet with $clusters clusters of three hosts, for $IDLE_SECONDS s, without its ssh processes:"
    awk -v ms=$(($(process_ms "$pid") - before)) -v us=$(($(now_us) - begun)) '$1 == "VmHWM:" {
        printf "  %-46s %6.1f MB (limit 30)\n", "peak resident memory", $2 / 1024
        printf "  %-46s %6.2f %%  (limit 1)\n", "share of a core", ms * 100000 / us
    }' "/proc/$pid/status"
    expect "all clusters are still listed" fleet_lists "$clusters"
    stop_background
    rm "$CASE_DIR/config.toml"
}

# ---- what a run costs the brokers while it waits, among 20,000 queues ----------------

# Processor time of a member since it started, in milliseconds.
broker_ms() { # host
    # shellcheck disable=SC2016 # the host resolves it
    inside "$1" bash -c 'read -r -a f < "/proc/$(pgrep -o beam.smp)/stat" && echo $(((f[13] + f[14]) * 1000 / $(getconf CLK_TCK)))'
}

# load WORDS SECONDS: the share of a core that the two other members take meanwhile.
load() {
    local words=$1 seconds=$2 host begun now line=
    local -A before
    for host in rabbit-node1 rabbit-node2; do before[$host]=$(broker_ms "$host"); done
    begun=$(now_us)
    sleep "$seconds"
    for host in rabbit-node1 rabbit-node2; do
        now=$(broker_ms "$host")
        line+=$(awk -v ms=$((now - before[$host])) -v us=$(($(now_us) - begun)) -v host="$host" \
            'BEGIN { printf "  %s %5.1f %%", host, ms * 100000 / us }')
    done
    printf '  %-46s%s\n' "$words" "$line"
}

# A start that is delayed for a minute, and a wait for replicas that will never catch up.
figures_of_wait20k() {
    local unit=/run/systemd/system/rabbitmq-server.service.d
    declare_many "$QUEUES"
    rmqtop run stop-node "$MEASURED" --execute --confirm "$MEASURED"
    ((code == 0)) || { cat "$out" "$err" && return 1; }
    # The effects of the declarations and of the stop last for one net tick; the baseline is taken
    # after that.
    sleep 70
    echo "processor time of the members that run, in shares of a core, beside $QUEUES queues:"
    load "nobody asks" "$LOAD_SECONDS"
    start monitor as_operator script -qec "$RMQTOP --config $(config_file) monitor" /dev/null
    sleep 15
    load "rmqtop monitor" "$LOAD_SECONDS"
    stop_background
    inside rabbit-node3 sh -c "mkdir -p $unit && printf '[Service]\nExecStartPre=/bin/sleep %s\n' $((LOAD_SECONDS + 25)) > $unit/late.conf && systemctl daemon-reload"
    start waits as_operator "$RMQTOP" --config "$(config_file)" run start-node "$MEASURED" --execute
    sleep 10
    load "a run waits for a start" "$LOAD_SECONDS"
    wait "${background[0]}" || true
    tail -n 2 "$CASE_DIR/waits.out" | sed 's/^/    /'
    stop_background
    inside rabbit-node3 sh -c "rm -f $unit/late.conf && systemctl daemon-reload"
    remove_many
}

# ---- what the console and a sweep cost the brokers, among 20,000 queues ----------------

brokers_ms() {
    local host sum=0
    for host in "${LAB_HOSTS[@]}"; do sum=$((sum + $(broker_ms "$host"))); done
    printf '%s' "$sum"
}

median() { printf '%s\n' "$@" | sort -n | sed -n "$((($# + 1) / 2))p"; }

# costs WORDS TIMES COMMAND...: the time of one run, and what it costs all members together beyond
# $idle, which is in milliseconds a second. The medians are left in $wall and $used, in milliseconds.
costs() {
    local words=$1 times=$2 before begun i walls=() uses=()
    shift 2
    for ((i = 0; i < times; i++)); do
        before=$(brokers_ms) begun=$(now_us)
        "$@" > /dev/null
        wall=$((($(now_us) - begun) / 1000))
        walls+=("$wall") uses+=($(($(brokers_ms) - before - idle * wall / 1000)))
    done
    wall=$(median "${walls[@]}") used=$(median "${uses[@]}")
    printf '  %-40s %6d ms, brokers %6d ms\n' "$words" "$wall" "$used"
}

# ratio WORDS PART WHOLE N: a part of a whole, beside its limit of one in N.
ratio() {
    awk -v words="$1" -v part="$2" -v whole="$3" -v n="$4" 'BEGIN {
        printf "    %-52s %6.3f (limit 1/%d = %.3f)\n", words, part / (whole > 0 ? whole : 1), n, 1 / n
    }'
}

bare_metrics() { # host
    in_operator curl -sf --compressed "http://${LAB_ADDRESS[$1]}:15692/metrics/detailed?family=queue_coarse_metrics"
}

# Sends the requests that were recorded again, one after the other.
replay_requests() {
    local host
    for host in "${LAB_HOSTS[@]}"; do
        grep -aoE 'GET /api[^ ]* HTTP' "$CASE_DIR/requests-$host.out" |
            awk -v at="${LAB_ADDRESS[$host]}" '{ print "url = http://" at ":15672" $2 }'
    done > "$CASE_DIR/replay"
    in_operator curl -s --compressed --config "$LAB_STATE/guest.curl" --config "$CASE_DIR/replay"
}

# Idle brokers take ten times the limit, and drift by more than it. So the cost is taken twice: as a
# difference, and by a replay that is too short for any drift.
costs_of_the_pane() {
    local open steady
    open_console monitor
    press 3
    eventually 60 "the rows have figures" on_screen 'orders\..* 0 B'
    # The brokers collect the garbage of the first list.
    sleep 20
    RECORDED_BYTES=800 record_requests
    costs "the pane of queues is open" 1 sleep "$LOAD_SECONDS"
    open=$used
    stop_background
    costs "nobody asks again: the drift" 1 sleep "$LOAD_SECONDS"
    ratio "the pane's share of a core, less half the drift" $((open - used / 2)) "$wall" 20
    idle=$((idle + used / LOAD_SECONDS))
    costs "the requests of the pane, replayed" 3 replay_requests
    steady=$((used * 240 / LOAD_SECONDS))
    costs "the bare list, every four minutes" 3 api rabbit-node1 'queues?disable_stats=true' -m 120
    ratio "the share of both, for $(wc -l < "$CASE_DIR/replay") requests" $((steady + used)) 240000 20
}

costs_of_queues() {
    local idle=0 api_used ctl_wall
    costs "nobody asks" 1 sleep "$LOAD_SECONDS"
    idle=$((used / LOAD_SECONDS))
    costs_of_the_pane
    costs "/api/queues" 3 api rabbit-node1 queues -m 120
    api_used=$used
    costs "rabbitmqctl list_queues" 3 ctl node1 list_queues -p many name messages
    ctl_wall=$wall
    costs "the requests of a sweep by Prometheus" 5 each bare_metrics -- "${LAB_HOSTS[@]}"
    ratio "the brokers' time, of that for /api/queues" "$used" "$api_used" 6
    ratio "the wait, of that for rabbitmqctl list_queues" "$wall" "$ctl_wall" 20
    costs "rmqtop queues: list, sweep and print" 5 rmqtop queues --sort ready
    ratio "the brokers' time, of that for /api/queues" "$used" "$api_used" 6
    ratio "the wait, of that for rabbitmqctl list_queues" "$wall" "$ctl_wall" 20
    costs "the same with --columns queue,ready" 5 rmqtop queues --sort ready --columns queue,ready
    ratio "the brokers' time, of that for /api/queues" "$used" "$api_used" 6
    ratio "the wait, of that for rabbitmqctl list_queues" "$wall" "$ctl_wall" 20
    costs "the bare list that a plan needs" 5 api rabbit-node1 'queues?disable_stats=true' -m 120
    costs "rmqtop plan restart-app" 5 rmqtop plan restart-app "$MEASURED"
}

figures_of_queues20k() {
    local wall used plan_wall
    each with_prometheus -- "${LAB_HOSTS[@]}"
    idle=0 costs "rmqtop plan restart-app, no queues" 5 rmqtop plan restart-app "$MEASURED"
    plan_wall=$wall
    declare_many "$QUEUES"
    # New queues report their statistics, and then hibernate.
    sleep 30
    echo "beside $QUEUES queues:"
    costs_of_queues
    printf '    %-52s %6d ms (limit 2000)\n' "longer than without queues" $((wall - plan_wall))
    remove_many
    each without_prometheus -- "${LAB_HOSTS[@]}"
}
