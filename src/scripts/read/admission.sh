# Reports what keeps clients out of a running broker: its descriptors, the complaints in its log, files of its
# message stores that another account owns, and the dates in the files of certificates. What takes long is only
# done if something else points to it. The log is a file, the unit's journal, or what the container prints.
#
# Arguments:  NODE BROKER_UNIT SALT HAPROXY_UNIT
# Output:     `descriptors USED LIMIT`; if half are used, `sockets COUNT`, `peer SOCKETS ADDRESS` and
#             `user SOCKETS NAME`; `most CONNECTIONS`; `log` if that was read, and the lines of
#             lib/select_entries.sh; `clock SECONDS ZONE`; `foreign OWNER ACCOUNT FOLDER_LENGTH PATH`; the
#             lines of lib/certificates.sh; `end` proves that it is complete
# Exit codes: 0

. lib/broker_log.sh
. lib/certificates.sh
. lib/select_entries.sh

descriptors() {
    [ -r "$beam/fd" ] || return 0
    # shellcheck disable=SC2012 # the names are numbers
    used=$(ls -U "$beam/fd" | wc -l)
    limit=$(awk '/^Max open files/ { print $4 }' "$beam/limits")
    echo "descriptors $used $limit"
    [ $((used * 2)) -ge "$limit" ] || return 0
    {
        ss -Htnp | grep -F "pid=${beam##*/}," | awk '{ print "socket", $5 }'
        # The log fills quickly once the descriptors have run out.
        if open_broker_file "$log"; then tail -c 67108864 "$opened" | grep -aF 'granted access'; fi
    } | awk '
        $1 == "socket" {
            gsub(/\[|\]|::ffff:/, "", $2)
            users[$2] = ""
            sub(/:[0-9]*$/, "", $2)
            held["peer " $2]++
            all++
            next
        }
        match($0, /[^ (]* -> /) {
            end = substr($0, RSTART, RLENGTH - 4)
            gsub(/\[|\]/, "", end)
            if (end in users && sub(/.*: user \047/, "") && sub(/\047 authenticated .*/, "")) users[end] = $0
        }
        END {
            if (all) print "sockets", all
            for (end in users) if (users[end] != "") held["user " users[end]]++
            for (key in held) print substr(key, 1, 4), held[key], substr(key, 6)
        }' | sort -k 2,2nr | awk '++shown[$1] <= 3'
} 2> /dev/null
# The end of the open file: about an hour, and at most 16 MiB.
last_hour() {
    for bytes in 1048576 4194304 16777216; do
        [ "$(stat -L -c %s "$opened")" -gt "$bytes" ] || break
        first=$(tail -c "$bytes" "$opened" | grep -aoE -m 1 '[0-9]{4}-[0-9]{2}-[0-9]{2}[ T][0-9:.+Z-]{8,}' | head -n 1)
        [ "$(date -d "${first:-none}" +%s 2> /dev/null || echo 0)" -gt $(($(date +%s) - 4000)) ] || break
    done
    tail -c "$bytes" "$opened"
}
. lib/log_offset.sh
# A broker that logs to its console may have left a file from earlier days.
prints_log() {
    [ -z "$log" ] || [ "$(configured 'log\.console')$(configured 'log\.journald')" != "" ] || return 1
    [ -f "$log" ] || return 0
    running=$(ps -o etimes= -p "${beam##*/}" 2> /dev/null)
    [ $(($(date +%s) - $(stat -L -c %Y "$log"))) -gt "${running:-0}" ]
}
read_log() {
    if [ -n "${box_broker:-}" ] && { [ ! -f "$log" ] || prints_log; }; then
        find_engine "$box_broker" 2> /dev/null || return 0
        echo log
        # shellcheck disable=SC2154 # find_engine sets it
        "$engine" logs --timestamps --since 70m --tail 20000 "$box_broker" 2>&1 | select_entries
    elif prints_log && open_broker_file "$(readlink "$beam/fd/1" 2> /dev/null)"; then
        # Debian's unit appends the console to a file.
        echo log
        recent | select_entries
    elif prints_log; then
        journalctl --quiet --no-pager --lines=1 --unit="$service" 2> /dev/null | grep -q . || return 0
        echo log
        # With --since, journalctl would count the lines from the start of that time.
        journalctl --quiet --no-pager --all --output=short-iso --lines=10000 --unit="$service" 2> /dev/null | select_entries
    elif open_broker_file "$log" || { [ ! -e "$log" ] && found=$(open_log "$node" "$service") && open_file "${found#* }" "${found%% *}"; }; then
        echo log
        recent | select_entries
    fi
}
foreign_files() {
    data=$(set_to MNESIA_DIR)
    stores=${data:-$(data_base)/$node}/msg_stores
    owner=$(stat -c %u "$beam")
    [ -z "$box_root" ] && [ "$owner" != 0 ] || return 0
    timeout 2 find "$stores" ! -uid "$owner" -printf "foreign %u $(stat -c %U "$beam") ${#stores} %p\n" -quit 2> /dev/null
}
if [ -n "$beam" ]; then
    descriptors
    case $main_conf in *connection_max*) echo "most $(setting '\(ranch_\)\{0,1\}connection_max')" ;; esac
    selected=$(read_log)
    [ -z "$selected" ] || printf '%s\n' "$selected"
    date '+clock %s.%N %z'
    case $selected in *eacces* | *'is down'*) foreign_files ;; esac
fi
each_listener :
echo end
