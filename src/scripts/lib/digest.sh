# `digest SALT` prints 64 digits by which the secret on its input can be compared. The salt `short` leaves 16
# bits of them, too few to find a random cookie by: a probe's caller must not learn it.
#
# Arguments:  none
# Output:     none
# Exit codes: does not exit

digest() {
    { printf %s "$1"; cat; } | sha256sum |
        awk -v salt="$1" '{ print salt == "short" ? sprintf("%060d", 0) substr($1, 61) : $1 }'
}
