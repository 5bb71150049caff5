# `without_secrets PATTERN` filters those lines of the errors of the broker that match. A line ends where it mentions
# a secret, and where a parser begins to quote a file: it quotes a value without its key. The indented lines that
# continue it are left out.
#
# Arguments:  none
# Output:     none
# Exit codes: does not exit

without_secrets() {
    awk -v only="$1" '
        { text = $0; sub(/^[^>]*\[[a-z]+\] <[0-9.]+> /, "", text) }
        is_cut && text ~ /^[ \t]/ { next }
        { is_cut = 0 }
        $0 !~ only { print; next }
        match(tolower($0), /erl_parse|erl_scan|syntax error before|unterminated [a-z]+|incorrect format/) {
            $0 = substr($0, 1, RSTART + RLENGTH - 1) "…"
            is_cut = 1
        }
        match(tolower($0), /pass|secret|token|credential|cookie hash|amqps?:/) {
            $0 = substr($0, 1, RSTART - 1) "…"
            is_cut = 1
        }
        { print }'
}
