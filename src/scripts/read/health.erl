% The health checks that the management API lacks before 3.8.10.
%
% Arguments:  none
% Output:     JSON, and then `ok`. Each list is what the failed check would answer.
% Exit codes: those of `rabbitmqctl eval`

. lib/members.erl
Print(#{
    alarms => [#{node => N, resource => R} || {{resource_limit, R, N}, _} <- rabbit_alarm:get_alarms()],
    queues => [#{virtual_host => V, name => Name} || length(Members) > 1,
        Q <- rabbit_quorum_queue:list_with_minimum_quorum(), {resource, V, queue, Name} <- [amqqueue:get_name(Q)]],
    <<"virtual-hosts">> => rabbit_vhost_sup_sup:check()
}).
