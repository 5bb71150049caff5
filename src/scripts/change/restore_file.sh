# Restores the backup of an edit, byte for byte, unless the file has changed since. An empty backup means that
# there was no file.
#
# Arguments:  PATH BACKUP
# Output:     none
# Exit codes: 0; 70 if it refused, and changed nothing; or that of the command that failed

. lib/file_digest.sh

set -eu
need_digest "$1" "$(cat "$(digest_file "$2")")"
[ -e "$2" ] || refuse "$2 is gone"
if [ ! -s "$2" ]; then
    rm -f -- "$1"
    exit
fi
cp -a -- "$2" "$1.rmqtop~"
sync -- "$1.rmqtop~"
mv -f -- "$1.rmqtop~" "$1"
