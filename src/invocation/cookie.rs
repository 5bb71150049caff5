//! Owns the commands that deal with the Erlang cookie of a host. None prints it, passes it as an
//! argument, or writes it anywhere but into its own file. It travels encrypted with a key pair that
//! the receiving host made for this one transfer, and whose private key never leaves that host.
//!
//! The scripts are constants. Each is one line, for the plans and journals that show it.

use super::argv::long_names;
use super::{Argv, script};
use crate::model::name::{HostName, NodeName, ServiceName};
use serde::{Deserialize, Serialize};
use std::fmt;

/// `$f` is the service's cookie file, in the home of its user, where the packages put it.
macro_rules! cookie_file {
    () => {
        r#"f="$(getent passwd rabbitmq | cut -d : -f 6)/.erlang.cookie"; "#
    };
}

/// Makes the key pair, in memory and readable only by root, and prints the public key.
const KEY: &str = concat!(
    "set -eu; umask 077; mkdir -p /run/rmqtop; rm -f /run/rmqtop/cookie.key; ",
    "openssl genpkey -algorithm RSA -pkeyopt rsa_keygen_bits:3072 -out /run/rmqtop/cookie.key 2> /dev/null; ",
    "openssl pkey -in /run/rmqtop/cookie.key -pubout -outform DER | base64 -w 0",
);

/// Prints the cookie, encrypted with the given public key.
const SEAL: &str = concat!(
    "set -eu; ",
    cookie_file!(),
    r#"printf %s "$1" | base64 -d | openssl pkeyutl -encrypt -pubin -keyform DER -inkey /dev/stdin -pkeyopt rsa_padding_mode:oaep -in "$f" | base64 -w 0"#,
);

/// Decrypts the cookie and replaces the old one atomically; the old one stays beside it. An Erlang
/// VM reads its cookie only at startup, so either the service must be stopped, or the node `$3` is
/// told to use the new one. The node reads the file itself, because every user on the host could
/// read an argument.
const OPEN: &str = concat!(
    "set -eu; umask 077; ",
    cookie_file!(),
    r#"new="$f.rmqtop"; "#,
    long_names!("${3:-}"),
    r#"if [ -z "${3:-}" ] && { systemctl is-active --quiet "$2" || pgrep -u rabbitmq beam > /dev/null; }; then echo "$2 or another Erlang VM of the user rabbitmq runs" >&2; exit 70; fi; "#,
    r#"if [ -n "${3:-}" ] && [ "$(pgrep -c -u rabbitmq -f 'beam.* -s rabbit ')" -gt 1 ]; then echo 'another node on this host has the same cookie' >&2; exit 70; fi; "#,
    r#"if [ -L "$f" ]; then echo 'the cookie is a symbolic link' >&2; exit 70; fi; "#,
    r#"printf %s "$1" | base64 -d | openssl pkeyutl -decrypt -inkey /run/rmqtop/cookie.key -pkeyopt rsa_padding_mode:oaep -out "$new"; "#,
    r#"rm -f /run/rmqtop/cookie.key; [ -s "$new" ]; "#,
    r#"chown rabbitmq:rabbitmq "$new"; chmod 400 "$new"; sync "$new"; "#,
    r#"if [ -n "${3:-}" ]; then rabbitmqctl -n "$3" -t 30 --silent $long eval '{ok, C} = file:read_file("'"$new"'"), erlang:set_cookie(binary_to_atom(string:trim(C), utf8)).' < /dev/null > /dev/null; fi; "#,
    r#"if [ -e "$f" ]; then ln -f "$f" "$f.old"; fi; mv -f "$new" "$f""#,
);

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

    pub(crate) fn as_str(&self) -> &str {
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
    pub(super) fn argv(&self) -> Argv {
        match self {
            Self::Take {
                from,
                service,
                running,
            } => open(&format!("SEALED-BY-{from}"), service, running.as_ref()),
            Self::Key => Argv::new("sh", ["-c", KEY]),
            Self::Open {
                sealed,
                service,
                running,
            } => open(&sealed.0, service, running.as_ref()),
        }
    }
}

fn open(sealed: &str, service: &ServiceName, running: Option<&NodeName>) -> Argv {
    let mut argv = script(OPEN, [sealed, service.as_str()]);
    argv.args
        .extend(running.map(|node| node.as_str().to_owned()));
    argv
}

pub(super) fn seal(key: &PublicKey) -> Argv {
    script(SEAL, [&key.0])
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
    fn salts_differ() {
        assert_ne!(Salt::new(), Salt::new());
    }
}
