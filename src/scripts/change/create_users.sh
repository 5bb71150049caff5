# Imports the users of a new cluster from the definitions on its input, removes `guest` unless that is the
# configured user, and enables the management API. That comes last, so that it is never reachable with a
# password that everybody knows.
#
# Arguments:  NODE SECONDS USER PASSWORD_FILE MARK. The monitoring user's password is generated into the file,
#             and replaces the mark.
# Output:     none
# Exit codes: 0, or that of the command that failed

. lib/broker_tool.sh

set -eu
definitions=$(mktemp /run/rmqtop-user.XXXXXX)
trap 'rm -f -- "$definitions"' EXIT
trap 'exit 1' HUP INT TERM
mkdir -p -- "$(dirname -- "$4")"
[ -s "$4" ] || (umask 077; od -An -N16 -tx1 /dev/urandom | tr -d ' ' > "$4")
awk -v mark="$5" 'NR == FNR { word = $0; next } { sub(mark, word); print }' "$4" - > "$definitions"
chown "${RMQTOP_USER:-rabbitmq}" "$definitions"
broker_tool rabbitmqctl "$1" "$2" import_definitions "$definitions" > /dev/null
# 67 means that it is already gone.
[ "$3" = guest ] || broker_tool rabbitmqctl "$1" "$2" delete_user guest || [ $? = 67 ]
. change/enable_api.sh
