# shellcheck shell=bash disable=SC2016,SC2154
# Root takes no program and no file on another user's word. The marker programs only note who ran them.

on_node2() { inside rabbit-node2 sh -ec "$1"; } # script

marks() { on_node2 'ls /tmp/trust/marks' | xargs; }

# Builds a program that leaves a file named after its user, or with WAIT set only waits.
build_marker() {
    on_node2 'rm -rf /tmp/trust; mkdir -m 755 /tmp/trust; mkdir -m 1777 /tmp/trust/marks
        (umask 077; printf "listen canary\n    bind :1 # canary\n" > /tmp/trust/private)'
    cc -x c -o "$CASE_DIR/marker" - << 'END'
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>
int main(void) {
    char path[64];
    if (getenv("WAIT")) return sleep(300);
    sprintf(path, "/tmp/trust/marks/%d", geteuid());
    return !fopen(path, "w");
}
END
    cp "$CASE_DIR/marker" "/proc/$(host_init rabbit-node2)/root/tmp/trust/marker"
}

# Starts the marker from a folder of the user, under the names of all three programs.
start_markers() { # user
    on_node2 "mkdir -p /tmp/trust/$1/sbin; cd /tmp/trust/$1
        for name in haproxy keepalived beam.smp epmd sbin/rabbitmqctl; do cp ../marker \$name; done
        echo SYS_PREFIX=/tmp/trust > sbin/rabbitmq-defaults
        chown -R $1 .
        echo 'export WAIT=1 BINDIR=\$PWD ERL_LIBS=\$PWD/plugins
            ./haproxy -f /tmp/trust/private & ./keepalived -f /tmp/trust/private & ./beam.smp -s rabbit boot & wait' > ../start
        systemd-run --quiet --collect --unit=markers --uid=$1 --same-dir sh /tmp/trust/start"
    eventually 10 "the markers run" inside rabbit-node2 pgrep -u "$1" -f '^./beam.smp'
}

probe_node2() { inside rabbit-node2 sh -c 'for name; do sh /root/probe "$name"; done; :' - "$@" > "$CASE_DIR/answers" 2>&1; } # read...

copy_probe_to_node2() {
    rmqtop rights --probe rabbit-node2
    cp "$out" "$(host_root rabbit-node2)/root/probe"
}

init_from_node2() {
    RMQTOP_PASSWORD=$(< "$LAB_STATE/password") rmqtop init --yes --username "$LAB_USER" --cluster lab \
        --ssh-config "$LAB_STATE/ssh_config" --output "$CASE_DIR/$1.toml" "root@${LAB_ADDRESS[rabbit-node2]}"
}

case_root_runs_and_reads_nothing_that_another_user_chose() {
    local log reads=(config_check config_files machine keepalived_files keepalived_state)
    build_marker
    copy_probe_to_node2
    on_node2 'id visitor 2> /dev/null || useradd visitor; systemctl stop keepalived haproxy'

    start_markers visitor
    rmqtop --read-only lint
    init_from_node2 visitor
    probe_node2 "${reads[@]}"
    expect_same "who ran an ordinary user's program" '' "$(marks)"
    expect_not "that user's paths" grep /tmp/trust "$CASE_DIR/answers" "$CASE_DIR/visitor.toml"
    expect "the real HAProxy is checked" grep -qx 'checked haproxy 0' "$CASE_DIR/answers"
    expect "no keepalived is counted" grep -qx processes=0 "$CASE_DIR/answers"
    on_node2 'systemctl stop markers'

    start_markers haproxy
    probe_node2 "${reads[@]}"
    expect_same "who ran the program of HAProxy's account" "$(on_node2 'id -u haproxy')" "$(marks)"
    expect_not "a file that it cannot read" grep canary "$CASE_DIR/answers"
    on_node2 'systemctl stop markers; rm /tmp/trust/marks/*'

    start_markers rabbitmq
    init_from_node2 rabbitmq
    expect_same "who ran the program of the broker's account" "$(on_node2 'id -u rabbitmq')" "$(marks)"
    on_node2 'systemctl stop markers; rm /tmp/trust/marks/*'

    start_markers root
    on_node2 'chown visitor /tmp/trust'
    probe_node2 config_check
    expect "a program below a user's folder is refused" grep -q 'another user can change /tmp/trust/root' "$CASE_DIR/answers"
    on_node2 'chown root /tmp/trust; chmod u+s /tmp/trust/root/haproxy /tmp/trust/root/keepalived'
    probe_node2 config_check
    expect_same "who ran that one, or a setuid program" '' "$(marks)"
    on_node2 'systemctl stop markers; userdel visitor; systemctl start haproxy keepalived'

    on_node2 'mkdir -p /etc/rabbitmq/conf.d; ln -s /tmp/trust/private /var/log/rabbitmq/link.log'
    for log in /tmp/trust/private link.log; do
        on_node2 "cd /etc/rabbitmq/conf.d; echo 'log.file = $log' > zz.conf; chown rabbitmq zz.conf"
        probe_node2 logs
        expect "the log $log stays closed" grep -q "^closed .*$log" "$CASE_DIR/answers"
        expect_not "root's file" grep canary "$CASE_DIR/answers"
    done
    on_node2 'rm -r /etc/rabbitmq/conf.d/zz.conf /var/log/rabbitmq/link.log /tmp/trust /root/probe'
}

