# shellcheck shell=bash disable=SC2154
# `measure sweep`: the time of every subcommand and of every runbook's plan, beside few queues and beside very many.
# The files that they read grow with the queues. Each figure is one run, so it shows gaps, not small differences.

SWEEP_SIZES=${SWEEP_SIZES:-100 1500 15000}
SWEEP_ONLY=${SWEEP_ONLY:-}
SWEEP_COMMANDS=$LAB_DIR/sweep.txt

# These wait for a person, never end, or need an earlier run.
UNTIMED='^(demo|init|monitor|watch|run|undo|resume|abandon|help|run-undo|procedure)$'

names_in_help() { # argument...
    "$RMQTOP" "$@" --help | awk '/^Commands:/ { on = 1; next } /^[A-Z]/ { on = 0 } on && /^  [a-z]/ { print $1 }'
}

require_every_command() {
    local name
    for name in $(names_in_help) $(names_in_help plan); do
        [[ $name =~ $UNTIMED ]] || grep -qE "^(plan )?$name( |$)" "$SWEEP_COMMANDS" || die "$SWEEP_COMMANDS has no line for $name"
    done
}

write_sweep_files() { # size
    jq -n --argjson size "$1" '{
        exchanges: [{name: "restored", type: "topic", durable: true, auto_delete: false, arguments: {}}],
        queues: [range($size) | {name: "restored.\(.)", durable: true, auto_delete: false, arguments: {}}],
        bindings: [range($size) | {source: "restored", destination: "restored.\(.)", destination_type: "queue",
            routing_key: "order.\(.).*", arguments: {}}]}' > definitions.json
    jq -n -c --argjson size "$1" 'range($size) |
        {exchange: "", routing_key: "orders.3", properties: {}, payload: "x", payload_encoding: "string"}' > messages.jsonl
    seq $(($1 / 6)) | awk '{
        printf "listen proxy%d\n    bind :%d\n    server a 10.0.0.1:5672 check\n    server b 10.0.0.2:5672 check\n", $1, 10000 + $1
    }' > haproxy.cfg
}

# Every queue is bound to the exchange `shop`, and `orders.3` holds messages.
furnish_many() { # size
    declare_many "$1"
    jq -n -c --argjson size "$1" '{
        users: [{name: "billing", password: "pw", tags: ""}],
        permissions: [{user: ("billing", "guest"), vhost: "many", configure: ".*", write: ".*", read: ".*"}],
        policies: [{vhost: "many", name: "limit", pattern: "^orders", definition: {"max-length": 1000000}}],
        exchanges: [{vhost: "many", name: "shop", type: "topic", durable: true, auto_delete: false, arguments: {}}],
        bindings: [range($size) | {vhost: "many", source: "shop", destination: "orders.\(.)", destination_type: "queue",
            routing_key: "order.\(.)", arguments: {}}]}' | api rabbit-node1 definitions -m 600 --data-binary @-
    api rabbit-node1 'exchanges/many/shop/publish?copy=[1-20]' > /dev/null \
        -d '{"routing_key":"order.3","properties":{},"payload":"x","payload_encoding":"string"}'
    # The statistics of new queues take two rounds.
    sleep 12
}

# Adds a line to the results: what was timed, the size, the milliseconds, and the exit code.
time_in_sweep() { # what size command...
    local begun
    code=0 begun=$(now_us)
    "${@:3}"
    printf '%s\t%s\t%s\t%s\n' "$1" "$2" $((($(now_us) - begun) / 1000)) "$code" >> "$CASE_DIR/sweep"
}

await_screen() { # pattern
    local deadline=$((SECONDS + 120))
    until on_screen "$1"; do
        ((SECONDS < deadline)) || fail "the console shows $1"
        sleep 0.02
    done
}

first_screen() { open_terminal && await_screen 'nodes 3/3.*VIP ok' && await_screen 'orders\.'; }
after_key() { press "$1" && await_screen "$2"; } # key pattern

# The console plans with the same code as the command line, so one plan stands for all.
sweep_console() { # size
    time_in_sweep 'console: the first full screen' "$1" first_screen
    time_in_sweep 'console: the pane of queues' "$1" after_key 3 'TYPE'
    after_key 2 'UPTIME'
    time_in_sweep 'console: from s to the plan of stop-app' "$1" after_key s 'esc goes back, nothing is done'
    end_background
}

print_sweep() {
    local sizes
    read -r -a sizes <<< "$SWEEP_SIZES"
    echo "milliseconds beside ${sizes[*]} queues, and the last of them divided by the peer's; * did not exit with 0:"
    awk -F '\t' -v largest="${sizes[-1]}" '
        { cells[$1] = cells[$1] sprintf("%7d%s", $3, $4 ? "*" : " ") }
        $2 == largest { last[$1] = $3 }
        END { for (what in cells) printf "%s %6.1f  %.70s\n", cells[what], last[what] / last["peer"], what }
    ' "$CASE_DIR/sweep" | sort -r -n -k $((${#sizes[@]} + 1))
}

figures_of_sweep() (
    require_every_command
    install_packages tmux
    trap 'end_background; remove_many || true; api rabbit-node1 users/billing -X DELETE || true' EXIT
    config_file > /dev/null
    cd "$CASE_DIR" || exit
    for size in $SWEEP_SIZES; do
        write_sweep_files "$size"
        furnish_many "$size"
        time_in_sweep peer "$size" "$LAB" ssh rabbit-node1 'rabbitmqctl cluster_status > /dev/null' < /dev/null
        while read -r -a words; do
            time_in_sweep "${words[*]}" "$size" rmqtop "${words[@]}"
            ((code != 64)) || die "${words[*]}: $(head -n 1 "$err")"
        done < <(grep -vE '^(#|$)' "$SWEEP_COMMANDS" | grep -E "$SWEEP_ONLY")
        [[ ! console =~ $SWEEP_ONLY ]] || sweep_console "$size"
    done
    print_sweep
)
