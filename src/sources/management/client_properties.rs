//! The query for what one client says about itself, made while the details of its connection are on screen.

use super::cluster::OneThing;
use super::{Api, expect_ok, wire};
use rmqtop_commands::broker::api::encoded;
use rmqtop_model::text::secrets::mask;
use rmqtop_model::{
    Cell, HostName, Payload, ResourcePage, ResourceRow, Shown, SourceFailure, SourceKind, Subject,
};
use serde_json::Value;

/// A connection, by its name.
#[derive(Debug)]
pub(crate) struct ClientProperties(pub(crate) Shown);

impl OneThing for ClientProperties {
    const KIND: SourceKind = SourceKind::Resources;

    fn subject(&self) -> Subject {
        Subject::Connection(self.0.clone())
    }

    async fn ask(&self, api: &Api, host: &HostName) -> Result<Payload, SourceFailure> {
        let path = format!(
            "connections/{}?columns=timeout,auth_mechanism,client_properties",
            encoded(self.0.raw())
        );
        let connection = wire::whole(&expect_ok(api.get(host, &path).await?)?)?;
        Ok(Payload::Resources(ResourcePage {
            rows: rows(&connection),
            ..ResourcePage::default()
        }))
    }
}

/// Each row has a name and its value.
fn rows(connection: &Value) -> Vec<ResourceRow> {
    let settings = [
        ("heartbeat, seconds", "timeout"),
        ("login mechanism", "auth_mechanism"),
    ];
    let settings = settings
        .into_iter()
        .filter_map(|(name, key)| Some((name, connection.get(key)?)));
    let properties = connection
        .get("client_properties")
        .and_then(Value::as_object);
    let properties = properties
        .into_iter()
        .flatten()
        .map(|(name, value)| (name.as_str(), value));
    let mut rows = Vec::new();
    for (name, value) in settings.chain(properties) {
        let text = value
            .as_str()
            .map_or_else(|| value.to_string(), str::to_owned);
        // A secret is recognised by the name before it.
        let line = mask(&format!("{name}={text}"));
        let text = line
            .strip_prefix(name)
            .and_then(|rest| rest.strip_prefix('='));
        rows.push(ResourceRow(vec![
            Cell::Word(Shown::new(name)),
            text.map_or(Cell::Unknown, |text| Cell::Word(Shown::new(text))),
        ]));
    }
    rows
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    #[test]
    fn every_property_is_listed_but_no_password() {
        let connection = json!({ "timeout": 60, "client_properties": { "app_version": "2.7.1", "password": "hunter22" } });
        let rows = super::rows(&connection);
        let words: Vec<[&str; 2]> = rows
            .iter()
            .map(|row| [row.cell(0).word(), row.cell(1).word()])
            .collect();
        assert_eq!(
            words[..2],
            [["heartbeat, seconds", "60"], ["app_version", "2.7.1"]]
        );
        assert_eq!(words[2][0], "password");
        assert!(!words[2][1].contains("hunter22"));
    }
}
