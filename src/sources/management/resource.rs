//! Owns the query for all resources of one kind, made while they are on screen. Any node can answer
//! it. Only the displayed fields are requested, because others may be secrets. Definitions arrive
//! in full, and only their counts are kept.

use super::cluster::OneThing;
use super::{Api, access, catalog, expect_ok, parse_aside, queue_list, tags, wire};
use crate::http::Answer;
use rmqtop_model::queues::depths::FEW;
use rmqtop_model::{
    Cell, FailureKind, Holds, HostName, Login, Payload, Resource, ResourceField, ResourcePage,
    ResourceRow, ResourceSpec, Shape, Shown, SourceFailure, SourceKind, Subject,
};
use serde::de::IgnoredAny;
use serde_json::value::RawValue;
use serde_json::{Map, Value, json};
use std::collections::BTreeMap;

/// All resources of one kind.
#[derive(Debug)]
pub(crate) struct AllOf(pub(crate) &'static ResourceSpec);

impl OneThing for AllOf {
    const KIND: SourceKind = SourceKind::Resources;

    fn subject(&self) -> Subject {
        Subject::Resources(self.0.kind)
    }

    async fn ask(&self, api: &Api, host: &HostName) -> Result<Payload, SourceFailure> {
        let spec = self.0;
        if spec.kind == Resource::Flags {
            Box::pin(tags::check_flags(api, host)).await?;
        }
        if spec.holds == Holds::Access {
            return Box::pin(access::list(api, host, spec)).await;
        }
        let path = self.path(api, host).await?;
        let limit = SourceKind::Resources.spec().limit;
        let answer = expect_ok(api.get_within(host, &path, limit, None).await?);
        let answer = answer.map_err(|failure| {
            if failure.kind != FailureKind::Absent {
                return failure;
            }
            let words = format!("this broker cannot list them: that needs {}", spec.needs);
            SourceFailure::new(FailureKind::Absent, words)
        })?;
        let mut payload = parse_aside(answer, move |answer| parse(spec, answer)).await?;
        if let (Resource::Consumers, Payload::Resources(page)) = (spec.kind, &mut payload) {
            let names = Box::pin(catalog::applications(api, host)).await;
            name_applications(spec, page, &names.unwrap_or_default());
        }
        Ok(payload)
    }
}

/// Fills the last column of the consumers that give a name. The model names the others.
fn name_applications(spec: &ResourceSpec, page: &mut ResourcePage, names: &BTreeMap<Shown, Login>) {
    let word = |row: &ResourceRow, id: &str| match row
        .cell(spec.fields.iter().position(|it| it.id == id)?)
    {
        Cell::Word(word) => Some(word.clone()),
        Cell::Unknown | Cell::Figure(_) => None,
    };
    for row in &mut page.rows {
        let name =
            word(row, "connection").and_then(|connection| names.get(&connection)?.name.clone());
        if let Some((cell, name)) = row.0.last_mut().zip(name) {
            *cell = Cell::Word(name);
        }
    }
}

fn parse(spec: &ResourceSpec, answer: &Answer) -> Result<Payload, SourceFailure> {
    let row = |row: &Value| ResourceRow(spec.fields.iter().map(|it| cell(row, it)).collect());
    let mut page = match spec.holds {
        Holds::Them | Holds::Access => wire::rows(answer, |it| Some(row(&wire::exactly(it)?)))?,
        Holds::Queues(of) => {
            let mut page = wire::rows(answer, |it| {
                let queue: Value = wire::exactly(it)?;
                let is_meant = queue.get("type").and_then(Value::as_str) == Some(of);
                Some(is_meant.then(|| row(&queue)))
            })?;
            let rows = std::mem::take(&mut page.rows).into_iter().flatten();
            let rows: Vec<ResourceRow> = rows.collect();
            ResourcePage {
                total: page
                    .total
                    .map(|_| rows.len() as u64 + page.skipped_rows as u64),
                rows,
                skipped_rows: page.skipped_rows,
                ..ResourcePage::default()
            }
        }
        Holds::Definitions => {
            // Keep the response body out of the error.
            let parts = wire::whole(answer).map_err(|failure| {
                SourceFailure::new(failure.kind, "the definitions could not be parsed")
            })?;
            let rows: Vec<ResourceRow> = counted(&parts).map(|it| row(&it)).collect();
            ResourcePage {
                total: Some(rows.len() as u64),
                rows,
                ..ResourcePage::default()
            }
        }
    };
    // There is no separate count to compare with: the list is whatever this user may see.
    page.exist = page.total;
    Ok(Payload::Resources(page))
}

impl AllOf {
    /// The request path, with only the displayed fields. With very many queues, statistics and
    /// definitions would cost the broker too much.
    async fn path(&self, api: &Api, host: &HostName) -> Result<String, SourceFailure> {
        let Self(spec) = self;
        let fields = spec.fields.iter();
        let columns = fields.map(|field| field.from.trim_start_matches('/').replace('/', "."));
        let columns = columns.collect::<Vec<String>>().join(",");
        let path = spec.path;
        if spec.holds == Holds::Them {
            return Ok(format!("{path}?columns={columns}"));
        }
        let count = queue_list::count(api, host).await?;
        let has_few = count.is_some_and(|count| count <= FEW);
        match (spec.holds, count) {
            (Holds::Definitions, Some(count)) if !has_few => {
                let text = format!(
                    "{count} queues are too many to fetch the definitions live; rabbitmqctl \
                     export_definitions writes them into a file"
                );
                Err(SourceFailure::new(FailureKind::TooLarge, text))
            }
            (Holds::Definitions, _) => Ok(path.to_owned()),
            (Holds::Them | Holds::Access | Holds::Queues(_), _) if has_few => {
                Ok(format!("{path}?columns=type,{columns}"))
            }
            (Holds::Them | Holds::Access | Holds::Queues(_), _) => {
                Ok(format!("{path}?disable_stats=true&columns=type,{columns}"))
            }
        }
    }
}

/// The name and length of each list in the definitions. The contents are dropped unread, because
/// they include password hashes.
fn counted(parts: &BTreeMap<String, &RawValue>) -> impl Iterator<Item = Value> {
    parts.iter().filter_map(|(kind, part)| {
        let part: Vec<IgnoredAny> = serde_json::from_str(part.get()).ok()?;
        Some(json!({ "kind": kind.replace('_', " "), "count": part.len() }))
    })
}

pub(super) fn cell(row: &Value, field: &ResourceField) -> Cell {
    let Some(value) = row.pointer(field.from) else {
        return Cell::Unknown;
    };
    if let (Some(""), Some(words)) = (value.as_str(), field.empty) {
        return Cell::Word(Shown::new(words));
    }
    let is_counted = field.shape == Shape::Figures;
    if let Some(list) = value.as_array().filter(|_| is_counted) {
        return Cell::Figure(list.len() as f64);
    }
    if let Some(states) = value.as_object().filter(|_| field.shape == Shape::States) {
        return exceptions(states);
    }
    match value.as_f64() {
        Some(0.0) if field.shape == Shape::Times => Cell::Unknown,
        Some(figure) => Cell::Figure(figure),
        None if value.is_null() || value == "undefined" => Cell::Unknown,
        None => Cell::Word(Shown::new(&words(value))),
    }
}

/// The nodes on which something does not run. Naming the others too would push them out of sight.
fn exceptions(states: &Map<String, Value>) -> Cell {
    const RUNNING: &str = "running";
    let mut others = states.clone();
    others.retain(|_, state| state != RUNNING);
    match (states.len(), others.len()) {
        (0, _) => Cell::Unknown,
        (_, 0) => Cell::Word(Shown::new(RUNNING)),
        _ => Cell::Word(Shown::new(&words(&others.into()))),
    }
}

/// A value as readable text: `yes`, `administrator, monitoring`, `x-max-length 5`.
fn words(value: &Value) -> String {
    match value {
        Value::Null => String::new(),
        Value::Bool(yes) => if *yes { "yes" } else { "no" }.to_owned(),
        Value::Number(number) => number.to_string(),
        Value::String(text) => text.clone(),
        Value::Array(list) => list.iter().map(words).collect::<Vec<_>>().join(", "),
        Value::Object(map) => {
            let pairs = map
                .iter()
                .map(|(key, value)| format!("{key} {}", words(value)));
            pairs.collect::<Vec<_>>().join(", ")
        }
    }
}

#[cfg(test)]
mod tests {
    use super::{cell, counted, words};
    use rmqtop_model::definitions::resource::RESOURCES;
    use rmqtop_model::{Cell, Resource, Shown};
    use serde_json::json;
    use std::collections::BTreeMap;

    #[test]
    fn a_vhost_names_only_the_nodes_on_which_it_does_not_run() {
        let mut fields = Resource::Vhosts.spec().fields.iter();
        let field = fields.find(|field| field.id == "state").unwrap();
        let state = |states| cell(&json!({ "cluster_state": states }), field);
        assert_eq!(
            state(json!({"a": "running", "b": "running"})).word(),
            "running"
        );
        assert_eq!(
            state(json!({"a": "running", "b": "stopped"})).word(),
            "b stopped"
        );
        assert_eq!(state(json!({})), Cell::Unknown);
    }

    #[test]
    fn values_are_shown_as_text_and_missing_ones_are_unknown() {
        assert_eq!(
            words(&json!(["administrator", "monitoring"])),
            "administrator, monitoring"
        );
        assert_eq!(
            words(&json!({"x-max-length": 5, "x-dead": true})),
            "x-dead yes, x-max-length 5"
        );
        let exchanges = &RESOURCES[0];
        let row = json!({"name": "", "vhost": "undefined", "arguments": {},
            "message_stats": {"publish_in_details": {"rate": 1.5}}});
        let cells: Vec<Cell> = exchanges
            .fields
            .iter()
            .map(|field| cell(&row, field))
            .collect();
        let word = |text: &str| Cell::Word(Shown::new(text));
        assert_eq!(cells[0], word("(default)"));
        assert_eq!(cells[1], Cell::Unknown);
        assert_eq!(cells[3], Cell::Figure(1.5));
        assert_eq!(cells[4], Cell::Unknown);
        assert_eq!(cells[6], word(""));
    }

    #[test]
    fn definitions_are_counted_and_never_kept() {
        let text = r#"{"rabbit_version":"4.3.6","users":[{"name":"a","password_hash":"x"}],
            "topic_permissions":[]}"#;
        let rows: Vec<_> = counted(&serde_json::from_str(text).unwrap()).collect();
        let expected = [
            json!({"kind": "topic permissions", "count": 0}),
            json!({"kind": "users", "count": 1}),
        ];
        assert_eq!(rows, expected);
    }

    #[test]
    fn the_members_of_a_stream_are_counted() {
        let row = json!({"name": "events", "members": ["a", "b", "c"], "first_timestamp": 0});
        let fields = Resource::Streams.spec().fields;
        let cells = fields.iter().map(|field| (field.id, cell(&row, field)));
        let cells: BTreeMap<_, _> = cells.collect();
        assert_eq!(cells["replicas"], Cell::Figure(3.0));
        assert_eq!(cells["since"], Cell::Unknown, "no time is not 1970");
        assert_eq!(cells["segments"], Cell::Unknown);
    }
}
