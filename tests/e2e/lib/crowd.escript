#!/usr/bin/env escript
%% -*- erlang -*-
%% Keeps connections open, and connects again where one ends: what most clients of a
%% cluster do. Runs on a host, with the client that the broker brings.
%%
%% usage: crowd.escript URI COUNT [HEARTBEAT]

main([Uri, Count]) ->
    main([Uri, Count, "10"]);
main([Uri, Count, Heartbeat]) ->
    Plugins = "/usr/lib/rabbitmq/lib/rabbitmq_server-*/plugins/*/ebin",
    code:add_pathsa(filelib:wildcard(Plugins)),
    logger:set_primary_config(level, none),
    {ok, _} = application:ensure_all_started(amqp_client),
    {ok, Params} = amqp_uri:parse(Uri ++ "?auth_mechanism=plain&heartbeat=" ++ Heartbeat),
    [spawn(fun() -> stay(Params) end) || _ <- lists:seq(1, list_to_integer(Count))],
    receive stop -> ok end.

stay(Params) ->
    case amqp_connection:start(Params) of
        {ok, Connection} ->
            Watch = monitor(process, Connection),
            receive {'DOWN', Watch, _, _, _} -> ok end;
        _ ->
            timer:sleep(500)
    end,
    stay(Params).
