# Renames the broker's data directory, and leaves an empty one with the same owner and mode. Nothing is
# deleted.
#
# Arguments:  PATH NEW_PATH BROKER_UNIT
# Output:     none
# Exit codes: 0; 70 if it refused, and changed nothing; or that of the command that failed

path=$1 aside=$2
set -- '' "$3"
. lib/broker_stopped.sh
. lib/broker_data.sh

set -eu
need_stopped "$service"
if [ "$(realpath -- "$path")" != "$path" ] || mountpoint -q -- "$path" || [ ! -d "$path" ]; then
    refuse 'it is not a plain directory'
fi
[ ! -e "$aside" ] || refuse "$aside exists already"
enter_above_data "$path"
mv -T -- "$data" "${aside##*/}"
make_data_folder "$data" || exit 1
