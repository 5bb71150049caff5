# Goes after lib/container.sh. Sets `$box_root` to where the host sees the broker's files.
#
# Arguments:  none
# Output:     none
# Exit codes: does not exit

box_root=
# shellcheck disable=SC2034,SC2154 # shared with the scripts around it
if [ "$in_broker" != - ]; then box_root=$(root_of "$in_broker") || box_root=/proc/0/root; fi
