//! Owns the targets an operator may name: an SSH destination, or the URL of a management API. Also
//! guesses the destination of another host from one that works.

use super::url::{BrokerUrl, UrlError};
use rmqtop_connections::Scheme;
use secrecy::SecretString;
use std::fmt;
use std::net::IpAddr;

/// Where a discovery begins.
#[derive(Debug, Clone)]
pub enum DiscoveryTarget {
    /// A host, over SSH; `local` is this machine.
    Ssh(Destination),
    /// A management API.
    Api(ApiTarget),
}

/// A management API, parsed from its URL.
#[derive(Debug, Clone)]
pub struct ApiTarget {
    /// Whether it is reached with TLS.
    pub is_https: bool,
    /// Host, as written.
    pub host: String,
    /// Port.
    pub port: u16,
    /// The path before `/api`, without a trailing slash.
    pub prefix: String,
    /// The user in the URL.
    pub user: Option<String>,
    /// The password in the URL. It is used and never saved.
    pub password: Option<SecretString>,
}

/// A destination of `ssh`: `host`, `user@host` or `ssh://user@host:port`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Destination {
    text: String,
    /// Everything before the host.
    head: String,
    /// The host.
    pub host: String,
    /// Everything after the host.
    tail: String,
}

/// Why a target is not valid.
#[derive(Debug, thiserror::Error)]
#[error(
    "{text}: {why}; expected an SSH destination such as root@192.168.0.12, or a management URL such as http://monitor@192.168.0.12:15672"
)]
pub struct TargetError {
    text: String,
    why: String,
}

impl ApiTarget {
    /// The URL scheme.
    pub fn scheme(&self) -> Scheme {
        if self.is_https {
            Scheme::Https
        } else {
            Scheme::Http
        }
    }
}

impl DiscoveryTarget {
    /// Parses a command-line target.
    ///
    /// # Errors
    ///
    /// If it is neither an SSH destination nor a management URL.
    pub fn parse(text: &str) -> Result<Self, TargetError> {
        if let Some(url) = Self::url(text)? {
            let first = url.candidates().into_iter().next();
            return first.map(Self::Api).ok_or_else(|| UrlError::Address.into());
        }
        let fault = |text: &str, why: &str| TargetError {
            text: text.to_owned(),
            why: why.to_owned(),
        };
        let text = text.trim();
        let rest = text.strip_prefix("ssh://").unwrap_or(text);
        let user = rest.rsplit_once('@').map(|(user, _)| user);
        if user.is_some_and(|user| user.contains(':')) {
            // This error does not echo the text.
            return Err(fault(
                "the destination",
                "an SSH destination cannot contain a password",
            ));
        }
        let destination = Destination::parse(text);
        destination.map(Self::Ssh).map_err(|why| fault(text, why))
    }

    /// The URL, if a target is meant as one: it has a scheme other than `ssh`, or else a port, which
    /// `ssh` takes only after its scheme.
    pub fn url(text: &str) -> Result<Option<BrokerUrl>, TargetError> {
        let parsed = text.parse::<BrokerUrl>();
        if text.trim().starts_with("ssh://") {
            Ok(None)
        } else if text.contains("://") {
            Ok(Some(parsed?))
        } else {
            Ok(parsed.ok().filter(|url| url.port.is_some()))
        }
    }
}

impl From<UrlError> for TargetError {
    fn from(error: UrlError) -> Self {
        Self {
            text: "the URL".to_owned(),
            why: error.to_string(),
        }
    }
}

