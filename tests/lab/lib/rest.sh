# shellcheck shell=bash disable=SC2154
# `measure rest`: what a resting `monitor` costs the brokers and their hosts, against an open management UI.
# Each round has a period with neither, one with rmqtop and one with the UI's requests. The order rotates, because the
# brokers' own load drifts, and has chores that return every two minutes.

REST_ROUNDS=${REST_ROUNDS:-5}
REST_SECONDS=${REST_SECONDS:-120}
# The first answers of every source, and the first samples of all queues, are not rest.
SETTLING_SECONDS=${SETTLING_SECONDS:-60}
MORE_QUEUES=${MORE_QUEUES:-0}

cpu_us() { # cgroup...
    cat "${@/%//cpu.stat}" | awk '$1 == "usage_usec" { sum += $2 } END { printf "%.0f", sum }'
}

# Adds a line: the watcher, and the brokers' and the hosts' seconds of CPU a minute.
sample_period() { # watcher
    local hosts=("${LAB_HOSTS[@]/#/$LAB_CGROUP/}") brokers begun brokers_before hosts_before
    brokers=("${hosts[@]/%//payload/system.slice/rabbitmq-server.service}")
    begun=$(now_us) brokers_before=$(cpu_us "${brokers[@]}") hosts_before=$(cpu_us "${hosts[@]}")
    sleep "$REST_SECONDS"
    awk -v watcher="$1" -v span=$(($(now_us) - begun)) -v brokers=$(($(cpu_us "${brokers[@]}") - brokers_before)) \
        -v hosts=$(($(cpu_us "${hosts[@]}") - hosts_before)) \
        'BEGIN { printf "%-8s %6.2f %6.2f\n", watcher, brokers * 60 / span, hosts * 60 / span }' | tee -a "$CASE_DIR/periods"
}

# What two tabs of the management UI ask for every five seconds, with Overview and Queues open. Like a browser, it keeps
# its connection and accepts compression. A failure is noted, because a period without its requests measures nothing.
replay_ui() {
    local path urls=()
    for path in 'overview?lengths_age=60&lengths_incr=5&msg_rates_age=60&msg_rates_incr=5' nodes vhosts \
        'queues?page=1&page_size=100&name=&use_regex=false&pagination=true' vhosts; do
        urls+=(-o /dev/null "http://${LAB_ADDRESS[rabbit-node1]}:15672/api/$path")
    done
    while true; do
        sleep 5 &
        in_operator curl -sS -f --fail-early --compressed --config "$LAB_STATE/guest.curl" "${urls[@]}" 2>> "$CASE_DIR/ui-failures"
        wait
    done
}

period_of_nothing() { sample_period nothing; }

period_of_ui() {
    start ui replay_ui
    sample_period ui
    end_background
    [[ ! -s $CASE_DIR/ui-failures ]] || die "a request of the UI failed: $(head -n 1 "$CASE_DIR/ui-failures")"
}

period_of_rmqtop() {
    open_on_the_site
    sleep "$SETTLING_SECONDS"
    sample_period rmqtop
    awk '$1 == "VmHWM:" { print $2 }' "/proc/$(terminal display-message -p '#{pane_pid}')/status" >> "$CASE_DIR/memory"
    end_background
}

# The median, the lowest and the highest of a column of the periods.
spread_of() { # watcher column
    awk -v watcher="$1" -v column="$2" '$1 == watcher { print $column }' "$CASE_DIR/periods" | sort -n |
        awk '{ all[NR] = $1 } END { print all[int((NR + 1) / 2)], all[1], all[NR] }'
}

print_rest_row() { # words column
    echo "$(spread_of nothing "$2") $(spread_of rmqtop "$2") $(spread_of ui "$2")" | awk -v words="$1" '{
        printf "  %-8s alone %.1f (%.1f to %.1f); rmqtop adds %.1f (%.1f to %.1f), the UI %.1f (%.1f to %.1f): ratio %.2f\n",
            words, $1, $2, $3, $4 - $1, $5 - $1, $6 - $1, $7 - $1, $8 - $1, $9 - $1, ($4 - $1) / ($7 - $1)
    }'
}

figures_of_rest() (
    [[ -d $SITE_STATE ]] || die "instance '$LAB_NAME' is not populated (lab populate)"
    install_packages tmux
    trap 'end_background; ((MORE_QUEUES == 0)) || remove_many' EXIT
    if ((MORE_QUEUES > 0)); then
        declare_many "$MORE_QUEUES"
        # New queues report their statistics, and then hibernate.
        sleep 60
    fi
    watchers_in_turn=(nothing rmqtop ui)
    echo "seconds of CPU a minute in each period, for the brokers and for the whole hosts:"
    for ((round = 0; round < REST_ROUNDS; round++)); do
        for turn in 0 1 2; do "period_of_${watchers_in_turn[(round + turn) % 3]}"; done
    done
    echo "medians, with the lowest and the highest of $REST_ROUNDS periods:"
    print_rest_row brokers 2
    print_rest_row hosts 3
    echo "  peak memory of the console: $(($(sort -n "$CASE_DIR/memory" | tail -n 1) * 1024 / 1000000)) MB"
)
