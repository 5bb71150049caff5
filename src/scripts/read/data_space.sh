# Measures the broker's data, and the room for a copy beside it.
#
# Arguments:  NODE BROKER_UNIT
# Output:     `USED FREE`, in kB
# Exit codes: 0

. lib/broker_env.sh
. lib/data_space.sh

data_space "$(data_base)"
