# Lets HAProxy and keepalived check their own files, with the program, files and variables of a real start. A
# quoted part of a file may hold a secret, and is left out unless it looks like a keyword.
# The code is -1 for a release that has no such check. `connects keepalived 0|1` says whether SELinux lets its
# scripts connect to any port.
#
# Arguments:  NODE BROKER_UNIT SALT HAPROXY_UNIT KEEPALIVED_UNIT
# Output:     `checked PROGRAM CODE` and `said PROGRAM TEXT` for each program that is installed; `end` proves
#             that it is complete
# Exit codes: 0

. lib/base.sh
. lib/unit.sh
. lib/keepalived_check.sh

haproxy=${box_haproxy:-$4}
keepalived=${box_keepalived:-$5}
check() {
    name=$1
    unit=$2
    usual=$3
    shift 3
    program=$(program_of "$name" "$unit")
    command -v "$program" > /dev/null || return
    if [ "$name" = keepalived ] && has_no_check "$program"; then
        echo "checked $name -1"
        return
    fi
    for file in $(files_of "$name" "$unit"); do
        usual=
        set -- "$@" -f "$file"
    done
    [ -z "$usual" ] || set -- "$@" -f "$usual"
    said=$(
        while read -r variable; do
            [ -z "$variable" ] || export "${variable?}"
        done << VARIABLES
$(variables_of "$unit")
VARIABLES
        "$program" "$@" 2>&1
    )
    code=$?
    # keepalived 2.0 and 2.1 count one less (`lib/scheduler.h`).
    case $name$code$("$program" --version 2>&1) in
        keepalived[345]*" v2."[01].*) code=$((code + 1)) ;;
    esac
    echo "checked $name $code"
    printf '%s\n' "$said" | grep -viE 'pass|secret|token|auth' | sed -n "$lines" |
        awk -F "'" -v OFS="'" '{ for (at = 2; at <= NF; at += 2) if ($at !~ /^[a-z_ {}-]*$/) $at = "…"; print }' |
        head -n 4 | cut -c 1-240 | sed "s/^/said $name /"
}
set -f
lines='/^\[ALERT\]/p'
check haproxy "$haproxy" /etc/haproxy/haproxy.cfg -c
lines='/[^ ]/p'
check keepalived "$keepalived" '' -t
sed 's/^\(.\).*/connects keepalived \1/' /sys/fs/selinux/booleans/keepalived_connect_any 2> /dev/null | grep .
echo end
