//! The address of one end of a shovel or a federation link. Only `without_secrets` and `with_password` ever see a
//! password; the type itself cannot hold one.

use super::vhost_in;
use crate::inventory::Inventory;
use crate::name::VhostName;
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, percent_decode_str, utf8_percent_encode};
use serde::{Deserialize, Serialize};
use std::fmt;

/// All but the unreserved characters of RFC 3986.
const RESERVED: &AsciiSet = &NON_ALPHANUMERIC
    .remove(b'-')
    .remove(b'_')
    .remove(b'.')
    .remove(b'~');

/// An AMQP URI. The broker's own form for a direct connection has no host, which the `url` crate would reject
/// together with a user.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct LinkUri {
    scheme: String,
    /// As it is written in the URI.
    user: Option<String>,
    /// With its port; empty for the broker on which the link runs.
    host: String,
    /// The path and the query.
    rest: String,
    /// Whether the URI that it was made from had a password.
    has_password: bool,
}

/// Why a typed address is not used. No message quotes it, because it may hold a password.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum LinkUriError {
    #[error("write it as amqp://USER@HOST:PORT/VHOST, or amqps:// for TLS")]
    Malformed,
    #[error("leave the password out of the URL; it is asked for, or read from --password-file")]
    HasPassword,
}

fn encoded(text: &str) -> String {
    utf8_percent_encode(text, RESERVED).to_string()
}

impl LinkUri {
    /// A virtual host of the broker on which the link runs. It needs no login.
    pub fn direct(vhost: &VhostName) -> Self {
        Self::at("amqp", "", None, vhost)
    }

    pub fn at(scheme: &str, host: &str, user: Option<&str>, vhost: &VhostName) -> Self {
        Self {
            scheme: scheme.to_owned(),
            user: user.map(encoded),
            host: host.to_owned(),
            rest: format!("/{}", encoded(vhost.0.raw())),
            has_password: false,
        }
    }

    /// Reads what the broker has stored. A password that was not escaped may contain anything, so all up to the last
    /// `@` counts as the login.
    pub fn without_secrets(uri: &str) -> Self {
        let (scheme, place) = uri.split_once("://").unwrap_or(("", uri));
        let (login, place) = match place.rsplit_once('@') {
            Some((login, place)) => (Some(login), place),
            None => (None, place),
        };
        let (host, rest) = place.split_at(place.find(['/', '?']).unwrap_or(place.len()));
        let (path, query) = rest.split_once('?').unwrap_or((rest, ""));
        // That option is the passphrase of a TLS key.
        let options: Vec<&str> = query
            .split('&')
            .filter(|option| !option.is_empty() && !option.starts_with("password="))
            .collect();
        Self {
            scheme: scheme.to_owned(),
            user: login
                .and_then(|login| login.split(':').next())
                .map(str::to_owned),
            host: host.to_owned(),
            rest: if options.is_empty() {
                path.to_owned()
            } else {
                format!("{path}?{}", options.join("&"))
            },
            has_password: login.is_some_and(|login| login.contains(':')),
        }
    }

    /// Reads what an operator has typed.
    pub fn parse(typed: &str) -> Result<Self, LinkUriError> {
        let uri = Self::without_secrets(typed);
        if uri.has_password || typed.contains("password=") {
            Err(LinkUriError::HasPassword)
        } else if !["amqp", "amqps"].contains(&uri.scheme.as_str()) || uri.vhost().is_none() {
            Err(LinkUriError::Malformed)
        } else {
            Ok(uri)
        }
    }

    /// The URI with this password, which must be escaped already.
    fn with_escaped(&self, password: Option<&str>) -> String {
        let Self {
            scheme, host, rest, ..
        } = self;
        match (&self.user, password) {
            (Some(user), Some(password)) => format!("{scheme}://{user}:{password}@{host}{rest}"),
            (Some(user), None) => format!("{scheme}://{user}@{host}{rest}"),
            (None, _) => format!("{scheme}://{host}{rest}"),
        }
    }

    /// What the broker is given: this address with the `new` password, or else with the secrets that a `stored` URI
    /// has for the same user at the same host. `None` if it needs a password, and there is none.
    pub fn with_password(&self, new: Option<&str>, stored: &[&str]) -> Option<String> {
        let read = || stored.iter().map(|uri| (Self::without_secrets(uri), *uri));
        let same = read().find(|(other, _)| other.to_string() == self.to_string());
        match (new, same) {
            (None, Some((_, whole))) => Some(whole.to_owned()),
            (Some(new), Some((_, whole))) => {
                let (_, place) = whole.rsplit_once('@')?;
                Some(format!(
                    "{}://{}:{}@{place}",
                    self.scheme,
                    self.user.as_ref()?,
                    encoded(new)
                ))
            }
            (Some(new), None) => Some(self.with_escaped(Some(&encoded(new)))),
            (None, None) if !self.needs_password() => Some(self.to_string()),
            (None, None) => {
                let (_, whole) = read().find(|(other, _)| other.lends_password_to(self))?;
                let (login, _) = whole.split_once("://")?.1.rsplit_once('@')?;
                Some(self.with_escaped(Some(login.split_once(':')?.1)))
            }
        }
    }

