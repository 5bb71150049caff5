//! Owns the one parser of a broker's URL as people paste it, and where its management API may be.
//! Pure. Neither an error nor `Display` shows the password.

use super::target::ApiTarget;
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, percent_decode_str, utf8_percent_encode};
use rmqtop_connections::config::path_prefix;
use rmqtop_model::text::values;
use rmqtop_model::{HostName, QueueName, Subject, VhostName};
use secrecy::SecretString;
use std::fmt;
use std::net::{IpAddr, Ipv6Addr};
use std::str::FromStr;

/// RabbitMQ's own ports for the management API are this far above those for AMQP.
const API_OFFSET: u16 = 10_000;
const IN_USER: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'_').remove(b'.');

/// The scheme of a broker's URL.
#[derive(Debug, Clone, Copy, PartialEq, Eq, strum::Display, strum::EnumString)]
#[strum(serialize_all = "lowercase", ascii_case_insensitive)]
pub enum Protocol {
    Http,
    Https,
    /// Celery names its transport instead.
    #[strum(to_string = "amqp", serialize = "pyamqp", serialize = "librabbitmq")]
    Amqp,
    Amqps,
}

/// A broker's URL.
#[derive(Debug, Clone)]
pub struct BrokerUrl {
    /// `None` if neither a scheme nor a well-known port names it.
    pub(crate) protocol: Option<Protocol>,
    /// In lower case; an IPv6 address has no brackets.
    pub host: String,
    pub port: Option<u16>,
    pub user: Option<String>,
    pub password: Option<SecretString>,
    pub vhost: Option<String>,
    /// The queue or exchange whose page it is in the management UI.
    pub thing: Option<Subject>,
    /// The path of an HTTP URL, without `index.html` and a trailing slash.
    path: String,
    /// A browser leaves out the port only if it is 80 or 443.
    is_from_browser: bool,
}

/// Why a text is not a broker's URL.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum UrlError {
    #[error("its scheme is not http, https, amqp or amqps")]
    Scheme,
    #[error("its host or port cannot be read")]
    Address,
}

impl FromStr for BrokerUrl {
    type Err = UrlError;

    fn from_str(text: &str) -> Result<Self, UrlError> {
        let (scheme, rest) = split_scheme(text.trim());
        let written = scheme.map(|it| it.parse().ok().ok_or(UrlError::Scheme));
        let written: Option<Protocol> = written.transpose()?;
        let (login, place) = split_login(rest);
        let (place, route) = place.split_once('#').unwrap_or((place, ""));
        let place = place.split('?').next().unwrap_or_default();
        let (authority, path) = place.split_once('/').unwrap_or((place, ""));
        let address = values::address(authority).ok();
        let is_host = |host: &str| host.parse::<IpAddr>().is_ok() || HostName::parse(host).is_ok();
        let address = address.filter(|it| is_host(&it.host));
        let address = address.ok_or(UrlError::Address)?;
        let protocol = written.or(match address.port {
            Some(5671) => Some(Protocol::Amqps),
            Some(5672) => Some(Protocol::Amqp),
            Some(443 | 15671) => Some(Protocol::Https),
            Some(_) | None => None,
        });
        let (user, password) = login.split_once(':').unwrap_or((login, ""));
        let (vhost, page) = match protocol {
            Some(Protocol::Amqp | Protocol::Amqps) => (path, ""),
            Some(Protocol::Http | Protocol::Https) | None => (vhost_of_route(route), path),
        };
        Ok(Self {
            protocol,
            host: address.host.to_ascii_lowercase(),
            port: address.port,
            user: decoded(user),
            password: decoded(password).map(SecretString::from),
            vhost: decoded(vhost),
            thing: thing_of_route(route),
            path: path_prefix(page.strip_suffix("index.html").unwrap_or(page)),
            is_from_browser: route.starts_with('/') || page.ends_with("index.html"),
        })
    }
}

/// A `://` inside a password starts no scheme.
fn split_scheme(text: &str) -> (Option<&str>, &str) {
    match text.split_once("://") {
        Some((scheme, rest)) if !scheme.contains(':') => (Some(scheme), rest),
        Some(_) | None => (None, text),
    }
}

/// The login and what follows it. Passwords are often pasted without percent-encoding, so the login
/// ends at the last `@`, unless that is in the route of a browser, as in `/#/nodes/rabbit@mq1`.
fn split_login(text: &str) -> (&str, &str) {
    let routes = ["/#/", ".html#/"].into_iter();
    let route = routes.filter_map(|start| text.rfind(start)).max();
    let has_host = |before: &&str| {
        let place = before.rsplit('@').next().unwrap_or_default();
        values::address(place.split('/').next().unwrap_or_default()).is_ok()
    };
    let before = route.and_then(|at| text.get(..at)).filter(has_host);
    let end = before.unwrap_or(text).rfind('@');
    end.and_then(|at| text.get(..at).zip(text.get(at + 1..)))
        .unwrap_or(("", text))
}

