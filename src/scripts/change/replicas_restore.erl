% Gives a member new replicas for those that a repair has removed, and waits until they are current.
%
% Arguments:  the variable `Node`
% Output:     `ok`, or an error that names some of the queues that failed
% Exit codes: those of `rabbitmqctl eval`

. lib/replica_change.erl
Owed = maps:from_list([{Id, true} || Id <- OwedTo(Node)]),
Chosen = [Q || Q <- Queues, maps:is_key(IdOf(Q), Owed)],
Add = fun(Q) -> [V, Name] = IdOf(Q), rabbit_quorum_queue:add_member(V, Name, Node, 30000) end,
Change(fun(Q) -> Until(10, fun() -> lists:member(Node, NodesOf(Anew(Q))) end, fun() -> Add(Q) end) end, Chosen),
% Only a replica that makes no progress uses up its time.
Await = fun Again(Q, Tries) ->
    case maps:get(Node, StatesOf(Anew(Q))) of
        current -> true;
        behind -> Again(Q, 30);
        State when Tries =:= 0; State =:= dead; State =:= away -> {new_replica, State};
        _ -> timer:sleep(1000), Again(Q, Tries - 1)
    end
end,
Change(fun(Q) -> Await(Q, 30) end, Chosen),
rabbit_runtime_parameters:clear_global(NoteOf(Node), <<"rmqtop">>),
ok.
