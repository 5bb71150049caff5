//! `publish`, whose plan is the route of its message, and the form that only shows a route.

use super::{ARGUMENTS, EXCHANGE, KEY, VhostSite, WITH_ROUTES, known_exchanges, rerouting};
use crate::arguments::consent::{ACCEPT_LOSS, Consent};
use crate::arguments::hint::Hint;
use crate::catalog::messages::amqp_access;
use crate::catalog::policy::VHOST;
use crate::prelude::*;
use crate::steps::request::{Expected, Proof};
use regex::Regex;
use rmqtop_commands::broker::api::path;
use rmqtop_commands::{Content, MessageCall, Publication};
use rmqtop_forecast::routing::route_trace::{self, exchange_called, exchange_label};
use rmqtop_forecast::{Alteration, Envelope, Trace};
use rmqtop_model::messages::pairs;
use rmqtop_model::text::format::bytes;
use rmqtop_model::text::words::and;
use rmqtop_model::{Bound, Keys, Withheld};
use serde::{Deserialize, Serialize};
use serde_json::Value;
use std::sync::LazyLock;

const TO: Arg = Arg {
    help: "with amq.default, the key is the queue's name",
    hints: known_exchanges,
    ..EXCHANGE
};
const ROUTING_KEY: Arg = Arg {
    help: "the routing key",
    ..KEY
};
const HEADERS: Arg = Arg {
    key: "header",
    label: "headers",
    help: r#"5 is a number and "5" is text; CC adds routing keys"#,
    ..ARGUMENTS
};

pub(crate) static PUBLISH: RunbookSpec = RunbookSpec {
    name: "publish",
    known_as: &["publish_message", "send"],
    group: Group::Routes,
    words: "send one message; real consumers get it",
    details: "The plan lists the queues that will get it. It is persistent, mandatory and confirmed, and no journal has its contents.",
    args: &[
        TO,
        ROUTING_KEY,
        Arg {
            key: "body",
            takes: Takes::Text(|_| Ok(())),
            value: "TEXT",
            help: "the message's body",
            ..OPTION
        },
        Arg {
            key: "body-file",
            takes: Takes::Text(|_| Ok(())),
            value: "FILE",
            label: "or from file",
            help: "a file with the body; - is standard input",
            ..OPTION
        },
        HEADERS,
        Arg {
            key: "property",
            takes: Takes::Text(|text| properties([text]).map(drop)),
            label: "properties",
            help: "such as content_type=application/json",
            ..ARGUMENTS
        },
        VHOST,
        Arg {
            ask: Some(|_| Prompt::Settled),
            ..ACCEPT_LOSS
        },
    ],
    make: Some(|given| {
        let action = PUBLISH.plain_action(given)?;
        if given.has("body") == given.has("body-file") {
            return Err(Fault::new(
                "body",
                "give either --body, or --body-file (/dev/null for an empty body)",
            ));
        }
        Ok(action)
    }),
    harm: |_| Harm::None,
    forbids: no_member_runs,
    foretells: |asked| outlook(asked).into_iter().take(1).collect(),
    requires: Requirements {
        asks: &[
            Ask::Of(SourceKind::OperatorPolicies),
            Ask::Of(SourceKind::Settings),
            Ask::Of(SourceKind::Subscriptions),
        ],
        uses_amqp: true,
        permissions: &[Permission::Write],
        ..WITH_ROUTES
    },
    ..USUAL
};

pub(crate) static ROUTE: RunbookSpec = RunbookSpec {
    name: "route",
    words: "show where a message would go; nothing is sent",
    args: &[TO, ROUTING_KEY, HEADERS, VHOST],
    make: Some(|given| PUBLISH.plain_action(given)),
    foretells: outlook,
    ..USUAL
};

const DEADLINE: Duration = Duration::from_secs(30);
const TEXTS: [&str; 9] = [
    "content_type",
    "content_encoding",
    "correlation_id",
    "reply_to",
    "expiration",
    "message_id",
    "type",
    "user_id",
    "app_id",
];

/// The properties as an export writes them.
fn properties<'a>(typed: impl IntoIterator<Item = &'a str>) -> Result<Keys, String> {
    let convert = |(name, value): (String, Value)| {
        let (name, text) = (
            name.replace('-', "_"),
            value
                .as_str()
                .map_or_else(|| value.to_string(), str::to_owned),
        );
        let number = text.parse::<u64>().ok();
        let (value, form): (Option<Value>, _) = match name.as_str() {
            "delivery_mode" => (
                [["1", "transient"], ["2", "persistent"]]
                    .iter()
                    .position(|it| it.contains(&text.as_str()))
                    .map(|it| (it + 1).into()),
                "persistent or transient",
            ),
            "priority" => (
                number.filter(|it| *it <= 255).map(Value::from),
                "a number up to 255",
            ),
            "timestamp" => (
                number
                    .or_else(|| {
                        u64::try_from(text.parse::<jiff::Timestamp>().ok()?.as_second()).ok()
                    })
                    .map(Value::from),
                "seconds since 1970, or a time such as 2026-01-31T12:00:00Z",
            ),
            "expiration" => (
                number.map(|it| it.to_string().into()),
                "a number of milliseconds",
            ),
            known if TEXTS.contains(&known) => (
                (text.len() <= 255).then(|| text.into()),
                "at most 255 bytes",
            ),
            other => {
                return Err(format!(
                    "there is no property {}; they are delivery_mode, priority, timestamp, {}",
                    Shown::new(other),
                    and(TEXTS)
                ));
            }
        };
        value
            .map(|it| (name.clone(), it))
            .ok_or_else(|| format!("{name} needs {form}"))
    };
    pairs::parse(typed)
        .map_err(|it| it.to_string())?
        .into_iter()
        .map(convert)
        .collect()
}

