//! Owns the invocation of a source's script, with the arguments that `Script` lists.

use super::argv::{Argv, script};
use crate::broker::cookie::Salt;
use rmqtop_model::{NodeName, ServiceNames, SourceKind};

/// The script of a source, for one host.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub struct ScriptCall {
    /// The source.
    pub of: SourceKind,
    /// The node of the host, if it has one.
    pub node: Option<NodeName>,
    /// The host's services.
    pub services: ServiceNames,
    /// Makes digests of secrets useless to others.
    pub salt: Salt,
    /// Where its previous output ended.
    pub place: Place,
}

/// Where a script's output ended, in the script's own format; empty at first.
#[derive(Debug, Clone, Default, PartialEq, Eq, Hash)]
pub struct Place(String);

impl Place {
    /// The position in the script's own format.
    pub fn as_str(&self) -> &str {
        &self.0
    }

    /// The position given in the last line of the output, if it has one.
    pub fn after(answer: &str) -> Self {
        let place = answer.lines().next_back();
        let place = place.and_then(|line| line.strip_prefix("next "));
        let is_plain = |place: &&str| {
            let plain = |c: char| c.is_ascii_alphanumeric() || ",:;=-".contains(c);
            place.len() < 400 && place.chars().all(plain)
        };
        Self(place.filter(is_plain).unwrap_or_default().to_owned())
    }
}

impl ScriptCall {
    pub(crate) fn argv(&self) -> Argv {
        let text = self.of.spec().script.map_or("", |script| script.text);
        let words = [
            self.node.as_ref().map_or("", NodeName::as_str),
            self.services.broker.as_str(),
            self.salt.as_str(),
            self.services.haproxy.as_str(),
            self.services.keepalived.as_str(),
            &self.place.0,
        ];
        script(text, words)
    }
}
