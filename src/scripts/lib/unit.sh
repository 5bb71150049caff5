# Says how HAProxy or keepalived is started. The unit decides, unless the program was started by hand.
#
# `variables_of UNIT` prints its variables, `program_of PROGRAM UNIT` its path, and `files_of PROGRAM UNIT`
# its configuration files, one on each line. `$root` is where the host sees the files of a container.
#
# Arguments:  none
# Output:     none
# Exit codes: does not exit

. lib/process.sh
. lib/process_unit.sh

variables_of() {
    {
        property "$1" Environment | tr ' ' '\n'
        property "$1" EnvironmentFiles | sed 's/ (.*//' | while read -r file; do
            [ ! -r "$file" ] || cat "$file"
        done
    } | tr -d "\"'" | grep '^[A-Za-z_][A-Za-z0-9_]*='
}
# The newest process of the program $1 that has no unit of its own; without the unit $2, any.
started_by_hand() {
    [ -z "$2" ] || [ "$(property "$2" ActiveState)" != active ] || return 1
    for process in $(processes_of "$1"); do
        [ -z "$2" ] || [ -z "$(unit_of "$process" "$1")" ] || continue
        awk -v process="$process" '$3 != "Z" { print $22, process }' "$process/stat" 2> /dev/null
    done | sort -k 1n -k 2.8n | tail -n 1 | cut -d ' ' -f 2 | grep .
}
# Where the process $1 was started; a daemon has left that folder since.
start_folder() { tr '\0' '\n' < "$1/environ" | sed -n 's/^PWD=//p'; } 2> /dev/null
program_of() {
    if process=$(started_by_hand "$1" "$2"); then
        readlink "$process/exe" | sed 's/ (deleted)$//'
    else
        property "$2" ExecStart | sed -n 's/.*path=\([^ ;]*\) ;.*/\1/p' | tail -n 1
    fi | grep . || command -v "$1"
}
unit_arguments() {
    property "$1" ExecStart | sed 's/.*argv\[\]=\([^;]*\);.*/\1/' | tr ' ' '\n' | while read -r word; do
        case $word in
            \$*)
                name=$(printf '%s' "$word" | tr -d '{}$')
                variables_of "$1" | sed -n "s/^$name=//p" | tail -n 1 | tr ' ' '\n'
                ;;
            *) printf '%s\n' "$word" ;;
        esac
    done
}
files_of() {
    process=$(started_by_hand "$1" "$2")
    if [ -n "$process" ]; then tr '\0' '\n' < "$process/cmdline"; else unit_arguments "$2"; fi |
        awk -v folder="${process:+$(start_folder "$process")}" '
            function found() { print (/^\// || folder == "" ? "" : folder "/") $0; want = 0 }
            want || rest && NF { found(); next }
            /haproxy$/ { is_haproxy = 1 }
            is_haproxy && /^--$/ { rest = 1; next }
            /^(-f|--use-file)$/ { want = 1; next }
            sub(/^(-f|--use-file=)/, "") && $0 != "" { found() }' |
        while read -r entry; do
            if [ -d "${root:-}$entry" ]; then
                find "${root:-}$entry" -maxdepth 1 -name '[!.]*.cfg' | sort | sed "s:^${root:-}::"
            else
                printf '%s\n' "$entry"
            fi
        done
}
