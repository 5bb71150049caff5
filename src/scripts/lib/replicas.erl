% Binds `Queues` to all quorum queues, and `StatesOf` to a function that asks the replicas of one. A replica is
% `current` if it has applied what its leader had. `Each` calls a function for many items side by side.
% A repair notes the replicas that it removes in a global parameter, so that any member can add them again.
%
% Arguments:  none
% Output:     none
% Exit codes: those of `rabbitmqctl eval`

. lib/members.erl
Queues = [Q || Q <- rabbit_amqqueue:list(), amqqueue:get_type(Q) =:= rabbit_quorum_queue],
Up = element(1, rpc:multicall([N || N <- [node() | nodes()], lists:member(N, Members)], erlang, node, [], 3000)),
IdOf = fun(Q) -> {resource, V, queue, Name} = amqqueue:get_name(Q), [V, Name] end,
NodesOf = fun(Q) -> case maps:get(nodes, amqqueue:get_type_state(Q)) of L when is_list(L) -> L; M -> maps:keys(M) end end,
Anew = fun(Q) -> {ok, Now} = rabbit_amqqueue:lookup(amqqueue:get_name(Q)), Now end,
Each = fun(Fun, Items, Width) ->
    Caller = self(),
    Deal = fun(I, {K, M}) -> {K + 1, maps:update_with(K rem Width, fun(L) -> [I | L] end, [I], M)} end,
    Parts = maps:values(element(2, lists:foldl(Deal, {0, #{}}, Items))),
    [spawn_link(fun() -> Caller ! {each, [{I, catch Fun(I)} || I <- Part]} end) || Part <- Parts],
    lists:append([receive {each, Done} -> Done end || _ <- Parts])
end,
Ask = fun(Server = {_, N}) ->
    case lists:member(N, Up) andalso (catch ra:local_query(Server, {erlang, is_list, []}, 3000)) of
        false -> away;
        {ok, {{Index, _}, _}, Leader} -> {Index, Leader};
        {error, noproc} -> dead;
        _ -> silent
    end
end,
Follow = fun
    Again(_, _, _, State, _) when is_atom(State) -> State;
    Again(_, none, _, _, _) -> leaderless;
    Again(_, Goal, _, {Index, _}, _) when Index >= Goal -> current;
    Again(_, _, {Begin, _}, {Index, _}, 0) when Index > Begin -> behind;
    Again({Name, N}, _, _, _, 0) ->
        case catch element(2, hd(rpc:call(N, ets, lookup, [ra_state, Name], 3000))) of receive_snapshot -> behind; _ -> stuck end;
    Again(Server, Goal, First, _, Tries) -> timer:sleep(250), Again(Server, Goal, First, Ask(Server), Tries - 1)
end,
% A sound replica stands still too if its leader cannot reach it, and the members notice that only a minute later.
UnlessCutOff = fun
    (stuck, N, Leaders) ->
        case [L || L <- Leaders, rpc:call(L, rpc, call, [N, erlang, node, [], 2000], 3000) =/= N] of [] -> stuck; _ -> silent end;
    (State, _, _) -> State
end,
StatesOf = fun(Q) ->
    {Name, _} = amqqueue:get_pid(Q),
    Answers = [{N, Ask({Name, N})} || N <- NodesOf(Q)],
    Goal = case [Index || {N, {Index, {_, L}}} <- Answers, L =:= N] of [] -> none; Led -> lists:max(Led) end,
    Leaders = [N || {N, {_, {_, L}}} <- Answers, L =:= N],
    maps:from_list([{N, UnlessCutOff(Follow({Name, N}, Goal, Answer, Answer, 8), N, Leaders)} || {N, Answer} <- Answers])
end,
NoteOf = fun(N) -> list_to_atom("rmqtop-replica-repair-" ++ atom_to_list(N)) end,
% The name is stored as an atom, and from 4.4 as a binary, so a look-up by either can miss it.
OwedTo = fun(N) ->
    lists:append([rabbit_json:decode(proplists:get_value(value, Parameter)) || Parameter <- rabbit_runtime_parameters:list_global(),
        rabbit_data_coercion:to_binary(proplists:get_value(name, Parameter)) =:= atom_to_binary(NoteOf(N), utf8)])
end,
