# Finds the host's firewall. firewalld and ufw come first, because they work through the other two. iptables
# owns the chain `filter INPUT`, and stops working if `nft` adds a rule there.
#
# Arguments:  none
# Output:     `firewall PROGRAM`, then its rules in its own words; for nftables only the input chains that
#             drop what they do not accept, with our rules in them; `vrrp` if a rule may admit VRRP; `end`
#             proves that it is complete
# Exit codes: 0

. lib/base.sh
. lib/property.sh

has() { command -v "$1" > /dev/null; }
if has firewall-cmd && zone=$(firewall-cmd --get-default-zone 2> /dev/null); then
    printf 'firewall firewalld\ndefault %s\n' "$zone"
    firewall-cmd --list-all-zones | sed 's/^/|/'
    echo permanent
    firewall-cmd --permanent --list-all-zones | sed 's/^/|/'
elif has ufw && ufw status 2> /dev/null | grep -q '^Status: active'; then
    echo 'firewall ufw'
    ufw show added | sed 's/ comment .*//' | grep '^ufw allow '
elif has iptables && iptables -S INPUT 2> /dev/null | grep -qE '^(-P INPUT|-A INPUT -j) (DROP|REJECT)'; then
    echo 'firewall iptables'
elif has nft; then
    nft list ruleset 2> /dev/null | awk -v iptables="$(command -v iptables)" '
        $1 == "table" { table = $2 " " $3 }
        $1 == "chain" { chain = table " " $2; input = blocks = 0; ours = "" }
        / hook input / { input = chain ~ /^(inet|ip|ip6) / && !(iptables != "" && chain ~ /^ip6? filter INPUT$/) }
        /policy drop;/ { blocks = 1 }
        /^[ \t]*(counter packets [0-9]+ bytes [0-9]+ )?(log .*)?(drop|reject)( |$)/ { blocks = 1; ours = ours "\nfinal" }
        match($0, /"rmqtop [^"]*"/) { ours = ours "\nopen " substr($0, RSTART + 8, RLENGTH - 9) }
        /^\t}/ { if (input && blocks) print "firewall nftables\nchain " chain ours; input = 0 }'
    if [ "$(property nftables UnitFileState)" = enabled ]; then
        property nftables ExecStart | sed -n 's/.* -f \([^ ;]*\).*/saved \1/p'
    fi
fi
{ nft list ruleset; iptables -S; } 2> /dev/null | sed -E 's/ (-m comment --)?comment ("[^"]*"|[^ ]+)//; s/ counter packets [0-9]+ bytes [0-9]+//' |
    grep -viE 'drop|reject|^-A (FORWARD|OUTPUT|DOCKER)|docker0|iif(name)? "lo"|-i lo ' |
    grep -qE -e 'vrrp|(protocol|l4proto|nexthdr|-p) 112|224\.0\.0\.(18|0/)|pkt-?type multicast|saddr [^ ]+ (goto|jump)' \
        -e '([sd]addr|iif|iifname) (\{[^}]*\}|[^ ]+) accept|-[sdi] [^ ]+ -j ACCEPT' && echo vrrp
echo end
