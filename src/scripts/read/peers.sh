# Resolves the other nodes and tries their ports, within five seconds. bash makes the connections; without it,
# only the names are resolved. epmd reports an Erlang VM's distribution port (request `n`); if that node is
# down, the default port at least shows whether packets arrive.
#
# Arguments:  for each node: NAME HOST ADDRESS AMQP_PORT API_PORT
# Output:     getent's line for each name that resolves; `port NODE PURPOSE NUMBER
#             open|silent|refused|rejected`; `end` proves that it is complete
# Exit codes: 0; 69 without getent

. lib/base.sh

command -v getent > /dev/null || { echo 'getent is missing' >&2; exit 69; }
limit=; command -v bash > /dev/null && command -v timeout > /dev/null && limit='timeout 2'
knock() {
    said=$($limit bash -c ': < "/dev/tcp/$0/$1"' "$3" "$4" 2>&1)
    case "$? $said" in
    '0 '*) said=open ;;
    '124 '* | '143 '*) said=silent ;;
    *refused*) said=refused ;;
    *) said=rejected ;;
    esac
    echo "port $1 $2 $4 $said"
}
meet() {
    at=$3
    if found=$($limit getent hosts "$2"); then at=$2; echo "$found"; fi
    if [ -z "$limit" ]; then return; fi
    erlang=$(timeout 1 bash -c 'exec 3<> "/dev/tcp/$0/4369" && printf "\0\1n" >&3 && cat <&3' "$at" 2> /dev/null |
        tr -d '\0' | awk -v name="$1" '$(NF - 3) == name && $(NF - 1) == "port" { print $NF }')
    knock "$1@$2" epmd "$at" 4369 &
    knock "$1@$2" erlang "$at" "${erlang:-25672}" &
    knock "$1@$2" amqp "$at" "$4" &
    knock "$1@$2" api "$at" "$5" &
    wait
}
while [ $# -ge 5 ]; do
    meet "$1" "$2" "$3" "$4" "$5" &
    shift 5
done
wait
echo end
