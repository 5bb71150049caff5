# Describes the broker's data directory.
#
# Arguments:  PATH
# Output:     `link`, `absent`, `mount`, `directory` or `other`; `holds NAME` for its entries; `aside PATH`
#             for each copy that was moved aside; `runtimes N`, the Erlang VMs of the broker's user
# Exit codes: 0

. lib/base.sh

if [ "$(realpath -m -- "$1")" != "$1" ]; then echo link
elif [ ! -e "$1" ]; then echo absent
elif mountpoint -q -- "$1"; then echo mount
elif [ -d "$1" ]; then echo directory
else echo other; fi
# shellcheck disable=SC2012 # the names are only shown
ls -A -- "$1" 2> /dev/null | head -n 200 | sed 's/^/holds /'
for old in "$1".bak-*; do [ ! -e "$old" ] || printf 'aside %s\n' "$old"; done
printf 'runtimes %s\n' "$(pgrep -c -u "${RMQTOP_USER:-rabbitmq}" beam)"
