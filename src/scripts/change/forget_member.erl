% Does what `forget_cluster_node` does on Mnesia, but keeps the streams.
%
% Arguments:  the variables `Node`, and `Shrinks`: whether the quorum queues lose their replicas on it
% Output:     `ok`, or the broker's error
% Exit codes: those of `rabbitmqctl eval`

. lib/spare_streams.erl
SpareStreams(),
ok = rabbit_mnesia:forget_cluster_node(Node, false),
Shrinks andalso rabbit_quorum_queue:shrink_all(Node),
ok.
