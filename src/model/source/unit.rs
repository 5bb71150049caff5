//! Owns the part of a script that says how a service is started: its program, its files, and its variables.

/// `files_of UNIT` prints the files that the service gives to its program (`-f`, or after HAProxy's `--`), one on each line;
/// `program_of UNIT` its path, and `variables_of UNIT` its variables.
macro_rules! of_unit {
    () => {
        r#"variables_of() {
    {
        systemctl show "$1" --property=Environment --value | tr ' ' '\n'
        systemctl show "$1" --property=EnvironmentFiles --value | sed 's/ (.*//' | while read -r file; do
            [ ! -r "$file" ] || cat "$file"
        done
    } | tr -d "\"'" | grep '^[A-Za-z_][A-Za-z0-9_]*='
}
program_of() {
    systemctl show "$1" --property=ExecStart --value | sed -n 's/.*path=\([^ ;]*\) ;.*/\1/p' | tail -n 1
}
files_of() {
    systemctl show "$1" --property=ExecStart --value | sed 's/.*argv\[\]=\([^;]*\);.*/\1/' | tr ' ' '\n' |
        while read -r word; do
            case $word in
                \$*)
                    name=$(printf '%s' "$word" | tr -d '${}')
                    variables_of "$1" | sed -n "s/^$name=//p" | tail -n 1 | tr ' ' '\n'
                    ;;
                *) printf '%s\n' "$word" ;;
            esac
        done | awk '
            want || rest && NF { print; want = 0; next }
            /haproxy$/ { is_haproxy = 1 }
            is_haproxy && /^--$/ { rest = 1; next }
            /^(-f|--use-file)$/ { want = 1; next }
            sub(/^(-f|--use-file=)/, "") && $0 != "" { print }'
}
"#
    };
}
pub(super) use of_unit;
