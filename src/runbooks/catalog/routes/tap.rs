//! `tap`: shows live messages without taking any, and without changing where they go.

use super::{
    EXCHANGE, KEY, VhostSite, WITH_ROUTES, complete_queue, known_exchanges, publish, queue_declare,
    tap_copies,
};
use crate::catalog::messages::amqp_access;
use crate::catalog::messages::export_file::{FILE, new_file};
use crate::catalog::messages::message_choice::MATCH;
use crate::catalog::messages::queue_names::QUEUE;
use crate::catalog::policy::VHOST;
use crate::prelude::*;
use jiff::Timestamp;
use rmqtop_commands::{ExportFile, Feed, MessageCall, StreamStart, Tap};
use rmqtop_forecast::routing::route_trace::exchange_called;
use rmqtop_model::moment::duration;
use rmqtop_model::text::format::age;
use rmqtop_model::{Bound, QueueKind};
use serde::{Deserialize, Serialize};

pub(crate) static TAP: RunbookSpec = RunbookSpec {
    name: "tap",
    known_as: &["trace", "sniff", "follow"],
    group: Group::Routes,
    words: "show live messages without taking any",
    details: "It copies existing bindings to a queue of its own, and ends if they change; a stream is only read. The messages go to \
        standard output as JSON Lines, which queue-import reads.",
    args: &[
        Arg {
            place: Place::Option,
            help: "show what passes this exchange",
            hints: known_exchanges,
            ..EXCHANGE
        },
        Arg {
            place: Place::Option,
            label: "or queue",
            help: "show what exchanges send to this queue, or follow this stream",
            ask: None,
            completes: complete_queue,
            ..QUEUE
        },
        Arg {
            help: "only these routing keys; * stands for one word, and # for any number",
            ..KEY
        },
        Arg {
            help: "only messages that match, as for queue-look",
            ask: None,
            ..MATCH
        },
        Arg {
            key: "limit",
            takes: Takes::Number(0, i64::MAX),
            value: "N",
            label: "at most",
            help: "it ends after so many messages; 0 for no limit",
            default: Some("10000"),
            ..OPTION
        },
        Arg {
            key: "for",
            takes: Takes::Text(|text| lifetime(text).map(drop)),
            value: "DURATION",
            help: "it ends after this time, an hour at most",
            default: Some("5m"),
            ..OPTION
        },
        Arg {
            key: "from",
            takes: Takes::Text(|text| start(text, Timestamp::UNIX_EPOCH).map(drop)),
            value: "START",
            help: "where to start in a stream: first, an offset, an age such as 10m, or a time",
            ..OPTION
        },
        Arg {
            key: "output",
            label: "save to file",
            help: "a new file for the messages",
            ..FILE
        },
        VHOST,
    ],
    make: Some(|given| {
        if given.has("exchange") == given.has("queue") {
            return Err(Fault::new("exchange", "give either --exchange or --queue"));
        }
        TAP.plain_action(given)
    }),
    harm: |_| Harm::None,
    forbids: no_member_runs,
    requires: Requirements {
        asks: amqp_access::ASKS,
        looks_into: subjects,
        follow_ups,
        uses_amqp: true,
        permissions: &[Permission::Configure, Permission::Write, Permission::Read],
        ..WITH_ROUTES
    },
    ..USUAL
};

/// The arguments of `tap`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct TapArgs {
    pub(crate) vhost: VhostName,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) queue: Option<QueueName>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) exchange: Option<String>,
    #[serde(rename = "for")]
    duration: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    from: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    key: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    limit: Option<u64>,
    #[serde(rename = "match", default, skip_serializing_if = "Option::is_none")]
    filter: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub output: Option<String>,
}

impl TapArgs {
    fn source(&self) -> Bound {
        let exchange = exchange_called(self.exchange.as_deref().unwrap_or_default());
        self.queue
            .clone()
            .map_or_else(|| Bound::Exchange(exchange.to_owned()), Bound::Queue)
    }
}

fn subjects(action: &Action) -> Vec<Subject> {
    let Action::Tap(args) = action else {
        return Vec::new();
    };
    let mut subjects = Vec::new();
    if let Some(queue) = &args.queue {
        subjects.push(Subject::queue(&args.vhost, queue));
    }
    subjects.push(Subject::Vhost(args.vhost.clone()));
    subjects
}

fn follow_ups(asked: Asked<'_>) -> Vec<Fact> {
    let Action::Tap(TapArgs {
        output: Some(file), ..
    }) = asked.action
    else {
        return Vec::new();
    };
    vec![Fact::NewFile(file.clone())]
}

const LONGEST: Duration = Duration::from_secs(3600);
/// For the last messages, and for the count of those that were dropped.
const ENDING: Duration = Duration::from_secs(90);

fn lifetime(text: &str) -> Result<Duration, String> {
    Some(duration(text)?)
        .filter(|it| !it.is_zero() && *it <= LONGEST)
        .ok_or_else(|| "a tap lasts up to an hour".to_owned())
}