/// The virtual host in a route of the management UI, such as `/queues/%2F/orders`.
fn vhost_of_route(route: &str) -> &str {
    let mut parts = route.split('/').skip(1);
    match (parts.next(), parts.next()) {
        (Some("queues" | "exchanges" | "policies" | "vhosts"), Some(vhost)) => vhost,
        _ => "",
    }
}

fn thing_of_route(route: &str) -> Option<Subject> {
    let mut parts = route.split('/').skip(1);
    let (page, vhost, name) = (
        parts.next()?,
        VhostName::new(&decoded(parts.next()?)?),
        decoded(parts.next()?)?,
    );
    match page {
        "queues" => Some(Subject::queue(&vhost, &QueueName::new(&name))),
        "exchanges" => Some(Subject::exchange(
            &vhost,
            if name == "amq.default" { "" } else { &name },
        )),
        _ => None,
    }
}

/// `None` if it is empty. What does not decode to text was not encoded.
fn decoded(word: &str) -> Option<String> {
    let text = percent_decode_str(word).decode_utf8();
    let text = text.map_or_else(|_| word.to_owned(), Into::into);
    (!text.is_empty()).then_some(text)
}

impl BrokerUrl {
    /// Whether it asks for TLS, which then holds for both HTTP and AMQP.
    pub fn is_tls(&self) -> bool {
        matches!(self.protocol, Some(Protocol::Https | Protocol::Amqps))
    }

    /// Whether it names this machine, the only one from which a broker accepts `guest`.
    pub fn is_loopback(&self) -> bool {
        self.host == "localhost" || self.host.parse().is_ok_and(|ip: IpAddr| ip.is_loopback())
    }

    /// The port for clients, if it is a URL of AMQP.
    pub fn amqp_port(&self) -> Option<u16> {
        match self.protocol? {
            Protocol::Amqp => Some(self.port.unwrap_or(5672)),
            Protocol::Amqps => Some(self.port.unwrap_or(5671)),
            Protocol::Http | Protocol::Https => None,
        }
    }

    /// The port of the management API that belongs to its AMQP port by RabbitMQ's convention.
    pub(super) fn paired_port(&self) -> Option<u16> {
        self.amqp_port()?.checked_add(API_OFFSET)
    }

    /// Where its management API may be, the most likely place first; never empty.
    pub(crate) fn candidates(&self) -> Vec<ApiTarget> {
        let usual = [(false, 15672), (true, 15671), (true, 443)];
        let paired = self.paired_port().into_iter();
        let paired = paired.flat_map(|port| [(false, port), (true, port)]);
        let mut places: Vec<(bool, u16)> = match (self.protocol, self.port) {
            (Some(Protocol::Amqp | Protocol::Amqps), Some(5671 | 5672) | None) => usual.into(),
            (Some(Protocol::Amqp | Protocol::Amqps), Some(_)) => paired.chain(usual).collect(),
            (Some(_), Some(port)) => vec![(self.is_tls(), port)],
            (Some(Protocol::Http), None) => vec![(false, 15672), (false, 80)],
            (Some(Protocol::Https), None) => vec![(true, 15671), (true, 443)],
            // Without a scheme, TLS comes first.
            (None, None) => vec![(true, 15671), (true, 443), (false, 15672)],
            (None, Some(port)) => vec![(true, port), (false, port)],
        };
        places.retain(|(is_https, _)| *is_https || !self.is_tls());
        if self.is_from_browser && self.protocol.is_some() && self.port.is_none() {
            places.reverse();
        }
        let prefixes = self.prefixes();
        let targets = places.into_iter().flat_map(|(is_https, port)| {
            prefixes.iter().map(move |prefix| ApiTarget {
                is_https,
                host: self.bracketed(),
                port,
                prefix: (*prefix).to_owned(),
                user: self.user.clone(),
                password: self.password.clone(),
            })
        });
        targets.collect()
    }

    /// `/api/overview` is most likely a page of the API, but it may also be a prefix.
    fn prefixes(&self) -> Vec<&str> {
        match (
            self.path.strip_suffix("/api"),
            self.path.rsplit_once("/api/"),
        ) {
            (Some(prefix), _) => vec![prefix],
            (None, Some((prefix, _))) => vec![prefix, &self.path],
            (None, None) => vec![&self.path],
        }
    }

    fn bracketed(&self) -> String {
        if self.host.parse::<Ipv6Addr>().is_ok() {
            format!("[{}]", self.host)
        } else {
            self.host.clone()
        }
    }
}

