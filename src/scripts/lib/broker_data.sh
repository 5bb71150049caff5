# `enter_above_data PATH` enters the folder above the broker's data, and sets `$data` to its name there, and
# `$data_owner`. The path comes from the broker's settings, so it must be the broker's own folder, unless only
# root can change those. `make_data_folder NAME` makes an empty folder like it.
#
# Arguments:  those of the script: NODE BROKER_UNIT
# Output:     none
# Exit codes: 70 if it refused

. lib/broker_env.sh
. lib/write_file.sh

enter_above_data() {
    enter_folder "$(dirname -- "$1")"
    data=${1##*/}
    read -r data_owner data_group data_mode << END
$(stat -L -c '%u %g %a' "./$data")
END
    case $data_owner:$data_mode in 0:*7[0-5])
        if members_of "$data_group" | grep -qxF "$(broker_account)"; then data_owner=$(broker_account); fi
        ;;
    esac
    [ "$data_owner" = "$(broker_account)" ] || [ -z "$(broker_authors)$(writers_of "$1")" ] ||
        refuse "$1 does not belong to the broker's user"
}
make_data_folder() (enter_new_folder "$1" && chmod "$data_mode" . && chown "$data_owner:$data_group" .)
