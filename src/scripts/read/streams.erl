% Where the streams have replicas and writers, and who votes in the Raft groups that belong to no queue.
%
% Arguments:  none
% Output:     JSON, and then `ok`. `listed` and `voters` are null without a leader; `views` has the voters as each
%             running member's own server knows them. `known` and `writer` are null if the coordinator is silent.
% Exit codes: those of `rabbitmqctl eval`

. lib/groups.erl
Up = Running(),
Described = maps:from_list([{G, #{
    voters => VotersOf({G, hd(Hosts)}),
    views => maps:from_list([{N, VotersOf({local, {G, N}})} || N <- Hosts])
}} || G <- Groups, [_ | _] = Hosts <- [Hosting(G, Up)]]),
% A writer outlives its coordinator, but a consumer only finds it through the coordinator.
Ask = fun() -> case Hosting(Coordinator, Up) of [] -> #{}; Hosts -> KnownOn(hd([N || N <- Hosts, N =:= node()] ++ Hosts)) end end,
% It learns of a new stream a moment after the metadata store.
Known = case Ask() of
    #{} = First -> case lists:all(fun(Q) -> is_map_key(IdOf(Q), First) end, Streams) of true -> First; false -> timer:sleep(1500), Ask() end;
    null -> null
end,
Alive = maps:from_list([{Pid, true} || Streams =/= [], N <- Up,
    Children <- [On(N, supervisor, which_children, [osiris_server_sup])], is_list(Children), {_, Pid, _, _} <- Children]),
Writes = fun(Stream) -> [] =/= [Pid || #{} = Field <- tuple_to_list(Stream), Member <- maps:values(Field), is_tuple(Member),
    Parts <- [tuple_to_list(Member)], {writer, _} <- Parts, {running, _, Pid} <- Parts, is_map_key(Pid, Alive)] end,
Describe = fun(Q) ->
    {{resource, Vhost, queue, Name}, #{name := Id, nodes := Nodes}} = {amqqueue:get_name(Q), amqqueue:get_type_state(Q)},
    {IsKnown, HasWriter} = case Known of
        #{Id := It} -> {true, Writes(It)};
        _ -> case Known =/= null andalso rabbit_amqqueue:lookup(amqqueue:get_name(Q)) of {ok, _} -> {false, false}; _ -> {null, null} end
    end,
    #{name => Name, vhost => Vhost, replicas => Nodes, known => IsKnown, writer => HasWriter}
end,
Print(#{
    members => Members,
    coordinating => Coordinating,
    absent => [N || N <- Up -- Coordinating, Coordinates(N) =:= undefined],
    listed => case Described of #{Coordinator := #{voters := Voters}} -> Voters; _ -> [] end,
    groups => Described,
    streams => lists:map(Describe, Streams)
}).
