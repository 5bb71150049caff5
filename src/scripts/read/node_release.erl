% The release of this node, and the settings in force that an upgrade or a migration depends on.
%
% Arguments:  none
% Output:     JSON, and then `ok`
% Exit codes: those of `rabbitmqctl eval`

. lib/members.erl
Env = fun(Key, Default) -> application:get_env(rabbit, Key, Default) end,
Print(#{
    version => list_to_binary(rabbit_misc:version()),
    members => Members,
    is_relaxed => Env(quorum_relaxed_checks_on_redeclaration, false),
    max_message_size => Env(max_message_size, null),
    permitted => [Name || {Name, true} <- maps:to_list(Env(permit_deprecated_features, #{}))],
    small_frames => lists:usort([proplists:get_value(user, Info) || {_, Info} <- ets:tab2list(connection_created),
        proplists:get_value(protocol, Info) == {0, 9, 1}, {frame_max, Size} <- Info, Size > 0, Size < 8192])
}).
