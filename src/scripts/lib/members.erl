% Binds `Members` to the nodes of the cluster, and `Running` to a function that lists those that run. `Print`
% prints JSON.
%
% Arguments:  none
% Output:     none
% Exit codes: those of `rabbitmqctl eval`

{Members, Running} = case erlang:function_exported(rabbit_nodes, list_members, 0) of
    true -> {rabbit_nodes:list_members(), fun() -> rabbit_nodes:list_running() end};
    false -> {rabbit_mnesia:cluster_nodes(all), fun() -> rabbit_mnesia:cluster_nodes(running) end}
end,
Print = fun(Term) -> io:format("~ts~n", [rabbit_json:encode(Term)]) end,
