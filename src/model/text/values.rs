//! The parsers for what operators type or paste, in flags, forms and the configuration.

use jiff::{Span, SpanRelativeTo};
use std::net::IpAddr;
use std::time::Duration;
use url::Url;

/// No message repeats the value: a pasted URL may hold a password.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum ValueError {
    #[error("this is not a duration; write it as 20s or 2m")]
    Duration,
    #[error("this is not a size; write it as 200MB or 1.5GiB")]
    Size,
    #[error("expected a host name or an IP address, with or without a port")]
    Address,
    #[error("expected a URL such as http://192.168.0.12:8100/stats")]
    Url,
}

/// A host as a resolver takes it, and its port if one was given.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Address {
    pub host: String,
    pub port: Option<u16>,
}

/// `90s`, `1.5h`, `1d 12h`, `2 weeks`, `PT5M`. A day has 24 hours.
pub fn duration(text: &str) -> Result<Duration, ValueError> {
    let text = text.trim().to_lowercase();
    let span = text
        .parse::<Span>()
        .and_then(|span| span.to_duration(SpanRelativeTo::days_are_24_hours()));
    // A span has no fractions of a day.
    let days = || {
        duration(&format!(
            "{}h",
            text.strip_suffix('d')?.trim().parse::<f64>().ok()? * 24.0
        ))
        .ok()
    };
    span.ok()
        .and_then(|it| Duration::try_from(it).ok())
        .or_else(days)
        .ok_or(ValueError::Duration)
}

/// `500`, `200MB`, `1.5 GiB`, `2g`.
pub fn size(text: &str) -> Result<u64, ValueError> {
    let size = text
        .trim()
        .parse::<bytesize::ByteSize>()
        .ok()
        .map(|it| it.as_u64());
    // A fraction without a unit is a mistake.
    let lacks_unit = text.contains('.') && !text.contains(char::is_alphabetic);
    size.filter(|it| *it < u64::MAX && !lacks_unit)
        .ok_or(ValueError::Size)
}

/// An IP address, also in brackets or with the prefix length that keepalived.conf gives it.
pub fn ip(text: &str) -> Result<IpAddr, std::net::AddrParseError> {
    let text = text.trim();
    let bare = text
        .split_once('/')
        .filter(|(_, length)| length.parse::<u8>().is_ok())
        .map_or(text, |(it, _)| it);
    bare.trim_matches(['[', ']']).parse()
}

/// `mq1`, `10.0.0.1:15672`, `fd00::1`, `[fd00::1]:15672`.
pub fn address(text: &str) -> Result<Address, ValueError> {
    if let Ok(ip) = ip(text) {
        return Ok(Address {
            host: ip.to_string(),
            port: None,
        });
    }
    let url = Url::parse(&format!("tcp://{}", text.trim())).ok();
    let url = url.filter(|it| {
        it.path().len() <= 1 && !text.contains(['@', '?', '#']) && it.port() != Some(0)
    });
    url.and_then(|it| {
        Some(Address {
            host: it.host_str()?.trim_matches(['[', ']']).to_owned(),
            port: it.port(),
        })
    })
    .ok_or(ValueError::Address)
}

/// An HTTP URL as a browser shows it, without the part after `#`, which no server gets.
pub(crate) fn url(text: &str) -> Result<Url, ValueError> {
    let url = Url::parse(text.trim())
        .ok()
        .filter(|it| matches!(it.scheme(), "http" | "https"));
    // A `#` in a password would turn the user into the host.
    let mut url = url
        .filter(|it| {
            !it.fragment()
                .is_some_and(|it| it.contains('@') && !it.starts_with('/'))
        })
        .ok_or(ValueError::Url)?;
    url.set_fragment(None);
    Ok(url)
}

/// The URL of HAProxy's statistics, without options such as `;csv` or `;up`.
pub fn stats_url(text: &str) -> Result<String, ValueError> {
    let mut url = url(text)?;
    let bare = |part: &str| part.split(';').next().unwrap_or_default().to_owned();
    url.set_path(&bare(url.path()));
    url.set_query(url.query().map(bare).as_deref());
    Ok(url.into())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn durations_are_read_as_typed() {
        for text in ["1d 12h", "36H", " 1.5d ", "2160 min", "P1DT12H"] {
            assert_eq!(duration(text), Ok(Duration::from_hours(36)), "{text}");
        }
        for text in ["", "5", "-1d", "1 month", "infd"] {
            assert!(duration(text).is_err(), "{text}");
        }
    }

    #[test]
    fn sizes_are_read_as_typed() {
        for text in ["1.5GB", "1.5 gb", "1500M", "1500000000"] {
            assert_eq!(size(text), Ok(1_500_000_000), "{text}");
        }
        for text in ["", "-1MB", "1,5GB", "99999999999TB"] {
            assert!(size(text).is_err(), "{text}");
        }
    }

    #[test]
    fn addresses_and_urls_are_read_as_pasted() {
        assert_eq!(
            address("[fd00::1]:80"),
            Ok(Address {
                host: "fd00::1".to_owned(),
                port: Some(80)
            })
        );
        for text in ["", "a b", "mq:port", "http://mq", "me:pw@mq"] {
            assert!(address(text).is_err(), "{text}");
        }
        assert_eq!(
            stats_url(" HTTP://lb:81/haproxy?stats;up#mq").unwrap(),
            "http://lb:81/haproxy?stats"
        );
    }
}
