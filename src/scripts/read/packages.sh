# Asks the package manager what is installed, and what it would install. dnf and yum may refresh their cache.
#
# Arguments:  none
# Output:     `manager NAME`; `installed PACKAGE VERSION`; `candidate PACKAGE VERSION`; a later line replaces
#             an earlier one; `end` proves that it is complete
# Exit codes: 0

. lib/base.sh

set -- rabbitmq-server haproxy keepalived socat
if command -v socat > /dev/null; then echo 'installed socat unpackaged'; fi
if command -v apt-get > /dev/null; then
    echo 'manager apt'
    apt-cache -o Dir::Cache::pkgcache= -o Dir::Cache::srcpkgcache= policy "$@" | awk '
        /^[^ ]/ { name = $1; sub(/:$/, "", name) }
        $1 == "Installed:" && $2 != "(none)" { print "installed", name, $2 }
        $1 == "Candidate:" && $2 != "(none)" { print "candidate", name, $2 }'
elif command -v dnf > /dev/null || command -v yum > /dev/null; then
    manager=yum
    listed=available
    if command -v dnf > /dev/null; then
        manager=dnf
        listed=--available
    fi
    echo "manager $manager"
    rpm -q --qf 'installed %{NAME} %{VERSION}-%{RELEASE}\n' "$@" | grep '^installed '
    "$manager" -q list "$listed" "$@" 2> /dev/null |
        awk 'NF == 3 { sub(/\.[^.]*$/, "", $1); print "candidate", $1, $2 }'
fi
echo end
