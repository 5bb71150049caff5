# Copies the data of a stopped broker. The copy gets its name only when it is whole and on disk.
#
# Arguments:  PATH COPY BROKER_UNIT
# Output:     none
# Exit codes: 0; 70 if it refused; or that of the command that failed

path=$1 copy=$2
set -- '' "$3"
. lib/broker_stopped.sh
. lib/broker_data.sh
. lib/data_space.sh

set -eu
need_stopped "$service"
[ -d "$path" ] || refuse "$path is not a directory"
[ ! -e "$copy" ] || refuse "$copy exists already"
enter_above_data "$path"
partial=${copy##*/}.partial
rm -rf --one-file-system -- "$partial"
space=$(data_space "$path")
[ "${space% *}" -lt "${space#* }" ] || refuse "the copy needs ${space% *} kB, and ${space#* } kB are free"
[ -z "$(find "$path/." -maxdepth 2 -type l -xtype d ! -path '*-plugins-expand/*')" ] ||
    refuse "a part of $path lies behind a symbolic link, and would not be copied"
make_data_folder "$partial"
as_account "$data_owner" find "$path/." -mindepth 1 -maxdepth 1 ! -name lost+found -exec cp -a -t "$copy.partial" -- {} +
sync -f . 2> /dev/null || sync
mv -T -- "$partial" "${copy##*/}"
