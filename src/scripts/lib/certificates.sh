# Finds the TLS listeners of the broker and of HAProxy, and the certificates in their files.
#
# `each_listener COMMAND` prints `listener PROGRAM PROTOCOL PORT`, `file PATH`, `holds FROM UNTIL FINGERPRINT`,
# and `changed SECONDS_AGO` if the file is newer than the program's process. Then it calls COMMAND with `$of`, `$address`,
# `$port`, `$certificate` and `$private` set. `$beam` is the broker's folder in /proc, if it runs.
#
# Arguments:  those of the script: NODE BROKER_UNIT SALT HAPROXY_UNIT
# Output:     none
# Exit codes: does not exit

. lib/broker_env.sh
. lib/unit.sh

node=$1 proxy=${box_haproxy:-${4:-}}
named() { grep -lsx "$1" /proc/[0-9]*/comm | sed 's|/comm$||'; }
find_beam() {
    for one in $(if [ -n "${box_broker:-}" ]; then processes_in "$box_broker" beam.smp; else named beam.smp; fi); do
        tr '\0' ' ' < "$one/cmdline" | grep -q -e '-s rabbit boot' || continue
        [ -n "${box_broker:-}" ] || stands_for "$one" beam.smp "$service" || continue
        name=$(tr '\0' '\n' < "$one/environ" | sed -n 's/^RABBITMQ_NODENAME=//p')
        if [ -z "$name" ] || [ "${name%@*}" = "${node%@*}" ]; then echo "$one"; return; fi
    done
} 2> /dev/null
beam=${node:+$(find_beam)}
# The dates and the fingerprint of the first certificate on standard input, after the word $1.
describe() {
    openssl x509 -noout -dates -fingerprint -sha256 2> /dev/null | cut -d = -f 2 | {
        read -r from && read -r until && read -r print &&
            echo "$1 $(date -d "$from" +%s) $(date -d "$until" +%s) $print"
    }
}
open_own() { if [ "$of" = broker ]; then open_broker_file "$box_root$1"; else open_file "$root$1" "$choosers"; fi; }
# shellcheck disable=SC2034 # for the command
listener() {
    of=$1 address=${3%:*} port=${3##*:} certificate=$4 private=${5:-$4}
    case $port in '' | *[!0-9]*) return ;; "$3") address= ;; esac
    echo "listener $of $2 $port"
    [ -z "$certificate" ] || printf 'file %s\n' "$certificate"
    if open_own "$certificate"; then
        describe holds < "$opened"
        # A link may have been pointed at an older file.
        stat -c %Z "$real" "$under$certificate" 2> /dev/null |
            sort -rn | awk -v now="$(date +%s)" -v age="${age:-0}" '$1 > now - age + 1 { print "changed", now - $1; exit }'
    fi
    "$command"
}
setting() { configured "$1" | sed 's/[[:space:]]*#.*//; s/[[:space:]]*$//' | tr -d "\"'"; }
term() { printf '%s\n' "$terms" | grep -o "{ *$1 *, *[^}]*}" | head -n 1 | sed 's/[^,]*, *//; s/ *}//' | tr -d '"[]{ '; }
broker_listeners() {
    terms=$(text_of "$box_root$etc/advanced.config" "$box_root$etc/rabbitmq.config" | sed 's/%.*//' | tr '\n' ' ')
    case $main_conf$terms in *ssl*) ;; *) return ;; esac
    under=$box_root age=$(ps -o etimes= -p "${beam##*/}" 2> /dev/null)
    shared=$(setting 'ssl_options\.certfile' | grep . || term certfile)
    key_file=$(setting 'ssl_options\.keyfile' | grep . || term keyfile)
    {
        printf '%s\n' "$main_conf" |
            sed -n 's/^[[:space:]]*\(\([a-z]*\)\.\)\{0,1\}listeners\.ssl\.[^=]*=[[:space:]]*\([^#[:space:]]*\).*/\3 \2/p'
        term ssl_listeners | tr , :
    } | while read -r at protocol; do listener broker "${protocol:-amqp}" "$at" "$shared" "$key_file"; done
    listener broker management "$(setting 'management\.ssl\.ip'):$(setting 'management\.ssl\.port')" \
        "$(setting 'management\.ssl\.certfile')" "$(setting 'management\.ssl\.keyfile')"
}
haproxy_listeners() {
    all=$(named haproxy | grep .) || return 0
    # Asking systemd for the files takes longer than all the rest.
    if [ -z "${box_haproxy:-}" ] && grep -qs /etc/haproxy/ "$(echo "$all" | head -n 1)/cmdline"; then
        grep -Rqs -D skip '^[^#]*bind.* crt' /etc/haproxy || return 0
    fi
    root=${box_haproxy:+$(root_of "$box_haproxy")}
    under=$root age=$(echo "$all" | sed 's|.*/||' | xargs ps -o etimes= -p 2> /dev/null | sort -n | head -n 1)
    find_start haproxy "$proxy"
    printf '%s\n' "${files:-/etc/haproxy/haproxy.cfg}" | while IFS= read -r one; do
        if open_file "$root$one" "$choosers"; then cat "$opened"; echo; fi
    done | awk '
        { sub(/#.*/, ""); gsub(/["\047\r]/, "") }
        $1 == "crt-base" { base = $2 "/" }
        $1 == "bind" && / crt(-list)? / {
            file = ""
            for (at = NF - 1; at > 2; at--) if ($at == "crt") file = $(at + 1)
            count = split($2, places, ",")
            for (at = 1; at <= count; at++) print places[at], (file ~ /^(\/|$)/ ? "" : base) file
        }' | head -n 16 | while read -r at file; do
        listener haproxy amqp "${at#*@}" "$file" "$(if [ -f "$root$file.key" ]; then echo "$file.key"; fi)"
    done
}
each_listener() {
    command=$1
    [ -z "$beam" ] || broker_listeners
    haproxy_listeners
}
