% Lets the survivors of a cluster on Khepri continue without a majority, from the newest of their logs. They may
% run, or wait at boot.
%
% Arguments:  the variables `Survivors` and `Lost`
% Output:     the node whose log counts, and then `ok`
% Exit codes: those of `rabbitmqctl eval`

. lib/raft.erl
NoneAnswers(Lost),
io:format("the metadata continues from ~ts~n", [Regroup(rabbitmq_metadata, Survivors)]).
