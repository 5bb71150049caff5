% Does what `forget_cluster_node --offline` does, but keeps the streams. It runs in the tool itself, which takes the
% name of the stopped node and opens its tables.
%
% Arguments:  the variables `Node`, and `Options`: those of the tool
% Output:     `:ok`, or the broker's error
% Exit codes: those of `rabbitmqctl exec`

. lib/spare_streams.erl
Tool = fun(Module) -> list_to_atom("Elixir.RabbitMQ.CLI." ++ Module) end,
ok = (Tool("Ctl.Commands.ForgetClusterNodeCommand")):validate_execution_environment([Node], Options#{offline => true}),
error_logger:tty(false),
ok = net_kernel:stop(),
{ok, _} = (Tool("Core.Distribution")):start_as(maps:get(node, Options), Options),
rabbit_event:start_link(),
lists:member(Node, rabbit_mnesia:cluster_nodes(all)) orelse error({not_a_cluster_node, Node}),
{[], disc} = {mnesia:system_info(running_db_nodes), rabbit_mnesia:node_type()},
ok = mnesia:start(),
try
    rabbit_table:force_load(),
    rabbit_table:wait_for_replicated(false),
    SpareStreams(),
    ok = rabbit_mnesia:forget_cluster_node(Node, false),
    rabbit_mnesia:force_load_next_boot()
after
    mnesia:stop()
end,
ok.
