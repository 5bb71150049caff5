# Searches the logs of a span of time, at low priority: those of the broker, HAProxy and keepalived, with their rotated
# copies, and what systemd, the kernel and sudo say about them. The mode `events` selects what `history` needs. The modes
# `entries` and `faults` print the newest lines for `logs`. NOW is the caller's clock, or 0 for times by this host's.
#
# Arguments:  NODE BROKER_UNIT SALT HAPROXY_UNIT KEEPALIVED_UNIT MODE,SINCE,UNTIL,NOW,WORD:WORD...
# Output:     `clock SECONDS ZONE`; the lines of lib/log_range.sh; for events those of lib/select_events.sh, `zone NAME`,
#             `boot FIRST LAST`, `booted SECONDS`, `address ADDRESS`, `server PROXY/NAME ADDRESS` and `request LINE`; for
#             entries those of read/logs.sh, and `cut SECONDS` if older ones are left out; last `next SECONDS`
# Exit codes: 0; 64 for another query

. lib/select_events.sh
. lib/unit.sh
. lib/without_secrets.sh
. lib/haproxy_sections.sh

IFS=, read -r wanted since until now words << END
$6
END
for number in "$since" "$until" "$now"; do
    case $number in '' | 0?* | *[!0-9]*) echo "expected MODE,SINCE,UNTIL,NOW" >&2; exit 64 ;; esac
done
words=$(printf %s "$words" | tr -cd a-z0-9: | tr : '|')
read -r clock zone year << END
$(date '+%s %z %Y')
END
echo "clock $clock $zone"
[ "$now" = 0 ] || since=$((since + clock - now)) until=$((until + clock - now))
deadline=$((clock + 120)) page=20000 writer=
node=$1 broker=${2%.service}.service haproxy=${4%.service}.service keepalived=${5%.service}.service
routine='info\] <[0-9.]*> \([aA]ccept\|closing\|[cC]onnection \|User \)'
of_haproxy='Server [^ ]* \((.*) is \|is \|was \|enters\|remains\)\|no server available\|ALERT\|[0-9] [cs]D [0-9]'
of_keepalived='Entering\|VRRP_Script\|Netlink reports\|: Stopp\|: Starting Keep\|nvalid\|mismatch\|timer expired'
of_kernel='Killed process\|segfault at\|Link is \|I/O error\|read-only\|table full\|soft lockup\|blocked for more than'
of_system='System is \(reboot\|power\|halt\)\|Reached target.*\(Shutdown\|Reboot\|Power\)\|clock was stepped\|COMMAND='
read -r own _ < /proc/self/stat
{ renice -n 10 -p "$own"; ionice -c 2 -n 7 -p "$own"; } > /dev/null 2>&1
exec 3>&1

