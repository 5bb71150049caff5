# Lets a member on Khepri continue alone. The command fails with `noproc`, and does nothing, for a second or
# two between the registration of the Erlang VM and the start of the store (seen on 4.0.5), so it is repeated.
#
# Arguments:  NODE SECONDS
# Output:     that of rabbitmqctl
# Exit codes: that of rabbitmqctl

# shellcheck disable=SC2317 # not every shared function is called
. lib/broker_tool.sh

for _ in $(seq 20); do
    said=$(broker_tool rabbitmqctl "$1" "$2" force_standalone_khepri_boot 2>&1)
    code=$?
    case $code$said in
        [!0]*noproc*) sleep 2 ;;
        *) break ;;
    esac
done
[ -z "$said" ] || echo "$said"
exit "$code"
