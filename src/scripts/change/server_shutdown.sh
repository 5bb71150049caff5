# Closes the sessions of a server. HAProxy answers only if it objects, and socat exits with 0 even then.
#
# Arguments:  SOCKET BACKEND SERVER
# Output:     HAProxy's objection
# Exit codes: 0; 69 if HAProxy objects; or that of socat

a=$(echo "shutdown sessions server $2/$3" | socat - "UNIX-CONNECT:$1") && { test -z "$a" || { echo "$a"; exit 69; }; }
