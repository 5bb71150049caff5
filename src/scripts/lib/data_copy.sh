# `begin_copy` checks that the data of the broker can be copied, and makes an empty folder `$to.partial` beside each
# folder that holds some. `for_each_folder COMMAND...` runs the command above each of them, with `$from`, `$to` and
# `$data_owner`. `end_copy` gives the copies their names, `$copy` last: it proves that all are whole and on disk.
#
# Arguments:  the variables `$path` and `$copy`
# Output:     none
# Exit codes: 70 if it refused

. lib/broker_data.sh
. lib/other_data.sh
. lib/data_space.sh

# shellcheck disable=SC2154 # set by the script
folders=$(other_data "$path"; echo "$path")
# shellcheck disable=SC2154 # set by the script
for_each_folder() {
    while IFS= read -r from; do
        case $from in
            '?'*) refuse "${from#? } is not a plain path, so its data would not be copied" ;;
            "$path") to=$copy ;;
            *) to=$from.bak-${copy##*.bak-} ;;
        esac
        [ -d "$from" ] || refuse "$from is not a directory"
        (enter_above_data "$from"; "$@") < /dev/null
    done << END
$folders
END
}
begin_folder() {
    [ "$from" = "$path" ] || [ "$data_owner" = "$(broker_account)" ] ||
        [ -z "$(broker_account)$(writers_of "$new" "$others"/*.conf "$advanced" "$old")" ] ||
        refuse "$from does not belong to the broker's user"
    # What an interrupted attempt has left.
    rm -rf --one-file-system -- "${to##*/}.partial" "${to##*/}"
    space=$(data_space "$from")
    [ "${space% *}" -lt "${space#* }" ] || refuse "the copy of $from needs ${space% *} kB, and ${space#* } kB are free"
    [ -z "$(find "$from/." -maxdepth 3 -type l -xtype d ! -path '*-plugins-expand/*')" ] ||
        refuse "a part of $from lies behind a symbolic link, and would not be copied"
    make_data_folder "${to##*/}.partial"
}
begin_copy() {
    [ ! -e "$copy" ] || refuse "$copy exists already"
    for_each_folder begin_folder
}
end_folder() {
    sync -f . 2> /dev/null || sync
    mv -T -- "${to##*/}.partial" "${to##*/}"
}
end_copy() { for_each_folder end_folder; }
