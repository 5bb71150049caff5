# Says how HAProxy or keepalived is started. The unit decides, unless the program was started by hand.
#
# `find_start PROGRAM UNIT` sets `$program`, its `$files` (one on each line) and `$variables`, the `$process` if
# it was started by hand, and the `$choosers` besides root who could have named those files.
#
# Arguments:  none
# Output:     none
# Exit codes: does not exit

. lib/process.sh
. lib/open_file.sh

variable_files() { property "$1" EnvironmentFiles | sed 's/ (.*//'; }
variables_of() {
    {
        property "$1" Environment | tr ' ' '\n'
        variable_files "$1" | while read -r file; do text_of "$file"; done
    } | tr -d "\"'" | grep '^[A-Za-z_][A-Za-z0-9_]*='
}
# The newest process of the program $1 that has no unit of its own; without the unit $2, any. Root's come first.
started_by_hand() {
    [ -z "$2" ] || [ "$(property "$2" ActiveState)" != active ] || return 1
    set +f
    for process in /proc/[0-9]*; do
        stands_for "$process" "$1" "$2" || continue
        [ -z "$2" ] || [ -z "$(unit_of "$process" "$1")" ] || continue
        # It only checks files, perhaps for us.
        ! tr '\0' '\n' < "$process/cmdline" | grep -qxE -e '-[ctv]|--version' || continue
        awk -v process="$process" -v account="$account" '$3 != "Z" { print account == 0, $22, process }' "$process/stat"
    done 2> /dev/null | sort -k 1,1n -k 2,2n -k 3.8n | tail -n 1 | cut -d ' ' -f 3 | grep .
}
# The words that start the unit $1, with the values of its variables $2.
unit_arguments() {
    property "$1" ExecStart | sed 's/.*argv\[\]=\([^;]*\);.*/\1/' | tr ' ' '\n' | while read -r word; do
        case $word in
            \$*)
                name=${word#?}
                name=${name#\{}
                printf '%s\n' "$2" | sed -n "s/^${name%\}}=//p" | tail -n 1 | tr ' ' '\n'
                ;;
            *) printf '%s\n' "$word" ;;
        esac
    done
}
# shellcheck disable=SC2034 # for lib/runner.sh
find_start() {
    variables='' sources='' choosers='' is_boxed=''
    if process=$(started_by_hand "$1" "$2") && read_process "$1" "$2"; then
        [ "$account" = 0 ] || choosers=$account
    else
        of_unit=$(variables_of "$2")
        process='' folder='' words=$(unit_arguments "$2" "$of_unit")
        find_files
        # The processes of a container choose its command line. lib/container.sh runs the program inside.
        if [ "$(command -v "$1")" = "$1" ]; then
            program=$1 is_boxed=yes
            return
        fi
        account=$(uid_of "$(property "$2" User)") || account=0
        program=$(property "$2" ExecStart | sed -n 's/.*path=\([^ ;]*\) ;.*/\1/p' | tail -n 1)
    fi
    case $program in /*) ;; *) program=$(command -v "${program:-$1}") ;; esac
    [ -z "$choosers" ] || return 0
    [ -z "$process" ] || of_unit=$(variables_of "$2")
    variables=$of_unit sources=$(variable_files "$2")
    [ -n "$process" ] || choosers=$(writers_of "$sources")
}
read_process() {
    # A master has kept the rights with which it was started.
    parent=/proc/$(sed -n 's/^PPid:[^0-9]*//p' "$process/status")
    if stands_for "$parent" "$@"; then process=$parent; else stands_for "$process" "$@" || return 1; fi
    [ -n "$words" ] || read_arguments "$process" "$1"
    # Another user's process may have got its number meanwhile.
    [ "$uid" = "$(read_uid "$process" && echo "$uid")" ]
}
