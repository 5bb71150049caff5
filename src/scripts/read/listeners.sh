# Reports where clients are sent: the names that the broker advertises, and the ports of HAProxy. It connects to nothing.
#
# Arguments:  NODE BROKER_UNIT SALT HAPROXY_UNIT
# Output:     `unresolved KEY NAME` for an advertised name; `proxied` if the broker expects the PROXY protocol;
#             `address ADDRESS` for each of this host; `front ADDRESS:PORT tls|plain SERVER:PORT`; `end` proves that it is
#             complete
# Exit codes: 0

. lib/broker_env.sh
. lib/unit.sh
. lib/haproxy_sections.sh

for key in stream.advertised_host stream.advertised_tls_host; do
    name=$(configured "$key" | sed 's/[[:space:]#].*//' | tr -d "\"'")
    # A variable, or an IPv6 address.
    case $name in '' | -* | *[!A-Za-z0-9._-]*) continue ;; esac
    timeout 2 getent ahosts "$name" > /dev/null 2>&1
    case $? in 2 | 124) echo "unresolved $key $name" ;; esac
done
if printf '%s\n' "$main_conf" | grep -q '^[^#]*proxy_protocol *= *true'; then echo proxied; fi
# Prints `most N` for a limit of connections, and `filters ADDRESS` if the firewall drops or diverts packets for it.
{ configured connection_max; configured max_connections; } | sed -n 's/^\([0-9][0-9]*\).*/most \1/p'
{ nft -t list ruleset; iptables -S; ip6tables -S; } 2> /dev/null | grep -iE ' (drop|reject|dnat|redirect)( |$)' |
    grep -oE '(daddr|-d) [0-9a-f.:]+' | sed 's/^[^ ]*/filters/' | sort -u | head -n 200

# The ports of a container may be others on its host.
if [ -z "${box_haproxy:-}" ] && grep -qsx haproxy /proc/[0-9]*/comm; then
    ip -o addr show 2> /dev/null | awk '{ sub(/\/.*/, "", $4); print "address", $4 }'
    find_start haproxy "$4"
    printf '%s\n' "${files:-/etc/haproxy/haproxy.cfg}" | while IFS= read -r one; do
        if open_file "$one" "$choosers"; then cat "$opened"; echo; fi
    done | awk -v sections="$sections" '
        { sub(/#.*/, ""); gsub(/["\047\r]/, "") }
        $1 ~ sections { proxy = $2 }
        $1 == "disabled" { is_off[proxy] = 1 }
        $1 == "default_backend" { backend[proxy] = $2 }
        $1 == "server" && $3 ~ /:[0-9]+$/ { server[proxy] = $3 }
        $1 == "bind" && !/accept-proxy/ {
            for (count = split($2, places, ","); count; count--)
                if (places[count] ~ /:[0-9]+$/) binds[places[count] (/ ssl( |$)/ ? " tls" : " plain")] = proxy
        }
        END {
            for (bind in binds) {
                proxy = binds[bind]
                to = proxy in backend ? backend[proxy] : proxy
                if (to in server && !(proxy in is_off)) print "front", bind, server[to]
            }
        }'
fi
echo end
