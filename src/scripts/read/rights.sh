# Checks which programs the login may run as root. `sudo -l` also lists what needs a password, so `sh`, which
# everything else depends on, is really run.
#
# Arguments:  PROGRAM...
# Output:     `login UID NAME`; for each program `allowed PROGRAM PATH`, `refused PROGRAM PATH` or `absent
#             PROGRAM`; `end` proves that it is complete
# Exit codes: 0

. lib/base.sh

uid=$(id -u)
echo "login $uid $(id -un)"
may() {
    [ "$uid" = 0 ] && return
    sudo -n -l -- "$1" && { [ "$1" != sh ] || sudo -n -- sh -c :; }
}
for program; do
    if ! path=$(command -v "$program"); then echo "absent $program"
    elif may "$program" > /dev/null 2>&1; then echo "allowed $program $path"
    else echo "refused $program $path"; fi
done
echo end
