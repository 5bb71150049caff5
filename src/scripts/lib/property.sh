# `property UNIT NAME` prints a property of a systemd unit. systemd 219 has no `--value`, and prints
# `EnvironmentFiles` without its last letter.
#
# Arguments:  none
# Output:     none
# Exit codes: does not exit

property() { systemctl show --property="$2" "$1" 2> /dev/null | sed "s/^${2%s}s*=//"; }
