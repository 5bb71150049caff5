% The state of every replica of every quorum queue, from the replicas themselves.
%
% Arguments:  none
% Output:     JSON, and then `ok`. Queues whose replicas are in the same states form a group. `owed` names the
%             members from which a repair has removed them, and `unfinished` all members under repair.
% Exit codes: those of `rabbitmqctl eval`

. lib/replicas.erl
Notes = [{N, maps:from_list([{Id, true} || Id <- Ids])} || N <- Members, Ids <- [OwedTo(N)], Ids =/= []],
Group = fun({Q, States}, Groups) when is_map(States) ->
    Key = {States, [N || {N, Ids} <- Notes, maps:is_key(IdOf(Q), Ids)]},
    maps:update_with(Key, fun(L) -> [IdOf(Q) | L] end, [IdOf(Q)], Groups)
end,
Print(#{
    groups => [#{replicas => States, owed => Owed, queues => lists:sort(Ids)}
        || {{States, Owed}, Ids} <- maps:to_list(lists:foldl(Group, #{}, Each(StatesOf, Queues, 1000)))],
    unfinished => [N || {N, _} <- Notes]
}).
