# A probe takes nothing from its caller but the name of a read, and one line of input: for `logs` where the last
# answer ended, and for `history` a span of time and words to look for.
#
# Arguments:  READ
# Output:     `rmqtop-probe VERSION`, then that of the read
# Exit codes: 64 for anything but the name of a read; or that of the read

PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin
HOME=/root
# A pager would offer a root shell to a caller with a terminal.
PAGER='cat' SYSTEMD_PAGER='cat'
export PATH HOME PAGER SYSTEMD_PAGER RMQTOP_PROBE=yes
cd / || exit
echo "rmqtop-probe ${version:?}"
usage() {
    echo "expected the name of one read; the end of this file lists them" >&2
    exit 64
}
[ $# = 1 ] || usage
position=
[ "$1" != logs ] || [ -t 0 ] || position=$(head -c 400)
[ "$1" != history ] || [ -t 0 ] || position=$(head -c 400)
case $position in *[!0-9A-Za-z,:\;=-]*) usage ;; esac
exec < /dev/null
# A digest confirms a guess. RabbitMQ's tools print the cookie's when they fail, and journals have those of files.
# The checksum of a line with one of them would confirm it too.
digests='s|\(cookie hash[ :]*\)[A-Za-z0-9+/=]*|\1removed|g'
[ "$1" != journals ] || digests="$digests; s/[0-9a-f]\{64\}/$(printf %064d 0)/g; T; s/\"crc32\":\"[0-9a-f]*/\"crc32\":\"removed/"
without_digests() {
    { code=$({ { { ("$@") 4>&- 5>&-; echo $? >&5; } | sed "$digests" >&4; } 2>&1 | sed "$digests" >&2; } 5>&1); } 4>&1
    return "$code"
}
