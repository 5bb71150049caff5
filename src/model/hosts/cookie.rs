//! Owns what a host reports about its Erlang cookie: never the cookie, and nothing that could
//! reveal it. The cookies of two hosts can only be compared.
//!
//! Copy this file for a source that one script on the host answers.

use crate::readings::source::Payload;
use crate::readings::spec::Script;
use rmqtop_scripts::read::COOKIE;
use serde::{Deserialize, Serialize};
use std::fmt;

pub(crate) const SCRIPT: Script = Script {
    text: COOKIE,
    read: |text| read(text).map(Payload::Cookie),
};

/// A digest of a cookie with a salt that is as short-lived as this process: equal for equal
/// cookies, and useless to anyone else. Never shown or stored in full.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(into = "String", from = "String")]
pub struct CookieDigest(Box<str>);

impl From<CookieDigest> for String {
    /// Four digits: enough to distinguish the cookies of a recording, but no help in guessing one.
    fn from(CookieDigest(digits): CookieDigest) -> Self {
        let start = digits.len().saturating_sub(4);
        digits.get(start..).unwrap_or_default().to_owned()
    }
}

impl From<String> for CookieDigest {
    fn from(digits: String) -> Self {
        Self(digits.into())
    }
}

impl CookieDigest {
    /// Accepts 64 hexadecimal digits, as `sha256sum` prints them.
    pub fn parse(text: &str) -> Option<Self> {
        let is_digest = text.len() == 64 && text.chars().all(|c| c.is_ascii_hexdigit());
        is_digest.then(|| Self(text.into()))
    }
}

impl fmt::Debug for CookieDigest {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("CookieDigest(…)")
    }
}

/// What may be known about the cookie of a host's service.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct CookieReport {
    /// For comparisons; `None` if there is no cookie yet.
    pub digest: Option<CookieDigest>,
    /// Whether only its owner can read it, and the owner is `rabbitmq`. An Erlang VM refuses to
    /// start with a cookie that others can read.
    pub is_private: bool,
    /// Why it cannot be copied to or from another host.
    pub obstacles: Vec<CookieObstacle>,
}

/// A reason why a host's cookie cannot be copied.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum CookieObstacle {
    /// The configuration sets another cookie, so the file does not count.
    Overridden,
    /// `openssl` is missing, which encrypts the cookie for the transfer.
    NoOpenssl,
}

impl CookieObstacle {
    /// Describes it as the end of a sentence about a host.
    pub fn words(self) -> &'static str {
        match self {
            Self::Overridden => "sets a cookie in its configuration, so the file has no effect",
            Self::NoOpenssl => "has no openssl to encrypt the cookie with",
        }
    }
}

/// `None` if the output does not say whether there is a cookie.
fn read(text: &str) -> Option<CookieReport> {
    let mut report = CookieReport {
        digest: None,
        is_private: false,
        obstacles: vec![CookieObstacle::NoOpenssl],
    };
    let mut is_whole = false;
    for line in text.lines() {
        let (word, rest) = line.split_once(' ').unwrap_or((line, ""));
        match word {
            "openssl" => report.obstacles.clear(),
            "overridden" => report.obstacles.push(CookieObstacle::Overridden),
            "none" => is_whole = true,
            "file" => {
                report.is_private = matches!(
                    rest,
                    "rabbitmq 400 regular file" | "rabbitmq 600 regular file"
                );
            }
            "digest" => {
                report.digest = Some(CookieDigest::parse(rest.trim())?);
                is_whole = true;
            }
            _ => {}
        }
    }
    is_whole.then_some(report)
}

#[cfg(test)]
mod tests {
    use super::{CookieDigest, CookieObstacle, read};

    #[test]
    fn a_digest_is_never_shown() {
        let digest = CookieDigest::parse(&"0a".repeat(32)).unwrap();
        assert_eq!(format!("{digest:?}"), "CookieDigest(…)");
        assert_eq!(serde_json::to_string(&digest).unwrap(), "\"0a0a\"");
        assert_eq!(CookieDigest::parse("MYSECRETCOOKIE"), None);
    }

    /// The answer of a Debian host with a fresh package.
    #[test]
    fn cookie_report_has_a_digest_but_never_reveals_it() {
        let digest = "5e".repeat(32);
        let text = format!("openssl\nfile rabbitmq 400 regular file\ndigest {digest}\n");
        let report = read(&text).unwrap();
        assert!(report.is_private && report.obstacles.is_empty());
        assert!(report.digest.is_some());
        assert!(!format!("{report:?}").contains("5e5e"));

        let open = text.replace("400", "644");
        assert!(!read(&open).unwrap().is_private);
        let none = read("overridden\nnone\n").unwrap();
        assert_eq!(none.digest, None);
        assert_eq!(
            none.obstacles,
            [CookieObstacle::NoOpenssl, CookieObstacle::Overridden]
        );
    }

    #[test]
    fn truncated_output_is_rejected() {
        for text in ["", "openssl\n", "file rabbitmq 400 regular file\ndigest \n"] {
            assert_eq!(read(text), None, "{text:?}");
        }
    }
}
