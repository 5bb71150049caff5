# shellcheck shell=bash
# Records on the hosts what an operator does: every command that sshd was asked to run, and every
# request that reached the management API. Tests of "nothing was sent" rely on it, and check each
# time that it works.

# Makes sshd run every command of the operator's key through a recorder.
record_commands() {
    local host root
    for host in "${LAB_HOSTS[@]}"; do
        root=$(host_root "$host")
        cat > "$root/root/record" << 'RECORD'
#!/bin/sh
# A long line takes several writes, which another session must not come between.
flock /root/recorded printf '%s\n' "$SSH_ORIGINAL_COMMAND" >> /root/recorded
exec /bin/sh -c "$SSH_ORIGINAL_COMMAND"
RECORD
        chmod 755 "$root/root/record"
        : > "$root/root/recorded"
        printf 'command="/root/record" %s\n' "$(< "$LAB_STATE/id.pub")" > "$root/root/.ssh/authorized_keys"
    done
    for host in "${LAB_HOSTS[@]}"; do
        "$LAB" ssh "$host" "true proof-$host" < /dev/null
        expect "the recorder records on $host" grep -qx "true proof-$host" "$(host_root "$host")/root/recorded"
        : > "$(host_root "$host")/root/recorded"
    done
}

forget_recorder() { # host
    local root
    root=$(host_root "$1")
    [[ -e $root/root/record ]] || return 0
    cp "$LAB_STATE/id.pub" "$root/root/.ssh/authorized_keys"
    rm -f "$root/root/record" "$root/root/recorded"
}

# One command on each line, without the script that delivers it, and with a read script as its name.
recorded() { # host
    sed -E -e "s/^sh -c '[^']*' rmqtop [0-9a-f]{32} (whole|stream) //" \
        -e "s|'%# (read/[a-z_]+\.sh)[^']*'|\1|" "$(host_root "$1")/root/recorded"
}

# Records the start of every request to the management API, on each host.
record_requests() {
    local host
    for host in "${LAB_HOSTS[@]}"; do
        # Only packets with data; the first packet of a request begins with its method.
        start "requests-$host" inside "$host" tcpdump -i eth0 -n -l -A -s "${RECORDED_BYTES:-120}" \
            'tcp dst port 15672 and tcp[tcpflags] & tcp-push != 0'
    done
    for host in "${LAB_HOSTS[@]}"; do
        eventually 10 "tcpdump listens on $host" grep -q 'listening on' "$CASE_DIR/requests-$host.err"
    done
}

# Every method except GET and HEAD changes something.
writes_recorded() {
    grep -ahE '(PUT|POST|DELETE|PATCH) /' "$CASE_DIR"/requests-*.out
}

reads_recorded() { # host
    grep -aE 'GET /api' "$CASE_DIR/requests-$1.out"
}
