% What a running broker has that its next start may change. It reads, and changes nothing.
%
% Arguments:  none
% Output:     a line each: `data PATH`; `drops PLUGIN...` if some run but are not enabled; `running BASE64` with
%             the settings that decide which clients are served, none of which is secret
% Exit codes: 0

Keys = [loopback_users, auth_backends, auth_mechanisms, proxy_protocol, channel_max, connection_max, frame_max, heartbeat,
    max_message_size, consumer_timeout, permit_deprecated_features, default_queue_type],
Given = [Name || {ok, Lists} <- [init:get_argument(rabbit)], [Name | _] <- Lists],
Running = [{Key, application:get_env(rabbit, Key)} || Key <- Keys, not lists:member(atom_to_list(Key), Given)]
    ++ [{{Plugin, max_connections}, application:get_env(Plugin, max_connections)}
        || Plugin <- [rabbitmq_mqtt, rabbitmq_stomp, rabbitmq_stream], lists:keymember(Plugin, 1, application:which_applications())],
{ok, Folders} = application:get_env(rabbit, plugins_dir),
{ok, File} = application:get_env(rabbit, enabled_plugins_file),
Enabled = rabbit_plugins:dependencies(false, rabbit_plugins:read_enabled(File), rabbit_plugins:list(Folders)),
Dropped = [Name || Plugin <- rabbit_plugins:active() -- [rabbitmq_prelaunch | Enabled], Name <- [atom_to_list(Plugin)],
    lists:prefix("rabbitmq_", Name)],
Data = case erlang:function_exported(rabbit, data_dir, 0) of true -> rabbit:data_dir(); false -> rabbit_mnesia:dir() end,
io:format("data ~ts~n~tsrunning ~s~n", [Data, [["drops ", lists:join(" ", lists:sort(Dropped)), 10] || Dropped =/= []], base64:encode(term_to_binary(Running))]).
