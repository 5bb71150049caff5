# Runs a command of the engine that has a container.
#
# Arguments:  CONTAINER WORD...
# Output:     the engine's
# Exit codes: the engine's

. lib/engine.sh

shift
exec "$engine" "$@"
