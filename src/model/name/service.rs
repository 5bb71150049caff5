//! Owns the name of a systemd service, and its validation.

use super::NameError;
use crate::text::Shown;
use serde::{Deserialize, Serialize};
use std::fmt;

/// The name of a systemd service, such as `rabbitmq-server` or `keepalived@eth0.service`.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub struct ServiceName(Box<str>);

/// Endings of other units, which are not services (systemd.unit(5)).
const OTHER_UNITS: [&str; 10] = [
    ".socket",
    ".device",
    ".mount",
    ".automount",
    ".swap",
    ".target",
    ".path",
    ".timer",
    ".slice",
    ".scope",
];

impl ServiceName {
    /// Accepts letters, digits and `. - _ : @` (systemd.unit(5)), not starting with `-` or `.`.
    /// Globs and escapes are refused, so that one name means one unit.
    pub fn parse(text: &str) -> Result<Self, NameError> {
        let ok = !text.is_empty()
            && text.len() <= 255
            && !text.starts_with(['-', '.', '@'])
            && !OTHER_UNITS.iter().any(|ending| text.ends_with(ending))
            && text
                .chars()
                .all(|c| c.is_ascii_alphanumeric() || matches!(c, '.' | '-' | '_' | ':' | '@'));
        if ok {
            Ok(Self(text.into()))
        } else {
            Err(NameError::Service(Shown::new(text)))
        }
    }

    /// The broker's service, as named by its packages.
    pub fn rabbitmq_server() -> Self {
        Self("rabbitmq-server".into())
    }

    /// HAProxy's service, as named by its packages.
    pub fn haproxy() -> Self {
        Self("haproxy".into())
    }

    /// keepalived's service, as named by its packages.
    pub fn keepalived() -> Self {
        Self("keepalived".into())
    }

    /// The rsyslog service, which has the same name on every distribution.
    pub fn rsyslog() -> Self {
        Self("rsyslog".into())
    }

    /// The name.
    pub fn as_str(&self) -> &str {
        &self.0
    }
}

text_like!(ServiceName);

#[cfg(test)]
mod tests {
    use crate::name::ServiceName;

    #[test]
    fn only_the_name_of_a_single_service_is_accepted() {
        for good in [
            "rabbitmq-server",
            "rabbitmq-server@2",
            "keepalived.service",
            "rabbitmq-3.13",
        ] {
            assert_eq!(ServiceName::parse(good).unwrap().as_str(), good);
        }
        for bad in [
            "",
            "-M",
            ".service",
            "@1",
            "rabbit*",
            "a b",
            "a/b",
            "a;id",
            "$(id)",
            "a\n",
            "é",
            "epmd.socket",
            "multi-user.target",
        ] {
            assert!(ServiceName::parse(bad).is_err(), "{bad:?}");
        }
    }
}
