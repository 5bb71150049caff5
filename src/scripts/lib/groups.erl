% Binds functions for the Raft groups that belong to no queue: the stream coordinator and, before 3.13, the tracker
% of MQTT client ids. The metadata store is left out. `CopiesOn` also works while the app is stopped.
%
% Arguments:  none
% Output:     none
% Exit codes: those of `rabbitmqctl eval`

. lib/streams.erl
On = fun(N, M, F, A) -> rpc:call(N, M, F, A, 5000) end,
% A ping waits a minute for a host that has just died.
IsReachable = fun(N) -> On(N, erlang, node, []) =:= N end,
Registered = fun(N) -> On(N, ra_directory, list_registered, [coordination]) end,
Groups = lists:usort([Coordinator, mqtt_node] ++ [G || All <- [Registered(node())], is_list(All), {G, _} <- All]) -- [rabbitmq_metadata],
Hosting = fun(G, Nodes) -> [N || N <- Nodes, is_pid(On(N, erlang, whereis, [G]))] end,
VotersOf = fun(Server) -> case catch ra:members(Server, 3000) of {ok, All, _} -> lists:sort([N || {_, N} <- All]); _ -> null end end,
% The streams that the coordinator on a node knows, by id.
KnownOn = fun(N) -> case catch ra:local_query({Coordinator, N}, {erlang, element, [2]}, 5000) of {ok, {_, #{} = All}, _} -> All; _ -> null end end,
FolderOn = fun(N) -> hd([filename:join([Dir, "coordination", N])
    || {M, F} <- [{rabbit, data_dir}, {rabbit_mnesia, dir}], Dir <- [On(N, M, F, [])], is_list(Dir)]) end,
% A table closes with the process that opened it, so one process on that node must do both.
WithNames = fun(N, Access, Body) ->
    {ok, Tokens, _} = erl_scan:string("{ok, T} = dets:open_file(make_ref(), Options), try " ++ Body ++ " after dets:close(T) end."),
    {ok, Program} = erl_parse:parse_exprs(Tokens),
    Options = [{file, filename:join(FolderOn(N), "names.dets")}, {access, Access}],
    {value, Value, _} = On(N, erl_eval, exprs, [Program, erl_eval:add_binding('Options', Options, erl_eval:new_bindings())]),
    Value
end,
CopiesOn = fun(N) -> lists:keydelete(rabbitmq_metadata, 1, case Registered(N) of
    All when is_list(All) -> All;
    _ -> case On(N, filelib, is_file, [filename:join(FolderOn(N), "names.dets")]) of
        true -> WithNames(N, read, "dets:match_object(T, '_')");
        false -> []
    end
end) end,
% A node that runs outside this cluster may have groups of its own.
LeftOn = fun(N) ->
    Runs = On(N, rabbit, is_running, []) =:= true,
    IsOwn = fun(G) ->
        Seen = VotersOf({local, {G, N}}),
        is_list(Seen) andalso Seen -- (Members -- [N]) =:= Seen
            andalso (G =/= Coordinator orelse On(N, rabbit_amqqueue, list_by_type, [rabbit_stream_queue]) =/= [])
    end,
    [Copy || {G, _} = Copy <- CopiesOn(N), not (Runs andalso IsOwn(G))]
end,
