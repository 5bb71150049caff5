% Runs RabbitMQ's own parsers on its files, in an Erlang VM of its own. No value is printed, because it may be a
% secret. A value with a variable is left out, because the service's environment is not this one; so are `log.dir`
% and `tracing.dir`, which RabbitMQ tests by writing a file.
%
% Arguments:  PLUGINS_PATH ENABLED_PLUGINS TERMS_FILE OLD_FILE CONF_FILE...
% Output:     `refused KIND` and its fields, separated by tabs; `checked` proves that it is complete
% Exit codes: 0

logger:set_primary_config(level, none),
file:set_cwd(os:getenv("HOME")),
[Path, Enabled, Terms, Old | Confs] = init:get_plain_arguments(),
Say = fun(Fields) -> io:format("refused ~ts~n", [lists:join([9], Fields)]) end,
Text = fun(It) -> io_lib:format("~tw", [It]) end,
. lib/broker_schemas.erl
Consult = fun(File) ->
    case filelib:is_regular(File) andalso file:consult(File) of
        {error, {Line, erl_parse, _}} -> Say(["terms", File, Text(Line)]);
        {error, {Line, erl_scan, _}} -> Say(["terms", File, Text(Line)]);
        {error, eacces} -> Say(["unreadable", File]);
        _ -> ok
    end
end,
lists:foreach(Consult, [Enabled, Terms, Old]),
Place = fun(Key) ->
    Found = [[File, Text(At)] || File <- Confs, {ok, Bytes} <- [file:read_file(File)],
        Lines <- [binary:split(Bytes, <<10>>, [global])], {At, Line} <- lists:zip(lists:seq(1, length(Lines)), Lines),
        string:trim(hd(string:split(binary_to_list(Line), "="))) == Key],
    lists:last([[hd(Confs), "0"] | Found]) ++ [Key]
end,
Report = fun
    ({error, {conf_syntax, {File, {Line, _}}}}) -> Say(["syntax", File, Text(Line)]);
    ({error, {file_open, {File, _}}}) -> Say(["unreadable", File]);
    ({error, {unknown_variable, Key}}) -> Say(["key" | Place(Key)]);
    ({error, {transform_type, Key}}) -> Say(["value" | Place(Key)]);
    ({error, {validation, {Key, Why}}}) -> Say(["value" | Place(Key)] ++ [Why]);
    ({error, {translation_invalid_configuration, {Name, _}}}) -> Say(["combination", hd(Confs), "0", Name]);
    (_) -> ok
end,
case Confs =/= [] andalso cuttlefish_conf:files(Confs) of
    false -> ok;
    {errorlist, Errors} -> lists:foreach(Report, Errors);
    Conf ->
        Plain = [It || {Key, Value} = It <- Conf, lists:last(Key) =/= "dir", not is_list(Value) orelse string:find(Value, [36, 40]) == nomatch],
        case cuttlefish_generator:map(cuttlefish_schema:files(lists:sort(Schemas)), Plain) of
            {error, _, {errorlist, Errors}} -> lists:foreach(Report, Errors);
            _ -> ok
        end
end,
io:format("checked~n"),
halt().
