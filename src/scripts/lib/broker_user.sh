# `as_broker TOOL WORD...` runs a tool of RabbitMQ. After lib/installation.sh it does so as the broker's user,
# with its cookie and folders.
#
# Arguments:  none
# Output:     the tool's
# Exit codes: does not exit

. lib/account.sh

is_roots_installation() (
    erl=$(readlink -f "$(PATH=$RMQTOP_PATH:$PATH command -v erl)")
    IFS=:
    # shellcheck disable=SC2086 # a list of folders
    set -- $RMQTOP_PATH "$RMQTOP_ROOT/escript" "$RMQTOP_ROOT/plugins"
    unset IFS
    [ ! -d "${erl%/bin/erl}/releases" ] || set -- "$@" "${erl%/bin/erl}"
    is_roots "$@" "$RMQTOP_HOME/.erlang" "${RMQTOP_CONFIG:-$RMQTOP_ROOT/etc/rabbitmq}/rabbitmq-env.conf" \
        "$(find -L "$@" -maxdepth 4 ! -type l \( ! -user 0 -o -perm -002 -o -perm -020 ! -group 0 \) ! -path '/usr/bin/*' 2> /dev/null | head -n 20)"
)
as_broker() (
    if [ -n "${RMQTOP_ROOT:-}" ]; then
        cd / || exit
        if [ "$me" = 0 ] && [ "$(uid_of "$RMQTOP_USER")" = 0 ] && ! is_roots_installation; then
            echo "the broker runs as root, but another user can change its programs, its rabbitmq-env.conf or its home" >&2
            exit 77
        fi
        tool=$1
        set -- env HOME="$RMQTOP_HOME" PATH="$RMQTOP_PATH:$PATH" ${RMQTOP_DATA:+"RABBITMQ_MNESIA_BASE=$RMQTOP_DATA"} "$@"
        if [ "$tool" = epmd ]; then
            set -- as_account "$(uid_of "$RMQTOP_USER" || echo any)" "$@"
        elif [ "$(id -un)" != "$RMQTOP_USER" ]; then
            set -- runuser -u "$RMQTOP_USER" -- "$@"
        fi
    elif [ "$1" = rabbitmq-plugins ] && [ "$me" = 0 ]; then
        # The packages' wrappers give up root for every tool but this one.
        set -- runuser -u rabbitmq -- "$@"
    fi
    "$@"
)
