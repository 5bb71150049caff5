# `data_space PATH` prints the size of a folder and the free space beside it, in kB.
#
# Arguments:  none
# Output:     none
# Exit codes: does not exit

data_space() {
    echo "$(du -sk -- "$1/." 2> /dev/null | cut -f 1) $(df -Pk -- "$(dirname -- "$1")" | awk 'NR == 2 { print $4 }')"
}
