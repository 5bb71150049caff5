//! An export of definitions as a set of named objects, so that two exports can be compared. Of what may
//! hold a secret, only a digest is kept.

mod admission;
pub(crate) mod api_object;
pub mod catalog;
mod export;
pub(crate) mod limits;
pub mod link_definition;
pub(crate) mod link_uri;
pub(crate) mod links;
mod password;
pub(crate) mod permissions;
pub mod policy;
pub mod resource;
mod rules;
#[cfg(test)]
mod tests;
pub mod vhost;

pub use admission::{
    Admission, ImportExtensions, check_declaration, check_topic_key, is_queue_argument,
};
pub use export::{Export, excerpt};
pub use rules::ImportRejection;

use crate::name::VhostName;
use crate::text::Shown;
use password::Password;
use policy::{ApplyTo, Definition, PolicyName, PolicyRule};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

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
pub enum DefinitionsPart {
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
    pub part: DefinitionsPart,
    pub key: Vec<String>,
    /// `None` for a user without a password hash: the broker makes its own.
    digest: Option<u16>,
    /// The `x-queue-type` with which a queue is imported.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    queue_type: Option<String>,
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct DefinedObject {
    pub id: Defined,
    digest: String,
    /// Its fields, as far as they cannot be secret.
    pub fields: Value,
    /// What is wrong with the fields that are not kept.
    #[serde(skip)]
    rejection: Option<ImportRejection>,
    /// For a shovel, the digests of the paths in its source URIs: that of a malformed one may hold a password.
    #[serde(skip)]
    source_vhosts: Vec<String>,
    #[serde(skip)]
    password: Password,
}

/// The objects of an export, in the order of their ids.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(transparent)]
pub struct Definitions {
    pub objects: Vec<DefinedObject>,
    #[serde(skip)]
    pub extensions: ImportExtensions,
}

/// An export in a file on this machine.
#[derive(Debug, Clone)]
pub struct SavedDefinitions {
    pub path: String,
    /// Whether rmqtop saved it.
    pub is_own: bool,
    /// Whether it holds only a link as it was before a run, to take the place of what that run made of it.
    pub is_earlier_link: bool,
    pub digest: String,
    pub definitions: Definitions,
}

impl DefinitionsPart {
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

    /// What names an entry, or the field that fails to.
    fn key(self, row: &Value) -> Result<Vec<String>, &'static str> {
        let (naming, _) = self.fields();
        let key = naming.iter().map(|field| match *field {
            "arguments" => Ok(normalised(row, field).to_string()),
            _ => row[field].as_str().map(str::to_owned).ok_or(*field),
        });
        key.collect()
    }

    pub fn words(self) -> String {
        <&str>::from(self).replace('_', " ")
    }
}

pub fn digest(text: &str) -> String {
    let digest = ring::digest::digest(&ring::digest::SHA256, text.as_bytes());
    format!(
        "{:032x}",
        u128::from_be_bytes(digest.as_ref().first_chunk().copied().unwrap_or_default())
    )
}

/// A field as every release and tool would write it.
fn normalised(row: &Value, field: &str) -> Value {
    match (field, row.get(field).cloned().unwrap_or_default()) {
        ("tags", Value::String(tags)) => tags
            .split(',')
            .map(str::trim)
            .filter(|it| !it.is_empty())
            .collect(),
        ("arguments", Value::Object(mut arguments)) => {
            arguments.retain(|key, value| key != "x-queue-type" || value != "classic");
            arguments.into()
        }
        ("arguments", _) => json!({}),
        ("value", value) => without_empty_lists(value),
        (_, value) => value,
    }
}

/// Older releases export an empty table as a list.
fn without_empty_lists(value: Value) -> Value {
    if let Value::Object(table) = value {
        let fields = table.into_iter();
        return fields
            .map(|(key, it)| (key, without_empty_lists(it)))
            .collect();
    }
    if value == json!([]) { json!({}) } else { value }
}

/// The virtual host of an AMQP URI.
pub fn vhost_in(uri: &str) -> Option<String> {
    let (_, rest) = uri.split('?').next()?.split_once("://")?;
    let path = rest.split_once('/').map(|(_, path)| path);
    let mut pieces = path.filter(|it| !it.is_empty()).unwrap_or("/").split('%');
    let mut bytes = pieces.next()?.as_bytes().to_vec();
    for piece in pieces {
        let (code, text) = piece.split_at_checked(2)?;
        bytes.push(u8::from_str_radix(code, 16).ok()?);
        bytes.extend(text.bytes());
    }
    String::from_utf8(bytes).ok()
}

fn public_fields(part: DefinitionsPart, row: &Value) -> Value {
    let component = row.get("component").and_then(Value::as_str);
    let mut fields = row.as_object().cloned().unwrap_or_default();
    if matches!(
        part,
        DefinitionsPart::Users | DefinitionsPart::GlobalParameters | DefinitionsPart::Parameters
    ) && !matches!(component, Some("operator_policy" | "vhost-limits"))
    {
        fields.retain(|key, _| matches!(key.as_str(), "name" | "vhost" | "component"));
        for key in ["src-queue", "dest-queue"] {
            fields.extend(
                row.pointer(&format!("/value/{key}"))
                    .map(|it| (key.to_owned(), it.clone())),
            );
        }
    }
    if part == DefinitionsPart::Users {
        for field in ["tags", "limits"] {
            fields.insert(field.to_owned(), normalised(row, field));
        }
    }
    fields.into()
}

