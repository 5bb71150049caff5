# After `find_start`, `find_runner PROGRAM UNIT [PATH]` sets `$runner` to the account that may run the program on
# its files, or fails with an `$objection`. `launch COMMAND...` runs a command as that account.
#
# Arguments:  none
# Output:     none
# Exit codes: does not exit

. lib/unit.sh

# Whoever can change a file of HAProxy can make it run code, even when it only checks.
find_runner() {
    runner=0
    [ -z "$is_boxed" ] || return 0
    objection="another user can change $program"
    for writer in $(writers_of "$program"); do
        [ "$writer" = "$account" ] || is_service_account "$writer" "$1" "$2" || return 1
    done
    # shellcheck disable=SC2034 # not every script shows it
    objection="several users besides root can change $program or its files"
    runner=$({ echo "$account"; writers_of "$program" "$entries" "$files" "$sources" "${3:-}"; } | grep -vx 0 | sort -u)
    case ${runner:=0} in *[!0-9]*) return 1 ;; esac
}
# Variables may hold secrets, so they are not arguments; and they are set only after root is given up.
launch() {
    [ -z "$is_boxed" ] || { "$@"; return; }
    [ "$runner" != 0 ] || is_roots "$folder" || folder=/
    printf '%s\n' "$variables" | as_account "$runner" sh -c '
        cd "$0" 2> /dev/null || cd /
        while IFS= read -r variable; do [ -z "$variable" ] || export "$variable"; done
        exec "$@" < /dev/null' "${folder:-/}" "$@"
}
