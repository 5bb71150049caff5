# shellcheck shell=bash disable=SC2154
# The console's policy editor on a small screen. rabbitmqctl says what it has set.

definition_by_ctl() { policy_by_ctl node2 "$1" | jq -cS '.[1]'; }

has_definition() { [[ $(definition_by_ctl "$1") == "$(jq -cS . <<< "$2")" ]]; }

# A plan ignores keys in its first moments, so this is repeated.
confirms_policy() { # name definition
    press y
    has_definition "$@"
}

apply_edited_policy() { # name definition
    eventually 60 "the plan of $1" on_screen "he policy $1 is set"
    eventually 60 "rabbitmqctl shows $1 as $2" confirms_policy "$@"
    eventually 60 "the run of $1 has ended" policy_runs_ended
    terminal kill-server
}

policy_runs_ended() {
    rmqtop runs --format json
    jq -e 'all(.runs[]; .state == "done")' "$out"
}

open_on_edited_queue() { # policy
    SIZE=80x24 open_console
    press 5
    eventually 30 "the policies are read" on_screen "$1"
    press 3 / edited Enter
    eventually 30 "the queue is selected" on_screen '▌ edited '
}

case_the_policy_editor_sets_keys_and_keeps_what_a_queue_would_lose() {
    local kept='"dead-letter-exchange":"amq.fanout"' safeguard=dead-lettering
    declare_queue edited classic
    # Dead letters that reach no queue would be a risk, for which the prompt wants a name.
    declare_queue rejects classic
    api rabbit-node1 bindings/%2F/e/amq.fanout/q/rejects -X POST -d '{}'
    open_on_edited_queue 'no policy|PATTERN'
    press e
    eventually 10 "a new policy for that queue" on_screen '1 queue: edited'
    if has_mirrors; then
        kept='"ha-mode":"exactly","ha-params":2,"ha-sync-mode":"automatic"' safeguard=mirroring
        press Down Right Down 2 Down Left Enter
    else
        expect_not "a mirroring key" on_screen ha-mode
        press dead-letter-ex Enter amq.fanout Enter
    fi
    apply_edited_policy edited "{$kept}"
    ! has_mirrors || eventually 30 "two copies" has_copies edited 2

    open_on_edited_queue edited
    press : policy-set Enter capped Down Down Down Down 1
    terminal set-buffer $'{\n  "max-length": 1000\n}' \; paste-buffer -p
    eventually 10 "the editor's warning" on_screen "1 queue (may lose|loses) $safeguard"
    press Enter
    eventually 60 "the plan" on_screen "he policy capped is set"
    expect "the plan's warning" on_screen "1 queue loses $safeguard"
    press C-o
    eventually 60 "a plan that leads with no loss" on_screen '│ [Tt]he policy capped is set'
    apply_edited_policy capped "{$kept,\"max-length\":1000}"
    expect "the second policy governs the queue" grep -x $'edited\tcapped' <<< "$(ctl node2 list_queues name policy)"
    ! has_mirrors || expect "still two copies" has_copies edited 2

    open_on_edited_queue capped
    press e ttl Enter 90m Enter
    apply_edited_policy capped "{$kept,\"max-length\":1000,\"message-ttl\":5400000}"
}
