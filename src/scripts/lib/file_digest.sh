# `need_digest PATH DIGEST` refuses if somebody has changed the file; a missing one counts as empty.
# `digest_file BACKUP` prints where the digest of an edit's result is kept.
#
# Arguments:  none
# Output:     none
# Exit codes: 70 if it has changed

. lib/refuse.sh
. lib/open_file.sh

need_digest() {
    old=/dev/null
    if [ -e "$1" ]; then
        open_file "$1" || refuse "$1 is not a plain file"
        old=$opened
    fi
    [ "$(sha256sum < "$old" | cut -c 1-64)" = "$2" ] || refuse "$1 was changed meanwhile"
}
digest_file() { printf '%s\n' "${1%~}.sum${1##*[!~]}"; }
