# Adds rules to ufw. It knows the protocol `vrrp` since 0.36.2; an older one must let in everything from that
# host.
#
# Arguments:  RULE...
# Output:     none
# Exit codes: 0, or that of the command that failed

. lib/base.sh

set -ef
# shellcheck disable=SC2086 # a rule is several words
for rule; do
    case $rule in "proto vrrp from "*[.:]*)
        case $(ufw --dry-run allow $rule 2>&1) in *"Unsupported protocol"*) rule=${rule#proto vrrp} ;; esac
        ;;
    esac
    ufw allow $rule comment rmqtop > /dev/null
done
