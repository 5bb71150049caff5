# Finds out which of RabbitMQ, HAProxy and keepalived a host has, for `init`. It runs as the login, and uses
# sudo if it may.
#
# Arguments:  none
# Output:     `uid N`; `sudo` if root needs no password; `name NAME`; `fqdn NAME`; `runtime NAME` for each
#             Erlang node; `unit PROGRAM UNIT runs|installed`; `process PROGRAM` if it has no unit of its own;
#             `container PROGRAM NAME`; `node NAME` if a broker's name is set; `broker PID [UNIT]` outside
#             containers; `end` proves that it is complete
#             Before that, `install KEY VALUE` for a broker outside a package.
# Exit codes: 0

. lib/base.sh
. lib/process.sh
. lib/broker_prefix.sh

echo "uid $me"
[ "$me" = 0 ] || { sudo -n true 2> /dev/null && echo sudo && as='sudo -n'; }
echo "name $(uname -n)"
fqdn=$(hostname -f 2> /dev/null) && echo "fqdn $fqdn"
epmd -names 2> /dev/null | sed -n 's/^name \([^ ]*\) at port .*/runtime \1/p'
# Containers: the first process of each, its engine and its name. With podman-docker both engines list them.
boxes=$(for engine in podman docker; do
    command -v "$engine" > /dev/null || continue
    ids=$($as "$engine" ps --quiet 2> /dev/null)
    # shellcheck disable=SC2086 # a list of words
    [ -z "$ids" ] || $as "$engine" inspect --format "{{.State.Pid}} $engine {{.Name}}" $ids 2> /dev/null
done)
# Units that start a container: its name, and theirs.
keepers=$([ -z "$boxes" ] || systemctl show '*.service' --property=Id --property=ExecStart 2> /dev/null | awk -v RS= '
    match($0, /argv\[\]=[^ ;]*(docker|podman) start [^;]*/) {
        count = split(substr($0, RSTART, RLENGTH), word, " ")
        match($0, /(^|\n)Id=[^\n]*/)
        unit = substr($0, RSTART, RLENGTH)
        gsub(/^\n?Id=|\.service$/, "", unit)
        print word[count], unit
    }')
box_of() {
    pid=$1
    while [ -n "$boxes" ] && [ "${pid:-1}" -gt 1 ]; do
        box=$(printf '%s\n' "$boxes" | sed -n "s#^$pid \([a-z]*\) /*#\1 #p" | head -n 1)
        [ -z "$box" ] || { echo "$box"; return; }
        pid=$(sed -n 's/^PPid:[^0-9]*//p' "/proc/$pid/status" 2> /dev/null)
    done
}
nodes() { tr '\0' '\n' | tr -d "\"'" | sed -n 's/^\(export \)\{0,1\}\(RABBITMQ_\)\{0,1\}NODENAME=\([^ ]*\).*/node \3/p'; }
# Where the broker with the process $1 is installed, unless it comes from a package.
installation() {
    variables=$($as cat "$1/environ" 2> /dev/null | tr '\0' '\n')
    variable() { printf '%s\n' "$variables" | sed -n "s/^$1=//p" | head -n 1 | grep .; }
    release=$(variable ERL_LIBS | sed 's/:.*//; s|/plugins$||')
    erts=$(variable BINDIR)
    [ "$account" = "$(read_uid "$1" && echo "$uid")" ] || return 0
    [ -n "$release" ] && as_account "$account" test -x "$release/sbin/rabbitmqctl" || return 0
    prefix=$(prefix_of "$release")
    [ -n "$prefix" ] || ! command -v rabbitmqctl > /dev/null || return 0
    runner=$account
    [ "$account" != 0 ] || is_roots "$erts/epmd" || runner=any
    as_account "$runner" timeout 5 "$erts/epmd" -names < /dev/null 2> /dev/null | sed -n 's/^name \([^ ]*\) at port .*/runtime \1/p'
    config=$(variable RABBITMQ_CONFIG_FILE || variable RABBITMQ_CONF_ENV_FILE || echo "$prefix/etc/rabbitmq/")
    # Root will put cookies there.
    home=$(variable HOME)
    as_account "$account" test -O "$home" -o -O "$home/.erlang.cookie" || home=
    printf 'install %s %s\n' root "$release" erlang "${erts%/erts-*}/bin" home "$home" \
        user "$(id -un "$account")" config "${config%/*}" \
        data "$(variable RABBITMQ_MNESIA_BASE || echo "$prefix/var/lib/rabbitmq/mnesia")"
}
for process in /proc/[0-9]*; do
    { read -r name < "$process/comm"; } 2> /dev/null || continue
    case $name in
        # Erlang runs other programs too, the tools of RabbitMQ among them.
        beam.smp) tr '\0' ' ' < "$process/cmdline" 2> /dev/null | grep -q -e ' -s rabbit boot ' || continue ;;
        # Neutron starts others, for its routers and networks.
        haproxy | keepalived) ! grep -qs /neutron/ "$process/cmdline" || continue ;;
        *) continue ;;
    esac
    box=$(box_of "${process#/proc/}")
    [ -n "$box" ] || stands_for "$process" "$name" || continue
    [ "$name" != beam.smp ] || {
        $as cat "$process/environ"
        if [ -n "$box" ]; then set -- "${box% *}" exec "${box#* }"; account=0; else set --; fi
        as_account "$account" "$@" cat /etc/rabbitmq/rabbitmq-env.conf
    } 2> /dev/null | nodes
    if [ -n "$box" ]; then
        echo "container $name ${box#* }"
        unit=$(printf '%s\n' "$keepers" | sed -n "s/^${box#* } //p" | head -n 1)
        [ -z "$unit" ] || echo "unit $name $unit runs"
        [ "$name" = beam.smp ] || continue
        $as "${box% *}" exec "${box#* }" sh -c 'echo "inside $(uname -n)"; epmd -names' 2> /dev/null |
            sed -n -e '/^inside /p' -e 's/^name \([^ ]*\) at port .*/runtime \1/p'
        continue
    fi
    unit=$(unit_of "$process" "$name")
    if [ -n "$unit" ]; then
        echo "unit $name $unit runs"
    else
        echo "process $name"
    fi
    [ "$name" != beam.smp ] || echo "broker ${process#/proc/}${unit:+ $unit}"
    [ "$name" != beam.smp ] || installation "$process"
done | sort -u
for unit in rabbitmq-server haproxy keepalived; do
    [ "$(property "$unit.service" LoadState)" = loaded ] || continue
    name=$unit
    [ "$unit" != rabbitmq-server ] || name=beam.smp
    echo "unit $name $unit installed"
done
echo end