    /// A stored password never goes to another host, or over a connection that has lost its TLS.
    pub fn lends_password_to(&self, other: &Self) -> bool {
        self.has_password
            && (&self.scheme, &self.user, &self.host) == (&other.scheme, &other.user, &other.host)
    }

    /// A client certificate may take the place of a login.
    pub fn needs_password(&self) -> bool {
        !self.host.is_empty() && !self.rest.to_lowercase().contains("auth_mechanism=external")
    }

    pub fn user(&self) -> Option<String> {
        Some(
            percent_decode_str(self.user.as_ref()?)
                .decode_utf8_lossy()
                .into_owned(),
        )
    }

    #[must_use]
    pub fn logging_in_as(self, user: &str) -> Self {
        Self {
            user: Some(encoded(user)),
            ..self
        }
    }

    #[must_use]
    pub fn in_vhost(self, vhost: &VhostName) -> Self {
        let query = self
            .rest
            .split_once('?')
            .map_or_default(|(_, query)| format!("?{query}"));
        Self {
            rest: format!("/{}{query}", encoded(vhost.0.raw())),
            ..self
        }
    }

    pub fn vhost(&self) -> Option<VhostName> {
        vhost_in(&self.to_string()).map(|name| VhostName::new(&name))
    }

    /// Its host with the port; `None` for the broker on which the link runs.
    pub fn host(&self) -> Option<&str> {
        (!self.host.is_empty()).then_some(&self.host)
    }

    /// Whether it is known to lead to the cluster on which the link runs.
    pub fn leads_to(&self, inventory: &Inventory) -> bool {
        let host = self.host.strip_suffix(":5672").unwrap_or(&self.host);
        matches!(host, "" | "localhost" | "127.0.0.1")
            || inventory
                .nodes()
                .any(|(entry, node)| entry.address == host || node.host_part() == host)
    }
}

impl fmt::Display for LinkUri {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.with_escaped(None))
    }
}

#[cfg(test)]
mod tests {
    use super::{LinkUri, LinkUriError};
    use rstest::rstest;

    #[rstest]
    #[case("amqp://", "amqp://", "/")]
    #[case("amqp:///%2F", "amqp:///%2F", "/")]
    #[case(
        "amqps://ops:hunter2@mq:5671/a%20b?password=hunter2&x=/y",
        "amqps://ops@mq:5671/a%20b?x=/y",
        "a b"
    )]
    #[case("amqp://ops:hu/nt?er@2@mq/v", "amqp://ops@mq/v", "v")]
    fn a_stored_uri_loses_its_secrets(
        #[case] stored: &str,
        #[case] shown: &str,
        #[case] vhost: &str,
    ) {
        let uri = LinkUri::without_secrets(stored);
        assert_eq!(uri.to_string(), shown);
        assert_eq!(uri.vhost().unwrap().0.raw(), vhost);
        assert!(!format!("{uri:?}").contains("hu"));
    }

    #[rstest]
    #[case("amqp://ops:pw@mq/v", LinkUriError::HasPassword)]
    #[case("amqps://mq/v?password=pw", LinkUriError::HasPassword)]
    #[case("mq:5672", LinkUriError::Malformed)]
    #[case("http://mq/v", LinkUriError::Malformed)]
    fn a_typed_uri_is_refused(#[case] typed: &str, #[case] error: LinkUriError) {
        assert_eq!(LinkUri::parse(typed), Err(error));
    }

    #[rstest]
    #[case::kept("amqps://ops@mq/v", None, Some("amqps://ops:old@mq/v?password=key"))]
    #[case::replaced(
        "amqps://ops@mq/v",
        Some("n@w/:"),
        Some("amqps://ops:n%40w%2F%3A@mq/v?password=key")
    )]
    #[case::other_vhost("amqps://ops@mq/w", None, Some("amqps://ops:old@mq/w"))]
    #[case::other_host("amqps://ops@other/v", None, None)]
    #[case::other_user("amqps://app@mq/v", None, None)]
    #[case::no_tls("amqp://ops@mq/v", None, None)]
    #[case::direct("amqp:///v", None, Some("amqp:///v"))]
    fn a_stored_password_stays_with_its_user_and_host(
        #[case] planned: &str,
        #[case] new: Option<&str>,
        #[case] sent: Option<&str>,
    ) {
        let uri = LinkUri::parse(planned).unwrap();
        assert_eq!(
            uri.with_password(new, &["amqps://ops:old@mq/v?password=key"])
                .as_deref(),
            sent
        );
    }
}
