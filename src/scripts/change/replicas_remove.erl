% Takes a member's replicas out of their quorum queues, each only while a majority is current without it.
% `delete_member` deletes the folder of a replica whose member runs, so that gets hard links in a folder beside
% Ra's first. A member that does not run keeps its files.
%
% Arguments:  the variables `Node`; `Which`: all, if it does not run; else damaged or named, and this runs on it;
%             `Vhost`: a name or any; `Names`; and `Stamp`, which ends the name of the new folder
% Output:     `ok`, or an error that names some of the queues that failed
% Exit codes: those of `rabbitmqctl eval`

. lib/replica_change.erl
Which =:= all orelse Node =:= node() andalso is_pid(whereis(ra_log_wal)) orelse error(its_wal_does_not_run),
IsMeant = fun([V, Name]) -> lists:member(Vhost, [any, V]) andalso (Which =/= named orelse lists:member(Name, Names)) end,
IsSpare = fun(States) -> 2 * length([N || {N, current} <- maps:to_list(States), N =/= Node]) > maps:size(States) end,
Judged = Each(StatesOf, [Q || Q <- Queues, lists:member(Node, NodesOf(Q)), IsMeant(IdOf(Q))], 1000),
Chosen = [Q || {Q, States} <- Judged,
    Which =/= damaged orelse lists:member(maps:get(Node, States), [dead, stuck]) andalso IsSpare(States)],
Needed = [IdOf(Q) || {Q, States} <- Judged, Which =/= damaged, not IsSpare(States)],
Needed =:= [] orelse error({no_majority_elsewhere, lists:sublist(Needed, 3)}),
Link = fun Again(From, To) ->
    case file:list_dir(From) of
        {ok, Files} -> [Again(filename:join(From, F), filename:join(To, F)) || F <- Files];
        {error, enoent} -> ok;
        {error, _} ->
            ok = filelib:ensure_dir(To),
            lists:member(file:make_link(From, To), [ok, {error, eexist}, {error, enoent}]) orelse (ok = file:rename(From, To))
    end
end,
SetAside = fun(Q) ->
    {Name, _} = amqqueue:get_pid(Q),
    System = [quorum_queues || erlang:function_exported(ra_directory, uid_of, 2)],
    Uid = apply(ra_directory, uid_of, System ++ [Name]),
    Uid =:= undefined orelse begin
        Folder = unicode:characters_to_list(apply(ra_env, server_data_dir, System ++ [Uid])),
        Link(Folder, filename:join(filename:dirname(Folder) ++ ".bak-" ++ Stamp, filename:basename(Folder)))
    end
end,
Remove = fun(Q) ->
    States = StatesOf(Anew(Q)),
    IsSpare(States) orelse throw({no_majority_elsewhere, States}),
    case Which of all -> maps:get(Node, States) =:= away orelse throw(its_member_runs); _ -> SetAside(Q) end,
    [V, Name] = IdOf(Q),
    case rabbit_quorum_queue:delete_member(V, Name, Node) of
        % An earlier attempt ended between Raft and the queue's record.
        {error, not_member} -> rabbit_quorum_queue:repair_amqqueue_nodes(V, Name);
        Result -> Result
    end
end,
Note = lists:usort(OwedTo(Node) ++ lists:map(IdOf, Chosen)),
Chosen =:= [] orelse (ok = rabbit_runtime_parameters:set_global(NoteOf(Node), iolist_to_binary(rabbit_json:encode(Note)), <<"rmqtop">>)),
Note -- OwedTo(Node) =:= [] orelse error(the_note_of_the_replicas_cannot_be_read),
Change(fun(Q) -> Until(10, fun() -> not lists:member(Node, NodesOf(Anew(Q))) end, fun() -> Remove(Q) end) end, Chosen),
ok.
