% Takes a node's vote out of the Raft groups that belong to no queue, and deletes its copies of them if its Erlang VM
% answers: on Khepri a reset keeps them, and a blank node that leads the stream coordinator evicts the members.
% It runs on a member that stays. It changes nothing while the node runs as a member, because the leader would add it
% again, or if the members' coordinator lacks one of their streams, because the node may have the only copy.
%
% Arguments:  the variable `Node`
% Output:     a line for each change; then `ok`, or the error `only_copy`, `{no_majority, Group}` or `{still_votes, Group, Why}`
% Exit codes: those of `rabbitmqctl eval`

. lib/groups.erl
Await = fun Again(Tries, Act) ->
    case catch Act() of
        true -> true;
        Other when Tries =:= 0 -> Other;
        _ -> timer:sleep(500), Again(Tries - 1, Act)
    end
end,
Up = Running(),
Staying = Up -- [Node],
Answers = IsReachable(Node),
% Of two voters, each has every committed entry, so the one that stays can go on alone. Ra could not be forced before
% 3.12. So the server wins an election without its peer in memory, and gets it back, to remove it through the log.
Elect = fun(Server, Peer) ->
    Edit = fun(Change) -> sys:replace_state(Server, fun({Role, Data}) -> {Role, list_to_tuple(lists:map(
        fun(#{cluster := Peers} = Raft) -> Raft#{cluster := Change(Peers)}; (Other) -> Other end, tuple_to_list(Data)))} end) end,
    [Entry] = [It || #{cluster := #{Peer := It}} <- tuple_to_list(element(2, sys:get_state(Server)))],
    Edit(fun(Peers) -> maps:remove(Peer, Peers) end),
    try Await(20, fun() ->
        [Raft] = [It || #{cluster := _} = It <- tuple_to_list(element(2, sys:get_state(Server)))],
        Leads = element(1, sys:get_state(Server)) =:= leader,
        Leads orelse ra:trigger_election(Server),
        Leads andalso maps:get(cluster_change_permitted, Raft)
    end) after Edit(fun(Peers) -> Peers#{Peer => Entry} end) end
end,
Remove = fun(G, Hosts) ->
    Views = fun() -> [VotersOf({local, {G, N}}) || N <- Hosts] end,
    Agreed = fun() -> case lists:dropwhile(fun(N) -> VotersOf({G, N}) =:= null end, Hosts) of [] -> null; [N | _] -> {N, VotersOf({G, N})} end end,
    Lists = fun(View) -> View =:= null orelse lists:member(Node, View) end,
    lists:any(Lists, Views()) andalso begin
        % A copy that was revived must not lead, nor win again.
        Answers andalso Hosting(G, [Node]) =/= [] andalso lists:keymember(G, 1, LeftOn(Node))
            andalso ra:stop_server(coordination, {G, Node}),
        Views() =:= [lists:sort([Node | Hosts])] andalso Elect({G, hd(Hosts)}, {G, Node}),
        Await(3, fun() -> Agreed() =/= null end) =:= true orelse error({no_majority, G}),
        Done = Await(10, fun() ->
            {Via, Voters} = Agreed(),
            not Lists(Voters) orelse ra:remove_member({G, Via}, {G, Node}, 5000)
        end),
        Done =:= true orelse error({still_votes, G, Done}),
        io:format("~ts has no vote in ~ts~n", [Node, G])
    end
end,
Delete = fun(G, Id) ->
    case is_list(Registered(Node)) of
        true -> ok = ra:force_delete_server(coordination, {G, Node});
        false ->
            ok = WithNames(Node, read_write, lists:flatten(io_lib:format("dets:delete(T, ~w)", [G]))),
            ok = On(Node, rabbit_file, recursive_delete, [[filename:join(FolderOn(Node), binary_to_list(Id))]])
    end,
    % Without a tracker, a node that runs accepts no MQTT client.
    G =:= mqtt_node andalso On(Node, rabbit, is_running, []) =:= true andalso rpc:call(Node, mqtt_node, start, [], 30000),
    io:format("~ts has no copy of ~ts~n", [Node, G])
end,
lists:member(Node, Up) orelse begin
    Keeps = fun(N) ->
        {Seen, Known} = {VotersOf({local, {Coordinator, N}}), KnownOn(N)},
        is_list(Seen) andalso lists:member(N, Seen) andalso is_map(Known) andalso lists:all(fun(Q) -> is_map_key(IdOf(Q), Known) end, Streams)
    end,
    Streams =/= [] andalso Answers andalso lists:keymember(Coordinator, 1, LeftOn(Node))
        andalso Await(4, fun() -> lists:any(Keeps, Staying) end) =/= true andalso error(only_copy),
    [Remove(G, Hosts) || G <- Groups, [_ | _] = Hosts <- [Hosting(G, Staying)]],
    [Delete(G, Id) || Answers, {G, Id} <- LeftOn(Node)]
end,
ok.
