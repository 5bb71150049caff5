# Copies the data of a stopped broker. The copy gets its name only when it is whole and on disk.
#
# Arguments:  PATH COPY BROKER_UNIT
# Output:     none
# Exit codes: 0; 70 if it refused; or that of the command that failed

. lib/broker_stopped.sh
. lib/data_space.sh

set -eu
need_stopped "$3"
[ ! -e "$2" ] || refuse "$2 exists already"
rm -rf --one-file-system -- "$2.partial"
space=$(data_space "$1")
[ "${space% *}" -lt "${space#* }" ] || refuse "the copy needs ${space% *} kB, and ${space#* } kB are free"
[ -z "$(find "$1/." -maxdepth 2 -type l -xtype d ! -path '*-plugins-expand/*')" ] ||
    refuse "a part of $1 lies behind a symbolic link, and would not be copied"
cp -a -- "$1/." "$2.partial"
sync -f "$2.partial" 2> /dev/null || sync
mv -T -- "$2.partial" "$2"
