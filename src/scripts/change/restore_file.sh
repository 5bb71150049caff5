# Restores the backup of an edit, byte for byte, unless the file has changed since. An empty backup means that
# there was no file.
#
# Arguments:  PATH BACKUP
# Output:     none
# Exit codes: 0; 70 if it refused, and changed nothing; or that of the command that failed

. lib/base.sh
. lib/file_digest.sh
. lib/write_file.sh

set -eu
need_digest "$1" "$(text_of "$(digest_file "$2")")"
open_file "$2" || refuse "$2 is gone"
enter_folder "$(dirname -- "$1")"
if [ -s "$opened" ]; then write_file "${1##*/}" cp -aL -- "$opened" new; else rm -f -- "${1##*/}"; fi
