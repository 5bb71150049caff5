# Shakes hands with each TLS listener of this host, and compares each key with its certificate. Nothing of a
# key leaves the host.
#
# Arguments:  NODE BROKER_UNIT SALT HAPROXY_UNIT
# Output:     the lines of lib/certificates.sh; for each listener `serves FROM UNTIL FINGERPRINT` if it shook
#             hands, and `key matches|differs|unreadable` if that is known; `end` proves that it is complete
# Exit codes: 0

. lib/certificates.sh

# The ports of a container may be others on its host, and a VIP may be on another host.
shake_hands() {
    [ -z "$under" ] || return 0
    case $address in
        '' | '*' | 0.0.0.0) address=127.0.0.1 ;;
        :: | '[::]') address='[::1]' ;;
        *) ip -o addr show to "$(echo "$address" | tr -d '[]')" 2> /dev/null | grep -q . || return 0 ;;
    esac
    case $address in [!\[]*:* | :*) address="[$address]" ;; esac
    timeout 2 openssl s_client -connect "$address:$port" < /dev/null 2> /dev/null | describe serves
}
is_readable() {
    [ "$of" = broker ] && [ -z "$under" ] || return 0
    owner=$(broker_account) || return 0
    as_account "$owner" test -r "$certificate" -a -r "$private" < /dev/null
}
compare_key() {
    [ "$me" = 0 ] && [ -n "$certificate" ] && [ ! -d "$under$certificate" ] || return 0
    if ! { is_readable && open_own "$private"; }; then
        echo 'key unreadable'
        return
    fi
    if grep -q ENCRYPTED "$opened" || ! command -v openssl > /dev/null; then return; fi
    public=$(openssl pkey -in "$opened" -passin pass: -pubout 2> /dev/null)
    if open_own "$certificate" && [ -n "$public" ] &&
        [ "$public" = "$(openssl x509 -in "$opened" -noout -pubkey 2> /dev/null)" ]; then
        echo 'key matches'
    else
        echo 'key differs'
    fi
}
examine() {
    shake_hands
    compare_key
}
each_listener examine
echo end
