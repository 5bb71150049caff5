# `plugin_folders` prints the broker's path of plugins. `in_own_vm ACCOUNT CODE ARGUMENT...` evaluates Erlang in a new
# VM of the broker's installation, which is no member of the cluster.
#
# Arguments:  those of the script: NODE BROKER_UNIT
# Output:     none
# Exit codes: does not exit

. lib/broker_env.sh
. lib/cookie_file.sh
. lib/unit.sh

plugin_folders() (
    [ -d "$broker_root/plugins" ] || broker_root=$(readlink -f /usr/lib/rabbitmq/bin/rabbitmq-server | sed 's|/sbin/[^/]*$||')
    set_to PLUGINS_DIR | grep . || echo "$prefix/usr/lib/rabbitmq/plugins:$broker_root/plugins"
)
in_own_vm() (
    account=$1 code=$2
    shift 2
    search=$(variables_of "$service" | sed -n 's/^PATH=//p' | tail -n 1)
    as_account "$account" env HOME="${cookie%/*}" PATH="${RMQTOP_PATH:-${search:-$PATH}}:$PATH" ERL_CRASH_DUMP_SECONDS=0 \
        timeout 12 erl +S 1 +sbwt none -noinput -boot no_dot_erlang -eval "$code" -extra "$@" 2> /dev/null < /dev/null
)
