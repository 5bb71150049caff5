# shellcheck shell=bash disable=SC2154
# What `[clusters.….blueprint]` asks for is in the files that runbooks write, with its passwords, which are
# nowhere else.

file_of() { # host program
    case $2 in
        haproxy) printf '%s' "$(host_root "$1")/etc/haproxy/haproxy.cfg" ;;
        keepalived) printf '%s' "$(host_root "$1")/etc/keepalived/keepalived.conf" ;;
    esac
}

# Nobody has written a proxy or a VRRP instance yet, and no host has the VIP.
without_what_runbooks_write() {
    local host program
    for host in "${LAB_BALANCERS[@]}"; do
        inside "$host" systemctl stop keepalived
        for program in haproxy keepalived; do cp -p "$(file_of "$host" "$program")" "$CASE_DIR/$program-$host"; done
        sed -i '/^listen/,$d' "$(file_of "$host" haproxy)"
        sed -i '/^vrrp_script/,$d' "$(file_of "$host" keepalived)"
        cp "$CASE_DIR/mq.pem" "$CASE_DIR/mq.pem.key" "$(host_root "$host")/etc/haproxy/"
    done
}

with_a_blueprint() {
    openssl req -x509 -newkey rsa:2048 -nodes -keyout "$CASE_DIR/mq.pem.key" -out "$CASE_DIR/mq.pem" -days 2 \
        -subj /CN=mq.example.org 2> /dev/null
    # HAProxy gives most of these a meaning of their own.
    printf '%s\n' "it's # \"$(openssl rand -hex 8)\" \$x" > "$CASE_DIR/page"
    openssl rand -hex 4 > "$CASE_DIR/vrrp"
    chmod 600 "$CASE_DIR/page" "$CASE_DIR/vrrp"
    config_file > /dev/null
    sed -i 's|stats = "[^"]*", ||; /^amqp_port/d' "$CASE_DIR/config.toml"
    cat >> "$CASE_DIR/config.toml" << END

[clusters.lab.blueprint]
vrrp_password_file = "$CASE_DIR/vrrp"
broker_port = 5672
stats_port = 8200
stats_username = "mon"
stats_password_file = "$CASE_DIR/page"
tls = { cert = "/etc/haproxy/mq.pem", key = "/etc/haproxy/mq.pem.key" }
END
}

page_answers() { # host
    as_operator curl -s -o /dev/null -w '%{http_code}' "http://$1:8200/stats"
}

# Only the host can tell that a password in a file is another one. Keepalived runs on both hosts, which
# would both take the VIP while one of them has the new one.
with_new_passwords() {
    printf 'new %s\n' "$(openssl rand -hex 8)" > "$CASE_DIR/page"
    openssl rand -hex 4 > "$CASE_DIR/vrrp"
    rmqtop run lb-deploy --execute --confirm lab
    expect_code 0
    sends_nothing rmqtop run lb-deploy --execute --confirm lab
    rmqtop plan vip-deploy
    expect "why the adverts keep their password" says 'the VRRP password changes'
    grep -o '[0-9a-f]\{16\}' "$CASE_DIR/page" >> "$CASE_DIR/secrets"
    cat "$CASE_DIR/vrrp" >> "$CASE_DIR/secrets"
    rmqtop status --format json
}

# HAProxy refuses a file that names a certificate which is not there.
without_the_certificate() {
    local before pem
    pem=$(host_root rabbit-node1)/etc/haproxy/mq.pem
    before=$(cat "$(file_of rabbit-node1 haproxy)"; workers_of_haproxy rabbit-node1)
    rm "$pem"
    rmqtop run lb-deploy rabbit-node1 --execute --confirm lab
    expect_code 1
    expect "the fault in HAProxy's words" says mq.pem
    expect_same "the file and the processes" "$before" \
        "$(cat "$(file_of rabbit-node1 haproxy)"; workers_of_haproxy rabbit-node1)"
    cp "$CASE_DIR/mq.pem" "$pem"
}

case_the_files_have_what_the_configuration_asks_for() {
    local host program order
    with_a_blueprint
    without_what_runbooks_write
    without_the_certificate
    for order in lb-deploy vip-deploy; do
        rmqtop plan "$order" --format sh
        expect_code 0
        expect "the place of the password" says '<password>'
        rmqtop run "$order" --execute --confirm lab
        expect_code 0
    done
    for host in "${LAB_BALANCERS[@]}"; do
        expect "that HAProxy accepts its file" inside "$host" haproxy -c -f /etc/haproxy/haproxy.cfg
        expect_same "a page for nobody else" 401 "$(page_answers "$host")"
        expect "the password of the adverts" grep -qF "auth_pass $(< "$CASE_DIR/vrrp")" "$(file_of "$host" keepalived)"
        expect_same "who may read it" 640 "$(stat -c %a "$(file_of "$host" haproxy)")"
    done
    expect "a certificate for clients" \
        as_operator sh -c "openssl s_client -connect $LAB_VIP:5671 < /dev/null 2> /dev/null | grep -q mq.example.org"
    rmqtop status --format json
    expect "the pages answer with their password" shows \
        '[.sources[] | select(.source == "haproxy") | .error] | length == 2 and all(. == null)'
    for order in lb-deploy vip-deploy; do sends_nothing rmqtop run "$order" --execute --confirm lab; done
    # The quoted password has other bytes in the file, and its random part is in both.
    grep -o '[0-9a-f]\{16\}' "$CASE_DIR/page" > "$CASE_DIR/secrets"
    cat "$CASE_DIR/vrrp" >> "$CASE_DIR/secrets"
    with_new_passwords
    expect "the pages answer with their new password" shows \
        '[.sources[] | select(.source == "haproxy") | .error] | length == 2 and all(. == null)'
    expect_not "a password in the journal" grep -rqaF -f "$CASE_DIR/secrets" "$CASE_DIR/state"

    for host in "${LAB_BALANCERS[@]}"; do
        for program in haproxy keepalived; do
            cp -p "$CASE_DIR/$program-$host" "$(file_of "$host" "$program")"
            inside "$host" systemctl restart "$program"
        done
        rm -f "$(host_root "$host")"/etc/haproxy/{mq.pem,mq.pem.key} "$(host_root "$host")"/etc/{haproxy,keepalived}/*.bak-*
    done
    rm "$CASE_DIR/config.toml"
    eventually 30 "check ends with 0" check_ends_with 0
}
