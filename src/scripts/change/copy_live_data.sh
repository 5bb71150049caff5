# Copies the data of a broker that may be running. Raft moves entries from its write-ahead logs into segments, so
# those logs are copied first. A file that the broker deletes meanwhile is no error.
#
# Arguments:  PATH COPY BROKER_UNIT
# Output:     none
# Exit codes: 0; 70 if it refused; or that of the command that failed

path=$1 copy=$2
set -- '' "$3"
. lib/refuse.sh
. lib/data_copy.sh

set -eu
take() {
    # shellcheck disable=SC2016 # for the inner shell
    said=$(as_account "$data_owner" sh -c 'cd "$1" && to=$2 && shift 2 &&
        LC_ALL=C exec find . "$@" -exec cp -a --parents -t "$to" -- {} +' sh "$from" "$to.partial" "$@" 2>&1) && return
    if printf '%s\n' "$said" | grep -qv 'No such file or directory'; then refuse "the copy failed: $said"; fi
}
begin_copy
for_each_folder take -name lost+found -prune -o -name '*.wal'
for_each_folder take -mindepth 1 -maxdepth 1 ! -name lost+found
end_copy
