% The release of this node, and the settings in force that an upgrade or a migration depends on. Of advanced.config
% and of links only names are printed, because values and URIs hold passwords.
%
% Arguments:  none
% Output:     JSON, and then `ok`
% Exit codes: those of `rabbitmqctl eval`

. lib/members.erl
Env = fun(Key, Default) -> application:get_env(rabbit, Key, Default) end,
Extensions = fun() ->
    #{main_config_file := Main, advanced_config_file := Advanced} = rabbit_prelaunch:get_context(),
    Files = [It || It <- [Main, Main ++ ".config"], lists:suffix(".config", It)] ++ [Advanced],
    Consult = fun(File) -> {ok, All} = file:consult(File), lists:append(All) end,
    Terms = [{File, App, Key, Value} || File <- Files, filelib:is_regular(File), {App, Pairs} <- Consult(File), {Key, Value} <- Pairs],
    Next = fun(App, Key, Default) ->
        hd([Value || {_, A, K, Value} <- Terms, {A, K} == {App, Key}] ++ [application:get_env(App, Key, Default)])
    end,
    Decides = fun(App) -> Options = Next(App, ssl_options, []), is_list(Options) andalso lists:keymember(verify, 1, Options) end,
    IsOpen = fun(Link) ->
        case re:run(term_to_binary(Link), "amqps://[[:graph:]]*", [global, {capture, first, binary}]) of
            {match, Uris} -> lists:any(fun([Uri]) -> re:run(Uri, "[?&]verify=") == nomatch end, Uris);
            nomatch -> false
        end
    end,
    Plugins = [It || It <- rabbit_plugins:active(), {ok, Needs} <- [application:get_key(It, applications)], lists:member(rabbit, Needs)],
    Links = [{[Kind, " ", Title, " (vhost ", Vhost, ")"], Value} || It <- rabbit_runtime_parameters:list(),
            #{component := Kind, name := Title, vhost := Vhost, value := Value} <- [maps:from_list(It)],
            lists:member(Kind, [<<"shovel">>, <<"federation-upstream">>])]
        ++ [{["static shovel ", atom_to_binary(Title, utf8)], Value} || {Title, Value} <- Next(rabbitmq_shovel, shovels, [])],
    Ldap = rabbitmq_auth_backend_ldap,
    #{
        erlang => list_to_integer(erlang:system_info(otp_release)),
        plugins => Plugins,
        terms => [[unicode:characters_to_binary(It) || It <- [File, lists:concat([App, ".", Key])]] || {File, App, Key, _} <- Terms, is_atom(Key)],
        unverified_links => [iolist_to_binary(Title) || not Decides(amqp_client), {Title, Value} <- Links, IsOpen(Value)],
        is_ldap_unverified => lists:member(Ldap, Plugins) andalso not Decides(Ldap)
            andalso lists:member(true, [Next(Ldap, It, false) || It <- [use_ssl, use_starttls]])
    }
end,
Print(#{
    extensions => try Extensions() catch _:_ -> null end,
    version => list_to_binary(rabbit_misc:version()),
    members => Members,
    is_relaxed => Env(quorum_relaxed_checks_on_redeclaration, false),
    max_message_size => Env(max_message_size, null),
    permitted => [Name || {Name, true} <- maps:to_list(Env(permit_deprecated_features, #{}))],
    small_frames => lists:usort([proplists:get_value(user, Info) || {_, Info} <- ets:tab2list(connection_created),
        proplists:get_value(protocol, Info) == {0, 9, 1}, {frame_max, Size} <- Info, Size > 0, Size < 8192])
}).
