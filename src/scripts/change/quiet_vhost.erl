% Closes the connections of a virtual host, and names its classic queues that are still in use. Statistics
% would be seconds old. One connection to this node is spared, by the name that its client gave it.
%
% Arguments:  the variables `Vhost`, `Spared`, and `Closes`; if that is false, nothing is closed
% Output:     a list of queues, each as the bytes of its name, and then `ok`
% Exit codes: those of `rabbitmqctl eval`

Own = [Pid || {Pid, Info} <- ets:tab2list(connection_created),
    lists:keymember(Spared, 3, proplists:get_value(client_properties, Info, []))],
% A connection that has just passed the limit is listed a moment later.
Close = fun Again(Closed) ->
    timer:sleep(150),
    case [It || It <- rabbit_connection_tracking:list(Vhost), not lists:member(element(6, It), Own)] -- Closed of
        [] -> ok;
        Open ->
            rabbit_connection_tracking_handler:close_connections(Open, "queues are being migrated", 0),
            Again(Open ++ Closed)
    end
end,
Closes andalso Close([]),
Classic = [Q || Q <- rabbit_amqqueue:list(Vhost), amqqueue:get_type(Q) == rabbit_classic_queue],
IsIdle = fun(Q) ->
    (catch rabbit_amqqueue:info(Q, [messages_unacknowledged, consumers])) == [{messages_unacknowledged, 0}, {consumers, 0}]
end,
io:format("~w~n", [[binary_to_list(element(4, amqqueue:get_name(Q))) || Q <- Classic, not IsIdle(Q)]]).
