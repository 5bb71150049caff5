# Renames the broker's data directory, and leaves an empty one with the same owner and mode. Nothing is
# deleted.
#
# Arguments:  PATH NEW_PATH BROKER_UNIT
# Output:     none
# Exit codes: 0; 70 if it refused, and changed nothing; or that of the command that failed

. lib/broker_stopped.sh

set -eu
need_stopped "$3"
if [ "$(realpath -- "$1")" != "$1" ] || mountpoint -q -- "$1" || [ ! -d "$1" ]; then
    refuse 'it is not a plain directory'
fi
[ ! -e "$2" ] || refuse "$2 exists already"
mv -T -- "$1" "$2"
mkdir -m 700 -- "$1"
chown --reference="$2" -- "$1"
chmod --reference="$2" -- "$1"
