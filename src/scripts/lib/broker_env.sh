# Finds the broker's settings: `set_to NAME` prints a variable of its environment, `configured KEY` a key of
# rabbitmq.conf. Sets `$service`, the folder `$logs`, and `$log`, which is empty if the node logs to no file.
# `$box_root` is where the host sees the files of a container.
#
# Arguments:  those of the script: NODE BROKER_UNIT
# Output:     none
# Exit codes: does not exit

. lib/base.sh

box_root=${box_root:-}
service=$2
set_to() {
    systemctl show "${box_broker:-$service}" --property=Environment | tr ' ' '\n' | tr -d '"' |
        sed -n "s/^\(Environment=\)\{0,1\}RABBITMQ_$1=//p" | tail -n 1 | grep . && return
    sed -n "s/^[[:space:]]*\(export[[:space:]]\{1,\}\)\{0,1\}\(RABBITMQ_\)\{0,1\}$1=//p" \
        "$box_root/etc/default/rabbitmq-server" "$box_root/etc/rabbitmq/rabbitmq-env.conf" 2>/dev/null | tail -n 1 | tr -d "\"'"
}
configured() {
    sed -n "s/^[[:space:]]*$1[[:space:]]*=[[:space:]]*//p" \
        "$box_root/etc/rabbitmq/rabbitmq.conf" "$box_root"/etc/rabbitmq/conf.d/*.conf 2>/dev/null | tail -n 1
}
logs=$(configured 'log\.dir')
logs=${logs:-$(set_to LOG_BASE)}
logs=${logs:-/var/log/rabbitmq}
log=$(set_to LOGS)
log=${log:-$(configured 'log\.file')}
case ${log:=$1.log} in
    - | false) log= ;;
    /*) ;;
    *) log=$logs/$log ;;
esac
log=${log:+$box_root$log} logs=$box_root$logs
