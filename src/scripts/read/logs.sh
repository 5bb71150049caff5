# Prints what the broker, HAProxy and keepalived have logged since the last call. Without a position, or if
# more is new than is read at once, it prints the last lines of each. `container_logs` comes from
# lib/container.sh, on hosts with containers.
#
# Arguments:  NODE BROKER_UNIT SALT HAPROXY_UNIT KEEPALIVED_UNIT POSITION
# Output:     each line after a word that says what it is; last `next POSITION`: file and length of both logs,
#             the journal's cursor, and the time
# Exit codes: 0

. lib/broker_log.sh
. lib/property.sh

most=262144
IFS=, read -r broker proxy cursor since << END
$6
END
closed() {
    group=$(stat -L -c %G "$1" 2> /dev/null || stat -L -c %G "${1%/*}" 2> /dev/null)
    echo "closed $1 ${group:-root}"
}
# Whole lines that came to the file $2 since the place $3, each after `file $1`.
added() {
    place=$3
    if { [ -d "${2%/*}" ] && [ ! -x "${2%/*}" ]; } || { [ -e "$2" ] && [ ! -r "$2" ]; }; then
        closed "$2"
        return
    fi
    if [ ! -f "$2" ]; then return; fi
    if [ "$1" = broker ] && [ -z "$writer" ]; then open_broker_file "$2"; else open_file "$2" "$writer"; fi || { closed "$2"; return; }
    set -- "$1" "$opened" "$3"
    inode=$(stat -L -c %i "$2")
    size=$(stat -L -c %s "$2")
    from=0
    if [ "${3%:*}" = "$inode" ] && [ "${3#*:}" -le "$size" ]; then from=$((${3#*:})); fi
    [ "$from" -ge 0 ] || from=0
    cut='cat'
    if [ -z "$3" ] || [ $((size - from)) -gt $most ]; then
        if [ -n "$3" ]; then echo "gap $1"; fi
        cut='tail -n 200'
        if [ "$size" -gt $most ]; then from=$((size - most)); fi
    fi
    # The rest of a line would get past `quiet`.
    [ "$from" = 0 ] || from=$((from - 1 + $(tail -c "+$from" "$2" | head -n 1 | wc -c)))
    part() { tail -c +$((from + 1)) "$1" | head -c $((size - from)); }
    if [ "$size" -gt "$from" ]; then
        whole=$(part "$2" | wc -l)
        part "$2" | head -n "$whole" | quiet | $cut | sed "s/^/file $1 /"
        from=$((from + $(part "$2" | head -n "$whole" | wc -c)))
    fi
    place=$inode:$from
}
# What monitors such as this one cause is left out: a line for each of their questions.
# So is the hash of the Erlang cookie, from which the cookie can be guessed.
quiet() { grep -v -e '/<STATS> ' -e 'cookie hash' -e "> User '.*' authenticated successfully$"; }
# What a unit passes on from the container that it starts, the engine has too.
twice='^$'
if command -v container_logs > /dev/null; then twice='"SYSLOG_IDENTIFIER":"\(docker\|podman\)"'; fi
# Others give the same names to syslog: Neutron's programs, those in containers, and a second service.
ours=" ${2%.service}.service ${4%.service}.service ${5%.service}.service "
own() {
    awk -v ours="$ours" '
        { unit = $0; if (!sub(/.*"_SYSTEMD_UNIT" *: *"/, "", unit)) unit = ""; sub(/".*/, "", unit) }
        index(ours, " " unit " ") || tolower(unit) !~ /neutron|keepalived|haproxy|^(docker|libpod|cri)[a-z-]*-.*\.scope$/'
}
entries() { journalctl --quiet --no-pager --output=json $fields "$@" 2> /dev/null | grep -v -e "$twice" | own | quiet; }
# The matches for the entries of the unit $1. While that is not active, the program may have been started by
# hand, and is known by the names that it gives to syslog.
matches() {
    printf '%s' "_SYSTEMD_UNIT=${1%.service}.service + UNIT=${1%.service}.service"
    if command -v is_box > /dev/null && is_box "$1"; then return 0; fi
    [ $# -gt 1 ] && [ "$(property "$1" ActiveState)" != active ] || return 0
    shift
    printf ' + SYSLOG_IDENTIFIER=%s' "$@"
}
of_broker=$(matches "$2")
of_haproxy=$(matches "$4" haproxy)
of_keepalived=$(matches "$5" Keepalived Keepalived_vrrp Keepalived_healthcheckers)
date '+clock %s %z'
writer=
if [ -n "$1" ] && [ -n "$log" ]; then
    # A container without the file logs to its console. What is in a closed folder, `added` reports.
    if [ ! -e "$log" ] && [ "${in_broker:--}" = - ]; then
        if found=$(open_log "$1" "$2"); then
            writer=${found%% *} log=${found#* }
        elif [ ! -d "${log%/*}" ] || [ -x "${log%/*}" ]; then
            echo "absent $log"
        fi
    fi
    added broker "$log" "$broker"
    broker=$place writer=
fi
for file in /var/log/haproxy.log /var/log/haproxy/haproxy.log /var/log/keepalived.log; do
    if [ ! -f "$file" ]; then continue; fi
    # shellcheck disable=SC2046 # a list of words
    last=$(journalctl --quiet --no-pager --output=short-unix --lines=1 $(echo "$of_haproxy" | sed 's/[^ +][^ ]*/& _TRANSPORT=syslog/g') 2> /dev/null | cut -d . -f 1)
    if [ "$(stat -L -c %Y "$file")" -gt $((${last:-0} + 60)) ]; then
        added haproxy "$file" "$proxy"
        proxy=$place
        break
    fi
done
for file in /var/log/journal/*/system.journal /run/log/journal/*/system.journal; do
    if [ -e "$file" ] && [ ! -r "$file" ]; then closed "$file"; fi
done
echo "units broker=$2 haproxy=$4 keepalived=$5"
fields=
if journalctl --help 2> /dev/null | grep -q output-fields; then
    fields=--output-fields=MESSAGE,PRIORITY,SYSLOG_IDENTIFIER,_TRANSPORT,_SYSTEMD_UNIT,UNIT
fi
now=$(journalctl --quiet --no-pager --output=cat --lines=1 --show-cursor 2> /dev/null | sed -n 's/^-- cursor: //p')
echo "until $now"
if [ -n "$cursor" ] && [ "$now" != "$cursor" ]; then
    # shellcheck disable=SC2086 # a list of words
    new=$(entries --after-cursor="$cursor" $of_broker + $of_haproxy + $of_keepalived | head -n 2001)
    if [ "$(printf '%s\n' "$new" | wc -l)" -gt 2000 ]; then
        cursor=
        printf 'gap %s\n' broker haproxy keepalived
    else
        printf '%s\n' "$new" | sed 's/^/entry /'
    fi
fi
if [ -z "$cursor" ]; then
    # shellcheck disable=SC2086 # a list of words
    for of in "$of_broker" "$of_haproxy" "$of_keepalived"; do entries --lines=5000 $of | tail -n 200 | sed 's/^/entry /'; done
fi
until=$(date +%s)
if command -v container_logs > /dev/null; then container_logs "$since" "$until" "${4%.service}" "${5%.service}" "$log" | quiet; fi
echo "next $broker,$proxy,$now,$until"
