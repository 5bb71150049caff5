% Closes the connections of a virtual host, and describes its queues as they are then. Statistics would be
% seconds old. One connection to this node is spared, by the name that its client gave it. Consumers of holding
% queues whose process is gone are cancelled: a quorum queue waits for those of a lost node to return.
%
% Arguments:  the variables `Vhost`, `Spared`, and `Closes`; if that is false, nothing is closed
% Output:     JSON with all names in base64, and then `ok`
% Exit codes: those of `rabbitmqctl eval`

. lib/members.erl
. lib/declarations.erl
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
CancelDead = fun(Leader) ->
    {ok, {_, Pids}, _} = ra:local_query(Leader, fun rabbit_fifo:query_processes/1, 5000),
    [ra:process_command(Leader, {down, Pid, noproc}, 5000) || Pid <- Pids,
        rpc:call(node(Pid), erlang, is_process_alive, [Pid], 3000) =/= true]
end,
State = fun(Q) ->
    case {amqqueue:get_type(Q), NameOf(Q)} of
        {rabbit_classic_queue, _} ->
            case catch rabbit_amqqueue:info(Q, [messages_unacknowledged, consumers, messages_ready]) of
                [{_, 0}, {_, 0}, {_, Ready}] when is_integer(Ready) -> #{state => idle, ready => Ready};
                [{_, Held}, _, _] when is_integer(Held) -> #{state => busy};
                _ -> #{state => down}
            end;
        {_, <<"rmqtop.holding.", _/binary>>} -> catch CancelDead(amqqueue:get_pid(Q)), #{};
        _ -> #{}
    end
end,
Print(#{queues => Declared(Vhost, State)}).
