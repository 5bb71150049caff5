# Copies the data of a stopped broker. The copy gets its name only when it is whole and on disk.
#
# Arguments:  PATH COPY BROKER_UNIT
# Output:     none
# Exit codes: 0; 70 if it refused; or that of the command that failed

path=$1 copy=$2
set -- '' "$3"
. lib/broker_stopped.sh
. lib/data_copy.sh

set -eu
need_stopped "$service"
take() { as_account "$data_owner" find "$from/." -mindepth 1 -maxdepth 1 ! -name lost+found -exec cp -a -t "$to.partial" -- {} +; }
begin_copy
for_each_folder take
end_copy
