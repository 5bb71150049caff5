# Finds the broker's settings: `set_to NAME` prints a variable of its environment, `configured KEY` a key of
# rabbitmq.conf. Sets `$service`, the folder `$logs`, and `$log`, which is empty if the node logs to no file.
# `$box_root` is where the host sees the files of a container.
# `$etc` is the folder of its configuration, and `data_base` prints that of its data.
# `open_broker_file PATH` is `open_file` for a path that these settings name.
#
# Arguments:  those of the script: NODE BROKER_UNIT
# Output:     none
# Exit codes: does not exit

. lib/base.sh
. lib/property.sh
. lib/broker_prefix.sh

box_root=${box_root:-}
service=$2
remember "$service" User,ExecStart,Environment,EnvironmentFiles
# Outside a package, the program of the unit shows where the rest is.
broker_root=${RMQTOP_ROOT:-}
if [ -z "$broker_root${box_broker:-}" ]; then
    program=$(property "$service" ExecStart | sed -n 's/.*path=\([^ ;]*\) ;.*/\1/p')
    broker_root=$(readlink -f "$program" 2> /dev/null | sed -n 's|/sbin/rabbitmq-server$||p')
fi
prefix=$(prefix_of "$broker_root")
etc=${RMQTOP_CONFIG:-$prefix/etc/rabbitmq}
variable_files=$(property "${box_broker:-$service}" EnvironmentFiles | sed -n 's/ (.*//p')
environment=$(property "${box_broker:-$service}" Environment
    for file in $variable_files; do text_of "$file"; done | grep '^RABBITMQ_')
env_conf=$(text_of "$box_root/etc/default/rabbitmq-server" "$box_root$etc/rabbitmq-env.conf")
main_conf=$(text_of "$box_root$etc/rabbitmq.conf" "$box_root$etc"/conf.d/*.conf)
# The broker's account, unless that is root.
broker_account() { { uid_of "${RMQTOP_USER:-$(property "$service" User)}" || uid_of rabbitmq; } | grep -vx 0; }
# Who besides root can change its settings. `init` took those of `install` from a process of the account.
broker_authors() {
    [ -z "${RMQTOP_USER:-}" ] || broker_account || :
    writers_of "$variable_files" /etc/default/rabbitmq-server "$etc/rabbitmq-env.conf" "$etc/rabbitmq.conf" \
        "$etc"/conf.d/*.conf "${program:-}" "${broker_root:+$broker_root/sbin/rabbitmq-defaults}"
}
open_broker_file() {
    open_file "$1" || return 1
    [ -z "$box_root${BOX_FACTS:-}" ] || return 0
    case $real in /etc/rabbitmq/*.conf | /etc/rabbitmq/*.config | /var/log/rabbitmq/*) return 0 ;; esac
    owner=$(broker_account)
    [ "$(stat -L -c %u "$opened")" = "$owner" ] || { [ -n "$owner" ] && is_readable_by "$owner"; } ||
        is_readable_by "$(broker_authors)"
}
# shellcheck disable=SC2317 # not every script calls it
data_base() { set_to MNESIA_BASE | grep . || echo "${RMQTOP_DATA:-$prefix/var/lib/rabbitmq/mnesia}"; }
set_to() {
    case $environment$env_conf in *"$1"*) ;; *) return 0 ;; esac
    printf '%s\n' "$environment" | tr ' ' '\n' | tr -d '"' |
        sed -n "s/^RABBITMQ_$1=//p" | tail -n 1 | grep . && return
    printf '%s\n' "$env_conf" |
        sed -n "s/^[[:space:]]*\(export[[:space:]]\{1,\}\)\{0,1\}\(RABBITMQ_\)\{0,1\}$1=//p" | tail -n 1 | tr -d "\"'"
}
configured() {
    case $main_conf in *"${1%%[!a-z_]*}"*) ;; *) return 0 ;; esac
    printf '%s\n' "$main_conf" | sed -n "s/^[[:space:]]*$1[[:space:]]*=[[:space:]]*//p" | tail -n 1
}
logs=$(configured 'log\.dir')
logs=${logs:-$(set_to LOG_BASE)}
logs=${logs:-$prefix/var/log/rabbitmq}
case $logs in /*) ;; *) logs=./$logs ;; esac
log=$(set_to LOGS)
log=${log:-$(configured 'log\.file')}
case ${log:=$1.log} in
    - | false) log= ;;
    /*) ;;
    *) log=$logs/$log ;;
esac
log=${log:+$box_root$log} logs=$box_root$logs
