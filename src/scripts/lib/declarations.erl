% Binds `Declared` to a function that describes the queues of a virtual host with their bindings. Arguments are
% field tables as AMQP encodes them, because JSON would lose their types. All bytes are in base64. `More`
% adds fields for a queue.
%
% Arguments:  none
% Output:     none
% Exit codes: those of `rabbitmqctl eval`

Table = fun(Arguments) ->
    try base64:encode(rabbit_binary_generator:generate_table(Arguments)) catch _:_ -> null end
end,
NameOf = fun(Q) -> element(4, amqqueue:get_name(Q)) end,
Declared = fun(In, More) ->
    Fleeting = maps:from_list([{element(2, X), true} || X <- rabbit_exchange:list(In), element(5, X)]),
    Bound = lists:foldl(fun
        ({binding, {resource, _, _, Source} = X, Key, {resource, _, queue, To}, Arguments}, All) when Source =/= <<>> ->
            One = #{source => base64:encode(Source), key => base64:encode(Key), arguments => Table(Arguments),
                is_auto_delete => maps:is_key(X, Fleeting)},
            maps:put(To, [One | maps:get(To, All, [])], All);
        (_, All) -> All
    end, #{}, rabbit_binding:list(In)),
    % Mnesia lists a durable queue apart while its node is down.
    Queues = maps:from_list([{NameOf(Q), Q} || Q <- rabbit_amqqueue:list_down(In) ++ rabbit_amqqueue:list(In)]),
    [maps:merge(More(Q), #{name => base64:encode(Name), is_classic => amqqueue:get_type(Q) == rabbit_classic_queue,
        arguments => Table(amqqueue:get_arguments(Q)), bindings => lists:sort(maps:get(Name, Bound, []))})
        || {Name, Q} <- maps:to_list(Queues)]
end,
