# Prints what rmqtop needs of keepalived's configuration: the settings on a fixed list, addresses, the names of
# checks, scripts without their arguments, and definitions that are a number, an address, an interface, a path,
# or configuration. Every other line is removed, whatever it holds.
#
# Arguments:  none for the main file (that of the running keepalived, or else the default); PATTERN... for the
#             files of these includes; or `--with-includes` for the main file and all that it includes
# Output:     `id NAME`; `main PATH`; `pattern PATTERN` before the files that match it; `file PATH` and its
#             lines, each after `|`; `skipped PATH` if keepalived would not read it either; `cut PATH` if it
#             is too long; `closed PATH` if a user who cannot read it chose it; `end` proves that it is complete
# Exit codes: 0

. lib/base.sh
. lib/process.sh
. lib/open_file.sh

main=/etc/keepalived/keepalived.conf
id=$(uname -n)
id=${id%%.*}
chooser=
for process in $(processes_of keepalived); do
    [ "$(readlink "$process/root")" = / ] || continue
    given=$(tr '\0' '\n' < "$process/cmdline" | awk '
        want { print want " " $0; want = ""; next }
        /^(-f|--use-file)$/ { want = "main" }
        /^(-i|--config-id)$/ { want = "id" }
        sub(/^(-f|--use-file=)/, "") && $0 != "" { print "main " $0 }
        sub(/^(-i|--config-id=)/, "") && $0 != "" { print "id " $0 }')
    stands_for "$process" keepalived || continue
    chooser=$account
    main=$(printf '%s\n' "$given" | sed -n 's/^main \(\/\)/\1/p' | grep . || echo "$main")
    id=$(printf '%s\n' "$given" | sed -n 's/^id //p' | grep . || echo "$id")
    break
done
# Whoever can change the main file chooses what it includes from other folders.
authors=$(writers_of "$main")
open_part() {
    open_file "$1" "$chooser" || return 1
    case $real in "${main%/*}"/*) ;; *) [ -n "${BOX_FACTS:-}" ] || is_readable_by "$authors" ;; esac
}
# The absolute patterns that the files on its input include, with definitions and braces expanded.
includes() {
    awk '
    function unbraced(text,    parts, count, before, after, at) {
        if (!match(text, /[{][^{}]*[}]/)) { print text; return }
        before = substr(text, 1, RSTART - 1)
        after = substr(text, RSTART + RLENGTH)
        count = split(substr(text, RSTART + 1, RLENGTH - 2), parts, ",")
        for (at = 1; at <= count; at++) unbraced(before parts[at] after)
    }
    {
        file = value["_PWD"] = $0
        sub(/\/[^\/]*$/, "", value["_PWD"])
        while ((getline < file) > 0) {
            gsub(/^[ \t]*(@[^ \t]*[ \t]+)?|[ \t\r]*([#!].*)?$|"/, "")
            if (match($0, /^\$[A-Za-z0-9_]+=/)) value[substr($0, 2, RLENGTH - 2)] = substr($0, RLENGTH + 1)
            if ($1 !~ /^include[rmwba]?$/) continue
            for (round = 0; round < 16 && match($2, /\$([{][A-Za-z0-9_]+[}]|[A-Za-z0-9_]+$)/); round++) {
                name = substr($2, RSTART, RLENGTH)
                gsub(/[{}$]/, "", name)
                if (name in value) $2 = substr($2, 1, RSTART - 1) value[name] substr($2, RSTART + RLENGTH)
            }
            if ($2 !~ /\$/) unbraced(($2 ~ /^\// ? "" : value["_PWD"] "/") $2)
        }
        close(file)
    }'
}
with_main=
[ $# != 0 ] || with_main=yes
if [ "${1:-}" = --with-includes ]; then
    with_main=yes patterns=
    for _ in 1 2 3 4 5 6 7 8; do
        found=$(for path in "$main" $patterns; do ! open_part "$path" || echo "$path"; done | includes | sort -u | head -n 128)
        [ "$found" != "$patterns" ] || break
        patterns=$found
    done
    set -f
    # shellcheck disable=SC2086 # a list
    set -- $patterns
    set +f
fi
folders="${main%/*}/*"
for pattern; do folders="$folders ${pattern%/*}/*"; done
# shellcheck disable=SC2086 # a list of words
named=$(grep -hsE -e 'auth_pass|passw|secret|token' -e '(^|[[:space:]])key([[:space:]]+[^[:space:]]+){2}' $folders 2> /dev/null |
    tr '${}' '\n  ' | awk '
    NR > 1 { sub(/[^A-Za-z0-9_].*/, ""); printf " %s", $0 }')
