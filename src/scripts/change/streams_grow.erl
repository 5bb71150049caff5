% Gives a member its place in the stream coordinator, and replicas of streams. A member that was reset stays
% listed there without running it; the coordinator only adds one that it does not list.
%
% Arguments:  the variables `Node`, and `Which`: all, or even for the streams with an even number of replicas
% Output:     `ok`, or an error that names what was not reached
% Exit codes: those of `rabbitmqctl eval`

. lib/streams.erl
Await = fun Again(What, Tries, Done, Act) ->
    Done() orelse begin
        Result = Act(),
        Tries > 0 orelse error({What, Result}),
        timer:sleep(500),
        Again(What, Tries - 1, Done, Act)
    end
end,
Server = {Coordinator, Node},
Coordinating =:= [] orelse begin
    {ok, Servers, Leader} = Group(),
    % If it still has its log, it only needs a start.
    IsLost = lists:member(Server, Servers) andalso Coordinates(Node) =:= undefined
        andalso ok =/= (catch ra:restart_server(coordination, Server)) andalso Coordinates(Node) =:= undefined,
    IsLost andalso ra:remove_member(Leader, Server),
    IsBack = fun() -> case Group() of {ok, All, _} -> lists:member(Server, All); _ -> false end andalso is_pid(Coordinates(Node)) end,
    % By itself, it looks for new members once a minute.
    Await(coordinator, 180, IsBack, fun() -> ra:cast_aux_command(Leader, maybe_resize_coordinator_cluster) end)
end,
[Await(amqqueue:get_name(Q), 120, fun() -> lists:member(Node, ReplicasOf(Q)) end,
        fun() -> {resource, V, queue, Name} = amqqueue:get_name(Q), rabbit_stream_queue:add_replica(V, Name, Node) end)
    || Q <- Streams, Which =:= all orelse length(ReplicasOf(Q)) rem 2 =:= 0],
ok.
