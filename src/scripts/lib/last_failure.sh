# `last_failure UNIT` finds how the service last failed, unless it has started since. It sets `$failure` to `start`,
# to `run` for a program that had started, or to nothing; `$began` and `$ended` to seconds since 1970, which are 0
# for a container; `$result` to systemd's word; and `$printed` to the program's output in the journal.
# `changed_after SECONDS PATH...` says whether a file was changed, created or removed later.
#
# Arguments:  none
# Output:     none
# Exit codes: does not exit

. lib/property.sh

# shellcheck disable=SC2034 # for the script
last_failure() {
    if command -v is_box > /dev/null && is_box "$1"; then
        failure='' began=0 ended=0 result=$(property "$1" Result) printed=$(journalctl --unit="$1" --output=cat)
        [ "$result" != exit-code ] || failure=start
        return
    fi
    printed=$(journalctl --unit="$1" --output=short-unix --lines=400 --no-pager --quiet 2> /dev/null | awk '
        /^[0-9]+\.[0-9]+ / { at = int($1); from = $3; sub(/^[^ ]+ [^ ]+ [^ ]+ ?/, "") }
        from != "systemd[1]:" || /Failed at step/ { line[n++] = $0; next }
        /^Starting |Scheduled restart/ { if (/^Sched/ || at - began > 1) n = 0; began = at; started = asked = 0 }
        /^Started / { started = at; found = "" }
        # What somebody has stopped says nothing new, so the failure before it still counts.
        /^Stopping |status=(15\/TERM|143)/ { asked = 1 }
        /^Dependency failed/ { line[n++] = $0; began = at; started = asked = 0 }
        /Failed with result|^Dependency failed/ && !asked && (n || !repeated) {
            result = /^Dep/ ? "dependency" : $NF
            gsub(/[^a-z-]/, "", result)
            has_run = started && at - started > 4
            found = (has_run ? "run " (at - 30) : "start " (began ? began : at - 600)) " " at " " result
            for (i = n > 150 ? n - 150 : 0; i < n; i++) found = found "\n" line[i]
        }
        { repeated = /Start request repeated too quickly/ }
        /Failed with result|^Stopped / { n = 0 }
        END { print found }')
    read -r failure began ended result << END
$printed
END
    printed=$(printf '%s\n' "$printed" | sed 1d)
}
changed_after() (
    after=$1
    shift
    [ "${after:-0}" != 0 ] || exit 1
    for path; do
        [ -e "$path" ] || path=${path%/*}
        [ "$(stat -L -c %Z -- "$path" 2> /dev/null || echo 0)" -le "$after" ] || exit 0
    done
    exit 1
)
