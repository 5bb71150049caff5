# Encrypts the Erlang cookie for another host. Whoever chooses the key can read the cookie, so this is never
# part of a probe.
#
# Arguments:  PUBLIC_KEY, in Base64
# Output:     the encrypted cookie, in Base64; nothing if that failed
# Exit codes: 0

. lib/base.sh
. lib/cookie_file.sh

open_file "$cookie" || exit 0
printf %s "$1" | base64 -d |
    openssl pkeyutl -encrypt -pubin -keyform DER -inkey /dev/stdin -pkeyopt rsa_padding_mode:oaep -in "$opened" |
    base64 -w 0
