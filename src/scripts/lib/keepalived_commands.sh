# `related FILE UNIT WRITERS` prints what belongs to keepalived.conf but is never edited: its commands, the scripts
# that they name, and keepalived's options. A script may hold any secret, so only words from a fixed list
# leave the host; every other word becomes `…`, and the rest of a line after an open quote `……`.
#
# Arguments:  none
# Output:     `command NUMBER LINE`; `related PATH` and its lines, each after `+`; `crlf` after a first line
#             that ends with a carriage return
# Exit codes: does not exit

. lib/property.sh
. lib/open_file.sh

harmless='
    BEGIN {
        count = split("if then elif else fi do done while until for in case esac exit return set exec command " \
            "sudo time test true false echo printf logger mail sleep service start stop restart status " \
            "is-active ip addr del h aproxy ps ax aux grep egrep pgrep pidof pkill killall wc curl wget nc ncat haproxy keepalived " \
            "sh bash dash env nginx haproxy.service keepalived.service --no-header --no-headers --quiet /dev/null : ? systemctl", list, " ")
        while (count) known[list[count--]] = 1
    }
    function vetted(text,    parts, count, part) {
        if (text ~ /^[][${}=<>!]+$/ && length(text) > 2) return "…"
        count = split(text, parts, /[][${}=<>! ]/)
        for (; count; count--) {
            part = parts[count]
            sub(/^(\/usr)?(\/local)?\/s?bin\/|^\/etc\/init\.d\//, "", part)
            if (part != "" && !(part in known) && part !~ /^-?[0-9][0-9]?$|^-[A-Za-oq-z][A-Za-z]?[A-Za-z]?$/) return "…"
        }
        return text
    }
    function safe(text,    shown, first, size) {
        shown = ""
        while (text != "" && (first = substr(text, 1, 1)) != "#") {
            if (first == "\"" || first == "\047") {
                size = index(substr(text, 2), first)
                if (!size) return shown "……"
                shown = shown first vetted(substr(text, 2, size - 1)) first
                size++
            } else if (match(text, /^[^ \t;&|()`"\047]+/)) {
                size = RLENGTH
                shown = shown vetted(substr(text, 1, size))
            } else {
                size = 1
                shown = shown first
            }
            text = substr(text, size + 1)
        }
        return shown
    }
    { crlf = sub(/\r$/, ""); accepted = match($0, /# rmqtop: accept .*/) ? " " substr($0, RSTART) : "" }'
related() {
    commands=$(awk "$harmless"'
        /^[ \t]*# rmqtop: begin / { ours = 1 }
        /^[ \t]*# rmqtop: end / { ours = 0 }
        !ours && /^[ \t]*timeout[ \t]+[0-9]+[ \t]*$/ { print "command " NR " " $0 }
        !ours && !/[{}]/ && match($0, /^[ \t]*(script|notify|notify_(master|backup|fault|stop))[ \t]+/) {
            key = substr($0, 1, RLENGTH)
            rest = substr($0, RLENGTH + 1)
            if (sub(/^"/, "", rest)) sub(/".*/, "", rest); else sub(/[ \t#!].*/, "", rest)
            program = match(rest, /^\/[A-Za-z0-9_.\/-]+( |$)/) ? substr(rest, 1, RLENGTH) : ""
            print "command " NR " " key "\"" program safe(substr(rest, length(program) + 1)) "\"" accepted
        }' "$1")
    [ -z "$commands" ] || printf '%s\n' "$commands"
    # The programs of the system are not checks that somebody wrote.
    printf '%s\n' "$commands" | sed -n 's|^[^"]*"\(/[^ "]*\).*|\1|p' | sort -u |
        grep -vE '^(/usr)?/s?bin/|/init\.d/' | while read -r file; do
        { open_file "$root$file" "${3:-}" && grep -Iqs . "$opened"; } || continue
        awk -v file="$file" "$harmless"'
            NR == 1 && /^#!/ && !/[\/ ](ba|da)?sh( |$)/ { exit }
            NR == 1 { print "related " file }
            { print "+" (NR == 1 && /^#!/ ? "#!" safe(substr($0, 3)) : safe($0) accepted) }
            NR == 1 && crlf { print "crlf" }' "$opened"
    done
    [ -z "$root" ] || return 0
    property "$2" EnvironmentFiles | sed 's/ (.*//' | while read -r file; do
        open_file "$file" || continue
        echo "related $file"
        awk '{
            name = match($0, /^(KEEPALIVED_OPTIONS|DAEMON_ARGS)=/) ? substr($0, 1, RLENGTH) : ""
            accepted = match($0, /^# rmqtop: accept .*/) ? $0 : ""
            sub(/#.*/, "")
            facility = match($0, /(-S|--log-facility) +[0-7]/) ? substr($0, RSTART, RLENGTH) : ""
            print "+" (name == "" ? accepted : name "\"… " facility "\"")
        }' "$opened"
    done
}
