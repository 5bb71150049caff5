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
% If it still has its log, it only needs a start.
HasNoLog = fun() -> Coordinates(Node) =:= undefined
    andalso ok =/= (catch ra:restart_server(coordination, Server)) andalso Coordinates(Node) =:= undefined end,
% Before 3.12 no recovery forces the coordinator, though the Ra of late 3.11 could. If removed and empty members keep
% it from ever having a majority, the voters that are left drop them from memory. Adding this member then writes the
% new group to the log.
Listed = fun(N) -> case catch ra:members({local, {Coordinator, N}}, 3000) of {ok, Known, _} -> [It || {_, It} <- Known]; _ -> [] end end,
lists:keymember(force_shrink_member_to_current_member, 1, rabbit_quorum_queue:module_info(exports)) orelse begin
    {Gone, Voters} = lists:partition(fun(N) -> not lists:member(N, Members) orelse N =:= Node andalso HasNoLog() end,
        lists:usort(lists:flatmap(Listed, Coordinating -- [Node]))),
    Voters =/= [] andalso Voters -- Coordinating =:= [] andalso length(Gone) >= length(Voters) andalso begin
        Drop = fun(#{cluster := Peers} = Raft) -> Raft#{cluster := maps:without([{Coordinator, N} || N <- Gone], Peers)}; (Other) -> Other end,
        [sys:replace_state({Coordinator, N}, fun({Role, Data}) -> {Role, list_to_tuple(lists:map(Drop, tuple_to_list(Data)))} end) || N <- Voters],
        First = {Coordinator, hd(Voters)},
        Commits = fun() -> ok =:= element(1, ra:process_command(First, {nodeup, Node}, 2000)) end,
        Await(coordinator_leader, 20, Commits, fun() -> catch ra:trigger_election(First) end),
        % The broker may have started an empty server there already, and then never adds it.
        Await(coordinator_member, 20, fun() -> Coordinates(Node) =:= undefined orelse lists:member(Node, Listed(hd(Voters))) end,
            fun() -> ra:add_member(First, Server) end)
    end
end,
Coordinating =:= [] orelse begin
    Others = fun() -> ra:members({Coordinator, hd((Coordinating -- [Node]) ++ Coordinating)}, 3000) end,
    {ok, Servers, Leader} = Others(),
    % On 4.3 a former member keeps its old server, and the coordinator cannot start a new one beside it.
    lists:member(Server, Servers) orelse (catch ra:force_delete_server(coordination, Server)),
    IsListed = fun() -> case Others() of {ok, All, _} -> lists:member(Server, All); _ -> false end end,
    Await(coordinator, 180, fun() -> IsListed() andalso is_pid(Coordinates(Node)) end, fun() ->
        IsListed() andalso HasNoLog() andalso ra:remove_member(Leader, Server),
        % By itself, it looks for new members once a minute.
        ra:cast_aux_command(Leader, maybe_resize_coordinator_cluster)
    end)
end,
[Await(amqqueue:get_name(Q), 120, fun() -> lists:member(Node, ReplicasOf(Q)) end,
        fun() -> {resource, V, queue, Name} = amqqueue:get_name(Q), rabbit_stream_queue:add_replica(V, Name, Node) end)
    || Q <- Streams, Which =:= all orelse length(ReplicasOf(Q)) rem 2 =:= 0],
ok.
