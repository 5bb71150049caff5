//! Owns the text of an export, secrets included: the forms in which releases and tools write an entry,
//! and the one form in which it is compared and sent.

use super::{Defined, DefinedObject, Definitions, DefinitionsPart};
use crate::collections::IntoTree;
use crate::text::Shown;
use serde_json::{Map, Value, json};
use std::collections::{BTreeMap, BTreeSet};
use strum::IntoEnumIterator;

type Table = Map<String, Value>;

#[derive(Debug, thiserror::Error)]
pub enum ExportError {
    #[error("it is not JSON: see line {0}, column {1}")]
    Syntax(usize, usize),
    #[error("it exceeds the limit of 127 nested lists and objects: see line {0}, column {1}")]
    TooDeep(usize, usize),
    #[error("it is not an export of definitions")]
    NoExport,
    #[error("`{0}` is not a list")]
    NoList(&'static str),
    #[error(
        "it has no list `vhosts`; if it is the export of one virtual host, name that with --vhost"
    )]
    NoVhosts,
    #[error("it has no list `vhosts`, but entries of several virtual hosts")]
    SeveralVhosts,
    #[error("it is an export of a whole cluster, and has no vhost {0}")]
    NoSuchVhost(Shown),
    #[error("entry {0} of `{1}` needs a string in `{2}`")]
    Unnamed(usize, &'static str, &'static str),
}

/// It has no `Debug`, because it holds secrets.
#[expect(missing_debug_implementations, reason = "it may hold a secret")]
pub struct Export(Table);

impl Export {
    pub fn parse(json: &str) -> Result<Self, ExportError> {
        let parsed = serde_json::from_str(json).map_err(|error| {
            // serde_json has no category for its own limit.
            if error.to_string().starts_with("recursion limit") {
                ExportError::TooDeep(error.line(), error.column())
            } else {
                ExportError::Syntax(error.line(), error.column())
            }
        })?;
        let Value::Object(parts) = parsed else {
            return Err(ExportError::NoExport);
        };
        let lists = || {
            DefinitionsPart::iter()
                .map(<&str>::from)
                .filter_map(|name| Some((name, parts.get(name)?)))
        };
        lists().next().ok_or(ExportError::NoExport)?;
        if let Some((name, _)) = lists().find(|(_, it)| !it.is_array()) {
            return Err(ExportError::NoList(name));
        }
        Ok(Self(parts))
    }

