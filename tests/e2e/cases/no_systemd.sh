# shellcheck shell=bash disable=SC2154,SC2034
# rmqtop without a configuration, on a broker's host that seems to have no systemd. Only its own mount
# namespace differs: the host stays as it is.

# Runs rmqtop on node3 after the shell command $1.
on_bare_host() { # command argument...
    local copy=/var/tmp/rmqtop-under-test
    install -m 755 "$RMQTOP" "$(host_root rabbit-node3)$copy"
    last="rmqtop ${*:2}"
    code=0
    # shellcheck disable=SC2016 # for the inner shell
    inside rabbit-node3 unshare --mount --propagation private sh -c \
        'for folder in /run/systemd /run/dbus /root; do [ ! -d $folder ] || mount -t tmpfs none $folder; done
        eval "$0" && exec "$@"' "$1" "$copy" "${@:2}" > "$out" 2> "$err" || code=$?
    rm "$(host_root rabbit-node3)$copy"
}

case_a_host_without_systemd_is_watched() {
    on_bare_host : status --format json
    expect "its node runs, and its services are read" shows '
        any(.nodes[]; .name == "'"$(node_of rabbit-node3)"'" and .state == "running")
        and any(.sources[]; .source == "services" and .error == null) and all(.findings[]; .id != "S1")'
    declare_queue mail classic
    put_message mail
    on_bare_host : run queue-purge mail --execute --confirm mail --confirm local
    expect_code 0
    expect_same "a queue is purged" '' "$(numbers_in mail)"
    on_bare_host : plan restart-node "$(node_of rabbit-node3)"
    expect_code 2
    expect "why its service cannot be restarted" says 'systemd does not run on'
    # The settings name another folder than the one that the running broker got.
    local moved='mount -t tmpfs none /etc/rabbitmq && echo LOG_BASE=/nowhere > /etc/rabbitmq/rabbitmq-env.conf'
    on_bare_host "$moved" logs --format json
    expect "the log that the broker has open" shows 'any(.[]; .program == "broker")'
    on_bare_host "$moved && mount -t tmpfs none /var/log/rabbitmq" logs
    expect "where it looked" says 'no log at /nowhere/'
}
