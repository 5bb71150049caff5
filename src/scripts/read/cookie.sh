# Describes the Erlang cookie, so that those of two hosts can be compared. It never prints the cookie.
# The broker's user appears as `rabbitmq`.
#
# Arguments:  NODE BROKER_UNIT SALT
# Output:     `openssl` if that is installed; `overridden` if a setting replaces the file; then `none`, or
#             `file OWNER MODE TYPE` and `digest DIGITS`
# Exit codes: 0; 77 if the file cannot be read

. lib/base.sh
. lib/cookie_file.sh
. lib/digest.sh

command -v openssl > /dev/null && echo openssl
sets_cookie && echo overridden
if [ -d "${cookie%/*}" ] && [ ! -x "${cookie%/*}" ]; then exit 77; fi
[ -s "$cookie" ] || { echo none; exit 0; }
open_file "$cookie" || exit 77
stat -c 'file %U %a %F' "$cookie" | sed "s/^file ${RMQTOP_USER:-rabbitmq} /file rabbitmq /"
echo "digest $(tr -d '[:space:]' < "$opened" | digest "$3")"
