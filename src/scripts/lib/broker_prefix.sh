# `prefix_of ROOT` prints the folder below which the release in ROOT keeps etc/ and var/. For a package that
# is empty; the generic Unix build keeps them in ROOT.
#
# Arguments:  none
# Output:     none
# Exit codes: does not exit

prefix_of() {
    sed -n 's/^SYS_PREFIX=//p' "$1/sbin/rabbitmq-defaults" 2> /dev/null | tail -n 1 | tr -d "\"'{}" |
        sed "s|\\\$RABBITMQ_HOME|$1|"
}
