//! Owns `mirror-majority` and `mirror-sync`, for classic queues until 3.13. RabbitMQ 4.0 has no
//! mirrors: there the runbooks are refused, with the alternative.

use crate::arguments::consent::{ACCEPT_LOSS, Consent};
use crate::arguments::one_at_a_time;
use crate::catalog::policy::{self, messages};
use crate::conditions::judge::queues::is_classic;
use crate::effects::effect::Kind;
use crate::prelude::*;
use crate::steps::mirror_policy::{copies, majority_rule};
use rmqtop_commands::ApiCall;
use rmqtop_commands::shell::argv::quoted;
use rmqtop_model::definitions::policy::given_name;

pub(crate) static MAJORITY: RunbookSpec = RunbookSpec {
    name: "mirror-majority",
    known_as: &["set_policy ha-mode exactly"],
    group: Group::Policies,
    words: "mirror classic queues on most members (until 3.13)",
    args: &[
        Arg {
            default: Some("^"),
            place: Place::Option,
            help: "which queues to mirror on a majority of the members",
            ask: Some(|asking| Prompt::Text(policy::of_queues(asking))),
            ..policy::PATTERN
        },
        Arg {
            ask: Some(|asking| Prompt::Text(policy::vhost_of_queues(asking).to_owned())),
            ..policy::VHOST
        },
        ACCEPT_LOSS,
    ],
    harm: |_| Harm::None,
    forbids: |asked| lacks_mirrors(asked.model, asked.now),
    requires: Requirements {
        asks: &[
            Ask::Of(SourceKind::Links),
            Ask::Queues,
            Ask::Of(SourceKind::OperatorPolicies),
        ],
        follow_ups,
        tags: &[POLICYMAKER, MONITORING],
        ..API_ONLY
    },
    ..USUAL
};

pub(crate) static SYNC: RunbookSpec = RunbookSpec {
    name: "mirror-sync",
    known_as: &["sync_queue"],
    group: Group::Policies,
    words: "synchronise a classic queue's mirrors (until 3.13)",
    details: "The run ends when all of them are in sync.",
    args: &[
        Arg {
            key: "queue",
            place: Place::Word,
            takes: Takes::Text(|text| fault(given_name(text, "a queue"))),
            value: "QUEUE",
            help: "the mirrored queue; it is unavailable while its messages are copied",
            ask: Some(lagging_first),
            ..OPTION
        },
        policy::VHOST_OF_CHOICE,
    ],
    harm: |_| Harm::None,
    forbids: |asked| lacks_mirrors(asked.model, asked.now),
    requires: Requirements {
        asks: &[Ask::Queues],
        tags: &[SYNCHRONISER],
        ..API_ONLY
    },
    ..USUAL
};

fn follow_ups(asked: Asked<'_>) -> Vec<Fact> {
    let Action::MirrorMajority { vhost, pattern } = asked.action else {
        return Vec::new();
    };
    let rule = majority_rule(vhost, pattern, asked.model.members().len());
    messages::facts(asked, (vhost, &rule.name), Some(&rule))
}

fn lacks_mirrors(model: &Model, now: Moment) -> Option<String> {
    let capability = model.capability(now);
    (capability.has_mirroring() == Some(false)).then(|| {
        format!(
            "mirrored classic queues were removed in RabbitMQ 4.0; this is {}",
            capability.words()
        )
    })
}

/// The selected queue; or else all with mirrors, those that lag behind first.
fn lagging_first(asking: &Asking<'_>) -> Prompt {
    let model = asking.model;
    let in_sync = |row: &QueueRow| {
        let mirrors = row.members.iter();
        mirrors.filter(|member| row.online.contains(member)).count()
    };
    let is_mirrored = |row: &&QueueRow| is_classic(row) && row.members.len() > 1;
    let page = model.queues.last();
    let mut rows: Vec<&QueueRow> = page
        .iter()
        .flat_map(|page| &page.rows)
        .filter(is_mirrored)
        .collect();
    if rows.is_empty() {
        let none = || match model.all_queues(asking.now) {
            Ok(_) => "no classic queue has a mirror".to_owned(),
            Err(gap) => format!("no mirror is known: {gap}"),
        };
        let reason = lacks_mirrors(model, asking.now).unwrap_or_else(none);
        return Prompt::Unanswerable(reason);
    }
    match asking.queues.as_slice() {
        [] => {}
        [row] if is_mirrored(row) => rows = vec![*row],
        [row] => return Prompt::Unanswerable(format!("{} has no mirrors", row.name)),
        marked => return Prompt::Unanswerable(one_at_a_time("queue", marked.len())),
    }
    rows.order_by_key(|row| in_sync(row) == row.members.len());
    let choice = |row: &QueueRow| {
        let (count, all) = (in_sync(row), row.members.len());
        let note = format!("vhost {}, {count} of {all} copies in sync", row.vhost);
        Choice::new(row.name.0.raw(), row.name.0.as_str())
            .noted(&note)
            .with("vhost", row.vhost.0.raw())
    };
    Prompt::pick(rows.into_iter().take(LISTED).map(choice).collect())
}

/// Queues that a form lists; others are named on the command line.
const LISTED: usize = 200;
/// Copying a long queue takes time; the operator may leave the run and resume it meanwhile.
const SYNC_DEADLINE: Duration = Duration::from_secs(3600);

