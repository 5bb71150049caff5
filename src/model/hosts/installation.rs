//! Where a broker is that was installed outside a package, such as the generic Unix build.

use serde::Deserialize;
use std::collections::BTreeMap;

/// The keys of `install`, in the order in which `scripts/lib/installation.sh` takes them.
const KEYS: [&str; 6] = ["root", "erlang", "user", "home", "config", "data"];

/// The `install` of a host. A key that is not set has an empty value.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Deserialize)]
#[serde(try_from = "BTreeMap<String, String>")]
pub struct Installation(Box<[String; 6]>);

/// Why some keys are no installation.
#[derive(Debug, thiserror::Error)]
pub enum InstallationError {
    #[error("install has no key `{}`; it has {}", .0.escape_debug(), KEYS.join(", "))]
    UnknownKey(String),
    #[error("install needs `root`, the folder that has sbin/rabbitmqctl")]
    NoRoot,
    #[error("install.{0}: expected an absolute path without a colon")]
    Path(String),
    #[error("install.user: expected the name of a user")]
    User,
}

impl TryFrom<BTreeMap<String, String>> for Installation {
    type Error = InstallationError;

    fn try_from(mut keys: BTreeMap<String, String>) -> Result<Self, InstallationError> {
        for (key, value) in &keys {
            let is_plain = !value.contains(|c: char| c.is_control() || c == ':');
            match key.as_str() {
                "user"
                    if is_plain && value.starts_with(|c: char| c.is_alphanumeric() || c == '_') => {
                }
                "user" => return Err(InstallationError::User),
                other if !KEYS.contains(&other) => {
                    return Err(InstallationError::UnknownKey(key.clone()));
                }
                _ if is_plain && value.starts_with('/') => {}
                _ => return Err(InstallationError::Path(key.clone())),
            }
        }
        if !keys.contains_key("root") {
            return Err(InstallationError::NoRoot);
        }
        Ok(Self(Box::new(
            KEYS.map(|key| keys.remove(key).unwrap_or_default()),
        )))
    }
}

impl Installation {
    pub fn values(&self) -> [&str; 6] {
        self.0.each_ref().map(String::as_str)
    }

    /// The keys that are set, with their values.
    pub fn keys(&self) -> Vec<(&'static str, String)> {
        let all = KEYS.into_iter().zip(self.0.iter().cloned());
        all.filter(|(_, value)| !value.is_empty()).collect()
    }
}
