# Lists who is behind each connection that HAProxy has to a server. After a reload the old workers keep their sessions,
# and only the master's socket reaches them. At most 20,000 sessions are read, from at most nine workers.
#
# Arguments:  SOCKET
# Output:     `CLIENT OWN_END SERVER` for each session; `brief ADDRESS COUNT` for the sessions under two seconds that
#             HAProxy has logged in the last 30 seconds; `end SECONDS` proves that it is complete
# Exit codes: 0; 69 if the socket does not answer; 77 if its level is too low

. lib/base.sh
. lib/process.sh

ask() { echo "$2" | timeout 8 socat -t 8 - "UNIX-CONNECT:$1"; }

old_sessions() {
    for process in $(processes_of haproxy); do
        read_uid "$process" || continue
        [ "$uid" = 0 ] || continue
        tr '\0' '\n' < "$process/cmdline" | sed -n '/^-S$/ { n; s/^unix@//; s/,.*//; p; }' | grep -x '/[A-Za-z0-9/._-]*'
    done | sort -u | while read -r master; do
        ask "$master" 'show proc' | awk '/^#/ { is_old = /old workers/; next } is_old && $1 ~ /^[0-9]+$/ && ++count <= 8 { print $1 }' |
            while read -r worker; do ask "$master" "@!$worker show sess all"; done
    done
}

level=$(ask "$1" 'show cli level') || exit 69
if [ "$level" = user ]; then
    echo "HAProxy lists its sessions only on a socket of level operator or admin" >&2
    exit 77
fi
{
    ask "$1" 'show sess all'
    old_sessions
} 2> /dev/null | awk '
    function field(name) { return match($0, " " name "=[^ ]+") ? substr($0, RSTART + length(name) + 2, RLENGTH - length(name) - 2) : "" }
    /^0x/ { if (++count > 20000) exit; client = field("source"); own = "" }
    /^  backend=/ { own = field("addr") }
    /^  server=/ && client != "" && own != "" { print client, own, field("addr") }'
timeout 4 journalctl -q -t haproxy --since=-30s -n 20000 -o cat 2> /dev/null | awk '
    split($5, timers, "/") == 3 && timers[3] + 0 < 2000 && $6 + 0 > 0 && sub(/:[0-9]+$/, "", $1) { count[$1]++ }
    END { for (address in count) if (count[address] > 2) print "brief", address, count[address] }'
date '+end %s'
