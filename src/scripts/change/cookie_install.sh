# Decrypts a cookie and replaces the old one atomically; the old one stays beside it. An Erlang VM reads its
# cookie only at startup, so either the service is stopped, or the node is told to use the new one. The node
# reads the file itself, because every user on the host could read an argument.
#
# Arguments:  ENCRYPTED_COOKIE BROKER_UNIT [RUNNING_NODE]
# Output:     none
# Exit codes: 0; 70 if it refused, and changed nothing; or that of the command that failed

. lib/cookie_file.sh
. lib/broker_stopped.sh
. lib/broker_tool.sh
. lib/write_file.sh

set -eu
umask 077
new=$cookie.rmqtop
if [ -z "${3:-}" ]; then
    need_stopped "$2"
elif [ "$(pgrep -c -u "${RMQTOP_USER:-rabbitmq}" -f 'beam.* -s rabbit ')" -gt 1 ]; then
    refuse 'another node on this host has the same cookie'
fi
[ ! -L "$cookie" ] || refuse 'the cookie is a symbolic link'
decrypted() {
    printf %s "$1" | base64 -d |
        openssl pkeyutl -decrypt -inkey /run/rmqtop/cookie.key -pkeyopt rsa_padding_mode:oaep -out new &&
        rm -f /run/rmqtop/cookie.key && [ -s new ] && chmod 400 new && chown "${RMQTOP_USER:-rabbitmq}:" new
}
[ -d "${cookie%/*}" ] || refuse "the broker's user has no home"
enter_folder "${cookie%/*}"
write_file "${new##*/}" decrypted "$1"
if [ -n "${3:-}" ]; then
    broker_tool rabbitmqctl "$3" 30 eval \
        "{ok, C} = file:read_file(\"$new\"), erlang:set_cookie(node(), binary_to_atom(string:trim(C), utf8))." > /dev/null
fi
if [ -e .erlang.cookie ]; then ln -fT .erlang.cookie .erlang.cookie.old; fi
mv -fT "${new##*/}" .erlang.cookie
