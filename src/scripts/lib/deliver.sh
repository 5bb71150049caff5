# Carries every command over SSH. sshd hands a command to the login shell, and shells disagree about quotes,
# backslashes, `!` and line breaks. So this script has none of those, its lines are joined with blanks, and a
# word that has any arrives as `%` and the octal escapes of `printf %b`.
#
# Messages are in English, but the character set stays, because RabbitMQ's tools read names in it.
#
# Arguments:  MARK whole|stream WORD...
# Output:     on standard output and standard error: the mark on a line, which ends whatever the login
#             printed; what the command prints; and for `whole`, the mark again, which proves that nothing is
#             missing
# Exit codes: that of the command

mark=$1 kind=$2; shift 2;
for word in "$@"; do
    case $word in %*) word=$(printf %b. "${word#%}"); word=${word%.} ;; esac;
    shift; set -- "$@" "$word";
done;
export LC_CTYPE="${LC_ALL:-${LC_CTYPE:-${LANG:-C}}}" LANG=C;
unset LC_ALL LC_MESSAGES LC_NUMERIC LC_TIME LC_COLLATE LANGUAGE;
echo "$mark"; echo "$mark" >&2;
[ "$kind" = whole ] || exec "$@";
"$@"; code=$?;
echo "$mark"; echo "$mark" >&2;
exit "$code"
