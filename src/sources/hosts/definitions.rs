//! Owns the copy of a node's definitions: users with password hashes, virtual hosts, policies,
//! queues. It is fetched right before a run that destroys some of them, and is never an
//! observation: nothing that is displayed or kept in the model may contain secrets.

use crate::management::{Api, internal_exchanges, readable_export, whole_export};
use crate::source::HostAccess;
use rmqtop_commands::Read;
use rmqtop_commands::read::EXPORT_LIMIT;
use rmqtop_connections::link::SLOW_HOST;
use rmqtop_model::{Export, FailureKind, NodeName, SourceFailure};
use secrecy::SecretString;
use serde_json::value::RawValue;
use std::collections::BTreeMap;
use std::time::Duration;

/// The time limit of a request to the API.
const LIMIT: Duration = Duration::from_secs(63);

/// The definitions of one node.
#[derive(Debug)]
pub(crate) struct DefinitionsOf {
    pub(crate) reach: HostAccess,
    pub(crate) node: NodeName,
}

impl DefinitionsOf {
    /// The export with the internal exchanges. A node whose API does not answer must remain repairable, so its
    /// copy goes without them; a restore then names their bindings as skipped.
    async fn completed(&self, api: &Api, json: &str) -> String {
        let listed = Box::pin(internal_exchanges(api, &self.reach.host)).await;
        let mut internal = listed.unwrap_or_default();
        internal.retain(|it| {
            it["name"]
                .as_str()
                .is_some_and(|name| !name.starts_with("amq."))
        });
        if !internal.is_empty()
            && let Ok(mut export) = Export::parse(json)
        {
            export.add_exchanges(internal);
            return export.into_json();
        }
        json.to_owned()
    }

    /// Like `fetch`, from the API.
    pub(crate) async fn read(&self, api: &Api) -> Result<SecretString, SourceFailure> {
        api.prepare().await?;
        let export = Box::pin(readable_export(api, &self.reach.host, LIMIT)).await?;
        Ok(export.into_json().into())
    }

    /// The JSON for `rabbitmqctl import_definitions`.
    pub(crate) async fn fetch(&self, api: &Api) -> Result<SecretString, SourceFailure> {
        let node = self.node.clone();
        let read = Read::Definitions { node };
        let limit = EXPORT_LIMIT + SLOW_HOST;
        let output = self.reach.link()?.read(&read, limit).await?;
        match whole(&output.stdout) {
            Some(json) if output.code == Some(0) => Ok(self.completed(api, json).await.into()),
            // Older releases crash on a federation upstream set (seen on 3.10.8), but their API does not.
            None if [&output.stdout, &output.stderr]
                .iter()
                .any(|it| it.contains("runtime_parameter_definition")) =>
            {
                let export = Box::pin(whole_export(api, &self.reach.host, LIMIT)).await?;
                Ok(export.into_json().into())
            }
            _ => {
                // Do not quote its output: it may contain password hashes.
                let words = output.stderr.lines().find(|line| {
                    let line = line.trim();
                    !line.is_empty() && line != "Error:"
                });
                let words = words.unwrap_or("its output could not be parsed");
                let text = format!("rabbitmqctl export_definitions of {}: {words}", self.node);
                Err(SourceFailure::new(FailureKind::Server, text))
            }
        }
    }
}

/// The JSON after the banner, if it is complete.
fn whole(text: &str) -> Option<&str> {
    let json = text.get(text.find('{')?..)?.trim_end();
    let parts: BTreeMap<&str, &RawValue> = serde_json::from_str(json).ok()?;
    let has_all = ["users", "vhosts", "policies", "queues"]
        .iter()
        .all(|part| parts.contains_key(part));
    has_all.then_some(json)
}

#[cfg(test)]
mod tests {
    use super::whole;

    /// Shortened output of `rabbitmqctl` 3.10.8.
    const TEXT: &str = "Exporting definitions in JSON to a file at \"-\" ...\n\
        {\"rabbit_version\":\"3.10.8\",\"users\":[],\"vhosts\":[{\"name\":\"/\"}],\
        \"policies\":[],\"queues\":[]}\n";

    #[test]
    fn only_complete_definitions_are_accepted() {
        let json = whole(TEXT).unwrap();
        assert!(json.starts_with("{\"rabbit_version\"") && json.ends_with('}'));
        let cut = TEXT.trim_end().trim_end_matches('}');
        for text in [cut, "", "Error: unable to connect", "{}", "{\"users\":[]}"] {
            assert_eq!(whole(text), None, "{text}");
        }
    }
}
