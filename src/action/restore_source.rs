//! What `definitions-restore` reads. Its action has one field and may gain no other, so that field holds
//! the virtual host too, after a NUL, which no path contains. JSON has them as two fields.

use crate::model::text::Shown;
use serde::{Deserialize, Deserializer, Serialize, Serializer};

#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct RestoreSource {
    /// A run or a file.
    pub(crate) from: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) vhost: Option<String>,
}

impl RestoreSource {
    pub(crate) fn of(field: &Shown) -> Self {
        let mut parts = field.raw().splitn(2, '\0').map(str::to_owned);
        Self {
            from: parts.next().unwrap_or_default(),
            vhost: parts.next(),
        }
    }
}

pub(super) fn serialize<S: Serializer>(field: &Shown, serializer: S) -> Result<S::Ok, S::Error> {
    RestoreSource::of(field).serialize(serializer)
}

pub(super) fn deserialize<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Shown, D::Error> {
    let RestoreSource { from, vhost } = RestoreSource::deserialize(deserializer)?;
    Ok(Shown::new(&match vhost {
        Some(vhost) => format!("{from}\0{vhost}"),
        None => from,
    }))
}

#[cfg(test)]
mod tests {
    use crate::action::Action;
    use serde_json::json;

    #[test]
    fn the_vhost_is_a_field_of_its_own_in_json_and_an_option_in_a_command() {
        let mut fields = json!({ "runbook": "definitions-restore", "from": "a.json" });
        for command in [
            "definitions-restore a.json",
            "definitions-restore a.json --vhost=shop",
        ] {
            let action: Action = serde_json::from_value(fields.clone()).unwrap();
            assert_eq!(action.to_string(), command);
            assert_eq!(serde_json::to_value(action).unwrap(), fields);
            fields["vhost"] = "shop".into();
        }
    }
}
