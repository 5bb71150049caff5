% The work and the memory of this node's Erlang processes, added up by their owners, over two seconds. It reads at most
% 100,000 processes and 20,000 queues, and prints at most 4,000 owners. It copies no message or state, and
% collects no garbage, so it is safe during a memory alarm. Meanwhile it notes who opens connections and channels,
% and whose requests the HTTP listeners are working on.
%
% Arguments:  none
% Output:     JSON, and then `ok`
% Exit codes: those of `rabbitmqctl eval`

timer:kill_after(20000),
Try = fun(Read, Otherwise) -> try Read() catch _:_ -> Otherwise end end,
Text = fun(Name) when is_binary(Name) ->
        case unicode:characters_to_binary(Name) of Name -> Name; _ -> unicode:characters_to_binary(Name, latin1) end;
    (_) -> null
end,
% The key of the whole row in a match specification, which is spelled with a dollar.
RowKey = {element, 1, list_to_atom([36, 95])},
Keys = fun(Table) -> ets:select(Table, [{'_', [], [RowKey]}]) end,
Fact = fun(Table, Pid, Key) -> case ets:lookup(Table, Pid) of [{_, Facts}] -> proplists:get_value(Key, Facts); _ -> undefined end end,
NameKeys = [<<"connection_name">>, <<"client_id">>, client_id],
Client = fun(Pid) ->
    Facts = proplists:get_value(Pid, ets:lookup(connection_created, Pid), []),
    Properties = case proplists:get_value(client_properties, Facts) of List when is_list(List) -> List; _ -> [] end,
    Names = [Name || Key <- NameKeys, {_, _, Name} <- [lists:keyfind(Key, 1, Properties)]],
    case proplists:get_value(name, Facts) of
        undefined -> {part, rest};
        Ends -> {client, Text(Ends), Text(proplists:get_value(user, Facts)), Text(hd(Names ++ [proplists:get_value(container_id, Facts)]))}
    end
end,
Ticks = fun() -> Try(fun() ->
    {ok, Own} = file:read_file("/proc/self/stat"),
    {ok, All} = file:read_file("/proc/stat"),
    Figures = fun(Line, From, Count) -> [binary_to_integer(Word) || Word <- lists:sublist(binary:split(Line, <<32>>, [global, trim_all]), From, Count)] end,
    [User, Nice, System, _, _, Irq, Soft] = Figures(All, 2, 7),
    {lists:sum(Figures(Own, 14, 2)), User + Nice + System + Irq + Soft, length(binary:matches(All, <<"cpu">>)) - 1}
end, none) end,
Sample = fun() ->
    Pids = lists:sublist(processes(), 100000),
    lists:zip(Pids, lists:zipwith(fun erlang:process_info/2, Pids, lists:duplicate(length(Pids), reductions)))
end,
Total = fun() -> element(1, erlang:statistics(exact_reductions)) - element(2, process_info(self(), reductions)) end,
Clock = fun() -> erlang:monotonic_time(millisecond) end,
Churn = fun() -> Try(fun() -> [Row] = ets:lookup(connection_churn_metrics, node()), {element(2, Row), element(4, Row)} end, {0, 0}) end,
Fresh = fun(Table, Known) -> ets:select(Table, [{'_', [{'not', {is_map_key, RowKey, {const, Known}}}], [RowKey]}]) end,
Old = maps:from_list(lists:map(fun(Pid) -> {Pid, 1} end, Keys(connection_created) ++ Keys(channel_created))),
Listeners = Try(fun() -> [Ref || {Ref, _} <- ranch_server:get_listener_sups(), lists:member(cowboy_clear, ranch_server:get_listener_start_args(Ref))] end, []),
% A connection is linked to its socket, and to a process for each request that it is serving.
Caller = fun(Pid) -> try
    {_, Links} = process_info(Pid, links),
    [{list_to_binary(inet:ntoa(case Ip of {0, 0, 0, 0, 0, 65535, _, _} -> inet:ipv4_mapped_ipv6_address(Ip); _ -> Ip end)), Link, Count}
        || Link <- Links, is_pid(Link), {cowboy_stream_h, _, _} <- [proc_lib:translate_initial_call(Link)], {_, Count} <- [process_info(Link, reductions)],
        Socket <- Links, is_port(Socket), {ok, {Ip, _}} <- [inet:peername(Socket)]]
catch _:_ -> [] end end,
Callers = fun(_) ->
    timer:sleep(100),
    lists:ukeysort(2, lists:flatmap(Caller, Try(fun() -> lists:sublist(lists:flatmap(fun(Ref) -> ranch:procs(Ref, connections) end, Listeners), 100) end, [])))
