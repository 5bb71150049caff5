//! `policy-set` and `policy-clear`: one request to the management API of one node, confirmed
//! by the other nodes. Keys are never merged: a queue has one policy in force, or none.

pub(crate) mod messages;
mod operator;
mod typing;
mod words;

use crate::arguments;
use crate::arguments::consent::{ACCEPT_LOSS, Consent};
use crate::conditions::judge::policy::{is_under, lacks};
use crate::conditions::judge::rule::{check, known};
use crate::prelude::*;
use rmqtop_commands::{ApiAddress, ApiCall};
use rmqtop_forecast::outage::impact::fullest_first;
use rmqtop_forecast::policies::in_force::preview;
use rmqtop_forecast::{Policies, Ready, Safeguards};
use rmqtop_model::PolicyLayer;
use rmqtop_model::definitions::policy::{DEFAULT_VHOST, can_be_addressed, given_name};
use rmqtop_model::{ApplyTo, Definition, PolicyName, PolicyRule, Subject, Support};
use strum::IntoEnumIterator;

pub(crate) static SET: RunbookSpec = RunbookSpec {
    name: "policy-set",
    known_as: &["set_policy"],
    group: Group::Policies,
    words: "create or replace a policy",
    details: "The plan shows which queues it applies to, and which keys they gain and lose. Other \
        nodes confirm the change.",
    args: &[
        Arg {
            help: "an existing policy with this name is replaced",
            ask: Some(|asking| {
                let name = || prefilled(asking, |rule| rule.name.raw().to_owned(), "");
                refuse_several(asking).unwrap_or_else(name)
            }),
            hints: typing::of_name,
            ..NAME
        },
        Arg {
            ask: Some(|asking| {
                prefilled(
                    asking,
                    |rule| rule.vhost.0.raw().to_owned(),
                    vhost_of_queues(asking),
                )
            }),
            ..VHOST
        },
        OPERATOR,
        Arg {
            hints: typing::of_pattern,
            ..PATTERN
        },
        Arg {
            key: "apply-to",
            takes: Takes::Text(|text| fault(ApplyTo::parse(text))),
            value: "KIND",
            label: "applies to",
            help: "all, queues, exchanges; from 3.12 classic_queues, quorum_queues, streams",
            default: Some("all"),
            ask: Some(ask_for_kind),
            ..OPTION
        },
        Arg {
            key: "priority",
            takes: Takes::Number(i64::MIN, i64::MAX),
            value: "N",
            help: "the highest matching priority wins; ties are broken at random",
            default: Some("0"),
            ask: Some(|asking| prefilled(asking, |rule| rule.priority.to_string(), "0")),
            hints: typing::of_priority,
            ..OPTION
        },
        Arg {
            key: "definition",
            place: Place::Needed,
            takes: Takes::Text(|text| fault(Definition::given(text))),
            value: "JSON",
            help: "such as max-length=1000, or a JSON object",
            ask: Some(|asking| prefilled(asking, |rule| rule.definition.as_str().to_owned(), "")),
            ..OPTION
        },
        ACCEPT_LOSS,
    ],
    make: Some(|given| {
        let rule = PolicyRule {
            name: given.read("name", PolicyName::parse)?,
            vhost: given.read("vhost", |text| {
                given_name(text, "a virtual host").map(VhostName)
            })?,
            pattern: given.read("pattern", arguments::pattern)?,
            apply_to: given.read("apply-to", ApplyTo::parse)?,
            priority: given.read("priority", arguments::number)?,
            definition: given.read("definition", Definition::given)?,
        };
        Ok(Action::PolicySet {
            rule,
            operator: given.flag(OPERATOR.key),
        })
    }),
    harm: |_| Harm::None,
    foretells: typing::foretells,
    requires: Requirements {
        asks: &[
            Ask::Of(SourceKind::Links),
            Ask::Queues,
            Ask::Of(SourceKind::OperatorPolicies),
            Ask::Messages,
        ],
        follow_ups: messages::follow_ups,
        tags: &[POLICYMAKER],
        optional_tag: Some((ADMINISTRATOR, "for an operator policy")),
        ..API_ONLY
    },
    ..USUAL
};

