# shellcheck shell=bash disable=SC2154
# The scripts that run on hosts: those that read change nothing, and all arrive under any login shell.

SCRIPTS=$(readlink -f -- "$E2E_DIR/../../src/scripts")

# Runs a script on rabbit-node1 under strace, and prints each system call that changed a file, and each
# systemctl that did more than show. Its input stays open for a second, for those that stream.
# `haproxy -c` makes and removes a shared memory object for its own messages.
changes_of_script() { # script argument...
    local calls='open|openat|creat|unlink.*|rename.*|mkdir.*|rmdir|.*chmod.*|.*chown.*|(sym)?link(at)?|truncate|utime.*|mount'
    sleep 1 | strace -f -z -qq --seccomp-bpf -e "trace=/^($calls|execve)\$" -e signal=none -o "$CASE_DIR/calls" \
        nsenter --target "$(host_init rabbit-node1)" --all -- env -i -C /root/scripts PATH=/usr/sbin:/usr/bin sh "$@" \
        > "$CASE_DIR/answer" 2> "$CASE_DIR/complaint" || echo "it ended with $?: $(< "$CASE_DIR/complaint")"
    awk '/ execve\(/ { if (/\["systemctl", / && !/"show"/) print; next }
        /"\/dev\/shm\/haproxy_startup_logs_[0-9]+"/ { next }
        / open(at)?\(/ && (!/O_WRONLY|O_RDWR|O_CREAT|O_TRUNC/ || /O_TMPFILE|"\/dev\/(null|tty)"|"\/proc\/self\//) { next }
        /\(/' "$CASE_DIR/calls"
}

state_of_node1() {
    inside rabbit-node1 sh -c 'pgrep -o beam; pgrep -x haproxy; pgrep -o keepalived; ip -br address; nft list ruleset'
}

case_no_read_script_changes_anything() {
    local file name before words copy
    copy=$(host_root rabbit-node1)/root/scripts
    cp -rT "$SCRIPTS" "$copy"
    echo ': > /root/scripts/written' > "$copy/planted.sh"
    expect "a planted change is seen" grep -q written <<< "$(changes_of_script planted.sh)"
    before=$(state_of_node1)
    for file in "$SCRIPTS"/read/*.sh; do
        name=$(basename "$file" .sh)
        case $name in
            cookie_sealed) words=("$(openssl genrsa 2048 | openssl pkey -pubout -outform DER | base64 -w 0)") ;;
            command_unit | data_settings | unit_states) words=(rabbitmq-server haproxy) ;;
            data_directory) words=(/var/lib/rabbitmq/mnesia) ;;
            history) words=("$(node_of rabbit-node1)" rabbitmq-server salt haproxy keepalived "events,0,$EPOCHSECONDS,0,") ;;
            journals) words=('') ;;
            keepalived_files) words=(--with-includes) ;;
            keepalived_state) words=(keepalived) ;;
            peers) words=(rabbit rabbit-node2 "${LAB_ADDRESS[rabbit-node2]}" 5672 15672) ;;
            programs) words=(no-such) ;;
            rights) words=(sh) ;;
            sessions) words=(/run/haproxy/admin.sock) ;;
            *) words=("$(node_of rabbit-node1)" rabbitmq-server salt haproxy keepalived) ;;
        esac
        expect_same "what read/$name.sh changes" '' "$(changes_of_script "read/$name.sh" "${words[@]}")"
        # These have nothing to say about a quiet, healthy host.
        [[ $name == watch_* || $name == start_log ]] || expect "an answer of read/$name.sh" test -s "$CASE_DIR/answer"
    done
    expect_same "processes, addresses and firewall" "$before" "$(state_of_node1)"
    expect_same "what HAProxy's check leaves" '' "$(inside rabbit-node1 find /dev/shm -name 'haproxy*')"
    rm -r "$copy"
}

# Gives a host a shell of this machine, with its libraries, and with a profile that prints and sets a locale.
lend_shell() { # host shell
    local folder program
    folder=$(host_root "$1")/opt/$2
    program=$(command -v "$2") || skip "this machine has no $2"
    mkdir -p "$folder"
    ldd "$program" | grep -o '/[^ ]*' | xargs cp -L -t "$folder" "$program"
    cat > "$folder/login" << END
#!/bin/sh
printf 'end\nheld\nWelcome'
echo 'mesg: ttyname failed' >&2
LC_ALL=de_DE.UTF-8 /opt/$2/ld-*.so* --library-path /opt/$2 /opt/$2/$2 "\$@"
code=\$?
echo Goodbye
exit \$code
END
    chmod -R a+rx "$folder"
    inside "$1" usermod --shell "/opt/$2/login" "$OPERATOR"
}

# Writes what rmqtop knows from the hosts, without ages. Fails unless every source has answered and nothing
# is wrong, which a busy machine may not manage at once.
note_knowledge() { # file
    # A member that has just started lists its limits a few seconds late.
    api rabbit-node1 nodes | jq -e 'all(.fd_total > 0 and .disk_free_limit > 0)' > /dev/null || return
    rmqtop lint --format json
    shows '.unread == [] and (tostring | contains("no answer within") | not)' || return
    jq -c 'del(.observed_at)' "$out" > "$1"
    status_shows 'faults == [] and all(.sources[]; .error == null)' || return
    jq -c '[.nodes[].state], [.vips[] | .verdict, .holders, .expected], [.sources[].source]' "$out" >> "$1"
}

expect_knowledge_of_root() {
    eventually 120 "every source answers the operator" note_knowledge "$CASE_DIR/as-operator"
    expect_same "how their knowledge differs" '' "$(diff <(jq . "$CASE_DIR/as-root") <(jq . "$CASE_DIR/as-operator") | xargs -d '\n')"
}

case_a_script_that_is_late_beside_costly_ones_is_run_again() {
    only_watch
    local slow
    slow=$(host_root rabbit-node1)/usr/local/bin/nproc
    printf '#!/bin/sh\nrm /usr/local/bin/nproc\nsleep 6\nexec /usr/bin/nproc\n' > "$slow"
    chmod 755 "$slow"
    rmqtop lint --format json
    expect_not "the delay was never met" test -e "$slow"
    expect "nothing is skipped" shows '.unread == []'
}

case_scripts_arrive_under_fish_and_tcsh_with_a_noisy_profile() {
    local host
    eventually 30 "check ends with 0" check_ends_with 0
    eventually 120 "every source answers root" note_knowledge "$CASE_DIR/as-root"
    expect "root knows keepalived.conf" grep -q L15 "$CASE_DIR/as-root"
    for host in "${LAB_HOSTS[@]}"; do admit_operator "$host" "$OPERATOR ALL=(root) NOPASSWD: ALL"; done
    lend_shell rabbit-node1 fish
    lend_shell rabbit-node2 tcsh
    lend_shell rabbit-node3 bash
    as_that_operator
    expect_knowledge_of_root
    rmqtop run lb-server mq-node3 drain --execute --confirm mq-node3
    expect_code 0
    expect "drained on both load balancers" is_on_both mq-node3 DRAIN
    inside rabbit-node2 usermod --shell /usr/sbin/nologin "$OPERATOR"
    rmqtop status
    expect "a login that runs nothing is an error" says 'the login did not run the command'
    each dismiss_operator -- "${LAB_HOSTS[@]}"
}
