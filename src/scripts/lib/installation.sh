# Runs a command on a host whose broker is installed outside a package, with the `install` of rmqtop's
# configuration. The broker's tools run as its user, as the wrappers of packages see to.
#
# Arguments:  ROOT ERLANG USER HOME CONFIG DATA COMMAND...; all but the first may be empty
# Output:     that of the command
# Exit codes: that of the command

RMQTOP_USER=${3:-rabbitmq}
RMQTOP_HOME=${4:-$(getent passwd "$RMQTOP_USER" | cut -d : -f 6)}
export RMQTOP_ROOT="$1" RMQTOP_USER RMQTOP_HOME RMQTOP_CONFIG="$5" RMQTOP_DATA="$6"
# The broker's user may own these folders, so they stay out of root's PATH.
export RMQTOP_PATH="$1/sbin${2:+:$2}" PATH="$PATH:/usr/sbin:/sbin"
shift 6
. lib/broker_user.sh
case $1 in rabbitmq* | epmd) as_broker "$@" ;; *) exec "$@" ;; esac
