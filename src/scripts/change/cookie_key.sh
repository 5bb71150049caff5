# Makes the key pair with which this host receives a cookie, in memory and readable only by root.
#
# Arguments:  none
# Output:     the public key, in Base64
# Exit codes: 0, or that of the command that failed

set -eu
umask 077
mkdir -p /run/rmqtop
rm -f /run/rmqtop/cookie.key
openssl genpkey -algorithm RSA -pkeyopt rsa_keygen_bits:3072 -out /run/rmqtop/cookie.key 2> /dev/null
openssl pkey -in /run/rmqtop/cookie.key -pubout -outform DER | base64 -w 0