/// The arguments of `publish`. No journal has the parts of its message.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct PublishArgs {
    pub(crate) vhost: VhostName,
    #[serde(default, skip_serializing)]
    pub(crate) body: Withheld<Option<String>>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) body_file: Option<String>,
    pub(crate) exchange: String,
    #[serde(default, skip_serializing)]
    pub(crate) header: Withheld<Vec<String>>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    key: Option<String>,
    #[serde(default, skip_serializing)]
    pub(crate) property: Withheld<Vec<String>>,
}

pub(crate) fn envelope(action: &Action) -> Result<Envelope, String> {
    let Action::Publish(args) = action else {
        return Err(format!("{} sends no message", action.runbook()));
    };
    let mut headers = pairs::parse(args.header.0.iter().map(String::as_str))
        .map_err(|error| format!("--header: {error}"))?;
    for (_, keys) in headers
        .iter_mut()
        .filter(|(name, keys)| ["CC", "BCC"].contains(&name.as_str()) && !keys.is_array())
    {
        *keys = vec![
            keys.as_str()
                .map_or_else(|| keys.to_string(), str::to_owned),
        ]
        .into();
    }
    Ok(Envelope {
        exchange: exchange_called(&args.exchange).to_owned(),
        key: args.key.clone().unwrap_or_default(),
        headers: headers.into_iter().collect(),
    })
}

fn outlook(Asked { action, model, now }: Asked<'_>) -> Vec<Hint> {
    let vhost = action.vhost().cloned().unwrap_or_default();
    if model.vhost.of(&Subject::Vhost(vhost.clone())).is_none() {
        return vec![Hint::Fact("reading the bindings …".to_owned())];
    }
    match envelope(action)
        .and_then(|it| route_trace::trace(model, &vhost, &it, now).map_err(|it| it.to_string()))
    {
        Err(why) => vec![Hint::Doubt(why)],
        Ok(trace) => {
            let first = if trace.is_delivered() == Some(true) {
                Hint::Effect(trace.headline())
            } else {
                Hint::Doubt(trace.headline())
            };
            let lines = trace.lines().into_iter().flat_map(|(line, notes)| {
                std::iter::once(Hint::Effect(line.to_string()))
                    .chain(notes.into_iter().map(|it| Hint::Fact(it.to_string())))
            });
            std::iter::once(first).chain(lines).collect()
        }
    }
}

fn effects(site: &VhostSite<'_>, trace: &Trace, length: u64) -> Vec<Effect> {
    let consumed = trace.queues.iter().filter(|it| it.consumers != Some(0));
    let readers: BTreeSet<String> = consumed
        .flat_map(|it| {
            if it.applications.is_empty() {
                vec![format!("those of {}", it.queue)]
            } else {
                it.applications.clone()
            }
        })
        .into_set();
    let readers = if readers.is_empty() {
        "real consumers will get it when they come".to_owned()
    } else {
        format!(
            "real consumers will get it, and act on it: {}",
            some(readers)
        )
    };
    let reached = trace
        .queues
        .iter()
        .map(|reached| Bound::Queue(reached.queue.clone()));
    let mut effects = vec![
        Effect::change(format!(
            "one message of {} is sent, and {}",
            bytes(length),
            trace.headline()
        ))
        .leading()
        .risking(rerouting::receivers(&site.topology, reached)),
        Effect::change(readers),
    ];
    for (line, notes) in trace.lines() {
        effects.push(Effect::change(line.to_string()));
        effects.extend(notes.iter().map(|it| Effect::background(it.to_string())));
    }
    effects.extend(
        trace
            .queues
            .iter()
            .filter_map(|it| it.warning.clone())
            .map(Effect::interruption),
    );
    effects
}

