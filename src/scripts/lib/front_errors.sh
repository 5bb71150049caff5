# `front_errors PROGRAM` keeps the first lines in which HAProxy or keepalived says what is wrong. A quoted part of a
# file may hold a secret, and is left out unless it looks like a keyword or a path, or is a name that does not resolve.
#
# Arguments:  none
# Output:     none
# Exit codes: does not exit

front_errors() {
    grep -viE 'pass|secret|token|auth' | awk -F "'" -v OFS="'" -v program="$1" '
        program == "haproxy" ? !/^\[ALERT\]/ || /Current worker|Fatal errors found/ : !/[^ ]/ { next }
        {
            for (at = 2; at <= NF; at += 2)
                if ($at !~ /^[a-z_ {}-]*$/ && $at !~ /^\/(etc|var|run|usr|opt|srv|root)\/[A-Za-z0-9_.\/-]*$/ &&
                    $(at - 1) !~ /resolve address $/) $at = "…"
            # Of all that keepalived says about a file, only this ends its start.
            if (/interface .* doesn.t exist|Non-existent interface/) print; else rest = rest $0 "\n"
        }
        END { printf "%s", rest }' | head -n 4 | cut -c 1-300
}
