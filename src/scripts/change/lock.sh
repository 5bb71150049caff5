# Holds the host's lock until its input ends or is idle for fifteen seconds. An operator's machine that loses
# power therefore frees the host too, whereas sshd alone would keep the session for hours.
#
# The first holder after a boot leaves a marker that the next holder removes. It means that nothing is known
# about commands from before the boot.
#
# Arguments:  TEXT, which others see who ask for the lock
# Output:     `taken`; or `held` and the holder's text
# Exit codes: 0; 69 if flock failed; 73 without /run/rmqtop; 75 if another holds it

exec 2>&1
umask 077
[ -d /run/rmqtop ] && known=1
mkdir -p /run/rmqtop || exit 73
exec 9>>/run/rmqtop/lock
flock -n 9
case $? in
0) ;;
1) echo held; cat /run/rmqtop/lock; exit 75 ;;
*) exit 69 ;;
esac
printf '%s\n' "$1" > /run/rmqtop/lock
echo taken
if [ "$known" ]; then rm -f /run/rmqtop/first; else : > /run/rmqtop/first; fi
find /run/rmqtop -name '*.out' -mmin +1440 -delete 2>/dev/null
while [ "$(timeout 15 head -c 1)" = . ]; do :; done
: > /run/rmqtop/lock
