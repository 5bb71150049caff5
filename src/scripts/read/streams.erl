% Where the streams have replicas, and where their coordinator runs.
%
% Arguments:  none
% Output:     JSON, and then `ok`. `listed` is null if the coordinator has no leader.
% Exit codes: those of `rabbitmqctl eval`

. lib/streams.erl
Print(#{
    coordinating => Coordinating,
    absent => [N || N <- Running() -- Coordinating, Coordinates(N) =:= undefined],
    listed => case Coordinating =/= [] andalso Group() of
        false -> [];
        {ok, Servers, _} -> [N || {_, N} <- Servers];
        _ -> null
    end,
    streams => [#{name => element(4, amqqueue:get_name(Q)), replicas => ReplicasOf(Q)} || Q <- Streams]
}).
