# shellcheck shell=bash disable=SC2154
# The logs of all hosts: what happened is found in them, and nothing else is.

log_has() { # filter of an array of entries
    rmqtop logs --format json
    shows "any(.[]; $1)"
}

case_what_happens_to_a_node_is_in_the_logs() {
    only_watch
    ctl node3 stop_app
    eventually 60 "the others log that node3 is down" log_has \
        '.host != "rabbit-node3" and .program == "broker" and .message == "rabbit on node '"'$NODE3'"' down"'
    eventually 60 "HAProxy logs the same of its server" log_has \
        '.program == "haproxy" and (.message | test("/mq-node3 is DOWN"))'
    rmqtop logs --faults --format json
    expect "only faults" shows 'length > 0 and all(.[]; .level | IN("warning", "error", "critical"))'
    expect "in the order of time" shows '[.[].time] == ([.[].time] | sort)'
    expect_not "the questions of monitors" grep -qE 'authenticated successfully|<STATS>' "$out"
    inside rabbit-node1 systemctl restart keepalived
    eventually 20 "keepalived's own words" log_has '.program == "keepalived" and (.message | test("STATE"))'
}

# A user who may not read a log is told which permission is missing.
case_a_log_that_may_not_be_read_is_named() {
    only_watch
    admit_operator rabbit-node1 "$OPERATOR ALL=(root) NOPASSWD: /bin/false"
    sed -i -E "0,/^ssh = /s/^ssh = \"(root@)?([^\"]*)\"/ssh = \"$OPERATOR@\2\"/" "$(config_file)"
    rmqtop logs --format json
    expect_code 0
    expect "the others are still read" shows 'any(.[]; .host == "rabbit-node3")'
    expect "the log and the group" says 'rabbit@rabbit-node1.log can only be read by root and the group rabbitmq'
    dismiss_operator rabbit-node1
}
