# `need_stopped UNIT` refuses while the broker runs.
#
# Arguments:  none
# Output:     none
# Exit codes: 70 if it runs

. lib/refuse.sh

need_stopped() {
    if systemctl is-active --quiet "$1" || pgrep -u "${RMQTOP_USER:-rabbitmq}" beam > /dev/null; then
        refuse "$1 or another Erlang VM of the user ${RMQTOP_USER:-rabbitmq} runs"
    fi
}
