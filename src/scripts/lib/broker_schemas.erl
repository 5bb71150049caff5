% Puts RabbitMQ and its plugins on the path of an Erlang VM of its own, and binds `Schemas` to their schemas of
% rabbitmq.conf.
%
% Arguments:  `Path`, the folders of the plugins
% Output:     none
% Exit codes: fails if RabbitMQ is not there

Apps = [{hd(string:split(Name, "-")), filename:join([Dir, Name | [filename:basename(Name, ".ez") || lists:suffix(".ez", Name)]])}
    || Dir <- string:lexemes(Path, ":"), Name <- filelib:wildcard("*", Dir)],
code:add_pathsz([filename:join(Dir, "ebin") || {_, Dir} <- Apps]),
Schemas = [filename:join([Dir, "priv", "schema", Name]) || {_, Dir} <- lists:ukeysort(1, Apps),
    {ok, Names} <- [erl_prim_loader:list_dir(filename:join([Dir, "priv", "schema"]))], Name <- Names, lists:suffix(".schema", Name)],
true = lists:any(fun(It) -> filename:basename(It) == "rabbit.schema" end, Schemas),
