% Compares the settings of a running broker with its files, in an Erlang VM of its own.
%
% Arguments:  PLUGINS_PATH RUNNING TERMS_FILE CONF_FILE...; RUNNING is what `running_state.erl` prints
% Output:     `changes KEY OLD NEW`, or `resets` if the files do not have the key; `compared` proves that it is complete
% Exit codes: 0

logger:set_primary_config(level, none),
file:set_cwd(os:getenv("HOME")),
[Path, Running, Terms | Confs] = init:get_plain_arguments(),
. lib/broker_schemas.erl
% A variable belongs to the environment of the service, and RabbitMQ tests a `dir` by writing a file.
Translate = fun(Settings) ->
    Plain = [It || {Key, Value} = It <- Settings, lists:last(Key) =/= "dir", not is_list(Value) orelse string:find(Value, [36, 40]) == nomatch],
    cuttlefish_generator:map(cuttlefish_schema:files(lists:sort(Schemas)), Plain)
end,
[_ = application:load(rabbit) || _ <- [code:add_pathz(filename:join([Dir, "..", "ebin"])) || Dir <- string:lexemes(Path, ":")]],
Configured = [App || {ok, [All]} <- [file:consult(Terms)], App <- All] ++ [App || Confs =/= [], App <- Translate(cuttlefish_conf:files(Confs))],
SettingsOf = fun(Name) -> [Setting || {App, Settings} <- Configured, App =:= Name, Setting <- Settings] end,
Text = fun
    ({ok, Value}) -> re:replace(io_lib:format("~0tp", [Value]), "<<|>>|[ [:cntrl:]]", "", [global, unicode]);
    (undefined) -> "unset"
end,
Sorted = fun(loopback_users, {ok, Users}) -> {ok, lists:sort(Users)}; (_, Value) -> Value end,
% Without its limit, a plugin shuts nobody out.
Compare = fun({{Plugin, Key}, Old}) ->
    case lists:keyfind(Key, 1, SettingsOf(Plugin)) of
        {_, Value} when is_integer(Value), {ok, Value} =/= Old ->
            io:format("changes ~s.~s ~ts ~b~n", [string:prefix(atom_to_list(Plugin), "rabbitmq_"), Key, Text(Old), Value]);
        _ -> ok
    end;
({Key, Old}) ->
    {Word, New} = case lists:keyfind(Key, 1, SettingsOf(rabbit)) of
        {_, Value} -> {changes, {ok, Value}};
        false -> {resets, application:get_env(rabbit, Key)}
    end,
    Sorted(Key, Old) == Sorted(Key, New) orelse io:format("~s ~s ~ts ~ts~n", [Word, Key, Text(Old), Text(New)])
end,
lists:foreach(Compare, binary_to_term(base64:decode(Running))),
io:format("compared~n"),
halt().
