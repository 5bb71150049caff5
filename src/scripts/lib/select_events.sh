# Filters for the lines of lib/log_range.sh. `broker_events` keeps the entries about members, alarms and changes. Of
# other warnings and errors it keeps an example of each shape, and counts the rest. `syslog_events PROGRAM` dates the
# lines of syslog. `matching_entries PREFIX` keeps the whole entries that have one of `$words`.
#
# Arguments:  none
# Output:     `line TEXT`; `example ID TEXT` for each line of an entry, and `count ID FIRST LAST NUMBER`; `syslog PROGRAM
#             SECONDS NAME TEXT`; `omitted NUMBER`; from `matching_entries`, `SECONDS PREFIX TEXT`
# Exit codes: does not exit

. lib/log_range.sh

# From 3.9 on every line of an entry has the same head; before, only the first has one.
by_entry='
    {
        head = substr($0, 1, end = index($0, "> "))
        if (end && head == last_head && substr($0, 24, 1) != " ") { if (height) grow(); next }
        if (is_blank && /^ *(Starting RabbitMQ|BOOT FAILED)/) { $0 = is_blank $0; end = length(is_blank) - 1 }
        is_blank = end && length($0) <= end + 1 ? head " " : ""
        if (/^[{]/) sub(/"msg": ?"(\\n)+/, "\"msg\":\"")
        if (substr($0, 1, 19) != stamp || /^[{]/) {
            if (!(time = int(seconds($0)))) { if (height) grow(); next }
            if (height) finish()
            stamp = substr($0, 1, 19)
            at = time
        } else if (height) finish()
        # Some entries begin with an empty line.
        last_head = length($0) > end + 1 ? head : ""
        if (last_head == head && at >= since && at <= until) begin_entry()
    }
    END { if (height) finish() }'
broker_events() {
    dated_awk "$by_entry"'
        BEGIN {
            events = "^ *(Starting RabbitMQ|Server startup complete|RabbitMQ is asked to stop|SIGTERM received|BOOT FAILED|" \
                "(rabbit on )?[nN]ode [^ ]+ (is )?(up|down)|(memory|disk|file descriptor) (resource )?limit alarm|" \
                "vm_memory_high_watermark set|Free disk space is insuff|Memory high watermark set|Disk free limit set|" \
                "Mnesia.*inconsistent_database|Partial partition|Cluster minority|Autoheal|" \
                "Closing all connections in vhost .*is stopping|(Started|Failed to start) message store of type [a-z_]*persistent|" \
                "This node is being|(Created|Deleted) user|Successfully (set|cleared|changed|updated)|Clearing password|" \
                "(Adding|Deleting) vhost|[0-9]+ transient queues from|" \
                "Asked to import definitions|Resetting Rabbit|Clustering with|DB: joining cluster|Unable to recover vhost|Removing node|[a-z]+_alloc: Cannot|" \
                "Kernel pid terminated|Application rabbit exited|Feature flags: .*attempt to enable|" \
                "st(opp|art)ed TCP [lL]istener|queue .*candidate -> leader in term: ([2-9]|1[0-9]))"
        }
        function begin_entry(   text, key) {
            if (at >= turn + 10 || at < turn) { turn = at; split("", seen); split("", like) }
            if (/^[{]/) end = match($0, /"msg": ?"/) + RLENGTH - 2
            else if (end > 70 || !end) end = index($0, "]: ") + 1
            # A flood costs one lookup for each entry, and counts as more of its last example.
            opening = substr($0, end + 2, 22)
            if (++seen[opening] > 200) { if (opening in like) tally(like[opening]); return }
            text = substr($0, end + 2, 400)
            if (is_event = text !~ /^(closing|Channel|Error on) / && text ~ events) {
                key = substr(text, 1, 7)
                if (++kept[key] > 3000) { omitted += key !~ /^queue/; return }
            } else if (head !~ /\[(warn|erro|crit|aler|emer)/ && !/"level": ?"(warn|erro|crit)|"v": ?[0-4]/ && text !~ /^TLS .*ALERT/) return
            shape = ""
            grow()
        }
        function grow() {
            if (height >= 5 || length($0) <= end + 1 && end || index($0, "cookie hash")) return
            lines[++height] = substr($0, 1, 1500)
            if (height <= 3) shape = shape substr($0, end + 2, 300)
        }
        function finish(   line, id) {
            if (is_event) for (line = 1; line <= height; line++) print "line", lines[line]
            else {
                # The last pattern is slow, and the most common entries get by without it.
                if ((line = index(shape, ", vhost: ")) && index(shape, " -> ")) shape = opening substr(shape, line)
                sub(/duration: \047[^\047]*/, "", shape)
                if (!(shape in ids)) gsub(/gen-[^\047]*|[ :<(T][0-9][0-9.:+]*/, "", shape)
                # Names that never come again share one example.
                if (!(shape in ids) && ++seen["new " opening] > (examples < 2000 ? 10 : 0)) gsub(/\047[^\047]*\047|[0-9]/, "", shape)
                id = shape in ids ? ids[shape] : 0
                if (examples < 4000 && (!id || at - last[id] > 600)) {
                    id = ids[shape] = ++examples
                    for (line = 1; line <= height; line++) print "example", id, lines[line]
                }
                if (id) tally(like[opening] = id); else omitted++
            }
            height = 0
        }
        function tally(id) {
            if (!(id in first) || at - first[id] >= 60 || at - last[id] > 15) { report(id); first[id] = at }
            last[id] = at
            number[id]++
        }
        function report(id) {
            if (number[id] && ++rows > 60000) omitted += number[id]
            else if (number[id]) printf "count %d %.0f %.0f %d\n", id, first[id], last[id], number[id]
            number[id] = 0
        }
        END {
            for (id in first) report(id)
            if (omitted) print "omitted", omitted
        }'
}
syslog_events() {
    dated_awk '
        (at = seconds($0)) >= since && at <= until && match($0, / [^ ]+: /) {
            name = substr($0, RSTART + 1, RLENGTH - 3)
            text = substr($0, RSTART + RLENGTH, 500)
            sub(/\[.*/, "", name)
            # The arguments of a command may be secret.
            if (name == "sudo") {
                if (!match(text, /COMMAND=[^ ]*\/(reboot|shutdown|poweroff|systemctl (reboot|poweroff|[a-z-]+ (rabbit|haproxy|keepalived)[^ ]*)|service [^ ]+ (stop|restart|reload)|rabbitmq[a-z-]* (-q |-n [^ ]+ )*[a-z_]+)( |$)/) || text !~ /^ *[^ ]+ : (TTY|PWD)=/) next
                command = substr(text, RSTART, RLENGTH)
                sub(/^[^ ]*\//, "", command)
                sub(/ : .*/, "", text)
                text = text " ran " command
            }
            if (text ~ / [cs]D / && ++timeouts > 3000) next
            if (text == last_text && at - last_at < 60 && name != "systemd") next
            if (++kept[substr(text, 1, 12)] > 5000 || ++all > 20000) { omitted++; next }
            printf "syslog %s %.6f %s %s\n", tag, last_at = at, name, last_text = text
        }
        END { if (omitted) print "omitted", omitted }' "$1"
}
matching_entries() {
    dated_awk "$by_entry"'
        function begin_entry() {
            is_wanted = words == ""
            grow()
        }
        function grow() {
            if ($0 == "--" || height > 100 || index($0, "cookie hash") || /\/<STATS> |> User \047.*\047 authenticated successfully$/) return
            lines[++height] = substr($0, 1, tag == "entry" ? 5000 : 2200)
            if (!is_wanted) is_wanted = tolower(lines[height]) ~ words
        }
        function finish(   line) {
            if (is_wanted) for (line = 1; line <= height; line++) printf "%.0f %s %s\n", at, tag, lines[line]
            height = 0
        }' "$1"
}
