# Adds rules to firewalld, now and permanently. firewall-cmd takes many ports, or many rich rules, in one
# call, but not both.
#
# Arguments:  --zone=ZONE --add-KIND=RULE...
# Output:     none
# Exit codes: 0, or that of the command that failed

set -e
zone=$1
shift
add() {
    kind=$1
    shift
    for rule; do
        shift
        case $rule in "--add-$kind="*) set -- "$@" "$rule" ;; esac
    done
    [ $# != 0 ] || return 0
    firewall-cmd --permanent "$zone" "$@" > /dev/null
    firewall-cmd "$zone" "$@" > /dev/null
}
for each in port protocol rich-rule; do add "$each" "$@"; done