    /// An export with these fields.
    pub fn of(fields: impl IntoIterator<Item = (&'static str, Value)>) -> Self {
        Self(
            fields
                .into_iter()
                .map(|(name, it)| (name.to_owned(), it))
                .collect(),
        )
    }

    pub fn add_exchanges(&mut self, more: Vec<Value>) {
        if let Some(Value::Array(exchanges)) = self.0.get_mut("exchanges") {
            exchanges.extend(more);
        }
    }

    /// Gives each virtual host without metadata that of its row in `listed`.
    pub fn add_metadata(&mut self, listed: &[Value]) {
        let metadata: BTreeMap<_, _> = listed
            .iter()
            .filter_map(|row| row["name"].as_str().zip(row["metadata"].as_object()))
            .into_map();
        let vhosts = self.0.get_mut("vhosts").and_then(Value::as_array_mut);
        for vhost in vhosts
            .into_iter()
            .flatten()
            .filter_map(Value::as_object_mut)
        {
            if let Some(&own) = vhost
                .get("name")
                .and_then(|name| metadata.get(name.as_str()?))
            {
                let own = Value::from(own.clone());
                vhost.entry("metadata").or_insert(own);
            }
        }
    }

    /// Without other virtual hosts, and without what belongs to none.
    #[must_use]
    pub fn only_of(mut self, vhost: &str) -> Self {
        for (part, rows) in &mut self.0 {
            let key = if part == "vhosts" { "name" } else { "vhost" };
            let is_about_users = part.ends_with("permissions");
            if let Value::Array(rows) = rows {
                rows.retain(|it| it.get(key).is_some_and(|it| it == vhost) && !is_about_users);
            }
        }
        self
    }

    pub fn into_json(self) -> String {
        Value::from(self.0).to_string()
    }

    fn rows(&self, part: DefinitionsPart) -> impl Iterator<Item = &Value> {
        let list = self.0.get(<&str>::from(part));
        list.and_then(Value::as_array).into_iter().flatten()
    }

    /// Makes the export of one virtual host that of a cluster which has only `vhost`.
    fn widen(&mut self, vhost: Option<&str>) -> Result<(), ExportError> {
        if let Some(vhosts) = self.0.get("vhosts") {
            // `definitions-save --vhost` writes one virtual host and no users.
            let ([only], None) = (
                vhosts.as_array().map_or(&[][..], Vec::as_slice),
                self.rows(DefinitionsPart::Users).next(),
            ) else {
                return Ok(());
            };
            if vhost.is_none_or(|vhost| only["name"] == vhost) {
                return Ok(());
            }
            let metadata = only.get("metadata").cloned();
            self.0.remove("vhosts");
            self.0
                .extend(metadata.map(|metadata| ("metadata".to_owned(), metadata)));
        }
        let vhost = vhost.ok_or(ExportError::NoVhosts)?;
        // Older releases leave the name in policies and parameters.
        let mut named = BTreeSet::new();
        let rows = self
            .0
            .values_mut()
            .filter_map(Value::as_array_mut)
            .flatten();
        for row in rows.filter_map(Value::as_object_mut) {
            named.extend(
                row.insert("vhost".to_owned(), vhost.into())
                    .map(|it| it.to_string()),
            );
        }
        if named.len() > 1 {
            return Err(ExportError::SeveralVhosts);
        }
        let metadata = self.0.remove("metadata").unwrap_or_else(|| json!({}));
        self.0.insert(
            "vhosts".to_owned(),
            json!([{ "name": vhost, "metadata": metadata }]),
        );
        Ok(())
    }

    /// The default queue types that a file sets, by virtual host, unless a broker wrote it: a broker leaves
    /// out only the type `classic`.
    fn default_types(&self) -> BTreeMap<&str, &Value> {
        let is_exported = ["rabbit_version", "rabbitmq_version"]
            .iter()
            .any(|it| self.0.contains_key(*it));
        let vhosts = self.rows(DefinitionsPart::Vhosts).filter(|_| !is_exported);
        vhosts
            .filter_map(|it| {
                it["name"]
                    .as_str()
                    .zip(it.pointer("/metadata/default_queue_type"))
            })
            .into_map()
    }

    /// The entries of a list, by key. Of two with one key the last counts.
    fn entries(&self, part: DefinitionsPart) -> Result<BTreeMap<Vec<String>, Value>, ExportError> {
        let defaults = self.default_types();
        let entries = self.rows(part).zip(1..).map(|(row, number)| {
            let default_type = row["vhost"].as_str().and_then(|it| defaults.get(it));
            let row = canonical(part, row, default_type.copied());
            let key = part
                .key(&row)
                .map_err(|field| ExportError::Unnamed(number, part.into(), field))?;
            Ok((key, row))
        });
        entries.collect()
    }

    /// Its objects: all, or those of one virtual host.
    pub fn definitions(mut self, vhost: Option<&str>) -> Result<Definitions, ExportError> {
        self.widen(vhost)?;
        let mut objects = Vec::new();
        for part in DefinitionsPart::iter() {
            let entries = self.entries(part)?.into_iter();
            objects.extend(entries.map(|(key, row)| DefinedObject::of(part, key, &row)));
        }
        if let Some(vhost) = vhost {
            objects.retain(|it| it.id.vhost() == Some(vhost));
            if objects.is_empty() {
                return Err(ExportError::NoSuchVhost(vhost.into()));
            }
        }
        Ok(Definitions {
            objects,
            ..Definitions::default()
        })
    }
}

/// An export with only these objects, secrets included.
pub fn excerpt(json: &str, only: &[Defined]) -> Result<String, ExportError> {
    let mut export = Export::parse(json)?;
    export.widen(Some(only.iter().find_map(Defined::vhost).unwrap_or("/")))?;
    let mut parts = Table::new();
    // The broker tells by the release how the passwords of an old export are hashed.
    if only.iter().any(|id| id.part == DefinitionsPart::Users) {
        for key in ["rabbit_version", "rabbitmq_version"] {
            parts.extend(export.0.remove_entry(key));
        }
    }
    for part in DefinitionsPart::iter() {
        let mut entries = export.entries(part)?;
        let chosen = only.iter().filter(|id| id.part == part).filter_map(|id| {
            let mut row = entries.remove(&id.key)?;
            if let (Some(kind), Some(Value::Object(arguments))) =
                (&id.queue_type, row.get_mut("arguments"))
            {
                arguments.insert("x-queue-type".to_owned(), kind.as_str().into());
            }
            Some(row)
        });
        parts.insert(<&str>::from(part).to_owned(), chosen.collect());
    }
    Ok(Export(parts).into_json())
}

/// An entry as every release accepts it. Older ones have no defaults for a missing field.
fn canonical(part: DefinitionsPart, row: &Value, default_type: Option<&Value>) -> Value {
    let default_type =
        default_type.filter(|_| row["durable"] != false && row["auto_delete"] != true);
    let mut row = row.as_object().cloned().unwrap_or_default();
    let mut default = |field: &str, value: Value| {
        if row
            .get(field)
            .is_none_or(|it| it.as_array().is_some_and(Vec::is_empty))
        {
            row.insert(field.to_owned(), value);
        }
    };
    if matches!(
        part,
        DefinitionsPart::Queues | DefinitionsPart::Exchanges | DefinitionsPart::Bindings
    ) {
        default("arguments", json!({}));
    }
    match part {
        DefinitionsPart::Queues | DefinitionsPart::Exchanges => {
            default("durable", true.into());
            default("auto_delete", false.into());
        }
        DefinitionsPart::Policies => {
            default("priority", 0.into());
            default("apply-to", "all".into());
        }
        DefinitionsPart::Parameters | DefinitionsPart::GlobalParameters => {
            if let Some(value) = row.get_mut("value") {
                pairs_to_table(value);
                // Deeper in a global parameter, pairs are what its author wrote.
                let table = value
                    .as_object_mut()
                    .filter(|_| part == DefinitionsPart::Parameters);
                table
                    .into_iter()
                    .flat_map(Table::values_mut)
                    .for_each(pairs_to_table);
            }
        }
        DefinitionsPart::Vhosts => {
            if let Some(Value::Object(metadata)) = row.get_mut("metadata") {
                metadata.retain(|key, value| key != "default_queue_type" || !is_unset(value));
            }
        }
        DefinitionsPart::Users
        | DefinitionsPart::Permissions
        | DefinitionsPart::TopicPermissions
        | DefinitionsPart::Bindings => {}
    }
    if part == DefinitionsPart::Queues {
        move_type_to_arguments(&mut row, default_type);
    }
    row.into()
}

fn is_unset(queue_type: &Value) -> bool {
    queue_type.is_null() || matches!(queue_type.as_str(), Some("" | "undefined"))
}

/// An import ignores the field `type` (`rabbit_definitions:add_queue_int`).
fn move_type_to_arguments(queue: &mut Table, default: Option<&Value>) {
    let saved = queue
        .remove("type")
        .or(default.cloned())
        .filter(|it| !is_unset(it));
    if let Some(Value::Object(arguments)) = queue.get_mut("arguments") {
        let argument = arguments.remove("x-queue-type").filter(|it| !is_unset(it));
        let kind = argument.or(saved.filter(|it| it != "classic"));
        // Some releases write the name of the type's module.
        let kind = kind.map(|kind| match kind.as_str() {
            Some("rabbit_classic_queue") => "classic".into(),
            Some("rabbit_quorum_queue") => "quorum".into(),
            Some("rabbit_stream_queue") => "stream".into(),
            _ => kind,
        });
        arguments.extend(kind.map(|it| ("x-queue-type".to_owned(), it)));
    }
}

/// `rabbitmqctl` writes a table within a parameter as a list of pairs, which no import accepts.
fn pairs_to_table(value: &mut Value) {
    let pair = |it: &Value| match it.as_array()?.as_slice() {
        [Value::String(key), value] => Some((key.clone(), value.clone())),
        _ => None,
    };
    let list = value.as_array().filter(|it| !it.is_empty());
    if let Some(table) = list.and_then(|it| it.iter().map(pair).collect::<Option<Table>>()) {
        *value = table.into();
    }
}
