# shellcheck shell=bash disable=SC2154
# Records an outage for the outage tests of diagnosis: all that two consoles and `history` are given, one with SSH and one with only a
# URL, and the truth: what was done to what, when it was repaired, and what the clients lost.

RECORDINGS=${RECORDINGS:-$E2E_DIR/../fixtures/outages}

truth() { # event fault target
    jq -nc --arg event "$1" --arg fault "$2" --arg on "$3" '{$event, $fault, $on, at: (now | floor)}' >> "$CASE_DIR/truth.jsonl"
}

# Each is noted on the safe side: before the damage, and after the repair.
damage() { truth broke "$1" "$2" && "${@:3}"; }     # fault target command...
repair() { "${@:3}" && truth repaired "$1" "$2"; } # fault target command...

set_bug() { echo "${2:-}" > "$CASE_DIR/$1.fault"; } # queue [bug]

with_recorder() { # ssh|url command...
    local cluster=(--config "$(config_file)")
    [[ $1 == ssh ]] || cluster=(--url "http://$LAB_USER@${LAB_ADDRESS[rabbit-node1]}:15672")
    as_operator env "RMQTOP_TEST_RECORD=$CASE_DIR/$1.jsonl" LC_ALL=C.UTF-8 SHELL=/bin/sh "${@:2:$#-2}" "$RMQTOP" "${cluster[@]}" "${@: -1}"
}

recorded_console() { with_recorder "$1" tmux -f /dev/null -S "$CASE_DIR/$1.tmux" -N new-session -d -x 120 -y 40 monitor; }

start_consoles() {
    local access
    for access in ssh url; do
        start "tmux-$access" as_operator env "RMQTOP_TEST_RECORD=$CASE_DIR/$access.jsonl" LC_ALL=C.UTF-8 \
            tmux -f /dev/null -S "$CASE_DIR/$access.tmux" -D
        eventually 20 "tmux is up" test -S "$CASE_DIR/$access.tmux"
        recorded_console "$access"
        eventually 60 "the console records" test -s "$CASE_DIR/$access.jsonl"
    done
}

# Five applications of one user, unless others are named, and their steady traffic.
begin_recording() { # [queue...]
    local queues=("$@")
    (($#)) || queues=(orders.quorum payments.quorum mail audit search)
    use_up_lab
    add_own_vhost shop
    start_in_vhost shop outage_clients.py URL "$CASE_DIR" "${queues[@]}"
    eventually 60 "the applications work" test -s "$CASE_DIR/${queues[-1]%.*}.done"
    sleep 30
    start_consoles
    sleep 45
}

record_history() {
    local access
    for access in ssh url; do with_recorder "$access" history > /dev/null || true; done
}

unfinished() { comm -23 <(sort -u "$CASE_DIR/$1.sent") <(sort -u "$CASE_DIR/$1.done") | wc -l; } # queue

# Counts what never arrives once the publishers have stopped.
count_losses() {
    local file queue
    for file in "$CASE_DIR"/*.sent; do
        queue=$(basename "$file" .sent)
        [[ ! -e $file ]] || { set_bug "$queue" enough && touch "$CASE_DIR/$queue.enough"; }
    done
    sleep 10
    for file in "$CASE_DIR"/*.sent; do
        queue=$(basename "$file" .sent)
        [[ ! -e $file ]] || jq -nc --arg on "$queue" --argjson messages "$(unfinished "$queue")" '{event: "lost", $on, $messages}'
    done
    [[ ! -e $CASE_DIR/cuts ]] || jq -Rc 'split(" ") | {event: "cut", on: .[1], at: (.[0] | tonumber | floor)}' "$CASE_DIR/cuts"
}

# Goes on for so long after the last repair.
end_recording() { # name seconds
    local access folder=$RECORDINGS/$1
    sleep "$2"
    record_history
    for access in ssh url; do
        expect "the console with $access still runs" tmux -S "$CASE_DIR/$access.tmux" send-keys q
    done
    count_losses >> "$CASE_DIR/truth.jsonl"
    mkdir -p "$folder"
    cp "$CASE_DIR/truth.jsonl" "$folder"
    for access in ssh url; do gzip -9n < "$CASE_DIR/$access.jsonl" > "$folder/$access.jsonl.gz"; done
    figure "$(du -sh "$folder" | cut -f 1) recorded"
}
