# Reports whether the broker still sends data, and what it waits for. Only the kernel is asked, so this works while
# the broker answers nobody. It needs no root.
#
# Arguments:  NODE BROKER_UNIT
# Output:     `load AVERAGE PROCESSORS`; `waits cpu|memory|io PERCENT`; `quota MICROSECONDS PERIOD`; `sent MILLISECONDS`
#             since data last went to a client or a peer; `starved` if its own service lacks CPU now;
#             `end` proves that it is complete
# Exit codes: 0

. lib/base.sh

read -r average _ < /proc/loadavg
echo "load $average $(getconf _NPROCESSORS_ONLN)"
group=/sys/fs/cgroup/system.slice/${2%.service}.service
# An overloaded host takes long for every program that it starts, so one reads all these files.
awk -v group="$group" 'BEGIN {
    split("cpu memory io", resources, " ")
    for (i = 1; i <= 3; i++) {
        is_own = (getline line < (group "/" resources[i] ".pressure")) > 0
        if (!is_own && (getline line < ("/proc/pressure/" resources[i])) <= 0) continue
        split(line, word, /[ =]/)
        print "waits", resources[i], int(word[3] > word[5] ? word[3] : word[5])
        if (is_own && i == 1 && word[3] >= 60) print "starved"
    }
    if ((getline line < (group "/cpu.max")) > 0) print "quota", line
}' 2> /dev/null
# The broker's listeners are those with the owner of its distribution port, except that of epmd.
port=$(timeout 3 epmd -names 2> /dev/null | awk -v name="${1%@*}" '$2 == name { print $5 }')
filter=$(ss -ltne 2> /dev/null | awk -v own="${port:-25672}" '$1 == "LISTEN" {
    owner = ""
    for (i = 6; i <= NF; i++) if ($i ~ /^(uid|cgroup):/) owner = owner $i
    port = $4
    sub(/.*:/, "", port)
    if (port == own) broker = owner
    if (port in owners && owners[port] != owner) shared[port]
    owners[port] = owner
} END {
    printf "sport = :%d", own
    for (port in owners) if (broker != "" && owners[port] == broker && !(port in shared) && port != 4369) printf " or sport = :%d", port
}')
# The kernel accepts connections for a frozen process too, but those have sent nothing. ss omits a zero.
ss -tin state established "( $filter )" 2> /dev/null | awk '/bytes_acked:/ && !/ (backoff|notsent):/ {
    since = match($0, /lastsnd:[0-9]+/) ? substr($0, RSTART + 8, RLENGTH - 8) + 0 : 0
    if (least == "" || since < least) least = since
} END { if (least != "") print "sent", least }'
echo end
