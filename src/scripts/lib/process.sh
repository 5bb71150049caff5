# `processes_of PROGRAM` prints the folders in /proc of the host's own processes with that name.
#
# Arguments:  none
# Output:     none
# Exit codes: does not exit

processes_of() (
    set +f
    for process in /proc/[0-9]*; do
        { read -r name < "$process/comm"; } 2> /dev/null || continue
        [ "$name" = "$1" ] || continue
        # Those of Neutron, of containers and of guests are not the host's own.
        grep -qs -e /neutron/ -e '^NSpid:.*[0-9][[:space:]][[:space:]]*[0-9]' "$process/cmdline" "$process/status" ||
            echo "$process"
    done
)