journal() { in_time env TZ=UTC journalctl --quiet --no-pager --all --since="@$since" --until="@$((until + 1))" "$@" 2> /dev/null; }
journal_time() { env journalctl --quiet --no-pager --output=short-iso "$@" 2> /dev/null | head -n 1 | first_time; }
# shellcheck disable=SC2154 # find_engine sets it
container() {
    [ "$1" != - ] && find_engine "$1" 2> /dev/null || return 0
    in_time "$engine" logs --since "$since" --until $((until < clock ? until + 1 : clock)) ${2:+"$2"} "$1" 2>&1
}
plain() { sed "s/$(printf '\033')\[[0-9;]*m//g"; }
# Holds its input back until that ends, so that no line on descriptor 3 gets into the middle of one.
at_once() { tail -n 1000000; }
broker_lines() {
    [ -n "$node" ] || return 0
    if [ -n "$log" ] && [ ! -e "$log" ] && [ "${in_broker:--}" = - ] && found=$(open_log "$node" "$service"); then
        writer=${found%% *} log=${found#* }
    fi
    if [ "${in_broker:--}" != - ] && [ ! -f "$log" ]; then
        find_engine "$in_broker" 2> /dev/null && "$engine" logs --timestamps "$in_broker" 2>&1 | first_time | sed 's/^/reach broker /' >&3
        container "$in_broker" | plain | grep -a "$@"
        return
    fi
    [ -z "$log" ] || scan_log broker "$log" "$@"
    # Debian's unit appends the console to a file.
    [ -f "$log" ] || scan_log broker "$logs/rabbitmq-server.log" '' | plain | grep -a "$@"
    printed=$(journal_time --lines=1 "_SYSTEMD_UNIT=$broker")
    [ -n "$printed" ] || return 0
    if [ -f "$log" ] && [ $(($(stat -L -c %Y "$log") + 60)) -ge "$printed" ]; then
        # Only the runtime's own last words are not in the file.
        [ "$(configured 'log\.console')$(configured 'log\.journald')" = '' ] || return 0
    else
        echo "reach broker $(journal_time)" >&3
    fi
    journal --output=short-iso "_SYSTEMD_UNIT=$broker" | plain | sed 's/^[^]]*\]: \([0-9]\{4\}-\|{\)/\1/' | grep -a "$@"
}
journal_events() (
    program=$1 pattern=$2 zone=+0000
    shift 2
    journal --output=short-precise "$@" | grep -a "$pattern" | syslog_events "$program" | at_once
)
# Both programs may log to a file, also where there is a journal.
front_files() {
    for file in /var/log/haproxy.log /var/log/haproxy/haproxy.log /var/log/keepalived.log; do
        [ ! -e "$file" ] || scan_log front "$file" "$@"
    done
}
# Without a journal that reaches back far enough, syslog's files stand in.
system_files() {
    [ "${journal_start:-$clock}" -gt "$since" ] || return 0
    for file in /var/log/syslog /var/log/messages /var/log/auth.log /var/log/secure; do
        [ ! -e "$file" ] || scan_log syslog "$file" -e ' haproxy\[' -e ' Keepalived' -e ' kernel: ' -e ' systemd[:[-]' -e ' sudo[:[]'
    done | grep -a -e "$of_haproxy\|$of_keepalived\|$of_kernel\|$of_system" -e ' systemd[^ ]*: .*\([Rr]abbit\|HAProxy\|haproxy\|[Kk]eepalive\)'
}
# A start that fails early only prints why, and sometimes without a date.
console_errors() {
    for file in rabbitmq-server.log startup_log; do
        open_broker_file "$logs/$file" || continue
        tail -c 1048576 "$opened" | plain | grep -a '^[-0-9 :.+]* \[error\] ' | without_secrets . | awk -v written="$(date -r "$opened" +%T)" \
            -v day="$(date -r "$opened" +%F)" -v before="$(date -d "$(date -r "$opened" +%F) -1 day" +%F)" '
            /^[0-9][0-9]:/ { $0 = (substr($1, 1, 8) > written ? before : day) " " $0 }
            sub(/ \[error\] (<[0-9.]*> )?/, " console: ") && NF > 5' | tail -n 200
    done
} 2> /dev/null
servers() {
    ip -o addr show | awk '{ sub(/\/.*/, "", $4); print "address", $4 }'
    [ -z "${box_haproxy:-}" ] && command -v haproxy > /dev/null || return 0
    find_start haproxy "${haproxy%.service}"
    printf '%s\n' "${files:-/etc/haproxy/haproxy.cfg}" | while IFS= read -r one; do
        if open_file "$one" "$choosers"; then cat "$opened"; echo; fi
    done | awk -v sections="$sections" '$1 ~ sections { proxy = $2 } $1 == "server" { print "server", proxy "/" $2, $3 }'
} 2> /dev/null
system_events() {
    for pair in "broker $broker" "haproxy $haproxy" "keepalived $keepalived"; do journal_events "${pair% *}" '' _PID=1 "UNIT=${pair#* }"; done
    journal_events haproxy "$of_haproxy" SYSLOG_IDENTIFIER=haproxy PRIORITY=0 PRIORITY=1 PRIORITY=2 PRIORITY=3 PRIORITY=4 PRIORITY=5 \
        + "_SYSTEMD_UNIT=$haproxy" _TRANSPORT=stdout
    [ -s /var/log/haproxy.log ] || journal_events haproxy "$of_haproxy" SYSLOG_IDENTIFIER=haproxy --case-sensitive=true --grep=' [cs]D '
    journal_events keepalived "$of_keepalived" _UID=0 SYSLOG_IDENTIFIER=Keepalived SYSLOG_IDENTIFIER=Keepalived_vrrp
    journal_events - "$of_kernel\|$of_system" _TRANSPORT=kernel + _PID=1 UNIT=shutdown.target + _COMM=systemd-logind _COMM=sudo _COMM=chronyd
    {
        front_files "$of_haproxy\|$of_keepalived"
        container "${in_haproxy:--}" --timestamps | sed 's/ / haproxy: /' | grep -a "$of_haproxy"
        container "${in_keepalived:--}" --timestamps | sed 's/ / Keepalived: /' | grep -a "$of_keepalived"
        system_files
        console_errors
    } | syslog_events - | at_once
    if [ -n "$(journal_time --lines=1 _TRANSPORT=kernel)" ]; then echo "reach kernel $journal_start"; fi
    timeout 10 env TZ=UTC journalctl --quiet --no-pager --list-boots 2> /dev/null |
        sed -n 's/.* \([0-9-]\{10\}\) \([0-9:]\{8\}\) UTC.* \([0-9-]\{10\}\) \([0-9:]\{8\}\) UTC.*/boot \1T\2Z \3T\4Z/p'
    awk '$1 == "btime" { at = $2 } FILENAME != "/proc/stat" { printf "booted %.0f\n", at + $22 / 100 }' /proc/stat /proc/1/stat 2> /dev/null
    readlink /etc/localtime | sed -n 's|.*zoneinfo/|zone |p'
    requests=$(configured 'management\.http_log_dir')
    [ -z "$requests" ] || find "$box_root$requests/" -maxdepth 1 -name 'access.log*' -newermt "@$since" 2> /dev/null | while read -r copy; do
        case $copy in *..*) continue ;; "$box_root$requests"/access.log*) open_broker_file "$copy" || continue ;; *) continue ;; esac
        in_time grep -aoE '^[^"]*"(PUT|DELETE) [^ ]*/api/[^ ]* [^ ]*" 20' "$opened"
    done | tail -n 3000 | sed 's/^/request /'
    servers
}
entries() {
    if [ -n "$words" ]; then
        set -- -iE -C 100 -e "$words"
    elif [ "$wanted" = faults ]; then
        set -- -v "$routine"
    else
        set -- ''
    fi
    broker_lines "$@" | matching_entries 'file broker' | tail -n $page
    journal --output=json "UNIT=$broker" + "UNIT=$haproxy" + "UNIT=$keepalived" + "_SYSTEMD_UNIT=$haproxy" + "_SYSTEMD_UNIT=$keepalived" \
        ${fields:+"$fields"} | matching_entries entry | tail -n $page
    {
        front_files "$@"
        container "${in_haproxy:--}" --timestamps | sed 's/ / - haproxy[0]: /'
    } | matching_entries 'file haproxy' | tail -n $page
}

for file in /var/log/journal/*/system.journal /run/log/journal/*/system.journal; do
    if [ -e "$file" ] && [ ! -r "$file" ]; then echo "unread $file"; fi
done
journal_start=$(journal_time _PID=1)
[ -z "$journal_start" ] || echo "reach journal $journal_start"
if [ "$wanted" = events ]; then
    broker_lines -v "$routine" | broker_events | at_once
    system_events
else
    echo "units broker=$broker haproxy=$haproxy keepalived=$keepalived"
    fields=
    if env journalctl --help 2> /dev/null | grep -q output-fields; then fields=--output-fields=MESSAGE,PRIORITY,SYSLOG_IDENTIFIER,_SYSTEMD_UNIT,UNIT; fi
    entries | sort -S 128M -s -n -k 1,1 | tail -n $page |
        awk -v page=$page 'NR == 1 { first = $1 } { print substr($0, length($1) + 2) } END { if (NR == page) print "cut", first }'
fi
date '+next %s.%N'
