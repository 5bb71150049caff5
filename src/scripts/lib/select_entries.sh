# `select_entries` thins the broker's log on its input, so that a flood of one error neither costs much nor hides
# another. It keeps the entries above the level info. Of those that differ only in their numbers it keeps one for each
# of the last 10 seconds that have any, then for 5 minutes, then for 12 tens of minutes. It adds the login of their
# connections, the warning that names the queue of a consumer timeout, and the last login of each user.
#
# Arguments:  none
# Output:     `line TEXT` for each line; `times COUNT` before an entry that stands for several
# Exit codes: does not exit

select_entries() {
    grep -av -e 'cookie hash' -e 'accepting AMQP connection' -e 'has a client-provided name' | awk '
        function begin_entry(   ends) {
            is_kept = is_open = 0
            ends = match($0, /[^ (]*:[0-9]+ -> /) ? substr($0, RSTART, RLENGTH) : ""
            if (index($0, "authenticated and granted access")) {
                text[++all] = "line " substr($0, 1, 2000)
                login[ends] = all
                if (match($0, /: user \047.*\047 authenticated and granted access to vhost \047[^\047]*/))
                    latest[substr($0, RSTART, RLENGTH)] = all
                return
            }
            if (head ~ /\[(info|debug|dbug)\]/ || head == "" && /"level": ?"(info|debug)"/) return
            text[++all] = "line " substr($0, 1, 4000)
            is_kept = height = 1
            process = match($0, /<[0-9.]+>/) ? substr($0, RSTART, RLENGTH) : ""
            if (index($0, "has timed out")) { warning[process] = all; return }
            time[all] = match($0, /[0-9]-[0-9][0-9][ T][0-9][0-9]:[0-9][0-9]:[0-9][0-9]/) ? substr($0, RSTART, RLENGTH) : all
            if (ends in login) own_login[all] = login[ends]
            if (process in warning) own_warning[all] = warning[process]
        }
        {
            head = match($0, /:[0-9][0-9][.0-9]*[-+:0-9Z]* \[[a-z]+\] <[0-9.]+>/) ? substr($0, RSTART, RLENGTH) : ""
            # From 3.9 on every line of an entry has the same head; before, only the first has one.
            if (head != "") is_first = head != last_head || head ~ /\.[0-9][0-9][0-9] /
            else is_first = /"msg":/ || /^[0-9][0-9][0-9][0-9]-/ && !is_open
            if (is_first) begin_entry()
            else if (is_kept && (++height <= 4 || height < 1000 && /eacces|emfile/ && (height = 1000)))
                text[all] = text[all] "\nline " substr($0, 1, 1000)
            last_head = head
            is_open = /:\r?$/
        }
        END {
            for (at in time) {
                shape = text[at]
                gsub(/duration: \047[^\047]*|[ :<(T][0-9][0-9.:+]*/, "", shape)
                shapes[at] = shape
                alike[shape]++
            }
            for (at = all; at > 0 && picked < 1000; at--) {
                if (!(at in time)) continue
                family = shape = shapes[at]
                if (!(shape in families)) { gsub(/\047[^\047]*\047|[0-9]/, "", family); families[shape] = substr(family, 1, 300) }
                family = families[shape]
                # Entries with names that never come again share one allowance.
                is_single = alike[shape] == 1
                if (is_single) shape = family
                rank = ranks[shape] + 0
                if (shape in stamp && substr(time[at], 1, width[shape]) == stamp[shape]) {
                    if (is_single) continue
                    count = times[chosen[shape]] + 1
                    delete times[chosen[shape]]
                    times[chosen[shape] = at] = count
                } else if (rank < 27 && members[family]++ < 250) {
                    width[shape] = rank < 10 ? 13 : rank < 15 ? 10 : 9
                    stamp[shape] = substr(time[at], 1, width[shape])
                    ranks[shape]++
                    picked++
                    times[chosen[shape] = at] = 1
                    # The last one tells whether a login came after it.
                    if (!rank) delete stamp[shape]
                }
            }
            for (at in times) {
                if (at in own_login) context[own_login[at]] = 1
                if (at in own_warning) context[own_warning[at]] = 1
            }
            for (user in latest) if (++users <= 200) context[latest[user]] = 1
            for (at = 1; at <= all; at++) {
                if (at in times && times[at] > 1) print "times", times[at]
                if (at in times || at in context) print text[at]
            }
        }'
}