pub(crate) static CLEAR: RunbookSpec = RunbookSpec {
    name: "policy-clear",
    known_as: &["clear_policy"],
    group: Group::Policies,
    words: "remove a policy; the plan says how to restore it",
    details: "It is refused if the policy that takes over would drop messages.",
    args: &[
        NAME,
        VHOST_OF_CHOICE,
        Arg {
            ask: Some(|_| Prompt::Settled),
            ..OPERATOR
        },
        ACCEPT_LOSS,
    ],
    harm: |_| Harm::None,
    requires: Requirements {
        asks: &[
            Ask::Of(SourceKind::Links),
            Ask::Queues,
            Ask::Of(SourceKind::OperatorPolicies),
        ],
        follow_ups: messages::follow_ups,
        tags: &[POLICYMAKER],
        optional_tag: Some((ADMINISTRATOR, "for an operator policy")),
        ..API_ONLY
    },
    ..USUAL
};

const NAME: Arg = Arg {
    key: "name",
    place: Place::Word,
    takes: Takes::Text(|text| fault(PolicyName::parse(text))),
    value: "NAME",
    label: "policy",
    help: "the plan shows the command that restores it",
    ask: Some(ask_for_policy),
    ..OPTION
};

const OPERATOR: Arg = Arg {
    key: "operator",
    takes: Takes::Flag {
        field: "operator",
        off: "policy",
        on: "operator policy",
    },
    label: "kind",
    help: "an operator policy, whose limits cap those of other policies and of a queue's arguments",
    ask: Some(|asking| match asking.policy_layer {
        PolicyLayer::Ordinary => Prompt::Settled,
        PolicyLayer::Operator => Prompt::pick(vec![
            Choice::new("operator", "operator policy").noted("caps what other policies set"),
        ]),
    }),
    ..OPTION
};

/// The names that it applies to.
pub(crate) const PATTERN: Arg = Arg {
    key: "pattern",
    place: Place::Needed,
    takes: Takes::Pattern,
    value: "RE",
    help: "a regular expression over names; a dot matches any character, \\. only a dot",
    ask: Some(|asking| {
        prefilled(
            asking,
            |rule| rule.pattern.raw().to_owned(),
            &of_queues(asking),
        )
    }),
    ..OPTION
};

pub(crate) const VHOST: Arg = Arg {
    key: "vhost",
    takes: Takes::Text(|text| fault(given_name(text, "a virtual host"))),
    value: "VHOST",
    help: "the virtual host",
    default: Some(DEFAULT_VHOST),
    completes: super::routes::complete_vhost,
    ..OPTION
};

/// The virtual host, for a form where choosing a queue or policy also selects its virtual host.
pub(crate) const VHOST_OF_CHOICE: Arg = Arg {
    ask: Some(|_| Prompt::Settled),
    ..VHOST
};

/// Starts from the selected policy, so that setting it again edits it.
fn prefilled(asking: &Asking<'_>, part: fn(&PolicyRule) -> String, usual: &str) -> Prompt {
    let rule = asking.policy.and_then(|selected| selected.rule.as_ref());
    Prompt::Text(rule.map_or_else(|| usual.to_owned(), part))
}

/// The pattern for exactly the selected queues; for all, if none is selected.
pub(super) fn of_queues(asking: &Asking<'_>) -> String {
    let names: Vec<String> = asking
        .queues
        .iter()
        .map(|queue| pcre2::escape(queue.name.0.raw()))
        .collect();
    match names.as_slice() {
        [] => "^".to_owned(),
        [name] => format!("^{name}$"),
        several => format!("^({})$", several.join("|")),
    }
}

pub(super) fn vhost_of_queues<'a>(asking: &Asking<'a>) -> &'a str {
    let selected = asking.queues.first().map(|queue| &queue.vhost);
    selected
        .or(asking.scope)
        .map_or(DEFAULT_VHOST, |vhost| vhost.0.raw())
}

fn refuse_several(asking: &Asking<'_>) -> Option<Prompt> {
    let policy =
        |subject: &Subject| matches!(subject, Subject::Policy { .. }).then(|| subject.clone());
    asking.refuse_several("policy", policy)
}

fn ask_for_kind(asking: &Asking<'_>) -> Prompt {
    let choice = |kind: ApplyTo| {
        let note = match kind {
            ApplyTo::All => "exchanges too",
            ApplyTo::Exchanges | ApplyTo::Queues => "",
            ApplyTo::ClassicQueues | ApplyTo::QuorumQueues | ApplyTo::Streams => "from 3.12",
        };
        Choice::new(&kind.to_string(), &kind.to_string()).noted(note)
    };
    let rule = asking.policy.and_then(|selected| selected.rule.as_ref());
    let kind = rule.map_or(ApplyTo::Queues, |rule| rule.apply_to);
    let version = asking.model.capability(asking.now).version;
    let exists = |other: &ApplyTo| {
        *other == kind
            || version
                .as_ref()
                .is_none_or(|version| other.exists_in(version))
    };
    Prompt::pick(ApplyTo::iter().filter(exists).map(choice).collect())
        .beginning_at(&kind.to_string())
}

