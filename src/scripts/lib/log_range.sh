# Reads the part of a log, and of its rotated copies, that lies between `$since` and `$until`. `scan_log NAME PATH
# GREP_ARGUMENT...` prints the matching lines of a little more than that. `dated_awk PROGRAM` runs awk with the function
# `seconds(LINE)`, which is 0 for a line without a time.
#
# Arguments:  none
# Output:     on descriptor 3: `reach NAME SECONDS` for the oldest entry; `unread PATH`; `late PATH` after `$deadline`
# Exit codes: does not exit

. lib/broker_log.sh

dated_awk() {
    awk -v since="$since" -v until="$until" -v zone="$zone" -v clock="$clock" -v year="$year" '
        function ahead(text,   digits) {
            if ((digits = text = substr(text, 1, 6)) in offsets) return offsets[text]
            gsub(/:/, "", digits)
            return offsets[text] = (substr(text, 1, 1) == "-" ? -1 : 1) * (substr(digits, 2, 2) * 3600 + substr(digits, 4, 2) * 60)
        }
        function epoch(y, m, d, time,   rest) {
            if (m < 3) { y--; m += 12 }
            d += 365 * y + int(y / 4) - int(y / 100) + int(y / 400) + int((153 * (m - 3) + 2) / 5) - 719469
            match(time, /^[0-9:.]*/)
            rest = substr(time, RLENGTH + 1)
            d = d * 86400 + substr(time, 1, 2) * 3600 + substr(time, 4, 2) * 60 + substr(time, 7, RLENGTH - 6)
            return d - (rest ~ /^Z/ ? 0 : ahead(rest ~ /^[-+]/ ? rest : zone))
        }
        function seconds(line,   month, at) {
            if (line ~ /^[{]/ && match(line, /"(time|__REALTIME_TIMESTAMP)" ?: ?"?/)) {
                line = substr(line, RSTART + RLENGTH, 40)
                if (line ~ /^[0-9][0-9][0-9][0-9][0-9]/) return substr(line, 1, 10) + 0
            }
            if (line ~ /^[0-9][0-9][0-9][0-9]-[0-9][0-9]-[0-9][0-9][ T][0-9][0-9]:/)
                return epoch(substr(line, 1, 4) + 0, substr(line, 6, 2) + 0, substr(line, 9, 2) + 0, substr(line, 12, 24))
            if (line !~ /^[A-Z][a-z][a-z] [ 0-9][0-9] [0-9][0-9]:/) return 0
            month = (index("JanFebMarAprMayJunJulAugSepOctNovDec", substr(line, 1, 3)) + 2) / 3
            at = epoch(year + 1, month, substr(line, 5, 2) + 0, substr(line, 8, 16))
            for (back = 0; at > clock + 86400 && back < 2; back++) at = epoch(year - back, month, substr(line, 5, 2) + 0, substr(line, 8, 16))
            return at
        }'"$1" "words=$words" "tag=${2:-}"
}
first_time() { head -c 262144 | dated_awk '(at = seconds($0)) { printf "%.0f\n", int(at); exit }'; }
from_mib() { tail -c +$(($1 * 1048576 + 1)) "$opened"; }
# Sets `$low` and `$high` to the mebibytes of the open file between which the time $1 lies.
bisect() {
    low=0 high=$(($(stat -L -c %s "$opened") / 1048576 + 1))
    while [ $((high - low)) -gt 4 ] && [ "$1" -le "$clock" ]; do
        middle=$(((low + high) / 2))
        there=$(from_mib "$middle" | first_time)
        [ -n "$there" ] || break
        if [ "$there" -lt "$1" ]; then low=$middle; else high=$middle; fi
    done
}
open_copy() {
    if [ "$1" = broker ] && [ -z "$writer" ]; then open_broker_file "$2"; else open_file "$2" "$writer"; fi || return 1
    case $2 in
        *.gz) unpacker=gzip ;;
        *.xz) unpacker=xz ;;
        *.zst) unpacker=zstd ;;
        *.bz2) unpacker=bzip2 ;;
        *) unpacker= ;;
    esac
    [ -z "$unpacker" ] || command -v "$unpacker" > /dev/null
}
in_time() {
    left=$((deadline - $(date +%s)))
    timeout $((left > 5 ? left : 5)) "$@"
    [ $? != 124 ] || echo "late ${copy:-the journal}" >&3
}
scan_copy() {
    if [ -n "$unpacker" ]; then
        { "$unpacker" -dc < "$opened" || [ $? -gt 128 ] || echo "unread $copy" >&3; } | in_time grep -a "$@"
        return
    fi
    low=0
    [ "${first:-0}" -ge "$since" ] || bisect "$since"
    from=$low
    bisect $((until + 1))
    if [ "$from" = 0 ] && [ $((high * 1048576)) -ge "$(stat -L -c %s "$opened")" ]; then
        in_time grep -a "$@" < "$opened"
    else
        from_mib "$from" | head -c $(((high + 1 - from) * 1048576)) | in_time grep -a "$@"
    fi
}
scan_log() {
    kind=$1 path=$2 oldest=
    shift 2
    if [ -d "${path%/*}" ] && [ ! -x "${path%/*}" ]; then echo "unread $path" >&3; fi
    { stat -L -c '%Y %n' "$path"[.-][0-9]* | sort -n; stat -L -c '%Y %n' "$path"; } | while read -r written copy; do
        case $written in '' | *[!0-9]*) continue ;; esac
        case $copy in "$path"*/*) continue ;; "$path"*) ;; *) continue ;; esac
        [ -z "$oldest" ] || [ "$written" -ge "$since" ] || continue
        open_copy "$kind" "$copy" || { echo "unread $copy" >&3; continue; }
        first=$(if [ -n "$unpacker" ]; then "$unpacker" -dc | first_time; else first_time; fi < "$opened")
        [ -n "$oldest" ] || echo "reach $kind ${oldest:=${first:-$written}}" >&3
        if [ "$written" -ge "$since" ] && [ "${first:-0}" -le "$until" ]; then scan_copy "$@"; fi
    done
} 2> /dev/null
