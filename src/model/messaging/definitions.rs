//! An export of definitions as a set of named objects, so that two exports can be compared. Of what may
//! hold a secret, only a digest is kept.

use crate::model::name::VhostName;
use crate::model::policy::{ApplyTo, Definition, PolicyName, PolicyRule};
use crate::model::text::Shown;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use serde_json::{Map, json};
use std::collections::BTreeSet;
use strum::IntoEnumIterator;

/// A list of an export.
#[derive(
    Debug,
    Clone,
    PartialEq,
    Eq,
    PartialOrd,
    Ord,
    Hash,
    Serialize,
    Deserialize,
    Copy,
    strum::EnumIter,
    strum::IntoStaticStr,
)]
#[serde(rename_all = "snake_case")]
#[strum(serialize_all = "snake_case")]
pub(crate) enum Part {
    Vhosts,
    Users,
    Permissions,
    TopicPermissions,
    GlobalParameters,
    Parameters,
    Policies,
    Queues,
    Exchanges,
    Bindings,
}

/// One object in one version. The digest is too short to test guesses of a password against it.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Defined {
    pub(crate) part: Part,
    pub(crate) key: Vec<String>,
    digest: u16,
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub(crate) struct Object {
    pub(crate) id: Defined,
    digest: String,
    /// Its fields, as far as they cannot be secret.
    pub(crate) fields: Value,
}

/// The objects of an export, in the order of their ids.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct Definitions(pub(crate) Vec<Object>);

/// An export in a file on this machine.
#[derive(Debug, Clone)]
pub(crate) struct SavedDefinitions {
    pub(crate) path: String,
    pub(crate) digest: String,
    pub(crate) definitions: Definitions,
}

#[derive(Debug, thiserror::Error)]
pub(crate) enum ExportError {
    #[error("it is not JSON: see line {0}, column {1}")]
    Syntax(usize, usize),
    #[error("it is not an export of a whole cluster: it has no list `vhosts`")]
    NoVhosts,
    #[error("an entry of `{0}` has no `{1}`")]
    Unnamed(&'static str, &'static str),
}

impl Part {
    /// The fields that name an object, and those that are compared.
    fn fields(self) -> (&'static [&'static str], &'static [&'static str]) {
        match self {
            Self::Vhosts => (&["name"], &[]),
            Self::Users => (&["name"], &["password_hash", "tags"]),
            Self::Permissions => (&["vhost", "user"], &["configure", "write", "read"]),
            Self::TopicPermissions => (&["vhost", "user", "exchange"], &["write", "read"]),
            Self::GlobalParameters => (&["name"], &["value"]),
            Self::Parameters => (&["vhost", "component", "name"], &["value"]),
            Self::Policies => (
                &["vhost", "name"],
                &["pattern", "apply-to", "priority", "definition"],
            ),
            Self::Queues => (&["vhost", "name"], &["durable", "auto_delete", "arguments"]),
            Self::Exchanges => (
                &["vhost", "name"],
                &["type", "durable", "auto_delete", "arguments"],
            ),
            Self::Bindings => (
                &[
                    "vhost",
                    "source",
                    "destination_type",
                    "destination",
                    "routing_key",
                    "arguments",
                ],
                &[],
            ),
        }
    }

    pub(crate) fn words(self) -> String {
        <&str>::from(self).replace('_', " ")
    }
}

pub(crate) fn digest(text: &str) -> String {
    let digest = ring::digest::digest(&ring::digest::SHA256, text.as_bytes());
    format!(
        "{:032x}",
        u128::from_be_bytes(digest.as_ref().first_chunk().copied().unwrap_or_default())
    )
}

/// A field as every release and tool would write it.
fn normalised(row: &Value, field: &str) -> Value {
    match (field, row.get(field).cloned().unwrap_or_default()) {
        ("tags", Value::String(tags)) => tags.split(',').filter(|it| !it.is_empty()).collect(),
        ("arguments", Value::Object(mut arguments)) => {
            arguments.retain(|key, value| key != "x-queue-type" || value != "classic");
            arguments.into()
        }
        ("arguments", _) => json!({}),
        // Older releases export an empty table as a list.
        ("value", Value::Array(list)) if list.is_empty() => json!({}),
        (_, value) => value,
    }
}

fn public_fields(part: Part, row: &Value) -> Value {
    let component = row.get("component").and_then(Value::as_str);
    let mut fields = row.as_object().cloned().unwrap_or_default();
    if matches!(
        part,
        Part::Users | Part::GlobalParameters | Part::Parameters
    ) && component != Some("operator_policy")
    {
        fields.retain(|key, _| matches!(key.as_str(), "name" | "vhost" | "component"));
        for key in ["src-queue", "dest-queue"] {
            fields.extend(
                row.pointer(&format!("/value/{key}"))
                    .map(|it| (key.to_owned(), it.clone())),
            );
        }
    }
    fields.into()
}