/// Starts at the selected policy.
fn ask_for_policy(asking: &Asking<'_>) -> Prompt {
    if let Some(refusal) = refuse_several(asking) {
        return refusal;
    }
    let known = asking.model.policies.last();
    let choices: Vec<Choice> = known
        .into_iter()
        .flatten()
        .map(|policy| {
            Choice::new(policy.name.raw(), policy.name.as_str())
                .noted(&format!("vhost {}", policy.vhost))
                .with("vhost", policy.vhost.0.raw())
        })
        .collect();
    if choices.is_empty() {
        return Prompt::Unanswerable(match asking.model.all_queues(asking.now) {
            _ if known.is_none() => "the policies are not known".to_owned(),
            Ok(_) => "there is no policy".to_owned(),
            // A user who cannot see a virtual host's queues cannot see its policies either.
            Err(gap) => format!("no policy is shown: {gap}"),
        });
    }
    let is_selected = |choice: &Choice| {
        asking.policy.is_some_and(|selected| {
            let vhost = selected.policy.vhost.0.raw().to_owned();
            choice.value == selected.policy.name.raw() && choice.also == Some(("vhost", vhost))
        })
    };
    let at = choices.iter().position(is_selected).unwrap_or(0);
    Prompt::Pick(choices, at)
}

/// Brokers answer at once; their statistics follow within five seconds.
const DEADLINE: Duration = Duration::from_secs(60);

/// The target is the member whose management API gets the request.
pub(crate) fn set(
    target: Target<'_>,
    rule: &PolicyRule,
    consent: Consent,
) -> Result<Draft, Refusal> {
    let vhost = &rule.vhost;
    let name = &rule.name;
    if !target.action.policy_layer().is_ordinary() {
        return operator::plan(target, (vhost, name), Some(rule), consent);
    }
    let mut checks = changing(target, [vhost.0.raw(), name.raw()])?;
    let support = Support::of(target.model, target.now);
    let ready = Ready::new(rule.clone(), support);
    check(&mut checks, target, &ready);
    let before = Policies::of(known(target), vhost, support);
    let (rows, _) = target.model.queue_rows(target.now);
    let is_set = Question::policy_is(rule);
    let in_force = Question::policy_in_force(rule, target.node);
    let behind: Vec<_> = rows
        .iter()
        .filter(|row| lacks(&before, row, rule))
        .collect();
    if !behind.is_empty() {
        return plan_waiting(checks, target, &behind, [is_set, in_force]);
    }
    let after = before.with(rule);
    let preview = preview(&before, &after, &ready, fullest_first(rows));
    let (losses, no_more_losses) =
        messages::check(&mut checks, target, (vhost, name), Some(rule), consent);
    let exposure = Safeguards::new(target.model, vhost, rows, target.now).after_setting(rule);
    let mut effects = [
        words::exposed(&exposure),
        words::of_set(target, rule, &preview),
        losses,
    ]
    .concat();
    effects.extend(words::unsupported(&ready, rows).map(Effect::change));
    let undo = way_back(&before, vhost, name);
    effects.push(words::undo(target, undo.as_ref(), name));
    let title = format!("set the policy {name} of vhost {vhost}");
    let call = ApiCall::SetPolicy { rule: rule.clone() };
    let step = asks(target, "policy-set", title, DEADLINE, call)
        .only_if(preconditions(
            target,
            &before,
            (vhost, name),
            no_more_losses,
        ))
        .proved_by([is_set])
        .and_until([in_force]);
    Ok(checks.plan(target, effects, vec![step])?.undone_with(undo))
}

