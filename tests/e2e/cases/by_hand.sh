# shellcheck shell=bash disable=SC2154
# HAProxy and keepalived that were started by hand: they are found and watched, and neither started nor stopped.

front_processes() { inside rabbit-node1 pgrep -x 'haproxy|keepalived' | xargs; }
fronts_have_ended() { [[ -z $(front_processes) ]]; }

expect_refused_as_by_hand() { # program runbook argument...
    rmqtop run "${@:2}" --execute --confirm rabbit-node1 --confirm lab
    expect "a refusal of ${*:2}" test "$code" != 0
    expect "its reason" says "$1 runs on rabbit-node1 outside its service"
}

case_programs_started_by_hand_are_watched_and_get_no_command() {
    local before
    inside rabbit-node1 systemctl stop keepalived haproxy
    # As from rc.local: both are in a unit that is not theirs.
    printf '#!/bin/sh\nhaproxy -D -f /etc/haproxy/haproxy.cfg\nkeepalived\nexec sleep 600\n' \
        > "$(host_root rabbit-node1)/root/at-boot"
    inside rabbit-node1 systemd-run --quiet --collect --unit=at-boot sh /root/at-boot
    eventually 30 "rabbit-node1 takes the VIP back" holder_is node1

    RMQTOP_PASSWORD=$(< "$LAB_STATE/password")
    export RMQTOP_PASSWORD
    : > "$CASE_DIR/config.toml"
    find_cluster --cluster lab "root@${LAB_ADDRESS[rabbit-node1]}"
    expect_code 0
    expect "it says so" says 'rabbit-node1: no service runs its keepalived'
    expect_same "hosts with keepalived" 2 "$(grep -c '^keepalived = true' "$CASE_DIR/config.toml")"
    expect_same "hosts with HAProxy" 2 "$(grep -c '^haproxy = ' "$CASE_DIR/config.toml")"
    expect_not "a foreign unit, or via_ssh" grep -E '^(services|via_ssh)' "$CASE_DIR/config.toml"
    eventually 30 "check ends with 0" check_ends_with 0
    rmqtop logs --format json
    expect "keepalived's last words are those of the new process" shows \
        '[.[] | select(.host == "rabbit-node1" and .program == "keepalived") | .message
            | select(test("Stopped|MASTER STATE"))] | last | test("MASTER STATE")'

    before=$(front_processes)
    record_commands
    expect_refused_as_by_hand HAProxy service rabbit-node1 haproxy restart
    expect_refused_as_by_hand keepalived service rabbit-node1 keepalived stop
    expect_refused_as_by_hand keepalived vip-move
    expect_refused_as_by_hand HAProxy vip-drill
    rmqtop plan lb-deploy --adopt rabbitmq_cluster
    expect_code 0
    expect_not "a change was sent" grep -E 'systemd-run|systemctl (start|stop|restart|reload)' <(recorded rabbit-node1)
    expect_same "the processes" "$before" "$(front_processes)"

    each forget_recorder -- "${LAB_HOSTS[@]}"
    inside rabbit-node1 sh -c 'systemctl stop at-boot && rm /root/at-boot'
    eventually 10 "both have ended" fronts_have_ended
    inside rabbit-node1 systemctl start haproxy keepalived
}
