# `has_no_check COMMAND...` says whether it is a keepalived before 2.0.4, which has no `-t`, and exits with 0 on
# an option that it does not know.
#
# Arguments:  none
# Output:     none
# Exit codes: does not exit

has_no_check() {
    case $("$@" --version 2>&1) in *"Keepalived v1."* | *"Keepalived v2.0."[0-3]" "*) ;; *) return 1 ;; esac
}
