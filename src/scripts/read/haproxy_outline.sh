# Outlines the running HAProxy's files, or else the default file, for `init`: binds, servers, statistics page
# and socket, and never a password.
#
# Arguments:  none
# Output:     `file PATH` and its lines, each after `|`; `missing PATH` if it cannot be read; `end` proves
#             that it is complete
# Exit codes: 0

. lib/base.sh
. lib/unit.sh
. lib/haproxy_sections.sh

find_start haproxy ""
given=$files
printf '%s\n' "${given:-/etc/haproxy/haproxy.cfg}" | while read -r file; do
    if ! open_file "$file" "$choosers" || [ "$(wc -c < "$opened")" -gt 1048576 ]; then
        echo "missing $file"
        continue
    fi
    echo "file $file"
    awk -v sections="$sections" '{
        line = $0
        sub(/\r$/, "", line)
        sub(/^[ \t]+/, "", line)
        count = split(line, word, /[ \t]+/)
        out = ""
        if (word[1] ~ sections)
            out = word[1] " " word[2] " " word[3] " " word[4]
        else if (word[1] == "server") out = word[1] " " word[2] " " word[3]
        else if (word[1] == "mode" || word[1] == "default_backend" || word[1] == "use_backend") out = word[1] " " word[2]
        else if (word[1] == "bind") {
            out = word[1] " " word[2]
            for (i = 3; i <= count; i++) if (word[i] == "ssl") out = out " ssl"
        } else if (word[1] == "stats" && word[2] == "auth") {
            sub(/:.*/, "", word[3])
            out = "stats auth " word[3]
        } else if (word[1] == "stats" && word[2] ~ /^(enable|uri)$/) out = word[1] " " word[2] " " word[3]
        else if (word[1] == "stats" && word[2] == "socket") {
            out = "stats socket " word[3]
            for (i = 4; i < count; i++) if (word[i] == "level") out = out " level " word[i + 1]
        }
        sub(/ +$/, "", out)
        print "|" out
    }' "$opened"
done
echo end
