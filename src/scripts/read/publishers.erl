% Who publishes where on this node, and how far its stream readers are. The counters are read twice, two seconds apart.
% They are internal to the broker, so a row of another shape is an error. At most 20,000 rows of a table are read, and the
% busiest 3,000 are printed.
%
% Arguments:  none
% Output:     JSON, and then `ok`
% Exit codes: those of `rabbitmqctl eval`

Rows = fun(Table) -> case ets:match_object(Table, '_', 20000) of {Found, _} -> Found; _ -> [] end end,
Sample = fun() ->
    lists:map(fun({{Pid, {{resource, V, queue, Q}, {resource, _, exchange, X}}}, Count, _}) -> {{Pid, V, X, {queue, Q}}, Count} end,
        Rows(channel_queue_exchange_metrics)) ++
    lists:flatmap(fun({{Pid, {resource, V, exchange, X}}, Count, _, Returned, Dropped, _}) ->
        [{{Pid, V, X, exchange}, Count}, {{Pid, V, X, nowhere}, Returned + Dropped}] end, Rows(channel_exchange_metrics))
end,
Text = fun(Name) when is_binary(Name) ->
        case unicode:characters_to_binary(Name) of Name -> Name; _ -> unicode:characters_to_binary(Name, latin1) end;
    (_) -> null
end,
Client = fun(Pid) ->
    Owners = [Pid | [proplists:get_value(connection, Facts) || {_, Facts} <- ets:lookup(channel_created, Pid)]],
    case [Facts || Owner <- Owners, {_, Facts} <- ets:lookup(connection_created, Owner)] of
        [Known | _] -> #{connection => Text(proplists:get_value(name, Known)), user => Text(proplists:get_value(user, Known))};
        [] -> #{}
    end
end,
Began = erlang:monotonic_time(millisecond),
Before = maps:from_list(Sample()),
timer:sleep(2000),
Seconds = (erlang:monotonic_time(millisecond) - Began) / 1000,
IsPartial = ets:info(channel_queue_exchange_metrics, size) > 20000 orelse ets:info(channel_exchange_metrics, size) > 20000,
Rise = fun(Key, Count) -> case Before of #{Key := Earlier} -> max(0, Count - Earlier); _ when IsPartial -> 0; _ -> Count end end,
Ranked = lists:reverse(lists:sort([{Rise(Key, Count), Count, Key} || {Key, Count} <- Sample(), Count > 0])),
% On 3.10 the key of an AMQP reader has no consumer tag.
Counters = try [{case K of {M, S, P} -> {M, S, none, P}; _ -> K end, C} || {K, C} <- maps:to_list(osiris_counters:overview())] catch _:_ -> [] end,
Ends = maps:from_list([{Stream, Last} || {{_, Stream}, #{offset := Last}} <- Counters]),
Position = fun(Stream, Reader) ->
    case {Ends, Reader} of
        {#{Stream := Last}, #{offset := Next, chunks := Chunks}} when Chunks > 0, Next > 0 -> #{offset => Next - 1, lag => max(0, Last + 1 - Next)};
        _ -> #{}
    end
end,
io:format("~ts~n", [rabbit_json:encode(#{
    counts_channels => application:get_env(rabbit, collect_statistics) =:= {ok, fine},
    is_cut => IsPartial orelse length(Ranked) > 3000,
    publications => [(Client(Pid))#{vhost => Text(V), exchange => Text(X), messages => Count, rate => More / Seconds,
            target => case To of {queue, Q} -> #{queue => Text(Q)}; _ -> To end}
        || {More, Count, {Pid, V, X, To}} <- lists:sublist(Ranked, 3000)],
    readers => lists:sublist([(maps:merge(Client(Pid), Position(Stream, Reader)))#{vhost => Text(V), stream => Text(Q), name => Text(Tag)}
        || {{_, {resource, V, queue, Q} = Stream, Tag, Pid}, Reader} <- Counters, is_pid(Pid)], 3000)
})]).
