# Reports the host's clock, load, memory and disks, the versions of its programs, and which services start
# with it.
#
# Arguments:  NODE BROKER_UNIT SALT HAPROXY_UNIT KEEPALIVED_UNIT
# Output:     `NAME VALUE...` for each fact; `end` proves that it is complete
# Exit codes: 0

. lib/base.sh
. lib/runner.sh

echo "clock $(date +%s)"
echo "boot $(cat /proc/sys/kernel/random/boot_id)"
echo "uptime $(cut -d . -f 1 /proc/uptime)"
echo "load $(cut -d ' ' -f 1 /proc/loadavg) $(nproc)"
awk '$1 == "MemTotal:" { t = $2 } $1 == "MemAvailable:" { print "memory", t, $2 }' /proc/meminfo
df -Pk / /var/lib/rabbitmq /var/log 2> /dev/null | awk 'NR > 1 && !seen[$6]++ { print "disk", $2, $4, $6 }'
for unit in "$2" "$4" "$5"; do echo "start $unit $(property "$unit" UnitFileState)"; done
# shellcheck source=/dev/null
(. /etc/os-release && echo "version system $PRETTY_NAME")
version_of() {
    is_boxed='' account=0 folder='' program=$(command -v "$1")
    case $program in /*) ;; *) find_start "$1" "$2" ;; esac
    entries='' files='' sources='' variables=''
    [ -n "$program" ] && find_runner "$1" "$2" && launch "$program" "$3"
}
version_of haproxy "$4" -v 2> /dev/null | awk 'NR == 1 { print "version haproxy", $3 }'
version_of keepalived "$5" --version 2>&1 | awk 'NR == 1 && $1 == "Keepalived" { print "version keepalived", $2 }'
echo end
