# `show_unit UNIT OPTION...` is `systemctl show`. Where systemd does not run (sd_booted(3)), the unit does not
# exist, and `Manager=none` says why. `is_box` comes from lib/container.sh, on hosts with containers.
#
# Arguments:  none
# Output:     none
# Exit codes: does not exit

has_systemd() { [ -d /run/systemd/system ]; }
show_unit() {
    if has_systemd || { command -v is_box > /dev/null && is_box "$1"; }; then
        systemctl show "$@"
    else
        systemctl show "$@" 2> /dev/null | grep . || printf '%s\n' LoadState=not-found ActiveState=inactive Manager=none
    fi
}
