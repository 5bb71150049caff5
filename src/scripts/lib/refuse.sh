# `refuse REASON` ends a change that has not changed anything yet.
#
# Arguments:  none
# Output:     the reason, on standard error
# Exit codes: 70

refuse() {
    echo "$1" >&2
    exit 70
}
