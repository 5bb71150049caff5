//! Owns the commands that deal with the Erlang cookie of a host. None prints it, passes it as an
//! argument, or writes it anywhere but into its own file. It travels encrypted with a key pair that
//! the receiving host made for this one transfer, and whose private key never leaves that host.

use crate::shell::argv::{Argv, script};
use rmqtop_model::{Digest, HostName, NodeName, ServiceName};
use rmqtop_scripts::change::{COOKIE_INSTALL, COOKIE_KEY};
use rmqtop_scripts::read::COOKIE_SEALED;
use serde::{Deserialize, Serialize};
use std::fmt;

/// A random salt, which makes digests useless to anyone who did not choose it.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub struct Salt(String);

impl Salt {
    /// A new random salt.
    pub fn new() -> Self {
        use std::hash::{BuildHasher, RandomState};
        // The hasher's keys are the only source of randomness in std.
        let word = || RandomState::new().hash_one(0_u8);
        Self(format!("{:016x}{:016x}", word(), word()))
    }

    /// The salt of probes. Everybody knows it, so its digests keep only 16 bits.
    pub fn short() -> Self {
        Self("short".to_owned())
    }

    /// What `scripts/lib/digest.sh` prints for this secret.
    pub fn digest(&self, secret: &str) -> Digest {
        let whole = Digest::of(&format!("{}{secret}", self.0));
        let last = whole.as_str().get(60..).filter(|_| *self == Self::short());
        last.and_then(|it| Digest::parse(&format!("{it:0>64}")).ok())
            .unwrap_or(whole)
    }

    pub fn as_str(&self) -> &str {
        &self.0
    }
}

impl Default for Salt {
    fn default() -> Self {
        Self::new()
    }
}

/// Whether `text` is Base64 on one line, of a bounded length: safe as an argument without quoting.
fn is_base64(text: &str, bytes: std::ops::Range<usize>) -> bool {
    let word = text.trim_end_matches('=');
    bytes.contains(&text.len())
        && text.len() - word.len() <= 2
        && word
            .chars()
            .all(|c| c.is_ascii_alphanumeric() || matches!(c, '+' | '/'))
}

/// A public key.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub struct PublicKey(String);

impl PublicKey {
    /// Accepts the host's output if it looks like a key.
    pub fn parse(text: &str) -> Option<Self> {
        let text = text.trim();
        is_base64(text, 200..2000).then(|| Self(text.to_owned()))
    }
}

/// An encrypted cookie. Useless without the key, and still never shown.
#[derive(Clone, PartialEq, Eq, Hash)]
pub struct Sealed(String);

impl Sealed {
    /// Accepts the host's output if it looks like an encrypted cookie.
    pub fn parse(text: &str) -> Option<Self> {
        let text = text.trim();
        is_base64(text, 200..2000).then(|| Self(text.to_owned()))
    }
}

impl fmt::Debug for Sealed {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Sealed(…)")
    }
}

/// A step in copying the cookie of another host.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum CookieVerb {
    /// Copies the cookie of another host. Plans contain this variant; it is sent as an `Open` with
    /// the cookie that the other host encrypted.
    Take {
        /// The other host.
        from: HostName,
        /// The service that must be stopped on the receiving host.
        #[serde(default = "ServiceName::rabbitmq_server")]
        service: ServiceName,
        /// A running node without peers, which switches to the new cookie without a restart.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        running: Option<NodeName>,
    },
    /// Makes the key pair. Part of a `Take`, never of a plan.
    #[serde(skip)]
    Key,
    /// Decrypts and installs the cookie. Part of a `Take`, never of a plan.
    #[serde(skip)]
    Open {
        /// The encrypted cookie.
        sealed: Sealed,
        /// The service that must be stopped.
        service: ServiceName,
        /// The node that uses the cookie at once.
        running: Option<NodeName>,
    },
}

impl CookieVerb {
    /// The command. For a `Take`, it has a placeholder for the encrypted cookie.
    pub(crate) fn argv(&self) -> Argv {
        match self {
            Self::Take {
                from,
                service,
                running,
            } => open(&format!("SEALED-BY-{from}"), service, running.as_ref()),
            Self::Key => Argv::new("sh", ["-c", COOKIE_KEY]),
            Self::Open {
                sealed,
                service,
                running,
            } => open(&sealed.0, service, running.as_ref()),
        }
    }
}

fn open(sealed: &str, service: &ServiceName, running: Option<&NodeName>) -> Argv {
    let mut argv = script(COOKIE_INSTALL, [sealed, service.as_str()]);
    argv.args
        .extend(running.map(|node| node.as_str().to_owned()));
    argv
}

pub(crate) fn seal(key: &PublicKey) -> Argv {
    script(COOKIE_SEALED, [&key.0])
}

#[cfg(test)]
mod tests {
    use super::{PublicKey, Salt, Sealed};

    #[test]
    fn keys_and_sealed_cookies_must_be_base64() {
        let key = format!("{}==", "Ab+/".repeat(60));
        assert!(PublicKey::parse(&format!("{key}\n")).is_some());
        for text in [
            "",
            "short",
            &"a b".repeat(100),
            &"$(id)".repeat(60),
            &"-".repeat(300),
        ] {
            assert_eq!(Sealed::parse(text), None, "{text}");
        }
    }

    #[test]
    fn an_encrypted_cookie_is_never_shown() {
        let sealed = Sealed::parse(&"QUJD".repeat(100)).unwrap();
        assert_eq!(format!("{sealed:?}"), "Sealed(…)");
    }

    #[test]
    fn hosts_compute_the_same_digests_and_a_probe_shows_16_bits() {
        let text = concat!(
            include_str!("../../scripts/lib/digest.sh"),
            r#"printf word | digest "$0""#
        );
        for salt in [Salt::new(), Salt::short()] {
            let said = std::process::Command::new("sh")
                .args(["-c", text, salt.as_str()])
                .output();
            let said = String::from_utf8(said.unwrap().stdout).unwrap();
            assert_eq!(said.trim(), salt.digest("word").as_str());
            assert_eq!(said.starts_with(&"0".repeat(60)), salt == Salt::short());
        }
    }

    #[test]
    fn salts_differ() {
        assert_ne!(Salt::new(), Salt::new());
    }
}
