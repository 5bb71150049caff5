# Reports what decides how the host's programs start: the kernel, SELinux, the cookie's owner, and the
# broker's files. Of rabbitmq.conf only the values that a lint or an upgrade judges leave the host, of Erlang
# terms only the names of such settings.
#
# Arguments:  NODE BROKER_UNIT
# Output:     `NAME VALUE` for each fact; `file PATH` and its lines, each after `|`; `end` proves that it is
#             complete
# Exit codes: 0; 69 if the broker's container is stopped; 77 if a file cannot be read

. lib/broker_files.sh
. lib/property.sh
. lib/cookie_file.sh

say() { if [ -r "$2" ]; then echo "$1 $(head -n 1 "$2")"; fi; }
if [ -s /var/lib/rmqtop/monitor.password ]; then echo 'monitor 1'; fi
say nonlocal4 /proc/sys/net/ipv4/ip_nonlocal_bind
say nonlocal6 /proc/sys/net/ipv6/ip_nonlocal_bind
say enforcing /sys/fs/selinux/enforce
say connects /sys/fs/selinux/booleans/haproxy_connect_any
if [ -r /etc/selinux/config ]; then sed -n 's/^SELINUX=/selinux /p' /etc/selinux/config; fi
if [ -f "$cookie" ] && ! sets_cookie; then
    echo "cookie $(stat -L -c '%U %a' "$cookie") $(property "$service" User)"
fi
show() {
    if [ ! -f "$1" ]; then return; fi
    open_broker_file "$1" || exit 77
    echo "file ${1#"$box_root"}"
    awk -v undecodable=" $(LC_ALL=C.UTF-8 grep -naxv '.*' "$opened" | cut -d : -f 1 | tr '\n' ' ')" "$2" "$opened"
}
# The environment overrides the files for AMQP, and they override it for Erlang.
set_in_files() {
    for file in "$box_root$new" "$box_root$others"/*.conf; do ! open_broker_file "$file" || cat "$opened"; done |
        sed -n "s/^[[:space:]]*$1[[:space:]]*=[[:space:]]*\([^#[:space:]]*\).*/\1/p" | tail -n 1 | sed 's/.*://' | grep .
}
# The files of a container that is stopped cannot be seen.
if [ -n "$box_root" ] && [ ! -d "$box_root/etc" ]; then exit 69; fi
port=$(set_to NODE_PORT | grep -x '[1-9][0-9]*')
echo "amqp ${port:-$(set_in_files 'listeners\.tcp\.[^=[:space:]]*')}"
erlang=$(set_in_files 'distribution\.listener\.port_range\.min' || set_to DIST_PORT)
echo "erlang ${erlang:-${port:+$((port + 20000))}}"
for file in "$box_root$new" "$box_root$others"/*.conf; do
    show "$file" '
    {
        sub(/\r$/, "")
        accepted = match($0, /# rmqtop: accept .*/) ? substr($0, RSTART) : ""
        is_cut = /^[^#=]*(pass|secret)[^#=]*=[ \t]*[^#\047 \t]([^#]*[^# \t])?#[^ \t]/
        sub(/#.*/, "")
        gsub(/^[ \t]+|[ \t]+$/, "")
        at = index($0, "=")
        key = at ? substr($0, 1, at - 1) : ""
        sub(/[ \t]+$/, "", key)
        if (NR == 1) sub(/^\357\273\277/, "", key)
        if (index(undecodable, " " NR " ")) shown = "�"
        else if ($0 == "" || $0 == "\357\273\277") shown = ""
        else if (!at) shown = $1 == "include" ? "include …" : "…"
        else if (key !~ /^[a-z][a-z0-9_-]*(\.[^ \t]*)?$/) shown = "…"
        else if (substr($0, at + 1) ~ /^[ \t]*$/) shown = key " ="
        else if (key ~ /^(listeners|loopback_users|disk_free_limit|vm_memory_high_watermark|auth_backends)(\.|$)/ ||
            key ~ /^(cluster_name|cluster_partition_handling|consumer_timeout|default_queue_type|default_user)$/ ||
            key ~ /^(classic_queue\.default_version|cluster_formation\.node_type|frame_max)$/ ||
            key ~ /^(mqtt\.max_packet_size_authenticated|raft\.segment_max_entries)$/ ||
            key ~ /^(channel_max|heartbeat|max_message_size|net_ticktime|proxy_protocol|queue_master_locator)$/)
            shown = $0
        else shown = key (is_cut ? " = …#…" : " = …")
        print "|" shown (shown != "" && accepted != "" ? " " : "") accepted
    }'
done
for file in "$box_root$old" "$box_root$advanced"; do
    show "$file" '
    BEGIN { known = "auth_backends|cluster_partition_handling|consumer_timeout|default_queue_type|default_user" \
        "|disk_free_limit|heartbeat|loopback_users|max_message_size|net_ticktime|proxy_protocol" \
        "|queue_master_locator|ssl_listeners|tcp_listeners|vm_memory_high_watermark" }
    {
        gsub(/"[^"]*"/, "\"")
        sub(/%.*/, "")
        if (/[^ \t\r]/) lacks_dot = /\][ \t\r]*$/
        shown = NR == 1 ? "[" : ""
        for (rest = $0; match(rest, /[][{}]/); ) {
            sign = substr(rest, RSTART, 1)
            rest = substr(rest, RSTART + 1)
            depth += sign == "[" || sign == "{" ? 1 : -1
            if (depth == 4 && sign == "{" && rest ~ /^[ \t]*(rabbit|rabbitmq_[a-z0-9_]*|kernel|mnesia|osiris|ra)[ \t]*,/) shown = shown " nested"
        }
        while (match($0, known)) {
            shown = shown " " substr($0, RSTART, RLENGTH)
            $0 = substr($0, RSTART + RLENGTH)
        }
        print "|" shown
    }
    END { if (lacks_dot) print "|]" }'
done
echo end
