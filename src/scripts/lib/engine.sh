# Sets `$engine` to the one that has the container.
#
# Arguments:  those of the script: CONTAINER
# Output:     none
# Exit codes: does not exit

engine=docker
if podman container exists "$1" 2> /dev/null || ! command -v docker > /dev/null; then engine=podman; fi