/// Sets the policy that mirrors queues on a majority of the current members.
pub(crate) fn majority(
    target: Target<'_>,
    vhost: &VhostName,
    pattern: &Shown,
    consent: Consent,
) -> Result<Draft, Refusal> {
    still_mirrors(target, vhost)?;
    let mut members = target.model.members();
    members.retain(|node| target.model.is_member(node, target.now) != Some(false));
    let members = members.len();
    if members < 2 {
        return Checks::new(target.action).refuse(
            "a cluster of one member has nowhere to put a mirror",
            advice!(
                "let another node join first: {}",
                Runbook::Join.command().placeholder("NODE")
            ),
        );
    }
    let copies = copies(members);
    let mut draft = policy::set(target, &majority_rule(vhost, pattern, members), consent)?;
    let why = [
        Effect::change(format!(
            "{copies} copies are a majority of {members} members; run it again when members come or go"
        )),
        Effect::background(
            "ha-sync-mode is manual: a new mirror receives what is published from now on, and no queue \
         is blocked by copying; mirror-sync QUEUE copies the rest at a time that suits you",
        ),
    ];
    draft.plan.effects.extend(why);
    Ok(draft)
}

/// Synchronises the mirrors of one queue, and waits until they are done.
pub(crate) fn sync(
    target: Target<'_>,
    vhost: &VhostName,
    queue: &QueueName,
) -> Result<Draft, Refusal> {
    still_mirrors(target, vhost)?;
    let mut checks = policy::changing(target, [vhost.0.raw(), queue.0.raw()])?;
    let row = mirrored(target, vhost, queue, &mut checks)?;
    let members = row.members.iter();
    let lagging = members
        .filter(|member| !row.online.contains(member))
        .count();
    let messages = row.figures().messages;
    let messages = messages.map_or_else(|| "messages".to_owned(), |n| format!("{n} messages"));
    let (in_vhost, name) = (quoted(vhost.0.as_str()), quoted(queue.0.as_str()));
    let mut blast = vec![
        Effect::interruption(format!(
            "{queue} accepts and delivers nothing while its {messages} are copied to \
            {lagging} of its mirrors: minutes or hours for a long queue"
        ))
        .of_kind(Kind::Outage)
        .leading(),
        Effect::change(format!(
            "to stop this: rabbitmqctl cancel_sync_queue -p {in_vhost} {name}"
        )),
    ];
    if lagging == 0 {
        blast.clear();
    }
    checks.plan(target, blast, vec![sync_step(target, vhost, queue)])
}

/// A step for each of these queues, with an id that begins with `id`.
pub(crate) fn sync_steps(target: Target<'_>, id: &str, rows: &[&QueueRow]) -> Vec<Step> {
    let step = |row: &&QueueRow| Step {
        id: format!("{id} {} {}", row.vhost, row.name),
        ..sync_step(target, &row.vhost, &row.name)
    };
    rows.iter().map(step).collect()
}

/// Synchronises the mirrors of a classic queue, through the target.
pub(crate) fn sync_step(target: Target<'_>, vhost: &VhostName, queue: &QueueName) -> Step {
    let title = format!("synchronise the mirrors of {queue} in vhost {vhost}");
    let call = ApiCall::SyncQueue {
        vhost: vhost.clone(),
        queue: queue.clone(),
    };
    let in_sync = Question::mirrors_in_sync(vhost, queue, target.node);
    policy::asks(target, "sync", title, SYNC_DEADLINE, call).proved_by([in_sync])
}

/// The row of a classic queue that has mirrors.
fn mirrored<'a>(
    target: Target<'a>,
    vhost: &VhostName,
    queue: &QueueName,
    checks: &mut Checks<'_>,
) -> Result<&'a QueueRow, Refusal> {
    let (rows, gap) = target.model.queue_rows(target.now);
    let Some(row) = rows
        .iter()
        .find(|row| row.vhost == *vhost && row.name == *queue)
    else {
        let reason = match gap {
            None => format!("vhost {vhost} has no queue {queue}"),
            Some(gap) => {
                format!("it is not known whether vhost {vhost} has a queue {queue}: {gap}")
            }
        };
        return checks.refuse(reason, "use a name that `rabbitmqctl list_queues` shows");
    };
    if !is_classic(row) {
        let reason =
            format!("{queue} is not a classic queue: its replicas synchronise automatically");
        return checks.refuse(reason, "nothing needs to be done");
    }
    if row.members.len() <= 1 {
        let reason = format!("{queue} has no mirror");
        return checks.refuse(
            reason,
            advice!("give it some first: {}", Runbook::MirrorMajority.command()),
        );
    }
    Ok(row)
}

/// Refuses if the release has no mirrors any more.
fn still_mirrors(target: Target<'_>, vhost: &VhostName) -> Result<(), Refusal> {
    let Some(reason) = lacks_mirrors(target.model, target.now) else {
        return Ok(());
    };
    let single = target.model.queue_rows(target.now).0.iter();
    let single = single.filter(|row| row.vhost == *vhost && is_classic(row));
    let single: Vec<_> = single.map(|row| &row.name).collect();
    let mut instead =
        "declare quorum queues, which replicate automatically (x-queue-type quorum)".to_owned();
    if !single.is_empty() {
        let (queues, names) = (count(single.len(), "queue"), some(single));
        instead = format!(
            "{instead}; classic queues with a single copy in vhost {vhost}: {queues}, {names}"
        );
    }
    Checks::new(target.action).refuse(reason, instead)
}
