# Sets `$sections` to a pattern for the keywords that begin a section of haproxy.cfg.
#
# Arguments:  none
# Output:     none
# Exit codes: does not exit

sections='acme|backend|cache|crt-store|defaults|fcgi-app|frontend|global|http-errors|listen|log-forward'
sections="^($sections|log-profile|mailers|peers|program|resolvers|ring|traces|userlist)\$"
