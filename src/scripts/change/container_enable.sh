# Makes a container start at boot; Podman needs a systemd unit for that.
#
# Arguments:  CONTAINER WORD..., the command for the engine
# Output:     the engine's
# Exit codes: that of systemctl, or the engine's

. lib/engine.sh

[ "$engine" = docker ] || systemctl --quiet enable podman-restart || exit
shift
exec "$engine" "$@"