/// The target is the member whose management API gets the request.
pub(crate) fn clear(
    target: Target<'_>,
    vhost: &VhostName,
    name: &PolicyName,
    consent: Consent,
) -> Result<Draft, Refusal> {
    if !target.action.policy_layer().is_ordinary() {
        return operator::plan(target, (vhost, name), None, consent);
    }
    let mut checks = changing(target, [vhost.0.raw(), name.raw()])?;
    let before = Policies::of(known(target), vhost, Support::of(target.model, target.now));
    let (rows, _) = target.model.queue_rows(target.now);
    let is_gone = Question::no_policy(vhost, name);
    let nowhere = Question::policy_nowhere(vhost, name, target.node);
    let under: Vec<_> = rows
        .iter()
        .filter(|row| is_under(row, vhost, name))
        .collect();
    let undo = way_back(&before, vhost, name);
    let (losses, no_more_losses) =
        messages::check(&mut checks, target, (vhost, name), None, consent);
    let effects = match before.named(name) {
        Some(rule) => {
            let gone = before.parse(rule);
            let after = before.without(name);
            let preview = preview(&before, &after, &gone, fullest_first(rows));
            let safeguards = Safeguards::new(target.model, vhost, rows, target.now);
            let mut effects = words::exposed(&safeguards.after_clearing(name));
            effects.extend(words::of_clear(target, rule, &preview));
            effects.extend(losses);
            effects.push(words::undo(target, undo.as_ref(), name));
            effects
        }
        None if before.unread.contains(name) => {
            [vec![words::unread(known(target), name)], losses].concat()
        }
        None if under.is_empty() => vec![words::absent(&before, vhost, name)],
        None => return plan_waiting(checks, target, &under, [is_gone, nowhere]),
    };
    let title = format!("remove the policy {name} of vhost {vhost}");
    let before = preconditions(target, &before, (vhost, name), no_more_losses);
    let call = ApiCall::ClearPolicy {
        vhost: vhost.clone(),
        name: name.clone(),
    };
    let step = asks(target, "policy-clear", title, DEADLINE, call)
        .only_if(before)
        .proved_by([is_gone])
        .and_until([nowhere]);
    Ok(checks.plan(target, effects, vec![step])?.undone_with(undo))
}

/// The plan for a change that was made before, but that some queues do not report. Their statistics may
/// only be late, so it waits, and does not refuse.
fn plan_waiting(
    mut checks: Checks<'_>,
    target: Target<'_>,
    behind: &[&QueueRow],
    proof: [Question; 2],
) -> Result<Draft, Refusal> {
    let title = "wait until the queues follow the policies".to_owned();
    let step = target
        .step("await-policy", title, DEADLINE)
        .proved_by(proof);
    checks.plan(target, vec![words::behind(behind)], vec![step])
}

/// The action that restores a policy's current state; `None` if the policy cannot be read.
fn way_back(now: &Policies, vhost: &VhostName, name: &PolicyName) -> Option<Action> {
    match now.named(name) {
        Some(rule) => Some(Action::PolicySet {
            rule: rule.clone(),
            operator: None,
        }),
        None if now.unread.contains(name) => None,
        None => Some(Action::PolicyClear {
            vhost: vhost.clone(),
            name: name.clone(),
            operator: None,
        }),
    }
}

/// The checks before a write to a management API.
///
/// # Errors
///
/// A refusal for names that a request cannot contain.
pub(crate) fn changing<'a, 'n>(
    target: Target<'a>,
    names: impl IntoIterator<Item = &'n str>,
) -> Result<Checks<'a>, Refusal> {
    if names.into_iter().all(can_be_addressed) {
        return Ok(Checks::of_change(target));
    }
    Checks::new(target.action).refuse(
        "the management API has no URL for a name that is empty, `.` or `..`",
        "use rabbitmqctl on a member",
    )
}

/// A step that sends a request to the management API of the target, if that runs.
pub(crate) fn asks(
    target: Target<'_>,
    id: &str,
    title: String,
    deadline: Duration,
    call: ApiCall,
) -> Step {
    let at = ApiAddress::of(&target.model.inventory.api, target.host);
    let step = target.step(id, title, deadline);
    step.sends(Change::Api { call, at })
        .only_if(target.takes_requests())
}

/// The policies from the time of planning must be unchanged, so that the undo is still valid.
/// `harmless` says that no more messages go than the plan names.
fn preconditions(
    target: Target<'_>,
    before: &Policies,
    (vhost, name): (&VhostName, &PolicyName),
    harmless: Option<Question>,
) -> Vec<Question> {
    let mut questions = target.takes_requests();
    if let Some(rule) = before.named(name) {
        questions.push(Question::policy_is(rule));
    } else if !before.unread.contains(name) {
        questions.push(Question::no_policy(vhost, name));
    }
    questions.extend(harmless);
    questions
}
