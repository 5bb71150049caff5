% Binds `Until` to a function that repeats a change until it has worked: Raft takes one change of members at a
% time. `Change` applies a function to queues, and fails if any of them does.
%
% Arguments:  none
% Output:     none
% Exit codes: those of `rabbitmqctl eval`

. lib/replicas.erl
Until = fun Again(Tries, IsDone, Act) ->
    IsDone() orelse begin
        Result = (catch Act()),
        IsDone() orelse begin Tries > 0 orelse throw(Result), timer:sleep(500), Again(Tries - 1, IsDone, Act) end
    end
end,
Change = fun(Fun, Items) ->
    Failed = [{IdOf(Q), Result} || {Q, Result} <- Each(Fun, Items, 16), Result =/= true,
        rabbit_amqqueue:lookup(amqqueue:get_name(Q)) =/= {error, not_found}],
    Failed =:= [] orelse error({queues_failed, length(Failed), lists:sublist(Failed, 3)})
end,
