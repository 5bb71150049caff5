% Binds functions for Raft groups that have lost members. `Furthest` names the node whose log would win an
% election. `Regroup` shrinks a group of the broker itself to that node, and adds the other nodes with their logs.
%
% Arguments:  none
% Output:     none
% Exit codes: those of `rabbitmqctl eval`

Await = fun Again(What, Tries, Act) ->
    case catch Act() of
        {done, Result} -> Result;
        Other when Tries =:= 0 -> error({What, Other});
        _ -> timer:sleep(500), Again(What, Tries - 1, Act)
    end
end,
Furthest = fun(Name, Nodes) ->
    Ends = [Await({replica_does_not_answer, Name, N}, 120, fun() ->
        {ok, #{log := #{last_written_index_term := {Index, Term}}}, _} = ra:member_overview({Name, N}),
        {done, {Term, Index, N}}
    end) || N <- Nodes],
    element(3, lists:max(Ends))
end,
Leads = fun(Server) -> Await({no_leader, Server}, 60, fun() -> {ok, _, Server} = ra:members(Server, 2000), {done, ok} end) end,
Regroup = fun(Name, Nodes) ->
    Best = Furthest(Name, Nodes),
    ok = ra_server_proc:force_shrink_members_to_current_member({Name, Best}),
    Leads({Name, Best}),
    [Await({not_added, Name, N}, 60, fun() ->
        case ra:add_member({Name, Best}, {Name, N}) of
            {ok, _, _} -> {done, ok};
            {error, already_member} -> {done, ok}
        end
    end) || N <- Nodes -- [Best]],
    Best
end,
NoneAnswers = fun(Nodes) -> [error({given_up_but_answers, N}) || N <- Nodes, net_adm:ping(N) =:= pong] end,
