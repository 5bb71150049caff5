% Removes a node's replicas of streams, except the only one of a stream. `rabbitmq-streams delete_replica`
% takes one stream at a time, and only a node that is still a member.
%
% Arguments:  the variable `Node`
% Output:     the result for each stream
% Exit codes: those of `rabbitmqctl eval`

. lib/streams.erl
[rabbit_stream_coordinator:delete_replica(IdOf(Q), Node)
    || Q <- Streams, lists:member(Node, ReplicasOf(Q)), length(ReplicasOf(Q)) > 1].
