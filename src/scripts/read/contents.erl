% The members that a node knows, and counts of its objects.
%
% Arguments:  none
% Output:     JSON, and then `ok`
% Exit codes: those of `rabbitmqctl eval`

. lib/members.erl
Users = rabbit_auth_backend_internal:list_users(),
IsBuiltIn = fun(<<>>) -> true; (<<"amq.", _/binary>>) -> true; (_) -> false end,
Print(#{
    cluster_name => rabbit_nodes:cluster_name(),
    version => unicode:characters_to_binary(rabbit_misc:version()),
    members => Members,
    running => Running(),
    queues => length(rabbit_amqqueue:list()),
    vhosts => length(rabbit_vhost:list_names()),
    users => length(Users),
    others => length(rabbit_binding:list_explicit()) + length(rabbit_policy:list())
        + length(rabbit_runtime_parameters:list())
        + length([U || U <- Users, proplists:get_value(user, U) =/= <<"guest">>])
        + length([X || V <- rabbit_vhost:list_names(), X <- rabbit_exchange:list(V), not IsBuiltIn(element(4, element(2, X)))])
}).