end,
Before = maps:from_list(Sample()),
{Began, TotalBefore, TicksBefore, {Connections0, Channels0}} = {Clock(), Total(), Ticks(), Churn()},
Looks = lists:map(Callers, lists:seq(1, 20)),
{Seconds, TotalAfter, TicksAfter, {Connections1, Channels1}} = {(Clock() - Began) / 1000, Total(), Ticks(), Churn()},
After = Sample(),
Until = Clock() + 1000,
Catch = fun Catch(Found, Last) ->
    case Clock() > Until orelse map_size(Found) >= 40 of
        true -> Found;
        false ->
            timer:sleep(1),
            case {ets:info(connection_created, size), ets:info(channel_created, size)} of
                Last -> Catch(Found, Last);
                Sizes ->
                    New = [{Pid, {connection, Client(Pid)}} || Pid <- Fresh(connection_created, Old)] ++
                        [{Pid, {channel, Client(Fact(channel_created, Pid, connection))}} || Pid <- Fresh(channel_created, Old)],
                    Catch(maps:merge(Found, maps:from_list([Pair || {_, {_, {client, _, _, _}}} = Pair <- New])), Sizes)
            end
    end
end,
Caught = case Connections1 - Connections0 + Channels1 - Channels0 >= 4 andalso map_size(Old) =< 20000 of
    true -> Try(fun() -> lists:sublist(maps:values(Catch(#{}, none)), 200) end, []);
    false -> []
end,
Clients = maps:from_list(lists:map(fun(Pid) -> {Pid, Client(Pid)} end, lists:sublist(Keys(connection_created), 20000))),
Queues = Try(fun() ->
    true = rabbit_amqqueue:count() =< 20000,
    [{case amqqueue:get_pid(Queue) of {Server, _} -> whereis(Server); Pid -> Pid end, amqqueue:get_name(Queue)} || Queue <- rabbit_amqqueue:list()]
end, []),
Channels = lists:map(fun(Pid) -> {Pid, maps:get(Fact(channel_created, Pid, connection), Clients, {part, rest})} end, lists:sublist(Keys(channel_created), 50000)),
Owners = maps:merge(Clients, maps:from_list(Queues ++ Channels)),
Word = erlang:system_info(wordsize),
% The interpreter is many times slower in a comprehension out here, where it carries every variable along.
Counted = lists:flatmap(fun({Pid, Reductions}) ->
    case {Reductions, Pid =/= self() andalso process_info(Pid, [memory, garbage_collection_info, message_queue_len])} of
        {{_, Count}, [{_, Memory}, {_, Heap}, {_, Mail}]} ->
            [{Pid, max(0, Count - case Before of #{Pid := {_, Earlier}} -> Earlier + 20; _ -> 0 end), Memory,
                Word * (proplists:get_value(bin_vheap_size, Heap, 0) + proplists:get_value(bin_old_vheap_size, Heap, 0)), Mail}];
        _ -> []
    end
end, After),
Top = fun(Column, Count, All) -> lists:sublist(lists:reverse(lists:keysort(Column, All)), Count) end,
% Those counters lack the bodies that wait in a mailbox. A list of them is about as large as the process itself.
Waiting = maps:from_list([{Pid, lists:sum(element(2, lists:unzip3(lists:ukeysort(1, Listed))))}
    || {Pid, _, Memory, _, Mail} <- Top(5, 100, Counted), Mail > 0, Memory < 20000000, {_, Listed} <- [process_info(Pid, binary)]]),
Rows = lists:map(fun(Row) -> setelement(4, Row, max(element(4, Row), maps:get(element(1, Row), Waiting, 0))) end, Counted),
% Each process that refers to a message body counts all of it.
Scale = min(1, erlang:memory(binary) / max(1, lists:sum(lists:map(fun(Row) -> element(4, Row) end, Rows)))),
Part = fun(Pid) ->
    Name = case process_info(Pid, registered_name) of {_, Atom} -> atom_to_list(Atom); _ -> "" end,
    case {Name, application:get_application(Pid)} of
        {"delegate_management" ++ _, _} -> api;
        {"management_worker" ++ _, _} -> api;
        {"rabbitmq_metadata" ++ _, _} -> metadata;
        {"ra_coordination" ++ _, _} -> metadata;
        {"logger" ++ _, _} -> logging;
        {_, {ok, App}} -> maps:get(App, #{rabbitmq_management => api, rabbitmq_web_dispatch => api, rabbitmq_prometheus => api,
            rabbitmq_management_agent => statistics, mnesia => metadata, khepri => metadata, ra => raft, osiris => streams, ssl => tls,
            lager => logging, rabbitmq_shovel => links, rabbitmq_federation => links}, rest);
        _ -> rest
    end
end,
% The process that holds the socket of a STOMP client is not its connection.
ByPorts = maps:from_list(lists:map(fun({Pid, Owner}) -> {{Fact(connection_created, Pid, peer_port), Fact(connection_created, Pid, port)}, Owner} end, maps:to_list(Clients))),
Inspect = fun(Pid) -> try
    {_, Dictionary} = process_info(Pid, dictionary),
    Above = [Up || Up <- lists:sublist(proplists:get_value(list_to_atom([36 | "ancestors"]), Dictionary, []), 4), is_pid(Up), node(Up) =:= node()],
    Kin = [maps:get(Link, Clients) || Up <- Above, {_, Links} <- [process_info(Up, links)], length(Links) =< 5, Link <- Links, maps:is_key(Link, Clients)],
    Served = [Owner || Socket <- lists:sublist(element(2, process_info(Pid, links)), 8), is_port(Socket), erlang:port_info(Socket, name) =:= {name, "tcp_inet"},
        {{ok, {_, Far}}, {ok, Near}} <- [{inet:peername(Socket), inet:port(Socket)}], {ok, Owner} <- [maps:find({Far, Near}, ByPorts)]],
    case {proplists:get_value(process_name, Dictionary), Served ++ Kin, proc_lib:translate_initial_call(Pid)} of
        {{_, {resource, _, queue, _} = Queue}, _, _} -> Queue;
        {_, [Owner | _], _} -> Owner;
        {_, _, {Module, _, _}} when Module =:= cowboy_stream_h; Module =:= cowboy_clear; Module =:= cowboy_tls -> {part, api};
        {_, _, {rabbit_msg_store, _, _}} -> {part, store};
        _ -> {part, Part(Pid)}
    end
catch _:_ -> {part, rest} end end,
Unowned = lists:filter(fun(Row) -> not maps:is_key(element(1, Row), Owners) end, Rows),
Named = maps:merge(Owners, maps:from_list([{Pid, Inspect(Pid)} || {Pid, _, _, _, _} <- Top(2, 100, Unowned) ++ Top(3, 30, Unowned) ++ Top(4, 100, Unowned)])),
% A request that has ended is in no sample. The last look at it shows most of its work.
Ended = lists:sum([max(0, Count - element(2, case Before of #{Pid := {_, _} = Earlier} -> Earlier; _ -> {none, 0} end))
    || {_, Pid, Count} <- lists:ukeysort(2, lists:append(lists:reverse(Looks))), not lists:keymember(Pid, 1, Counted)]),
Sums = maps:values(lists:foldl(fun({Pid, Work, Memory, Bodies, Mail}, All) ->
    Owner = maps:get(Pid, Named, {part, rest}),
    {_, Work0, Memory0, Mail0} = maps:get(Owner, All, {Owner, 0, 0, 0}),
    All#{Owner => {Owner, Work0 + Work, Memory0 + Memory + round(Bodies * Scale), Mail0 + Mail}}
end, #{{part, api} => {{part, api}, Ended, 0, 0}}, Rows)),
Json = fun({client, Ends, User, Name}) -> #{client => #{connection => Ends, login => #{user => User, name => Name}}};
    ({resource, Vhost, queue, Name}) -> #{queue => #{vhost => Text(Vhost), name => Text(Name)}};
    ({part, Name}) -> #{part => Name}
end,
io:format("~ts~n", [rabbit_json:encode(#{
    cpu => case {TicksBefore, TicksAfter} of
        {{Own0, Host0, _}, {Own1, Host1, Cores}} -> #{broker => (Own1 - Own0) / Seconds, host => (Host1 - Host0) / Seconds, cores => Cores};
        _ -> null
    end,
    began_ms_ago => Clock() - Began,
    work => (TotalAfter - TotalBefore) / Seconds,
    api_callers => lists:foldl(fun(Ip, All) -> All#{Ip => maps:get(Ip, All, 0) + 5} end, #{}, lists:flatmap(fun(Look) -> lists:usort([Ip || {Ip, _, _} <- Look]) end, Looks)),
    new_connections => [Json(Owner) || {connection, Owner} <- Caught],
    new_channels => [Json(Owner) || {channel, Owner} <- Caught],
    owners => lists:map(fun({Owner, Work, Memory, Mail}) -> #{owner => Json(Owner), work => Work / Seconds, memory => Memory, mailbox => Mail} end,
        lists:usort(Top(2, 2000, Sums) ++ Top(3, 2000, Sums)))
})]).
