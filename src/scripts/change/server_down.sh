# Marks a server as down until its checks succeed, and sets its state. HAProxy answers only if it objects, and
# socat exits with 0 even then.
#
# Arguments:  SOCKET BACKEND SERVER ready|drain|maint
# Output:     HAProxy's objection
# Exit codes: 0; 69 if HAProxy objects; or that of socat

a=$(echo "set server $2/$3 health down; set server $2/$3 state $4" | socat - "UNIX-CONNECT:$1") && { test -z "$a" || { echo "$a"; exit 69; }; }
