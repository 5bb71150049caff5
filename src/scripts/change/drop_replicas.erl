% Takes lost nodes, and those that are no members, out of quorum queues and streams. A queue that has a majority
% without them is shrunk. One that has not is left alone, or else forced onto its most advanced replica and grown
% again. A queue without any surviving replica is never touched.
%
% Arguments:  the variables `Lost`, and `Forces`: true or false
% Output:     a line for each stream without a replica and each forced queue; then `ok`, or an error that names the
%             queues that failed
% Exit codes: those of `rabbitmqctl eval`

. lib/members.erl
. lib/raft.erl
Survivors = Members -- Lost,
NodesOf = fun(Q) -> case maps:get(nodes, amqqueue:get_type_state(Q)) of #{} = Ids -> maps:keys(Ids); Listed -> Listed end end,
Split = fun(Nodes) -> lists:partition(fun(N) -> lists:member(N, Survivors) end, Nodes) end,
% After a start on Mnesia, a stream is only on disk until the coordinator gives it a leader, which may never happen.
[rabbit_amqqueue:ensure_rabbit_queue_record_is_initialized(Q) || V <- rabbit_vhost:list_names(), Q <- rabbit_amqqueue:list_down(V),
    amqqueue:get_type(Q) =:= rabbit_stream_queue, rabbit_amqqueue:lookup(amqqueue:get_name(Q)) =:= {error, not_found}],
Hit = [{Q, Kept, Gone} || Q <- rabbit_amqqueue:list(),
    lists:member(amqqueue:get_type(Q), [rabbit_quorum_queue, rabbit_stream_queue]),
    {[_ | _] = Kept, [_ | _] = Gone} <- [Split(NodesOf(Q))]],
[io:format("~ts has no surviving replica~n", [rabbit_misc:rs(amqqueue:get_name(Q))]) || Q <- rabbit_amqqueue:list(),
    amqqueue:get_type(Q) =:= rabbit_stream_queue, {[], _} <- [Split(NodesOf(Q))]],
Forces andalso NoneAnswers(lists:usort(Lost ++ lists:append([Gone || {_, _, Gone} <- Hit]))),
Force = fun(Q, Kept, Gone) ->
    {resource, V, queue, Name} = Id = amqqueue:get_name(Q),
    {Group, _} = amqqueue:get_pid(Q),
    Best = Furthest(Group, Kept),
    ok = rpc:call(Best, rabbit_quorum_queue, force_shrink_member_to_current_member, [V, Name]),
    Leads({Group, Best}),
    % The broker leaves the old leader in the record, and before 3.13 the other replicas on their disks.
    rabbit_amqqueue:update(Id, fun(Now) -> amqqueue:set_pid(Now, {Group, Best}) end),
    [ra:force_delete_server(quorum_queues, {Group, N}) || N <- Kept -- [Best]],
    Spare = (Kept -- [Best]) ++ ((Running() -- Lost) -- Kept),
    [Await({not_grown, N}, 20, fun() -> ok = rabbit_quorum_queue:add_member(V, Name, N, 60000), {done, ok} end)
        || N <- lists:sublist(Spare, length(Kept ++ Gone) - 1)],
    io:format("~ts continues from ~ts~n", [rabbit_misc:rs(Id), Best])
end,
Shrink = fun(Q, Kept, Gone) ->
    {resource, V, queue, Name} = Id = amqqueue:get_name(Q),
    {Group, _} = amqqueue:get_pid(Q),
    Voters = fun() -> Await({no_leader, Group}, 10, fun() ->
        Server = {Group, lists:nth(rand:uniform(length(Kept)), Kept)},
        case ra:members(Server, 3000) of
            {ok, Servers, _} -> {done, [Voter || {_, Voter} <- Servers]};
            Silence -> ra:trigger_election(Server), Silence
        end
    end) end,
    % A removal that timed out may still have been committed, and the broker then never corrects its record.
    Unlist = fun(N) ->
        Without = fun(Old) ->
            #{nodes := Nodes} = State = amqqueue:get_type_state(Old),
            amqqueue:set_type_state(Old, State#{nodes := if is_map(Nodes) -> maps:remove(N, Nodes); true -> Nodes -- [N] end})
        end,
        Update = fun() -> rabbit_amqqueue:update(Id, Without) end,
        case erlang:function_exported(rabbit_misc, execute_mnesia_transaction, 1) of
            true -> rabbit_misc:execute_mnesia_transaction(Update);
            false -> Update()
        end
    end,
    [Await({not_shrunk, N}, 5, fun() ->
        Said = lists:member(N, Voters()) andalso rabbit_quorum_queue:delete_member(V, Name, N),
        case lists:member(N, Voters()) of true -> Said; false -> Unlist(N), {done, ok} end
    end) || N <- Gone]
end,
Mend = fun({Q, Kept, Gone}) ->
    case amqqueue:get_type(Q) of
        rabbit_quorum_queue when length(Kept) > length(Gone) -> Shrink(Q, Kept, Gone);
        rabbit_quorum_queue when Forces -> Force(Q, Kept, Gone);
        rabbit_stream_queue when Forces ->
            [rabbit_stream_coordinator:process_command({delete_replica, maps:get(name, amqqueue:get_type_state(Q)), #{node => N}}) || N <- Gone];
        _ -> ok
    end
end,
% Without its coordinator no stream gets a leader, and none can be declared or deleted.
Coordinator = rabbit_stream_coordinator,
Coordinating = [N || Forces, N <- Survivors, is_pid(rpc:call(N, erlang, whereis, [Coordinator], 3000))],
Coordinating =:= [] orelse try
    {ok, Servers, _} = ra:members({local, {Coordinator, hd(Coordinating)}}),
    {Left, Absent} = Split([N || {_, N} <- Servers]),
    length(Left) > length(Absent) orelse Regroup(Coordinator, [N || N <- Left, lists:member(N, Coordinating)])
catch _:Fault -> io:format("the stream coordinator could not be forced: ~0p~n", [Fault]) end,
% Each queue waits seconds for the lost hosts, so many wait together.
InBatches = fun Next([]) -> []; Next(Queues) ->
    {Batch, Rest} = lists:split(min(250, length(Queues)), Queues),
    Jobs = [{amqqueue:get_name(Q), spawn_monitor(fun() -> exit(try Mend(Job), done catch _:Why -> Why end) end)} || {Q, _, _} = Job <- Batch],
    [{Id, End} || {Id, {_, Ref}} <- Jobs, End <- [receive {'DOWN', Ref, _, _, Said} -> Said end], End =/= done] ++ Next(Rest)
end,
Failed = InBatches(Hit),
Failed =:= [] orelse error({length(Failed), failed, lists:sublist(Failed, 5)}),
ok.
