//! Starts the forms for routes and access at what is selected: an exchange, a binding, a user, a queue, a message, or a
//! finding with its remedy.

use crate::state::App;
use rmqtop_forecast::routing::route_trace::{DEFAULT_EXCHANGE, exchange_label};
use rmqtop_model::messages::{SHOWN, pairs};
use rmqtop_model::{Body, Message, Moment, Resource, Shown, Subject, VhostName};
use rmqtop_model::{Membership, QueueGroup};
use rmqtop_runbooks::planner::route_spec;
use rmqtop_runbooks::{Group, Runbook, RunbookSpec};

pub(crate) type Presets = Vec<(&'static str, String)>;

/// The headers that the broker adds.
const ADDED: [&str; 5] = [
    "x-first-death-",
    "x-last-death-",
    "x-delivery-count",
    "x-acquired-count",
    "x-stream-offset",
];

/// JSON with only `gap` after each comma and colon. Encoders write it with a space or without, and only the length of
/// the original is known.
fn respaced(json: &str, gap: &str) -> String {
    let (mut line, mut is_quoted, mut is_escaped) = (String::new(), false, false);
    for letter in json.chars() {
        if is_quoted || letter != ' ' {
            line.push(letter);
        }
        if !is_quoted && matches!(letter, ',' | ':') {
            line.push_str(gap);
        }
        is_quoted ^= letter == '"' && !is_escaped;
        is_escaped = letter == '\\' && !is_escaped;
    }
    line
}

/// The body as one line, if that has all of it.
pub(crate) fn editable_body(message: &Message) -> Option<String> {
    let lines = message.body.lines().iter().map(Shown::raw);
    let line = match &message.body {
        Body::Json(_) => {
            let indented: String = lines.collect();
            let spaced = respaced(&indented, " ");
            if spaced.len() as u64 == message.bytes {
                spaced
            } else {
                respaced(&indented, "")
            }
        }
        Body::Text(_) => lines.collect::<Vec<_>>().concat(),
        Body::Bytes(_) => return None,
    };
    let is_whole = matches!(message.body, Body::Json(_)) || line.len() as u64 == message.bytes;
    (is_whole && message.bytes <= SHOWN as u64 && message.gzip().is_none()).then_some(line)
}

/// A dead letter starts where it was first published.
fn message_presets(message: &Message) -> Presets {
    let (exchange, key) = match message.first_death() {
        Some(death) => (&death.exchange, death.keys.first().unwrap_or(&message.key)),
        None => (&message.exchange, &message.key),
    };
    let headers: serde_json::Map<_, _> = message
        .headers
        .clone()
        .into_iter()
        .filter(|(name, _)| !ADDED.iter().any(|it| name.starts_with(it)))
        .collect();
    let own = message
        .properties
        .iter()
        .filter(|(name, _)| !["user-id", "gzip", "cut"].contains(&name.raw()));
    let properties: serde_json::Map<_, _> = own
        .map(|(name, value)| (name.raw().to_owned(), value.raw().into()))
        .collect();
    let line = |all: serde_json::Map<_, _>| {
        let words = pairs::written(&all);
        let line = words.join(" ");
        if words.is_empty() || pairs::split(&line) == words {
            line
        } else {
            serde_json::Value::Object(all).to_string()
        }
    };
    vec![
        ("exchange", exchange_label(exchange.raw()).raw().to_owned()),
        ("key", key.raw().to_owned()),
        ("body", editable_body(message).unwrap_or_default()),
        ("header", line(headers)),
        ("property", line(properties)),
    ]
}

/// A shovel starts at the selected queue, and a policy at the selected family of queues.
fn of_queues(spec: &RunbookSpec, thing: &Subject) -> Option<Presets> {
    let (vhost, answer) = match (spec.runbook()?, thing) {
        (Runbook::ShovelSet, Subject::Queue { vhost, name }) => {
            (vhost, ("from", name.0.raw().to_owned()))
        }
        (
            Runbook::PolicySet,
            Subject::QueueGroup(QueueGroup(Membership::Family(vhost, family))),
        ) => {
            let parts: Vec<String> = family.raw().split('*').map(regex_syntax::escape).collect();
            (vhost, ("pattern", format!("^{}$", parts.join(".*"))))
        }
        _ => return None,
    };
    Some(vec![("vhost", vhost.0.raw().to_owned()), answer])
}

impl App {
    /// The first answers of a form, by the keys of its arguments.
    pub(crate) fn presets(&self, spec: &RunbookSpec, now: Moment) -> Presets {
        if let Some(subject) = self.chosen(now).first() {
            let thing = if let Subject::Finding { about, .. } = subject {
                about
            } else {
                subject
            };
            if let Some(presets) = self
                .object_presets(spec, thing)
                .or_else(|| of_queues(spec, thing))
            {
                return presets;
            }
        }
        let takes_them =
            matches!(spec.group, Group::Routes | Group::Access) || spec == route_spec();
        let Some(subject) = self.chosen(now).into_iter().next().filter(|_| takes_them) else {
            return Vec::new();
        };
        let is = |runbooks: &[Runbook]| runbooks.iter().any(|it| it.spec() == spec);
        let remedy = self.finding(&subject).and_then(|it| it.runbook.as_ref());
        if let Some(remedy) =
            remedy.filter(|it| it.runbook.spec() == spec && !it.answers.is_empty())
        {
            return remedy.answers.clone();
        }
        #[expect(
            clippy::wildcard_enum_match_arm,
            reason = "the others are about themselves"
        )]
        let mut presets = match &subject {
            Subject::Finding { about, .. } | Subject::Change { about, .. } => {
                self.of_thing(spec, about)
            }
            thing => self.of_thing(spec, thing),
        };
        // What is declared is not what is selected.
        if is(&[Runbook::QueueDeclare, Runbook::ExchangeDeclare]) {
            presets.retain(|(key, _)| *key == "vhost");
        }
        presets
    }

    fn of_thing(&self, spec: &RunbookSpec, thing: &Subject) -> Presets {
        let sends = spec == Runbook::Publish.spec() || spec == route_spec();
        let vhost = |vhost: &VhostName| ("vhost", vhost.0.raw().to_owned());
        if let Some((message, looked)) = self
            .message(thing)
            .zip(self.looked.as_ref())
            .filter(|_| sends)
        {
            return [message_presets(message), vec![vhost(&looked.vhost)]].concat();
        }
        if let Subject::Queue { vhost: own, name } = &self.home_of(thing) {
            let name = name.0.raw().to_owned();
            let named = if sends {
                [("exchange", DEFAULT_EXCHANGE.to_owned()), ("key", name)]
            } else {
                [("queue", name.clone()), ("to", name)]
            };
            return [named.to_vec(), vec![vhost(own)]].concat();
        }
        if let Some((own, _, exchange)) =
            self.model.catalog.last().and_then(|it| it.exchange(thing))
        {
            return vec![
                ("exchange", exchange_label(&exchange.name).raw().to_owned()),
                vhost(own),
            ];
        }
        self.of_row(thing).unwrap_or_default()
    }

    /// The columns of a listed resource.
    fn of_row(&self, thing: &Subject) -> Option<Presets> {
        let Subject::Resource { kind, name } = thing else {
            return None;
        };
        let (spec, page) = (
            kind.spec(),
            self.model
                .resources
                .of(&Subject::Resources(*kind))?
                .last()?,
        );
        let row = page.rows.iter().find(|row| spec.key_of(row) == *name)?;
        let word = |id: &str| {
            Some(
                row.cell(spec.fields.iter().position(|it| it.id == id)?)
                    .word()
                    .to_owned(),
            )
        };
        let to = if word("to").as_deref() == Some("exchange") {
            "to-exchange"
        } else {
            "to"
        };
        let bound = [
            ("exchange", "source"),
            ("key", "routing_key"),
            (to, "destination"),
        ]
        .into_iter()
        .filter(|_| *kind == Resource::Bindings);
        let same = ["exchange", "vhost", "user", "configure", "write", "read"].map(|it| (it, it));
        Some(
            same.into_iter()
                .chain(bound)
                .filter_map(|(key, id)| Some((key, word(id)?)))
                .collect(),
        )
    }
}
