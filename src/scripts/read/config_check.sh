# Lets HAProxy and keepalived check their own files, with the program, files and variables of a real start.
# The code is -1 for a release that has no such check, and 77 if no account may run it. `connects keepalived 0|1`
# says whether SELinux lets its scripts connect to any port.
#
# Arguments:  NODE BROKER_UNIT SALT HAPROXY_UNIT KEEPALIVED_UNIT
# Output:     `checked PROGRAM CODE` and `said PROGRAM TEXT` for each program that is installed; `end` proves
#             that it is complete
# Exit codes: 0

. lib/base.sh
. lib/runner.sh
. lib/keepalived_check.sh
. lib/front_errors.sh

haproxy=${box_haproxy:-$4}
keepalived=${box_keepalived:-$5}
check() {
    name=$1
    unit=$2
    default=$3
    shift 3
    find_start "$name" "$unit"
    command -v "$program" > /dev/null || return
    if ! find_runner "$name" "$unit" "${files:-/etc/$name/$default}"; then
        printf 'checked %s 77\nsaid %s %s\n' "$name" "$name" "$(printf %s "$objection" | tr '\n' ' ')"
        return
    fi
    if [ "$name" = keepalived ] && has_no_check launch "$program"; then
        echo "checked $name -1"
        return
    fi
    [ "$name" != haproxy ] || files=${files:-/etc/$name/$default}
    while IFS= read -r file; do [ -z "$file" ] || set -- "$@" -f "$file"; done << END
$files
END
    said=$(launch "$program" "$@" 2>&1)
    code=$?
    # A real start may have rights that this check lacks.
    case $runner:$code:$said in [!0]*:[124]:*'ermission denied'* | [!0]*:1:*'annot open'* | [!0]*:1:*'nable to load'*) code=77 ;; esac
    # keepalived 2.0 and 2.1 count one less (`lib/scheduler.h`).
    case $name$code$(launch "$program" --version 2>&1) in
        keepalived[345]*" v2."[01].*) code=$((code + 1)) ;;
    esac
    echo "checked $name $code"
    printf '%s\n' "$said" | front_errors "$name" | sed "s/^/said $name /"
}
set -f
check haproxy "$haproxy" haproxy.cfg -c
check keepalived "$keepalived" keepalived.conf -t
sed 's/^\(.\).*/connects keepalived \1/' /sys/fs/selinux/booleans/keepalived_connect_any 2> /dev/null | grep .
echo end