/// The URL without its password and virtual host. It leads to the same broker.
impl fmt::Display for BrokerUrl {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if let Some(protocol) = self.protocol {
            write!(f, "{protocol}://")?;
        }
        if let Some(user) = &self.user {
            write!(f, "{}@", utf8_percent_encode(user, IN_USER))?;
        }
        f.write_str(&self.bracketed())?;
        match self.port {
            Some(port) => write!(f, ":{port}{}", self.path),
            None if self.is_from_browser => write!(f, "{}/index.html", self.path),
            None => f.write_str(&self.path),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::{BrokerUrl, UrlError};
    use proptest::prelude::*;
    use rmqtop_model::text::secrets::mask_argument;
    use secrecy::ExposeSecret;

    fn url(text: &str) -> BrokerUrl {
        text.parse().unwrap()
    }

    fn places(url: &BrokerUrl) -> String {
        let all = url.candidates().into_iter();
        let all = all.map(|it| format!("{}://{}:{}{}", it.scheme(), it.host, it.port, it.prefix));
        all.collect::<Vec<_>>().join(" ")
    }

    #[test]
    fn what_people_paste_leads_to_the_api() {
        let rows = [
            (" HTTP://MQ:15672/index.html#/queues ", "http://mq:15672"),
            ("http://mq:15672/#/nodes/rabbit@mq1", "http://mq:15672"),
            ("http://u:p@mq:81/rabbit/api/", "http://mq:81/rabbit"),
            ("http://mq:81/api/x?y=1", "http://mq:81 http://mq:81/api/x"),
            ("http://[fd00::1]:81", "http://[fd00::1]:81"),
            ("https://mq", "https://mq:15671 https://mq:443"),
            ("https://mq/#/", "https://mq:443 https://mq:15671"),
            ("mq:15672", "https://mq:15672 http://mq:15672"),
            ("mq/#/", "https://mq:15671 https://mq:443 http://mq:15672"),
            ("mq:15671", "https://mq:15671"),
            ("mq:5672", "http://mq:15672 https://mq:15671 https://mq:443"),
            ("amqps://u:p@mq/shop", "https://mq:15671 https://mq:443"),
            (
                "amqps://mq:5673",
                "https://mq:15673 https://mq:15671 https://mq:443",
            ),
        ];
        for (text, expected) in rows {
            let parsed = url(text);
            assert_eq!(places(&parsed), expected, "{text}");
            assert_eq!(places(&url(&parsed.to_string())), expected, "{parsed}");
        }
    }

    #[test]
    fn the_virtual_host_is_that_of_the_path_or_the_route() {
        for (text, vhost) in [
            ("amqp://mq/shop?heartbeat=5", Some("shop")),
            ("amqp://mq/%2f", Some("/")),
            ("amqp://mq/", None),
            ("pyamqp://guest@mq//", Some("/")),
            ("http://mq/shop", None),
            ("http://mq/#/queues/a%20b/orders", Some("a b")),
            ("http://mq/#/queues", None),
        ] {
            assert_eq!(url(text).vhost.as_deref(), vhost, "{text}");
        }
    }

    #[test]
    fn a_password_may_be_encoded_or_raw() {
        for (written, meant) in [
            ("p%40ss%2F", "p@ss/"),
            ("p@ss/w#rd", "p@ss/w#rd"),
            ("a:b?c d", "a:b?c d"),
            ("a/#/b", "a/#/b"),
            ("a://b", "a://b"),
            ("100%", "100%"),
            ("%ff", "%ff"),
        ] {
            for (head, tail) in [("amqp://", ""), ("", ":1"), ("http://", "/#/nodes/a@b")] {
                let parsed = url(&format!("{head}me%40x:{written}@mq{tail}"));
                let password = parsed.password.as_ref().unwrap().expose_secret();
                assert_eq!((password, parsed.host.as_str()), (meant, "mq"));
                assert_eq!(parsed.user.as_deref(), Some("me@x"));
            }
        }
    }

    #[test]
    fn what_is_no_url_is_refused() {
        for text in [
            "", "http://", "u:secret", "mq:0", "mq:99999", "a b", "u:p@[",
        ] {
            let error = text.parse::<BrokerUrl>().unwrap_err();
            assert_eq!(error, UrlError::Address, "{text}");
        }
        let error = "ftp://mq".parse::<BrokerUrl>().unwrap_err();
        assert_eq!(error, UrlError::Scheme);
    }

    proptest! {
        #[test]
        fn no_password_is_shown(around in "[ -~]{0,4}", head in "(amqps?://|https?://|)") {
            let text = format!("{head}me:x{around}canary{around}@mq:1/");
            let parsed = url(&text);
            let shown = format!("{parsed} {parsed:?} {}", mask_argument(&text));
            prop_assert!(!shown.contains("canary"), "{shown}");
        }
    }
}
