# Measures the broker's data, and the room for a copy beside it.
#
# Arguments:  NODE BROKER_UNIT
# Output:     `USED FREE DEVICE PATH` for the data directory, in kB, and then for each folder with data outside it;
#             `? SETTING` if a setting names such a folder, but not plainly; `+ SIZE PATH` for the largest other
#             files on that file system that changed within a week, if more than a third of it is used
# Exit codes: 0

. lib/other_data.sh
. lib/data_space.sh

{ data_base; other_data "$(data_base)"; } | while IFS= read -r folder; do
    case $folder in
        '?'*) echo "$folder" ;;
        *) echo "$(data_space "$folder") $(stat -L -c %d -- "$(dirname -- "$folder")") $folder" ;;
    esac
done

base=$(readlink -f -- "$(data_base)")
df -Pk -- "$base" 2> /dev/null | awk 'NR == 2 && $4 * 3 < $2 * 2 { print $6 }' | while IFS= read -r mount; do
    # The logs come first, because the time may not suffice for the whole file system.
    set -- "$mount"
    [ "$(stat -L -c %d -- "$logs")" != "$(stat -c %d -- "$mount")" ] || set -- "$(readlink -f -- "$logs")" "$mount"
    timeout 4 find "$@" -xdev \( -path "$base/*@*" -o -name '*.segment' \) -prune -o -type f -size +10M -mtime -7 -printf '%k %p\0' |
        sort -zu | sort -znr | tr '\n\0' '?\n' | sed -n '1,3s/^/+ /p'
done 2> /dev/null
