% Asks the leaders of quorum queues for all their messages. AMQP counts only the ready ones, and statistics are
% seconds old. A queue that does not answer is left out. It changes nothing; only runs use it.
%
% Arguments:  the variables `Vhost`, and `Names` in base64
% Output:     JSON with the names in base64, and then `ok`
% Exit codes: those of `rabbitmqctl eval`

Count = fun(Name) ->
    {ok, Q} = rabbit_amqqueue:lookup(rabbit_misc:r(Vhost, queue, base64:decode(Name))),
    % Only a local query has the same form in every release of Ra. Its answer names the leader.
    Ask = fun(Server) -> ra:local_query(Server, fun rabbit_fifo:overview/1, 15000) end,
    {ok, _, Leader} = Ask(amqqueue:get_pid(Q)),
    {ok, {_, Overview}, Leader} = Ask(Leader),
    #{num_messages := All, num_ready_messages := Ready, num_checked_out := Held} = Overview,
    #{name => list_to_binary(Name), messages => All, ready => Ready, unacknowledged => Held}
end,
Asked = [spawn_monitor(fun() -> exit({counted, catch Count(Name)}) end) || Name <- Names],
Answers = [receive {_, Monitor, process, _, Answer} -> Answer end || {_, Monitor} <- Asked],
io:format("~ts~n", [rabbit_json:encode(#{queues => [It || {counted, It} <- Answers, is_map(It)]})]).
