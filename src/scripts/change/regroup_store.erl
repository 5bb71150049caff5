% Lets the survivors of a cluster on Khepri continue without a majority, from the newest of their logs. They may
% run, or wait at boot. From 4.4 the same goes for the group of sole connections, for which a boot waits next.
%
% Arguments:  the variables `Survivors` and `Lost`
% Output:     the node whose log counts, and then `ok`
% Exit codes: those of `rabbitmqctl eval`

. lib/raft.erl
NoneAnswers(Lost),
io:format("the metadata continues from ~ts~n", [Regroup(rabbitmq_metadata, Survivors)]),
Sole = rabbit_sole_conn_ra,
Keeping = [N || N <- Survivors, is_binary(rpc:call(N, ra_directory, uid_of, [coordination, Sole], 30000))],
Keeping =:= [] orelse io:format("the sole connections continue from ~ts~n", [Regroup(Sole, Keeping)]),
ok.