case_the_probe_prints_no_digest_of_a_password() {
    local file run runs digest place log=/var/log/rabbitmq/rabbit@rabbit-node2.log
    file=$(config_of rabbit-node2) runs=$(host_root rabbit-node2)/var/lib/rmqtop/runs
    copy_probe_to_node2
    cp "$file" "$CASE_DIR/haproxy.cfg"
    printf '# rmqtop: begin lab\n    stats auth a:123456\n# rmqtop: end lab\n' >> "$file"
    digest=$(sha256sum < "$file" | cut -c 1-64)
    mkdir -p "$runs"
    cp "$E2E_DIR/../fixtures/released/fe559819/journals/lb-deploy.jsonl" "$CASE_DIR/journal"
    run=$(jq -rs '.[0].event.run' "$CASE_DIR/journal")
    sed "s/[0-9a-f]\{64\}/$digest/g" "$CASE_DIR/journal" > "$runs/$run.jsonl"
    # The tool fails for a node that does not exist, and then describes its cookie.
    on_node2 'sed -i "/^    cluster_status)/s/rabbit@/absent@/" /root/probe'
    probe_node2 config_files journals cluster_status
    cp "$CASE_DIR/haproxy.cfg" "$file"
    place=$(on_node2 "echo 'cookie hash: canary' >> $log; echo \$(stat -c %i $log):\$((\$(grep -b 'hash: canary' $log | tail -n 1 | cut -d : -f 1) + 8))")
    on_node2 "echo $place | sh /root/probe logs" >> "$CASE_DIR/answers"
    sed -i "s|^ssh = \"root@${LAB_ADDRESS[rabbit-node2]}\"|&\nprobe = \"/root/probe\"|" "$(config_file)"
    on_node2 'chmod +x /root/probe'
    rmqtop runs --hosts
    on_node2 "rm /root/probe /var/lib/rmqtop/runs/$run.jsonl; systemctl reload haproxy"
    expect_not "a digest" grep -e "$digest" -e '^secret ' -e 'cookie hash.*==' -e ': canary' "$CASE_DIR/answers"
    expect_same "the reads that answered" 4 "$(grep -c -e '|    stats auth a:<password>' -e "^journal $run" -e '^ .*hash: removed' -e '^next ' "$CASE_DIR/answers")"
    expect_not "the checksum of that line" grep -F "$(jq -rs '.[0].crc32' "$CASE_DIR/journal")" "$CASE_DIR/answers"
    expect "the run is still listed" grep -q "$run.*lb-deploy" "$out"
}

script_on_node2() { inside rabbit-node2 env -C /root/scripts sh "$@" > "$CASE_DIR/answers" 2>&1; } # script argument...

is_refused_on_node2() { # reason script argument...
    local status=0
    script_on_node2 "${@:2}" || status=$?
    [[ $status == 70 ]] && grep -q -e "$1" "$CASE_DIR/answers"
}

# Runs a command that starts HAProxy, in a unit that is not made for it.
start_by_hand() { # user command
    on_node2 "systemctl stop by-hand 2> /dev/null || :; echo '$2' > /tmp/trust/start
        systemd-run --quiet --collect --unit=by-hand --uid=$1 --service-type=oneshot --remain-after-exit sh /tmp/trust/start"
}

