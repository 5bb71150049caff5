% Binds `Streams` to all streams, and functions that ask for their replicas and for the stream coordinator,
% the Raft group that elects their leaders. It exists from the first stream on.
%
% Arguments:  none
% Output:     none
% Exit codes: those of `rabbitmqctl eval`

. lib/members.erl
Coordinator = rabbit_stream_coordinator,
Streams = [Q || Q <- rabbit_amqqueue:list(), amqqueue:get_type(Q) =:= rabbit_stream_queue],
IdOf = fun(Q) -> maps:get(name, amqqueue:get_type_state(Q)) end,
ReplicasOf = fun(Q) -> {ok, Now} = rabbit_amqqueue:lookup(amqqueue:get_name(Q)), maps:get(nodes, amqqueue:get_type_state(Now)) end,
Coordinates = fun(N) -> rpc:call(N, erlang, whereis, [Coordinator], 3000) end,
Coordinating = [N || N <- Running(), is_pid(Coordinates(N))],
Group = fun() -> ra:members({Coordinator, hd(Coordinating)}, 3000) end,
