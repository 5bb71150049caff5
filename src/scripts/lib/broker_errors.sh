# After `last_failure`, `broker_errors` prints the errors of that attempt, each on one line: the last output of the
# Erlang VM, then those in the logs. Erlang's reports hold settings and messages, so binaries and secrets are
# left out.
#
# Arguments:  those of the script: NODE BROKER_UNIT
# Output:     none
# Exit codes: does not exit

. lib/broker_env.sh
. lib/last_failure.sh
. lib/without_secrets.sh

end_of() { if open_broker_file "$1" && [ "$(stat -L -c %Y "$opened")" -ge "$began" ]; then tail -c 262144 "$opened"; fi; }
# The output of the attempts is appended to one file, and each ends with its crash dump.
last_output() {
    awk '
        # What `rabbitmqctl` prints when systemd stops a broker that has died.
        /^Error: unable to perform an operation/ { is_tool = 1 }
        # These two end an attempt without a crash dump.
        /^Usage: (beam|erl)/ { last = before " " $0; text = ""; is_tool = 1 }
        /^\/[^ ]*: .*[Ss]yntax error/ { last = $0; text = ""; next }
        { before = $0 }
        /BOOT FAILED/ { text = ""; is_tool = 0 }
        is_tool { is_tool = !/cookie hash|specified with [+]/; next }
        /Crash dump is being written/ { last = text; text = ""; next }
        !/^.?[^ ]*[0-9][0-9]-[0-9][0-9] |BOOT FAILED|^=+.?$/ && length(text) < 2000 { sub(/^ +/, ""); text = text " " $0 }
        END { print (text ~ /[a-z]/ ? text : last) }'
}
logged_errors() {
    sed "s/$(printf '\033')\[[0-9;]*m//g" | awk -v first="$(date -d "@$began" '+%F %T')" -v last="$([ "$ended" = 0 ] || date -d "@$ended" '+%F %T')" '
        /^[0-9-]+ [0-9:.+-]+ \[/ {
            at = substr($0, 1, 19)
            is_kept = $3 ~ /erro|crit|aler|emer/ && at >= first && (last == "" || at <= last) && !/be converted/
            if (is_kept && $2 $4 != entry) n++
            entry = $2 $4
            sub(/^[^>]*> ?/, "")
        }
        is_kept && length(text[n]) < 2000 { sub(/^[ \t]+/, ""); text[n] = text[n] " " $0 }
        END { for (i = 1; i <= n; i++) if (last == "" ? i > n - 8 : i <= 6 || i > n - 2) print text[i] }'
}
broker_errors() {
    {
        for file in "$service.error.log" startup_err; do end_of "$logs/$file" | last_output; done
        printf '%s\n' "$printed" | last_output
        # A start that fails early has no log yet.
        end_of "$log" | logged_errors | grep . || { end_of "$logs/$service.log"; printf '%s\n' "$printed"; } | logged_errors
    } | awk '{
        gsub(/[[:cntrl:] ]+/, " ")
        sub(/^ /, "")
        gsub(/<<[^>]*>>/, "<<…>>")
        print substr($0, 1, 1500)
    }' | without_secrets . | sed -n '/[a-z]/p'
}
