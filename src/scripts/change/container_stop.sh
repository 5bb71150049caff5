# Stops a container, unless its engine would then remove it, along with its anonymous volumes.
#
# Arguments:  CONTAINER WORD..., the command for the engine
# Output:     the engine's
# Exit codes: 69 if it was made with `--rm`; or the engine's

. lib/engine.sh

if [ "$("$engine" container inspect --format "{{.HostConfig.AutoRemove}}" "$1" 2> /dev/null)" = true ]; then
    echo "$1 was made with --rm: if it stops, it is removed, perhaps with its data" >&2
    exit 69
fi
# Podman does not stop a paused container.
"$engine" unpause "$1" > /dev/null 2>&1
shift
exec "$engine" "$@"
