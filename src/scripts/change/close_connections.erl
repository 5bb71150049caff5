% Closes some connections of this node, 20 ms apart. `close_all_connections` is unsuitable: its `--limit`
% counts the connections of all nodes, and its `--global`, which is for one node, has no limit.
%
% Arguments:  the variable `Count`
% Output:     how many were closed
% Exit codes: those of `rabbitmqctl eval`

Some = lists:sublist(rabbit_connection_tracking:list_on_node(node()), Count),
rabbit_connection_tracking_handler:close_connections(Some, "clients are spread over the cluster", 20),
length(Some).
