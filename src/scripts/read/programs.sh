# Looks for programs where a command would look for them.
#
# Arguments:  their names, in one word with blanks
# Output:     `absent PROGRAM` for each that is missing; `end`
# Exit codes: 0

PATH=$PATH${RMQTOP_PATH:+:$RMQTOP_PATH}
for program in $1; do command -v "$program" > /dev/null || echo "absent $program"; done
echo end