newest_on_node2() { inside rabbit-node2 pgrep -nx haproxy; }
is_newer_on_node2() { [[ $(newest_on_node2) -gt $1 ]]; } # process

expect_reload_on_node2() { # what
    local before
    before=$(newest_on_node2)
    expect "a reload of $1" script_on_node2 change/reload_haproxy.sh haproxy
    eventually 10 "a new process of $1" is_newer_on_node2 "$before"
}

case_changes_give_a_services_account_no_rights_of_root() {
    local own=/tmp/trust/own empty
    empty=$(sha256sum < /dev/null | cut -c 1-64)
    build_marker
    cp -rT "$SCRIPTS" "$(host_root rabbit-node2)/root/scripts"
    on_node2 'systemctl stop keepalived haproxy; cd /tmp/trust
        printf "listen a\n    bind \"127.0.0.1:\$PORT\"\n" > plain.cfg
        { printf "global\n    uid 99\n    gid 99\n    chroot /var/lib/haproxy\n"; cat plain.cfg; } > root.cfg; chmod 600 root.cfg'
    start_by_hand root 'PORT=81 OTHER=canary haproxy -D -f /tmp/trust/root.cfg -p /tmp/trust/pid'
    expect_reload_on_node2 "one that gave up root"
    expect_not "a variable that its file does not use" inside rabbit-node2 grep -q canary "/proc/$(newest_on_node2)/environ"
    on_node2 'chown 99 /tmp/trust/pid'
    expect "a pid file that is not root's" is_refused_on_node2 'option -p' change/reload_haproxy.sh haproxy
    start_by_hand root 'PORT=81 /usr/sbin/haproxy -W -D -f /tmp/trust/root.cfg'
    expect_reload_on_node2 "a master"
    start_by_hand haproxy 'PORT=8181 /usr/sbin/haproxy -D -f /tmp/trust/plain.cfg'
    expect_reload_on_node2 "one that its account started"
    expect_not "root runs it" inside rabbit-node2 pgrep -x -u root haproxy
    on_node2 'systemctl stop by-hand; systemctl start haproxy keepalived'

    on_node2 "mkdir -p $own/sbin $own/data/node /tmp/trust/roots; cd $own; echo kept > data/node/file; ln -s ../roots linked
        for name in sh id env runuser cat epmd rabbitmqctl; do cp ../marker sbin/\$name; done
        for name in a.rmqtop~ a.old a.old.sum .erlang.cookie; do ln -s ../private \$name; done; chown -hR daemon ."
    expect "an edit" script_on_node2 change/edit_file.sh $own/a "$empty" 1 '' line $own/a.old broker
    expect_same "the file, and the one behind the links" 'line listen canary' "$(on_node2 "head -qn 1 $own/a /tmp/trust/private" | xargs)"
    expect "its undoing" script_on_node2 change/restore_file.sh $own/a $own/a.old
    expect "an edit behind a link" is_refused_on_node2 leads change/edit_file.sh $own/linked/a "$empty" 1 '' line $own/linked/b broker

    set -- lib/installation.sh $own '' daemon $own '' ''
    expect "epmd" script_on_node2 "$@" epmd -names
    expect "rabbitmqctl" script_on_node2 "$@" rabbitmqctl status
    script_on_node2 "$@" sh read/cookie.sh '' '' salt || true
    expect_not "root's file as a cookie" grep digest "$CASE_DIR/answers"
    expect "root's folder as data" is_refused_on_node2 belong "$@" sh change/set_aside.sh /tmp/trust/roots /tmp/trust/aside none
    expect "a copy of the data" script_on_node2 "$@" sh change/copy_data.sh $own/data $own/copy none
    expect_same "the copy" 'daemon kept' "$(on_node2 "stat -c %U $own/copy; cat $own/copy/node/file" | xargs)"
    script_on_node2 lib/installation.sh $own '' root /root '' '' rabbitmqctl status || true
    expect_same "who ran the account's programs" "$(on_node2 'id -u daemon')" "$(marks)"
    on_node2 "chown -hR root $own"
    expect "a broker of root" script_on_node2 lib/installation.sh $own /usr/lib/erlang/bin root /root '' '' rabbitmqctl status
    on_node2 'rm -r /tmp/trust /root/scripts'
}
