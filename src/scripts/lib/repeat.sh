# Runs a read once for each line of its input, so that polling needs no new session. A line is only a mark,
# and can name no other command.
#
# Arguments:  INPUT COMMAND...
# Output:     in a single write: the command's output, the mark, its errors, and the mark with its exit code
# Exit codes: 0

input=$1
shift
while read -r mark; do
    answer=$({
        errors=$(printf %s "$input" | "$@" 2>&1 >&3 3>&-)
        printf '\n%s\n%s\n%s %s' "$mark" "$errors" "$mark" $?
    } 3>&1)
    printf '%s\n' "$answer"
done
