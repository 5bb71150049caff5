# Replaces `recent` of read/admission.sh for a watcher, so that it gets only what the log file has gained, and the earlier
# logins of the connections in those entries. It starts over if the file was rotated, or has grown by much.
#
# Arguments:  those of the script; the sixth is `FILE:SIZE` of the last read, or `0:0`
# Output:     `offset FILE:SIZE`, followed by ` continued` if the entries are only the new ones
# Exit codes: does not exit

# shellcheck disable=SC2154,SC2317 # read/admission.sh sets and calls them
if [ -n "${6:-}" ]; then
    offset=$6
    exec 6>&1
    recent() {
        # `copytruncate` keeps the inode, but not the first line.
        state=$({ stat -L -c %i "$opened" && head -c 200 "$opened" | head -n 1; } | cksum | cut -d ' ' -f 1):$(stat -L -c %s "$opened")
        size=${state#*:} from=${offset#*:}
        if [ "${state%:*}" != "${offset%:*}" ] || [ "$size" -lt "$from" ] || [ $((size - from)) -gt 4194304 ]; then
            echo "offset $state" >&6
            last_hour
            return
        fi
        echo "offset $state continued" >&6
        gained() { tail -c +$((from + 1)) "$opened" | head -c $((size - from)); }
        ends=$(gained | grep -avE '\[(info|debug)\]|"level": ?"(info|debug)"' | grep -aoE '[^ (]*:[0-9]+ -> ' | sort -u | head -n 1000)
        if [ -n "$ends" ]; then
            start=$((from > 4194304 ? from - 4194304 : 0))
            tail -c +$((start + 1)) "$opened" | head -c $((from - start)) | grep -aF -e "$ends" | grep -aF 'granted access'
        fi
        gained
    }
else
    recent() { last_hour; }
fi