impl Destination {
    /// # Errors
    ///
    /// The reason why `ssh` would reject it.
    fn parse(text: &str) -> Result<Self, &'static str> {
        let is_word = |c: char| !c.is_whitespace() && !c.is_control();
        if text.is_empty() || text.starts_with('-') || !text.chars().all(is_word) {
            return Err("not an SSH destination");
        }
        let scheme = if text.starts_with("ssh://") {
            "ssh://"
        } else {
            ""
        };
        let rest = text.strip_prefix(scheme).unwrap_or(text);
        let (user, rest) = match rest.rsplit_once('@') {
            Some((user, rest)) => (format!("{user}@"), rest),
            None => (String::new(), rest),
        };
        let (host, tail) = match rest.split_once([':', '/']) {
            Some((host, _)) if !scheme.is_empty() && !rest.starts_with('[') => {
                (host, rest.get(host.len()..).unwrap_or_default())
            }
            _ => (rest, ""),
        };
        if host.is_empty() {
            return Err("it names no host");
        }
        Ok(Self {
            text: text.to_owned(),
            head: format!("{scheme}{user}"),
            host: host.to_owned(),
            tail: tail.to_owned(),
        })
    }

    /// Whether this is the local machine.
    pub fn is_local(&self) -> bool {
        self.text == "local"
    }

    /// The same user and port on another host.
    #[must_use]
    pub fn at(&self, host: &str) -> Self {
        let head = if self.is_local() { "" } else { &self.head };
        Self {
            text: format!("{head}{host}{}", self.tail),
            head: head.to_owned(),
            host: host.to_owned(),
            tail: self.tail.clone(),
        }
    }

    /// Likely destinations for another host, best first: by address if this destination uses an
    /// address, otherwise by name; then the other form.
    pub fn siblings(&self, name: &str, address: Option<IpAddr>) -> Vec<Self> {
        let by_name = self.at(name);
        let by_address = address.map(|address| self.at(&address.to_string()));
        if self.host.parse::<IpAddr>().is_ok() {
            by_address.into_iter().chain([by_name]).collect()
        } else {
            [by_name].into_iter().chain(by_address).collect()
        }
    }

    /// The destination as passed to `ssh`.
    pub fn as_str(&self) -> &str {
        &self.text
    }
}

impl fmt::Display for Destination {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.text)
    }
}

/// A host name without its domain; an IP address is returned unchanged.
pub fn short(host: &str) -> &str {
    if host.parse::<IpAddr>().is_ok() {
        return host;
    }
    host.split('.').next().unwrap_or(host)
}

#[cfg(test)]
mod tests {
    use super::Destination;
    use crate::discover::DiscoveryTarget;
    use secrecy::ExposeSecret;

    fn ssh(text: &str) -> Destination {
        match DiscoveryTarget::parse(text) {
            Ok(DiscoveryTarget::Ssh(destination)) => destination,
            other => panic!("{other:?}"),
        }
    }

    #[test]
    fn other_hosts_are_reached_like_the_first_one() {
        let rows = [
            ("root@192.168.0.12", "root@192.168.0.14"),
            (
                "ssh://root@192.168.0.12:2222",
                "ssh://root@192.168.0.14:2222",
            ),
            ("mq1", "rabbit-node2"),
            ("ops@mq1", "ops@rabbit-node2"),
        ];
        let address = Some("192.168.0.14".parse().unwrap());
        for (first, other) in rows {
            let siblings = ssh(first).siblings("rabbit-node2", address);
            assert_eq!(siblings[0].as_str(), other);
            assert_eq!(siblings.len(), 2);
        }
        assert_eq!(ssh("local").siblings("b", None)[0].as_str(), "b");
        for bad in ["", "-oProxyCommand=x", "a b", "root@"] {
            assert!(DiscoveryTarget::parse(bad).is_err(), "{bad}");
        }
    }

    #[test]
    fn a_url_is_parsed_and_its_password_never_shown() {
        let api = |text: &str| match DiscoveryTarget::parse(text) {
            Ok(DiscoveryTarget::Api(api)) => api,
            other => panic!("{other:?}"),
        };
        let full = api("https://mon%40x:p%3Aw@mq.example:8443/rabbit/api/");
        assert_eq!(
            (full.host.as_str(), full.port, full.prefix.as_str()),
            ("mq.example", 8443, "/rabbit")
        );
        assert_eq!(full.user.as_deref(), Some("mon@x"));
        assert_eq!(full.password.as_ref().unwrap().expose_secret(), "p:w");
        assert!(!format!("{full:?}").contains("p:w"));
        let plain = api("http://mq1");
        assert_eq!(
            (plain.port, plain.prefix.as_str(), plain.user),
            (15672, "", None)
        );
        assert_eq!(api("http://mq1:80/").port, 80);
        assert_eq!(api("https://MQ1:443").port, 443);
        assert_eq!(api("https://mq1").port, 15671);
        assert_eq!(api("HTTP://mq1").port, 15672);
        assert_eq!(api("u:p@mq1:81").port, 81);
        assert_eq!(ssh("root@fd00::1").host, "fd00::1");
        let bad = [
            "http://u:canary@[",
            "FTP://u:canary@mq1",
            "amqp://u:canary@mq1:port",
            "u:canary@mq1",
            "ssh://u:canary@mq1",
        ];
        for text in bad {
            let error = DiscoveryTarget::parse(text).unwrap_err();
            assert!(!error.to_string().contains("canary"), "{error}");
        }
    }
}
