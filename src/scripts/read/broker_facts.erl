% What a node knows about its cluster without asking another, for `init`. The listeners are its own.
%
% Arguments:  none
% Output:     JSON, and then `ok`
% Exit codes: those of `rabbitmqctl eval`

. lib/members.erl
Print(#{
    name => rabbit_nodes:cluster_name(),
    version => unicode:characters_to_binary(rabbit_misc:version()),
    prefix => unicode:characters_to_binary(application:get_env(rabbitmq_management, path_prefix, "")),
    pid => list_to_integer(os:getpid()),
    khepri => true =:= (catch rabbit_khepri:is_enabled()),
    vhosts => rabbit_vhost:list_names(),
    members => Members,
    listeners => [#{protocol => element(3, L), port => element(6, L)} || L <- rabbit_networking:node_listeners(node())]
}).
