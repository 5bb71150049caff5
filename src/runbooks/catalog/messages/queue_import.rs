//! `queue-import`: publishes the messages of an export, if every line is valid and they fit.

use super::export_file::FILE;
use super::target_queue::{CREATE, REKEY, TO, TargetQueue, key_effect};
use super::{amqp_access, queue_names};
use crate::arguments::consent::{self, ACCEPT_LOSS, Consent};
use crate::catalog::policy::{self, VHOST};
use crate::catalog::routes::creation::numbered;
use crate::conditions::judge::queue::unblocked;
use crate::prelude::*;
use rmqtop_commands::messages::window;
use rmqtop_commands::{Destination, MessageCall, MessageImport, MessageMove, Taking};
use rmqtop_forecast::loss::transfer::{FOREIGN_USER_ID, REPUBLISHING};
use rmqtop_forecast::routing::topology;
use rmqtop_forecast::{Load, Outcome, Topology};
use rmqtop_model::definitions::policy::given_name;
use rmqtop_model::{ExportSummary, Exported};

pub(crate) static IMPORT: RunbookSpec = RunbookSpec {
    name: "queue-import",
    group: Group::Queues,
    words: "publish the messages of an export to a queue",
    details: "The whole file is checked first. The messages are appended to that queue only, and keep their routing keys.",
    args: &[
        Arg {
            key: "file",
            place: Place::Word,
            help: "a file of queue-export or --save",
            ..FILE
        },
        Arg {
            ask: Some(|asking| {
                let selected = asking.queues.first().map(|it| it.name.0.raw());
                Prompt::Text(selected.unwrap_or_default().to_owned())
            }),
            place: Place::Option,
            help: "the queue that gets them; by default, each returns to the queue from which it was saved",
            ..TO
        },
        Arg {
            ask: Some(|asking| {
                let selected = asking.queues.first().map(|it| it.vhost.0.raw());
                Prompt::Text(selected.unwrap_or("/").to_owned())
            }),
            ..VHOST
        },
        Arg {
            key: "from",
            takes: Takes::Text(|text| fault(given_name(text, "a queue"))),
            value: "QUEUE",
            label: "saved from",
            help: "of a file with several queues, only the messages of this one",
            ..OPTION
        },
        CREATE,
        REKEY,
        ACCEPT_LOSS,
    ],
    harm: |_| Harm::Disruption,
    forbids: no_member_runs,
    requires: Requirements {
        asks: amqp_access::ASKS,
        looks_into: queue_names::looked_up,
        follow_ups: |asked| {
            let Action::QueueImport {
                file, vhost, to, ..
            } = asked.action
            else {
                return Vec::new();
            };
            let mut facts = whole_vhosts(asked);
            facts.push(Fact::MessageFile(file.raw().to_owned()));
            let file = asked.model.message_file.iter().flatten();
            if to.is_none() {
                let names = file
                    .clone()
                    .flat_map(|summary| summary.queues.keys())
                    .flatten();
                facts.extend(
                    names
                        .take(queue_names::MOST)
                        .map(|name| Fact::Details(Subject::queue(vhost, name))),
                );
            }
            let mut largest = file
                .flat_map(|it| it.queues.values())
                .filter_map(|it| it.largest);
            if largest.any(|it| it.bytes > SMALL) {
                facts.push(Fact::Source(SourceKind::NodeRelease));
            }
            facts
        },
        uses_amqp: true,
        permissions: &[Permission::Write],
        ..API_ONLY
    },
    ..USUAL
};

const DEADLINE: Duration = Duration::from_hours(24);
/// For smaller bodies, asking the members for their size limit is not worth its second. The run tries it anyway.
const SMALL: u64 = 16 << 10;

/// How the messages differ from their lines.
fn changes(action: &Action) -> Vec<Effect> {
    vec![
        Effect::change(FOREIGN_USER_ID),
        Effect::background(REPUBLISHING),
        key_effect(action),
        Effect::background(
            "each keeps its exchange if that leads to this queue alone; otherwise it shows the exchange \
             rmqtop.via.….EXCHANGE, also in its STOMP destination",
        ),
        Effect::background(
            "a line without a delivery_mode is persistent, unless it is the export of a transient message",
        ),
    ]
}

