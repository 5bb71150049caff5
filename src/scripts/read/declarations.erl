% What a migration must know and the management API does not say: the exact declarations of queues, consumers
% with global QoS, local shovels, and whether users come from outside the broker.
%
% Arguments:  the variable `Vhost`; for `none`, no declarations are listed
% Output:     JSON with all names in base64, and then `ok`
% Exit codes: those of `rabbitmqctl eval`

. lib/members.erl
. lib/declarations.erl
Consumers = lists:usort([{Channel, In, Name} || Node <- Running(), Rows <- [rpc:call(Node, ets, tab2list, [consumer_created], 5000)],
    is_list(Rows), Row <- Rows, {{resource, In, queue, Name}, Channel, _} <- [element(1, Row)], Vhost == none orelse In == Vhost]),
% From 4.0 on, only the state of a channel shows its limiter.
HasLimiter = fun Within(Term, Depth) when is_tuple(Term) ->
        lists:keymember(true, 3, [It || {lstate, _, _} = It <- tuple_to_list(Term)])
            orelse Within(tuple_to_list(Term), Depth);
    Within(Terms, Depth) when Depth > 0, length(Terms) < 40 -> lists:any(fun(It) -> Within(It, Depth - 1) end, Terms);
    Within(_, _) -> false
end,
Limited = maps:from_list([{Channel, HasLimiter(catch sys:get_state(Channel, 500), 2)}
    || Channel <- lists:usort([element(1, It) || It <- Consumers])]),
Text = fun(Key, Value) -> case proplists:get_value(Key, Value) of It when is_binary(It) -> base64:encode(It); _ -> null end end,
VhostsOf = fun(Uris) -> [base64:encode(element(4, Parameters)) || Uri <- lists:flatten([Uris]),
    {ok, Parameters} <- [catch amqp_uri:parse(binary_to_list(Uri))]] end,
Print(#{
    queues => case Vhost of none -> []; _ -> Declared(Vhost, fun(_) -> #{} end) end,
    global_qos => lists:usort([[base64:encode(In), base64:encode(Name)] || {Channel, In, Name} <- Consumers, maps:get(Channel, Limited)]),
    local_shovels => [#{name => Text(name, Shovel), publishes => End == <<"dest">>,
            vhosts => VhostsOf(proplists:get_value(<<End/binary, "-uri">>, Value, [])),
            queue => Text(<<End/binary, "-queue">>, Value), exchange => Text(<<End/binary, "-exchange">>, Value)}
        || Shovel <- rabbit_runtime_parameters:list_component(<<"shovel">>),
            Value <- [rabbit_data_coercion:to_proplist(proplists:get_value(value, Shovel))], End <- [<<"src">>, <<"dest">>],
            proplists:get_value(<<End/binary, "-protocol">>, Value) == <<"local">>],
    has_external_users => application:get_env(rabbit, auth_backends, []) =/= [rabbit_auth_backend_internal]
}).
