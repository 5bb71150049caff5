# Reports keepalived's unit and processes, which links are up, and what it last logged about its instances and
# checks.
#
# Arguments:  UNIT
# Output:     systemd's `KEY=VALUE` lines; `frozen`; `processes=N`; `link=NAME STATE`; `reloaded=TIME`;
#             `log=LINE`; `end` proves that it is complete
# Exit codes: 0, or that of systemctl

. lib/base.sh
. lib/process.sh
. lib/show_unit.sh

show_unit "$1" --property=LoadState --property=ActiveState --property=SubState --property=StateChangeTimestampMonotonic || exit
count=0 own=
for process in $(processes_of keepalived "$1"); do
    [ "$(readlink "$process/root" 2> /dev/null || echo /)" = / ] || continue
    count=$((count + 1))
    ! read_uid "$process" || own=$uid
    { read -r _ _ state _ < "$process/stat"; } 2> /dev/null && [ "$state" = T ] && echo frozen
done
echo "processes=$count"
for link in /sys/class/net/*; do
    { read -r state < "$link/operstate" && read -r flags < "$link/flags"; } 2> /dev/null || continue
    [ $((flags & 1)) = 1 ] || state=down
    echo "link=${link##*/} $state"
done
entries=$(journalctl -q -t Keepalived_vrrp -n 100 -o short-unix _UID=0 ${own:+"_UID=$own"} 2> /dev/null)
printf '%s\n' "$entries" | sed -n 's/^\([0-9.]*\) [^ ]* [^ ]* Reloading$/reloaded=\1/p' | tail -n 1
printf '%s\n' "$entries" | cut -d ' ' -f 4- |
    grep -E 'Entering .* STATE|VRRP_Script\(|effective priority|now returning|is down|Netlink reports|permanent error|FAULT|invalid passwd|mismatch' |
    uniq | tail -n 18 | sed 's/^/log=/'
echo end
