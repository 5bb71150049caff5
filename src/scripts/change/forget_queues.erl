% Deletes the classic queues of a node that has left, as `forget_cluster_node` does. On Khepri a `reset` leaves them
% listed as down, so that no client can declare them again (seen on 4.3.6).
%
% Arguments:  the variable `Node`
% Output:     `ok`, or the broker's error
% Exit codes: those of `rabbitmqctl eval`

. lib/members.erl
lists:member(Node, Members) andalso error({still_a_member, Node}),
case erlang:function_exported(rabbit_amqqueue, forget_all, 1) of
    true -> rabbit_amqqueue:forget_all(Node);
    false -> [rabbit_amqqueue:internal_delete(Q, <<"rmqtop">>)
        || Q <- rabbit_amqqueue:list(), amqqueue:is_classic(Q), amqqueue:qnode(Q) =:= Node]
end,
ok.
