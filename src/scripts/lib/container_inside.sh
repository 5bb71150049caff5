# Goes before a script that runs inside a container. It stands in for `systemctl`, with the container's
# environment and the facts that the host passed in `$BOX_FACTS`.
#
# Arguments:  none
# Output:     none
# Exit codes: does not exit

systemctl() {
    case $* in *=Environment*) echo "Environment=$(env | tr '\n' ' ')" ;; *) printf '%s\n' "$BOX_FACTS" ;; esac
}
