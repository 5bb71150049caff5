//! Compares the password of a user in a file of definitions with the one that the broker has. It is never printed or
//! stored, and of a hash only the salt and a digest are kept.

use super::digest;
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use ring::digest::{SHA256, SHA512};
use serde_json::Value;
use std::fmt;

#[derive(Clone, Default, PartialEq, Eq)]
pub(super) enum Password {
    /// The user cannot log in with one.
    #[default]
    Absent,
    Plain(String),
    Hashed {
        algorithm: Option<String>,
        salt: Vec<u8>,
        digest: String,
    },
}

impl fmt::Debug for Password {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Password")
    }
}

impl Password {
    pub(super) fn from_user(row: &Value) -> Self {
        let text = |field: &str| row[field].as_str().unwrap_or_default();
        let hash = text("password_hash");
        if !hash.is_empty() {
            let mut salt = STANDARD.decode(hash).unwrap_or_default();
            salt.truncate(4);
            Self::Hashed {
                algorithm: row["hashing_algorithm"].as_str().map(str::to_owned),
                salt,
                digest: digest(hash),
            }
        } else if text("password").is_empty() {
            Self::Absent
        } else {
            Self::Plain(text("password").to_owned())
        }
    }

    /// Whether it is known to be the same. Two hashes with different salts may or may not be.
    pub(super) fn matches(&self, present: &Self) -> bool {
        let Self::Hashed {
            algorithm,
            salt,
            digest: wanted,
        } = present
        else {
            return self == present;
        };
        match self {
            Self::Absent => false,
            Self::Hashed {
                algorithm: own,
                digest,
                ..
            } => digest == wanted && (own.is_none() || own == algorithm),
            Self::Plain(password) => [&SHA256, &SHA512].into_iter().any(|function| {
                let salted = [salt.as_slice(), password.as_bytes()].concat();
                let hash = ring::digest::digest(function, &salted);
                digest(&STANDARD.encode([salt.as_slice(), hash.as_ref()].concat())) == *wanted
            }),
        }
    }
}
