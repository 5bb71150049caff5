# Prints who holds the host's lock, and the copies of journals. Only the kernel knows whether the lock is
# held: testing it by taking it could make others fail to get it. On a host that is a container, /proc/locks
# hides it, because `flock` itself has ended; the holder's descriptor still shows it.
#
# Arguments:  RUN, or an empty word for all runs
# Output:     `holder TEXT`; `journal RUN` and its lines; `end` proves that it is complete
# Exit codes: 0; another if the folder cannot be read

. lib/base.sh

lock=/run/rmqtop/lock
inode=$(stat -c %i $lock 2> /dev/null) && grep -qs "FLOCK .*:$inode 0 EOF" /proc/locks /proc/[0-9]*/fdinfo/9 &&
    echo "holder $(head -n 1 $lock | head -c 4096)"
if [ -d /var/lib/rmqtop ]; then
    cd /var/lib/rmqtop/runs || exit
    if [ "$1" ]; then set -- "$1.jsonl"; else set -- *.jsonl; fi
    for copy; do
        [ ! -f "$copy" ] || { echo "journal ${copy%.jsonl}"; cat "$copy"; echo; }
    done
fi
echo end