pub(crate) fn plan(
    target: Target<'_>,
    args: &PublishArgs,
    consent: Consent,
) -> Result<Draft, Refusal> {
    let model = target.model;
    let mut site = VhostSite::of(target, &[])?;
    let read = envelope(target.action).and_then(|envelope| {
        Ok((
            envelope,
            properties(args.property.0.iter().map(String::as_str))?,
        ))
    });
    let (envelope, mut properties) = read.map_err(|why| site.checks.refused(why))?;
    let body = match (&args.body.0, &model.input_file) {
        (Some(text), _) => text.as_bytes().to_vec(),
        (None, Some(Ok(file))) => file.0.clone(),
        (None, Some(Err(why))) => {
            return site
                .checks
                .refuse(why.clone(), "name a file that you can read");
        }
        (None, None) => {
            return site
                .checks
                .refuse("it has no body", "give --body or --body-file");
        }
    };
    let label = exchange_label(&envelope.exchange);
    let trace = deliverable(&mut site, &envelope)?;
    let length = body.len() as u64;
    let outlook = site.outlook(Alteration::Publish {
        envelope: &envelope,
        bytes: length,
    });
    properties
        .entry("delivery_mode".to_owned())
        .or_insert_with(|| 2.into());
    let mut effects = effects(&site, &trace, length);
    effects.extend(header_types(envelope.headers.iter()));
    let call = MessageCall::Publish(Publication {
        is_always_returned: is_always_returned(&site, &trace, &envelope),
        vhost: site.vhost.clone(),
        queues: trace.queues.iter().map(|it| it.queue.clone()).collect(),
        content: Withheld(Some(Content {
            body,
            headers: envelope.headers.into_iter().into_map(),
            properties,
        })),
        exchange: envelope.exchange,
        key: envelope.key,
    });
    let exists = exists(&site.vhost, &label);
    let step = amqp_access::step(
        target,
        &mut site.checks,
        "publish",
        format!("publish it to {label}"),
        DEADLINE,
        call,
        exists,
    )?;
    outlook.plan(target, &mut site.checks, effects, vec![step], consent)
}

pub(super) fn exists(vhost: &VhostName, exchange: &Shown) -> Question {
    let path = format!(
        "{}?disable_stats=true",
        path(["exchanges", vhost.0.raw(), exchange.raw()])
    );
    Proof {
        goal: format!("{exchange} exists"),
        path,
        expected: Expected::Present([].into()),
    }
    .question()
}

/// The route of a message that the broker would take, and that a queue may get.
fn deliverable(site: &mut VhostSite<'_>, envelope: &Envelope) -> Result<Trace, Refusal> {
    let Target { model, now, .. } = site.target;
    let label = exchange_label(&envelope.exchange);
    if site.exchange(&envelope.exchange)?.is_internal {
        return site.checks.refuse(
            format!("{label} is internal: no client may publish to it"),
            "publish to an exchange that is bound to it",
        );
    }
    let trace = route_trace::trace(model, &site.vhost, envelope, now)
        .map_err(|why| site.checks.refused(why.to_string()))?;
    if trace.is_delivered() == Some(false) {
        let misses: Vec<Shown> = trace.misses().collect();
        let nearest = misses
            .first()
            .map_or_default(|it| format!("; the nearest binding is {it}"));
        return site.checks.refuse(
            format!("the message would reach no queue{nearest}"),
            format!(
                "correct the key, or add a binding; {} shows more",
                model.aim.quoted(Rmqtop::Route)
            ),
        );
    }
    if let Some(alarm) = model.alarms(now).iter().find(|it| it.resource.has_limit()) {
        return site.checks.refuse(
            format!(
                "the {} alarm on {} blocks every publisher",
                alarm.resource, alarm.node
            ),
            aiming(model, "end the alarm first"),
        );
    }
    Ok(trace)
}

fn is_always_returned(site: &VhostSite<'_>, trace: &Trace, envelope: &Envelope) -> bool {
    let is_reply =
        envelope.exchange.is_empty() && envelope.key.starts_with("amq.rabbitmq.reply-to.");
    (is_reply && site.target.model.series(site.target.now) < Some((4, 2)))
        || (envelope.headers.contains_key("x-delay") && trace.passes("x-delayed-message"))
}

/// What becomes of header values that may stand for another type, as those of a message that was looked at do.
fn header_types<'h>(headers: impl Iterator<Item = (&'h String, &'h Value)>) -> Vec<Effect> {
    static BYTES_OR_DECIMAL: LazyLock<Regex> = LazyLock::new(|| {
        Regex::new(r#"\\x[0-9a-f]{2}|"-?[0-9]+e-[0-9]+""#).expect("a constant pattern")
    });
    let (mut texts, mut has_numbers) = (Vec::new(), false);
    for (name, value) in headers {
        has_numbers |= value.is_number();
        texts.extend(
            BYTES_OR_DECIMAL
                .is_match(&value.to_string())
                .then(|| Shown::new(name)),
        );
    }
    let texts = (!texts.is_empty()).then(|| {
        format!(
            "in the headers, {} will be sent as text, not as bytes or a decimal",
            and(texts)
        )
    });
    let numbers = has_numbers.then(|| {
        "a number in a header is sent as int32, int64 or double, never as a timestamp".to_owned()
    });
    let caveats: Vec<String> = texts.into_iter().chain(numbers).collect();
    if caveats.is_empty() {
        return Vec::new();
    }
    let words = format!(
        "{}; queue-export and queue-import keep exact types",
        caveats.join("; ")
    );
    vec![Effect::change(words)]
}
