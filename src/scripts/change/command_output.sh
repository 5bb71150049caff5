# Runs a change inside its transient unit, and keeps what it prints. systemd 219 cannot write a unit's output
# to a file.
#
# Arguments:  UNIT COMMAND...
# Output:     none; that of the command goes to /run/rmqtop/UNIT.out
# Exit codes: 203 and 209, like systemd, if the command is not found or the file cannot be written; or that of
#             the command

file=/run/rmqtop/$1.out
shift
command -v "$1" > /dev/null || exit 203
true > "$file" || exit 209
exec "$@" > "$file" 2>&1