/// The messages that are meant.
fn chosen(
    summary: &ExportSummary,
    from: Option<&QueueName>,
    checks: &mut Checks<'_>,
) -> Result<Exported, Refusal> {
    let names: Vec<&QueueName> = summary.queues.keys().flatten().collect();
    let instead = || format!("choose with --from: it has those of {}", some(&names));
    if let Some(from) = from {
        let own = summary.queues.get(&Some(from.clone())).cloned();
        return own.map_or_else(
            || checks.refuse(format!("the file has no message of {from}"), instead()),
            Ok,
        );
    } else if names.len() > 1 {
        return checks.refuse("the file has the messages of several queues", instead());
    }
    let mut all = Exported::default();
    for part in summary.queues.values() {
        all.add(part);
    }
    Ok(all)
}

fn type_of(exported: &Exported) -> QueueType {
    match exported.queue_type.as_ref().map(Shown::raw) {
        Some("quorum") => QueueType::Quorum,
        _ => QueueType::Classic,
    }
}

fn require_size(
    model: &Model,
    exported: &Exported,
    checks: &mut Checks<'_>,
) -> Result<(), Refusal> {
    match exported.largest.zip(model.max_message_size()) {
        Some((largest, most)) if largest.bytes > most => checks.refuse(
            format!(
                "{} of the file has a body of {} bytes, and the broker's max_message_size is {most}",
                largest.position, largest.bytes
            ),
            "shorten or remove that message, or raise the setting; nothing was published",
        ),
        Some(_) | None => Ok(()),
    }
}

/// What becomes of the messages in `to`, by its limits and by their own TTLs.
fn weigh(
    checks: &mut Checks<'_>,
    (receiver, topology, to): (&TargetQueue<'_>, &Topology, &QueueName),
    exported: &Exported,
    consent: Consent,
) -> Result<Outcome, Refusal> {
    let load = |messages, bytes| Load {
        messages: Some(messages),
        bytes: Some(bytes),
    };
    let queue = receiver.queue(checks, topology)?;
    let mut outcome = topology.publish_into(queue, load(exported.messages, exported.bytes));
    let short_lived = load(exported.short_lived, exported.short_lived_bytes);
    let expiry = exported
        .shortest_ttl
        .map(|ttl| topology.expiry_in(queue, short_lived, ttl));
    let expiry = expiry.unwrap_or_default();
    let mut instead = Vec::new();
    if outcome.misfits().next().is_some() {
        instead.push(format!("raise the limits of {to}, or name another target"));
    }
    if expiry.misfits().next().is_some() {
        instead.push("remove their TTLs with jq -c 'del(.properties.expiration)'".to_owned());
    }
    outcome.0.extend(expiry.0);
    receiver.judge(checks, &outcome, instead.join("; "), consent);
    Ok(outcome)
}

fn call(
    action: &Action,
    summary: &ExportSummary,
    (vhost, to): (&VhostName, &QueueName),
    from: Option<&QueueName>,
    exported: &Exported,
) -> MessageCall {
    MessageCall::Import(MessageImport {
        taken: MessageMove {
            vhost: vhost.clone(),
            from: to.clone(),
            to: Destination::Queue(to.clone()),
            count: exported.messages,
            only: Vec::new(),
            taking: Taking {
                delivery_limit: None,
                failure_limit: None,
                is_quorum: false,
            },
            had: 0,
            keeps_keys: !action.rekeys(),
        },
        path: summary.path.clone(),
        digest: summary.digest.clone(),
        from: from.cloned(),
        messages: exported.messages,
        largest: exported.largest,
        is_persistent_by_default: true,
    })
}

/// The messages of the file that go to one queue.
struct ImportPart<'a> {
    to: &'a QueueName,
    from: Option<&'a QueueName>,
    exported: Exported,
}