impl DefinedObject {
    fn of(part: DefinitionsPart, key: Vec<String>, row: &Value) -> Self {
        let (_, compared) = part.fields();
        let digest = digest(
            &compared
                .iter()
                .map(|field| normalised(row, field))
                .collect::<Value>()
                .to_string(),
        );
        let short = u16::from_str_radix(digest.get(..4).unwrap_or_default(), 16).unwrap_or(0);
        let is_comparable = part != DefinitionsPart::Users || row.get("password_hash").is_some();
        let rejection = if part == DefinitionsPart::Users {
            rules::user(row).err()
        } else if matches!(
            part,
            DefinitionsPart::Parameters | DefinitionsPart::GlobalParameters
        ) {
            rules::parameter(row).err()
        } else {
            None
        };
        let uris = row
            .pointer("/value/src-uri")
            .into_iter()
            .flat_map(rules::one_or_several);
        let vhosts = uris.filter_map(|it| vhost_in(it.as_str()?));
        Self {
            id: Defined {
                part,
                key,
                digest: is_comparable.then_some(short),
                queue_type: None,
            },
            digest,
            fields: public_fields(part, row),
            rejection,
            source_vhosts: vhosts.map(|vhost| self::digest(&vhost)).collect(),
            password: Password::from_user(row),
        }
    }

    pub fn queue_type(&self) -> &str {
        let kind = self.fields.pointer("/arguments/x-queue-type");
        kind.and_then(Value::as_str).unwrap_or("classic")
    }

    /// Its id for an import that would give a queue the default type of its virtual host.
    pub fn typed_id(&self) -> Defined {
        Defined {
            queue_type: (self.id.part == DefinitionsPart::Queues)
                .then(|| self.queue_type().to_owned()),
            ..self.id.clone()
        }
    }

    pub fn is_operator_policy(&self) -> bool {
        self.id.part == DefinitionsPart::Parameters && self.text("component") == "operator_policy"
    }

    /// Whether it is a shovel that may consume in this virtual host. Any address may lead to this cluster.
    pub fn reads_vhost(&self, vhost: &str) -> bool {
        self.text("component") == "shovel"
            && (self.text("vhost") == vhost || self.source_vhosts.contains(&digest(vhost)))
    }

    /// A field that holds text; empty if it is missing.
    pub fn text(&self, field: &str) -> &str {
        self.fields
            .get(field)
            .and_then(Value::as_str)
            .unwrap_or_default()
    }

    pub fn is_like(&self, other: &Self) -> bool {
        self.digest == other.digest
    }

    /// Whether this user is known to have the password of `present`.
    pub fn has_password_of(&self, present: &Self) -> bool {
        self.password.matches(&present.password)
    }

    /// The rule of a policy or an operator policy.
    pub fn policy(&self) -> Option<PolicyRule> {
        let rule = if self.is_operator_policy() {
            self.fields.get("value")?
        } else {
            (self.id.part == DefinitionsPart::Policies).then_some(&self.fields)?
        };
        Some(PolicyRule {
            vhost: VhostName::new(self.text("vhost")),
            name: PolicyName(self.text("name").into()),
            pattern: rule["pattern"].as_str()?.into(),
            apply_to: ApplyTo::parse(rule["apply-to"].as_str().unwrap_or("all")).ok()?,
            priority: rule["priority"].as_i64().unwrap_or(0),
            definition: Definition::parse(&rule["definition"].to_string()).ok()?,
        })
    }
}

impl Defined {
    /// The virtual host that it is, or belongs to.
    pub fn vhost(&self) -> Option<&str> {
        let is_global = matches!(
            self.part,
            DefinitionsPart::Users | DefinitionsPart::GlobalParameters
        );
        self.key.first().filter(|_| !is_global).map(String::as_str)
    }

    pub fn is_comparable(&self) -> bool {
        self.digest.is_some()
    }

    pub fn name(&self) -> Shown {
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

impl Definitions {
    pub fn named<T: AsRef<str>>(&self, part: DefinitionsPart, key: &[T]) -> Option<&DefinedObject> {
        let at = self.objects.binary_search_by(|it| {
            let own = it.id.key.iter().map(String::as_str);
            it.id
                .part
                .cmp(&part)
                .then_with(|| own.cmp(key.iter().map(AsRef::as_ref)))
        });
        self.objects.get(at.ok()?)
    }

    /// The object of the same name, in whichever version.
    pub fn find(&self, id: &Defined) -> Option<&DefinedObject> {
        self.named(id.part, &id.key)
    }

    /// Whether it has the object in this version.
    pub fn has(&self, id: &Defined) -> bool {
        self.find(id)
            .is_some_and(|it| !id.is_comparable() || it.id.digest == id.digest)
    }

    pub fn has_vhost(&self, name: &str) -> bool {
        self.named(DefinitionsPart::Vhosts, &[name]).is_some()
    }

    pub fn of(&self, part: DefinitionsPart) -> impl Iterator<Item = &DefinedObject> {
        self.objects.iter().filter(move |it| it.id.part == part)
    }
}

impl Defined {
    /// Its list, the fields that name it there, and its queue type, for `invocation/excerpt.jq`.
    pub fn selector(&self) -> Value {
        let value = |(field, text): (&&'static str, &String)| match *field {
            "arguments" => (*field, serde_json::from_str(text).unwrap_or_default()),
            _ => (*field, json!(text)),
        };
        let fields: Value = self
            .part
            .fields()
            .0
            .iter()
            .zip(&self.key)
            .map(value)
            .collect();
        json!([self.part, fields, self.queue_type])
    }
}