fn start(text: &str, now: Timestamp) -> Result<StreamStart, String> {
    let time = || {
        text.parse()
            .ok()
            .or_else(|| now.checked_sub(duration(text).ok()?).ok())
    };
    let start = (text == "first")
        .then_some(StreamStart::First)
        .or_else(|| text.parse().ok().map(StreamStart::Offset));
    start
        .or_else(|| time().map(StreamStart::Time))
        .ok_or_else(|| {
            "give first, an offset, an age such as 10m, or a time such as 2026-01-31T12:00:00Z"
                .to_owned()
        })
}

pub(crate) fn plan(target: Target<'_>, args: &TapArgs) -> Result<Draft, Refusal> {
    let planned = target.now.wall;
    let source = args.source();
    if source.name().is_empty() {
        return Checks::new(target.action).refuse(
            "the default exchange takes no bindings, so it cannot be tapped",
            advice!("{} shows what waits in a queue", Runbook::QueueLook.named()),
        );
    }
    let (name, mut site) = (
        source.name(),
        VhostSite::of(target, &[source.name().raw()])?,
    );
    let (kind, proof) = match &source {
        Bound::Queue(queue) => (
            Some(site.require_queue(queue)?.settings.kind),
            Question::queue_served(&site.vhost, queue),
        ),
        Bound::Exchange(exchange) => site
            .exchange(exchange)
            .map(|_| (None, publish::exists(&site.vhost, &name)))?,
    };
    let duration = lifetime(&args.duration).map_err(|why| site.checks.refused(why))?;
    let (feed, notes) = feed(&mut site, args, &source, kind)?;
    let path = args
        .output
        .as_ref()
        .map(|_| new_file(target, &mut site.checks))
        .transpose()?;
    let limit = args.limit.unwrap_or(0);
    let first = headline(&name, duration, limit, &notes);
    let call = MessageCall::Tap(Tap {
        vhost: args.vhost.clone(),
        source,
        feed,
        key: args.key.clone(),
        filter: args.filter.clone(),
        planned,
        limit,
        duration,
        file: ExportFile {
            path: path.unwrap_or_default(),
            exported: planned.to_string(),
            queue_type: kind.map_or("", queue_declare::type_name).to_owned(),
        },
    });
    let (title, deadline, checks) = (format!("tap {name}"), duration + ENDING, &mut site.checks);
    let step = amqp_access::step(site.target, checks, "tap", title, deadline, call, proof)?;
    site.plan([vec![first], notes].concat(), vec![step])
}

fn headline(source: &Shown, duration: Duration, limit: u64, notes: &[Effect]) -> Effect {
    let most = (limit > 0).then(|| format!(", or up to {}", count(limit, "message")));
    let promise = if notes.iter().any(Effect::is_loss) {
        ""
    } else {
        "; nobody loses any"
    };
    Effect::change(format!(
        "the messages of {source} are shown for {}{}{promise}",
        age(duration),
        most.unwrap_or_default()
    ))
    .leading()
}

/// `kind` is that of the queue, if `source` is one.
fn feed(
    site: &mut VhostSite<'_>,
    args: &TapArgs,
    source: &Bound,
    kind: Option<QueueKind>,
) -> Result<(Feed, Vec<Effect>), Refusal> {
    let from = args
        .from
        .as_deref()
        .map(|text| start(text, site.target.now.wall))
        .transpose();
    match (kind, from.map_err(|why| site.checks.refused(why))?) {
        (Some(QueueKind::Stream), from) => {
            let mut notes = vec![Effect::change("it is a stream: reading it changes nothing")];
            notes.extend(choose_replica(site, &QueueName(source.name()))?);
            Ok((Feed::Stream(from.unwrap_or(StreamStart::Next)), notes))
        }
        (_, Some(_)) => site.checks.refuse(
            format!("{} is no stream, and keeps no past", source.name()),
            "leave out --from",
        ),
        (_, None) => tap_copies::feed(site, source, args.key.as_deref()),
    }
}

/// Makes a member with a replica the target, because no other serves a stream. Returns any doubt that remains.
fn choose_replica(site: &mut VhostSite<'_>, stream: &QueueName) -> Result<Option<Effect>, Refusal> {
    let target = site.target;
    let Some(facts) = amqp_access::placement(target.model, &site.vhost, stream) else {
        return Ok(None);
    };
    // Until its first statistics, a stream shows only its leader.
    let replicas: BTreeSet<&NodeName> = facts.online.iter().chain(&facts.leader).into_set();
    if !replicas.contains(target.node) {
        site.target = Asked::from(target)
            .among(replicas.iter().copied())
            .unwrap_or(target);
    }
    let is_everywhere = target
        .model
        .members()
        .iter()
        .all(|member| replicas.contains(member));
    if facts.online.is_empty() || is_everywhere {
        return Ok(None);
    }
    let rule = format!(
        "{stream} can be read only on a member with a replica: {}",
        and(&replicas)
    );
    if !amqp_access::reaches_target(site.target) {
        Ok(Some(Effect::change(format!(
            "{rule}; the tap fails if its address leads to another"
        ))))
    } else if replicas.contains(site.target.node) {
        Ok(None)
    } else {
        site.checks.refuse(
            rule,
            "give the address of such a member with --url, or add it to your configuration",
        )
    }
}