fn parts<'a>(
    summary: &'a ExportSummary,
    to: Option<&'a QueueName>,
    from: Option<&'a QueueName>,
    checks: &mut Checks<'_>,
) -> Result<Vec<ImportPart<'a>>, Refusal> {
    if let Some(to) = to.or(from) {
        let exported = chosen(summary, from, checks)?;
        return Ok(vec![ImportPart { to, from, exported }]);
    }
    if summary.queues.len() > queue_names::MOST {
        let reason = format!(
            "the file has the messages of more than {} queues",
            queue_names::MOST
        );
        return checks.refuse(reason, "import them one by one, with --from");
    }
    let mut parts = Vec::new();
    for (queue, exported) in &summary.queues {
        let Some(to) = queue else {
            return checks.refuse(
                "the file has messages that name no queue",
                "name the queue that gets them: --to QUEUE",
            );
        };
        parts.push(ImportPart {
            to,
            from: Some(to),
            exported: exported.clone(),
        });
    }
    Ok(parts)
}

/// The steps and effects for one queue.
fn plan_part(
    target: Target<'_>,
    checks: &mut Checks<'_>,
    (summary, vhost, topology): (&ExportSummary, &VhostName, &mut Topology),
    part: &ImportPart<'_>,
    (create, consent): (Option<&Shown>, Consent),
) -> Result<(Vec<Step>, Vec<Effect>), Refusal> {
    let &ImportPart {
        to,
        from,
        ref exported,
    } = part;
    let kind = create.map(|_| type_of(exported));
    let receiver = TargetQueue::of(target, checks, topology, (vhost, to), kind)?;
    let outcome = weigh(checks, (&receiver, topology, to), exported, consent)?;
    let accepted = consent::queues(outcome.misfits());
    let call = call(target.action, summary, (vhost, to), from, exported);
    let title = format!("publish {} to {to}", count(exported.messages, "message"));
    let served = Question::queue_served(vhost, to);
    let mut step = amqp_access::step(target, checks, "import", title, DEADLINE, call, served)?;
    step.before.push(Question::room_known(
        vhost,
        to,
        receiver.scope(topology),
        accepted,
    ));
    let mut steps = Vec::from_iter(receiver.step(target, checks)?);
    steps.push(step);
    Ok((
        steps,
        [receiver.effects(topology), consent::effects(&outcome)].concat(),
    ))
}

pub(crate) fn plan(
    target: Target<'_>,
    (vhost, to): (&VhostName, Option<&QueueName>),
    (from, create): (Option<&QueueName>, Option<&Shown>),
    consent: Consent,
) -> Result<Draft, Refusal> {
    let Target { model, now, .. } = target;
    let name = to.or(from).map_or(vhost.0.raw(), |queue| queue.0.raw());
    let mut checks = policy::changing(target, [vhost.0.raw(), name])?;
    let summary = match &model.message_file {
        Some(Ok(summary)) => summary,
        Some(Err(why)) => return checks.refuse(why.clone(), "correct that; nothing was published"),
        None => return Err(checks.refused("the file was not read")),
    };
    let parts = parts(summary, to, from, &mut checks)?;
    let counts = || parts.iter().map(|part| part.exported.messages);
    let Some(most) = counts().max().filter(|most| *most > 0) else {
        let nothing = Effect::change("nothing: the file has no message").leading();
        return checks.plan(target, vec![nothing], Vec::new());
    };
    for part in &parts {
        require_size(model, &part.exported, &mut checks)?;
    }
    checks.found(&PUBLISHING, unblocked(model, now));
    let queues: Vec<&QueueName> = parts.iter().map(|part| part.to).collect();
    let mut topology = topology::of_vhost(model, vhost, queues.iter().copied(), now);
    let (messages, path) = (
        count(counts().sum::<u64>(), "message"),
        Shown::new(&summary.path),
    );
    let first = format!(
        "{messages} of {path} will go to the end of {} (vhost {vhost})",
        some(&queues)
    );
    let (mut steps, mut effects) = (Vec::new(), vec![Effect::change(first).leading()]);
    for part in &parts {
        let place = (summary, vhost, &mut topology);
        let (own_steps, own_effects) =
            plan_part(target, &mut checks, place, part, (create, consent))?;
        steps.extend(own_steps);
        effects.extend(own_effects);
    }
    effects.extend(changes(target.action));
    effects.push(Effect::background(format!(
        "the file stays. After a kill, `resume` publishes the rest, and may duplicate up to {}",
        most.min(2 * window(most) as u64)
    )));
    if parts.len() > 1 {
        checks.merge_repeats();
    }
    checks.plan(target, effects, numbered(steps))
}
