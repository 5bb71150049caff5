# Finds the broker's log. `open_log NODE UNIT` prints `ACCOUNT PATH` of the file that the node's process has open:
# a broker that was started by hand has variables such as RABBITMQ_LOG_BASE that no file or unit shows.
#
# Arguments:  those of the script: NODE BROKER_UNIT
# Output:     none
# Exit codes: does not exit

. lib/broker_env.sh
. lib/process.sh

open_log() (
    for process in /proc/[0-9]*; do
        { read -r comm < "$process/comm"; } 2> /dev/null || continue
        [ "$comm" = beam.smp ] || continue
        if stands_for "$process" beam.smp "$2"; then
            holder=$account
        elif [ "$me" != 0 ] && read_uid "$process" && [ "$uid" = "$me" ]; then
            holder=$me
        else
            continue
        fi
        variables=$({ tr '\0' '\n' < "$process/environ"; } 2> /dev/null)
        name=$(printf '%s\n' "$variables" | sed -n 's/^RABBITMQ_NODENAME=//p')
        [ -z "$name" ] || [ "${name%@*}" = "${1%@*}" ] || continue
        name=$(printf '%s\n' "$variables" | sed -n 's/^RABBITMQ_LOGS=//p')
        name=${name:-$log}
        for file in "$process"/fd/*; do
            file=$(readlink "$file" 2> /dev/null)
            if [ "${file##*/}" = "${name##*/}" ] && [ -f "$file" ]; then echo "$holder $file"; return 0; fi
        done
    done
    return 1
)
