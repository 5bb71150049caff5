# `start_log` prints what the broker's log says about its latest start, as lines `log=TEXT`. Every start logs
# once that it waits for tables, so only a second wait is worth reporting.
#
# Arguments:  those of the script: NODE BROKER_UNIT
# Output:     none
# Exit codes: 77 for anyone but root, because an unreadable folder must never pass for a missing one

. lib/broker_env.sh
. lib/without_secrets.sh

if [ "$me" != 0 ]; then
    echo "only root may look into the data directory" >&2
    exit 77
fi
start_log() {
    open_broker_file "$log" || return 0
    tail -c 262144 "$opened" | awk '
        / Starting RabbitMQ [0-9]/ { n = waits = open = 0 }
        # A start can wait or fail before that banner. Only the lines of a failed start still matter then.
        # A run that began before these lines counts as started, unless they show that it failed.
        BEGIN { ran = "presumably" }
        ran == "presumably" && /BOOT FAILED|Error during startup/ { ran = 0 }
        /Server startup complete/ { ran = 1 }
        ran && /log handlers are now ACTIVE/ { ran = n = waits = open = 0 }
        # The cause of a failed start is on the lines after its first one, until the braces are closed.
        open > 0 && ++more < 12 {
            sub(/^[0-9-]+ [^>]*> /, "")
            sub(/^[ \t]+/, "")
            open += gsub(/[{]/, "{") - gsub(/[}]/, "}")
            line[n - 1] = line[n - 1] " " $0
            next
        }
        { open = more = 0 }
        /Error during startup/ { open = gsub(/[{]/, "{") - gsub(/[}]/, "}") }
        / retries left/ && ++waits < 2 { next }
        /Error while waiting for|retries left|BOOT FAILED|waiting for .*leader|timeout_waiting_for|inconsistent_cluster|protocol negotiation failed|[Ii]nvalid challenge|enospc|[Nn]o space left|duplicate_node_name|already running on|seems to be in use|eaddrinuse|dist_port_already_used|failed_to_prepare_configuration|schema_integrity|Error during startup|incompatible_feature_flags|cannot_connect|failed_to_cluster/ {
            sub(/^[^>]*> /, "")
            line[n++] = $0
        }
        END { for (i = n > 4 ? n - 4 : 0; i < n; i++) print "log=" line[i] }' | without_secrets 'Error during startup'
}
