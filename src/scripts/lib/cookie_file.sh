# Sets `$cookie` to the broker's Erlang cookie file, in the home of its user. `sets_cookie` says whether a
# setting overrides that file.
#
# Arguments:  none
# Output:     none
# Exit codes: does not exit

. lib/open_file.sh

cookie="${RMQTOP_HOME:-$(getent passwd rabbitmq | cut -d : -f 6)}/.erlang.cookie"
sets_cookie() { grep -qsE '^[^#]*(ERLANG_COOKIE=|-setcookie)' "${RMQTOP_CONFIG:-/etc/rabbitmq}/rabbitmq-env.conf" /etc/default/rabbitmq-server; }
