# Stops a service, and kills it if that takes too long. The stop job remains meanwhile, so systemd does not
# restart it (systemd.service(5), `Restart=`). A unit that ends by a signal is `failed`.
#
# Arguments:  UNIT SECONDS
# Output:     none
# Exit codes: that of systemctl; 124 if it still runs

timeout "$2" systemctl stop "$1" && exit 0; systemctl kill --signal=SIGKILL "$1"; exec timeout "$2" systemctl stop "$1"