# shellcheck disable=SC2012 # names of interfaces
links=$(ls /sys/class/net | tr '\n' ' ')
print_file() {
    if [ ! -f "$1" ] || [ ! -r "$1" ] || [ -x "$1" ]; then
        echo "skipped $1"
        return
    fi
    open_part "$1" || { echo "closed $1"; return; }
    [ "$(wc -c < "$opened")" -le 262144 ] || { echo "cut $1"; return; }
    echo "file $1"
    awk -v named="$named " -v links=" $links" '
    function harmless(value) {
        return value == "" || value ~ /^[0-9][0-9]?[0-9]?$/ || value ~ /^(MASTER|BACKUP)$/ ||
            value ~ /^[0-9]+\.[0-9]+\.[0-9]+\.[0-9]+(\/[0-9]+)?$/ ||
            value ~ /^[0-9a-fA-F]*:[0-9a-fA-F]*:[0-9a-fA-F:]*(\/[0-9]+)?$/ ||
            value ~ /^\/[^ \t]*$/ || index(links, " " value " ")
    }
    # Where the keyword of a script ends, or 0. After other words it counts only before a quote,
    # a path or a parameter: it may be a name.
    function script_end(part,    keyword) {
        keyword = "(script|misc_path|quorum_up|quorum_down|notify|notify_[a-z_]*|" \
            "(startup|shutdown|vrrp_notify_fifo|lvs_notify_fifo)_script)"
        if (!match(part " ", "^[ \t]*(@[^ \t]*[ \t]+)?" keyword "[ \t\"\047]") &&
            !match(part, "[ \t)]" keyword "[ \t]*[\"\047/$]")) return 0
        part = substr(part, 1, RSTART + RLENGTH - 2)
        sub(/[ \t]+$/, "", part)
        return length(part)
    }
    # The same for a key of auth_hmac, which has a number; the key of SSL is a path.
    function key_end(part) {
        return match(" " part, /[ \t)]key[ \t]+"?[0-9$]/) ? RSTART + 2 : 0
    }
    # Whether it defines a parameter as a command line, or as options for one.
    function defines_command(part) {
        return part ~ /^[ \t]*(@[^ \t]*[ \t]+)?\$[A-Za-z0-9_]+[ \t]*=[ \t]*["\047]?(-|(\$[{]_PWD[}])?\/)[^ \t]*[ \t]+[^ \t\\]/
    }
    function without_arguments(part,    size, rest, quote, program) {
        if (!(size = script_end(part))) return part
        rest = substr(part, size + 1)
        part = substr(part, 1, size)
        sub(/^[ \t]+/, "", rest)
        quote = rest ~ /^"/ ? "\"" : ""
        gsub(/"/, "", rest)
        sub(/[ \t]+$/, "", rest)
        program = rest
        sub(/[ \t=].*/, "", program)
        if (program == rest || program ~ /(^|\/)(killall|pidof|pgrep|systemctl)$/ && rest !~ /[^A-Za-z0-9_. \t\/-]/)
            return part " " quote rest quote
        sub(/^\047/, "", program)
        return part " \"" program " <removed>\""
    }
    # Whether the brace that `rest` starts with is inside an argument or a key, not part of a block.
    function is_in_value(part, rest,    inside, copy) {
        if (defines_command(part) || rest ~ /^[{]/ && defines_command(part rest)) return 1
        inside = rest ~ /^([{]|[}][^ \t}#!\\])/
        if (key_end(part)) return inside
        if (!script_end(part)) return 0
        copy = substr(part, script_end(part) + 1)
        if (copy ~ /^[ \t]*\047/) return gsub(/\047/, "", copy) % 2
        return copy ~ /[^ \t]/ && inside
    }
    function is_needed(word, part) {
        if (word ~ /^(global_defs|vrrp_(instance|script|sync_group|track_file|track_process|version)|group)$/ ||
            word ~ /^(advert_int|authentication|auth_hmac|dont_track_primary|fall|rise|interface|interval)$/ ||
            word ~ /^((no)?preempt|preempt_delay|priority|state|timeout|version|weight|include[rmwba]?)$/ ||
            word ~ /^(track_(file|interface|process|script)|unicast_(peer|src_ip))$/ ||
            word ~ /^(virtual_(ipaddress|ipaddress_excluded|router_id)|\\|[$~].*)$/) return 1
        if (block ~ /^(track_[a-z]*|group|unicast_peer|virtual_ipaddress(_excluded)?)$/) return 1
        return word ~ /^[0-9]+\.[0-9]+\.[0-9$]/ || word ~ /^[0-9a-fA-F]*:[0-9a-fA-F]*:/ || word != "" && script_end(part) == length(word)
    }
    function rule(part,    lead, word, rest, tail) {
        if (part !~ /[^ \t]/) return part
        if (hidden) return ""
        match(part, /^[ \t]*(@[^ \t]*[ \t]+)?/)
        lead = substr(part, 1, RLENGTH)
        part = substr(part, RLENGTH + 1)
        word = part
        sub(/[ \t"].*/, "", word)
        last = word
        if (part ~ /^\$[A-Za-z_][A-Za-z0-9_]*[ \t]*=/) {
            word = part
            sub(/[ \t]*=.*/, "", word)
            rest = substr(part, index(part, "=") + 1)
            sub(/^[ \t]+/, "", rest)
            tail = sub(/[ \t]*\\$/, "", rest) ? " \\" : ""
            sub(/[ \t]+$/, "", rest)
            if (index(named, " " substr(word, 2) " ") || tolower(word) ~ /pass|pw|secret|auth|key|token/ ||
                defines_command(part)) {
                muted = tail != ""
                return lead word "=<removed>"
            }
            if (harmless(rest)) return lead word "=" rest tail
            if (tail != "" || opens) return lead word "=" rule(rest) tail
            return lead word "=<removed>"
        }
        if (word ~ /^~/) {
            if (part ~ /auth_pass|passw|secret|token/) return lead "<removed>"
            if (word ~ /^~LST/ && script_end(part)) return lead "<removed>"
            tail = substr(part, index(part, "(") + 1)
            sub(/[^A-Za-z0-9_].*/, "", tail)
            if (index(named, " " tail " ")) return lead "<removed>"
        }
        # Every rule applies to what the others left, so their order cannot let a secret through.
        if (!is_needed(word, part)) return lead " <removed>" (part ~ /\\$/ ? " \\" : "")
        part = without_arguments(part)
        if (key_end(part)) part = substr(part, 1, key_end(part)) " <removed>"
        if (match(part, /(auth_pass|passwd|password|passphrase|secret|token)/))
            part = substr(part, 1, RSTART + RLENGTH - 1) " <removed>"
        return lead part
    }
    {
        line = $0
        sub(/\r+$/, "", line)
        if (muted) {
            muted = line ~ /\\$/
            print "|" (muted ? "\\" : "")
            next
        }
        out = ""; part = ""; quoted = 0; note = ""
        size = length(line)
        opens = line ~ /[{}]/
        for (i = 1; i <= size; i++) {
            c = substr(line, i, 1)
            if (c == "\"") quoted = !quoted
            if (c == "\\" && i < size) { part = part c substr(line, ++i, 1); continue }
            if (!quoted && (c == "#" || c == "!")) {
                note = substr(line, i)
                if (note !~ /^[#!]+ *rmqtop:/) note = c
                break
            }
            if (!quoted && c == "{" && substr(line, i - 1, 1) == "$") {
                while (i < size && substr(line, i, 1) != "}") part = part substr(line, i++, 1)
                part = part substr(line, i, 1)
                continue
            }
            if (!quoted && (c == "{" || c == "}")) {
                if (is_in_value(part, substr(line, i))) {
                    # Where such a value ends is unclear, so it takes the rest of the line.
                    part = part " " substr(line, i)
                    break
                }
                out = out rule(part) c
                if (c == "{" && last == "authentication") hidden = 1
                if (c == "}") hidden = 0
                block = c == "{" ? last : ""
                part = ""; last = ""
                continue
            }
            part = part c
        }
        print "|" out rule(part) note
    }' "$opened"
}
echo "id $id"
if [ -n "$with_main" ]; then
    echo "main $main"
    print_file "$main"
fi
IFS=
for pattern; do
    echo "pattern $pattern"
    for path in $pattern; do
        [ ! -e "$path" ] || (unset IFS; print_file "$path")
    done
done
echo end
