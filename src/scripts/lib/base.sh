# Makes programs answer in English, and finds those of root from any login.
#
# Arguments:  none
# Output:     none
# Exit codes: does not exit

LC_ALL=C
PATH=$PATH:/usr/local/sbin:/usr/sbin:/sbin
export LC_ALL PATH