impl Object {
    fn of(part: Part, row: &Value) -> Result<Self, ExportError> {
        let (naming, compared) = part.fields();
        let key = naming.iter().map(|field| {
            let value = normalised(row, field);
            if value.is_null() {
                return Err(ExportError::Unnamed(part.into(), field));
            }
            Ok(value
                .as_str()
                .map_or_else(|| value.to_string(), str::to_owned))
        });
        let digest = digest(
            &compared
                .iter()
                .map(|field| normalised(row, field))
                .collect::<Value>()
                .to_string(),
        );
        let short = u16::from_str_radix(digest.get(..4).unwrap_or_default(), 16).unwrap_or(0);
        Ok(Self {
            id: Defined {
                part,
                key: key.collect::<Result<_, _>>()?,
                digest: short,
            },
            digest,
            fields: public_fields(part, row),
        })
    }

    /// A field that holds text; empty if it is missing.
    pub(crate) fn text(&self, field: &str) -> &str {
        self.fields
            .get(field)
            .and_then(Value::as_str)
            .unwrap_or_default()
    }

    pub(crate) fn is_like(&self, other: &Self) -> bool {
        self.digest == other.digest
    }

    pub(crate) fn policy(&self) -> Option<PolicyRule> {
        Some(PolicyRule {
            vhost: VhostName::new(self.text("vhost")),
            name: PolicyName(self.text("name").into()),
            pattern: self.text("pattern").into(),
            apply_to: match self.text("apply-to") {
                "" => ApplyTo::All,
                text => ApplyTo::parse(text).ok()?,
            },
            priority: self
                .fields
                .get("priority")
                .and_then(Value::as_i64)
                .unwrap_or(0),
            definition: Definition::parse(&self.fields.get("definition")?.to_string()).ok()?,
        })
    }
}

impl Defined {
    pub(crate) fn name(&self) -> Shown {
        let (vhost, name) = match self.key.as_slice() {
            [vhost, source, _, destination, key, _] => {
                (vhost.as_str(), format!("{source} to {destination} ({key})"))
            }
            [vhost, rest @ ..] if !rest.is_empty() => (vhost.as_str(), rest.join(" ")),
            only => ("/", only.concat()),
        };
        Shown::new(&if vhost == "/" {
            name
        } else {
            format!("{name} in {vhost}")
        })
    }
}

fn export(json: &str) -> Result<Value, ExportError> {
    let export: Value =
        serde_json::from_str(json).map_err(|it| ExportError::Syntax(it.line(), it.column()))?;
    Some(export)
        .filter(|it| it.get("vhosts").is_some_and(Value::is_array))
        .ok_or(ExportError::NoVhosts)
}

fn rows(export: &Value, part: Part) -> impl Iterator<Item = &Value> {
    export
        .get(<&str>::from(part))
        .and_then(Value::as_array)
        .into_iter()
        .flatten()
}

impl Definitions {
    pub(crate) fn parse(json: &str) -> Result<Self, ExportError> {
        let export = export(json)?;
        let objects =
            Part::iter().flat_map(|part| rows(&export, part).map(move |row| Object::of(part, row)));
        let mut objects: Vec<Object> = objects.collect::<Result<_, _>>()?;
        objects.sort_by(|one, other| one.id.cmp(&other.id));
        Ok(Self(objects))
    }

    /// The object of the same name, in whichever version.
    pub(crate) fn find(&self, id: &Defined) -> Option<&Object> {
        self.0.get(
            self.0
                .binary_search_by_key(&(id.part, &id.key), |it| (it.id.part, &it.id.key))
                .ok()?,
        )
    }

    pub(crate) fn has_vhost(&self, name: &str) -> bool {
        self.find(&Defined {
            part: Part::Vhosts,
            key: vec![name.to_owned()],
            digest: 0,
        })
        .is_some()
    }

    pub(crate) fn of(&self, part: Part) -> impl Iterator<Item = &Object> {
        self.0.iter().filter(move |it| it.id.part == part)
    }
}

/// An export with only these objects, secrets included.
pub(crate) fn excerpt(json: &str, only: &[Defined]) -> Result<String, ExportError> {
    let (export, only) = (export(json)?, only.iter().collect::<BTreeSet<_>>());
    let parts = Part::iter().map(|part| {
        let chosen = rows(&export, part)
            .filter(|row| Object::of(part, row).is_ok_and(|it| only.contains(&it.id)));
        (<&str>::from(part).to_owned(), chosen.cloned().collect())
    });
    Ok(Value::from(parts.collect::<Map<_, _>>()).to_string())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn secrets_reach_the_excerpt_but_not_the_model() {
        let json = json!({ "vhosts": [{ "name": "/" }], "users": [{ "name": "a", "password_hash": "hunter22" }],
      "parameters": [{ "vhost": "/", "component": "shovel", "name": "s", "value": { "src-uri": "hunter23" } }] }).to_string();
        let parsed = Definitions::parse(&json).unwrap();
        assert!(!format!("{parsed:?}").contains("hunter"));
        let users: Vec<_> = parsed.of(Part::Users).map(|it| it.id.clone()).collect();
        let sent = excerpt(&json, &users).unwrap();
        assert!(sent.contains("hunter22") && !sent.contains("hunter23"));
    }
}
