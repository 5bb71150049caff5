# `prefix_of ROOT` prints the folder below which the release in ROOT keeps etc/ and var/. For a package that
# is empty; the generic Unix build keeps them in ROOT.
#
# Arguments:  none
# Output:     none
# Exit codes: does not exit

. lib/open_file.sh

prefix_of() {
    text_of "$1/sbin/rabbitmq-defaults" | sed -n 's/^SYS_PREFIX=//p' | tail -n 1 | tr -d "\"'{}" |
        home=$1 awk '{ print sub(/^\$RABBITMQ_HOME/, "") ? ENVIRON["home"] $0 : $0 }'
}
