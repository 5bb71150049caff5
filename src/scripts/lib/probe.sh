# A probe takes nothing from its caller but the name of a read, and for `logs` one line of input
# that says where the last answer ended.
#
# Arguments:  READ
# Output:     `rmqtop-probe VERSION`, then that of the read
# Exit codes: 64 for anything but the name of a read; or that of the read

PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin
HOME=/root
# A pager would offer a root shell to a caller with a terminal.
PAGER='cat' SYSTEMD_PAGER='cat'
export PATH HOME PAGER SYSTEMD_PAGER
cd / || exit
echo "rmqtop-probe ${version:?}"
usage() {
    echo "expected the name of one read; the end of this file lists them" >&2
    exit 64
}
[ $# = 1 ] || usage
position=
[ "$1" != logs ] || [ -t 0 ] || position=$(head -c 400)
case $position in *[!0-9A-Za-z,:\;=-]*) usage ;; esac
exec < /dev/null
