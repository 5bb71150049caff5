# Installs packages. Debian starts a service when it installs it; HAProxy and keepalived must wait for their
# configuration, so they are masked meanwhile (a reboot also unmasks them). A package's example file is moved
# aside, because the plan expects no file; a file that existed before stays. The broker is started, as a blank
# node.
#
# Arguments:  apt|dnf|yum PACKAGE...
# Output:     that of the package manager
# Exit codes: 0, or that of the command that failed

set -eu
manager=$1 held='' fresh=''
shift
export DEBIAN_FRONTEND=noninteractive LC_ALL=C
for name; do
    case $name in
        haproxy) file=/etc/haproxy/haproxy.cfg ;;
        keepalived) file=/etc/keepalived/keepalived.conf ;;
        *) continue ;;
    esac
    held="$held $name.service"
    [ -e "$file" ] || fresh="$fresh $file"
done
release() {
    for file in $fresh; do [ ! -e "$file" ] || mv -- "$file" "$file.example"; done
    # shellcheck disable=SC2086 # a list of words
    [ -z "$held" ] || systemctl --runtime --quiet unmask $held
}
trap release EXIT
trap 'exit 1' HUP INT TERM
# shellcheck disable=SC2086 # a list of words
[ -z "$held" ] || systemctl --runtime --quiet mask $held
if [ "$manager" = apt ]; then
    apt-get install -y -q -o Dpkg::Options::=--force-confold -o DPkg::Lock::Timeout=120 "$@" < /dev/null
else
    "$manager" install -y -q "$@" < /dev/null
fi
case " $* " in *" rabbitmq-server "*) systemctl --quiet enable --now rabbitmq-server ;; esac
