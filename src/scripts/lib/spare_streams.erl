% Binds `SpareStreams` to a function that keeps the streams when `Node` is forgotten. Before 3.13 the broker deletes
% each stream whose record names a leader on that node, even if others have replicas. So the record gets a process
% of this node that has ended, as after any restart; the coordinator replaces it when it elects a leader.
%
% Arguments:  the variable `Node`
% Output:     none
% Exit codes: those of `rabbitmqctl eval`

SpareStreams = fun() ->
    Ended = spawn(fun() -> ok end),
    {atomic, _} = mnesia:sync_transaction(fun() ->
        [mnesia:write(rabbit_durable_queue, amqqueue:set_pid(Q, Ended), write)
            || Q <- mnesia:match_object(rabbit_durable_queue, amqqueue:pattern_match_all(), write),
            amqqueue:get_type(Q) =:= rabbit_stream_queue, Leader <- [amqqueue:get_pid(Q)], is_pid(Leader), node(Leader) =:= Node]
    end)
end,
