# Appends its input to the host's copy of a journal; any overlap with the copy is only compared. The folder
# belongs to root and keeps the last 50 copies. The input is read before the lock is taken, so that a hung
# connection cannot block others.
#
# Arguments:  RUN OFFSET opens|continues. With `opens`, a copy that has diverged is set aside.
# Output:     none
# Exit codes: 0; 65 if the copy has diverged; 66 if it ends before the offset; 73 without the folder; 74 if
#             reading or writing failed; 75 if another holds the lock

umask 077
dir=/var/lib/rmqtop/runs
mkdir -p $dir && cd $dir || exit 73
new=.new.$$
trap 'rm -f $new' EXIT
timeout 15 cat > $new || exit 74
exec 9>> .lock
flock -w 2 9 || exit 75
copy=$1.jsonl
[ -e "$copy" ] || : > "$copy"
# A line that is not whole was cut when the host or the connection failed.
[ -z "$(tail -c 1 "$copy")" ] || sed -i '$d' "$copy"
over=$(($(stat -c %s "$copy") - $2))
[ $over -ge 0 ] || exit 66
differs() {
    size=$(stat -c %s $new)
    if [ $over -lt "$size" ]; then both=$over; else both=$size; fi
    [ "$(tail -c +$(($1 + 1)) "$copy" | head -c "$both" | cksum)" != "$(head -c "$both" $new | cksum)" ]
}
if [ $over != 0 ] && differs "$2"; then
    [ "$3" = opens ] || exit 65
    mv "$copy" "$1.other.jsonl"
    over=0
fi
tail -c +$((over + 1)) $new >> "$copy" || exit 74
[ "$2" = 0 ] || [ "$3" = opens ] || exit 0
# shellcheck disable=SC2012 # the names are run ids
ls -t -- *.jsonl | tail -n +51 | while read -r old; do rm -f -- "$old"; done
