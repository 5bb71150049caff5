//! Owns the dates of a server's certificate: when it is valid, and why a handshake found that it is
//! not.

use crate::text::Shown;
use jiff::civil::DateTime;
use jiff::tz::Offset;
use jiff::{SignedDuration, Timestamp};
use serde::{Deserialize, Serialize};

/// The period in which a certificate is valid.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Validity {
    /// Its `notBefore`.
    pub from: Timestamp,
    /// Its `notAfter`.
    pub until: Timestamp,
}

/// Why a certificate is not valid now. Not every system's verifier gives the date.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Lapse {
    /// It expired at this time.
    Expired(Option<Timestamp>),
    /// It is not valid before this time.
    Early(Option<Timestamp>),
}

impl Lapse {
    /// The lapse in a message of rustls.
    pub fn of(message: &str) -> Option<Self> {
        let (_, why) = message.split_once("invalid peer certificate: ")?;
        let is = |words: [&str; 2]| words.iter().any(|it| why.starts_with(it));
        if is(["certificate expired", "Expired"]) {
            return Some(Self::Expired(None));
        }
        is(["certificate not valid yet", "NotValidYet"]).then_some(Self::Early(None))
    }
}

/// DER tags (X.690).
const SEQUENCE: u8 = 0x30;
const UTC_TIME: u8 = 0x17;
const GENERALIZED_TIME: u8 = 0x18;

/// How long before its end a certificate is reported.
const NOTICE: SignedDuration = SignedDuration::from_hours(14 * 24);

impl Validity {
    /// Why it is not valid at this time.
    pub fn lapse(self, at: Timestamp) -> Option<Lapse> {
        if at > self.until {
            return Some(Lapse::Expired(Some(self.until)));
        }
        (at < self.from).then_some(Lapse::Early(Some(self.from)))
    }

    /// Whether it is time to renew it. Short-lived certificates are renewed automatically, usually with a
    /// third left.
    pub fn ends_soon(self, at: Timestamp) -> bool {
        self.until.duration_since(at) <= NOTICE.min(self.until.duration_since(self.from) / 4)
    }

    /// Reads it from a certificate in DER (RFC 5280, 4.1); `None` if that is malformed.
    pub fn of(mut der: &[u8]) -> Option<Self> {
        let (_, mut certificate) = take(&mut der)?;
        let (_, mut signed) = take(&mut certificate)?;
        // The signature algorithm and the issuer are the only sequences before it.
        let fields = std::iter::from_fn(|| take(&mut signed));
        let (_, mut dates) = fields.filter(|(tag, _)| *tag == SEQUENCE).nth(2)?;
        Some(Self {
            from: time(take(&mut dates)?)?,
            until: time(take(&mut dates)?)?,
        })
    }
}

/// Who issued a certificate, and to whom; both in DER.
#[derive(Debug)]
pub struct Names<'a> {
    pub issuer: &'a [u8],
    pub subject: &'a [u8],
}

impl<'a> Names<'a> {
    pub fn from_der(mut der: &'a [u8]) -> Option<Self> {
        let (_, mut certificate) = take(&mut der)?;
        let (_, mut signed) = take(&mut certificate)?;
        let mut sequences =
            std::iter::from_fn(|| take(&mut signed)).filter(|(tag, _)| *tag == SEQUENCE);
        Some(Self {
            issuer: sequences.nth(1)?.1,
            subject: sequences.nth(1)?.1,
        })
    }

    /// The parts of a name, such as its organisation and its common name.
    pub fn label(mut name: &[u8]) -> Shown {
        let parts = std::iter::from_fn(|| take(&mut name)).filter_map(|(_, mut set)| {
            let (_, mut pair) = take(&mut set)?;
            take(&mut pair)?;
            Some(String::from_utf8_lossy(take(&mut pair)?.1))
        });
        parts.collect::<Vec<_>>().join(", ").as_str().into()
    }
}

/// Takes the first element off `der`, and returns its tag and content.
fn take<'a>(der: &mut &'a [u8]) -> Option<(u8, &'a [u8])> {
    let (&[tag, first], rest) = der.split_first_chunk::<2>()?;
    let (length, rest) = if first < 0x80 {
        (usize::from(first), rest)
    } else {
        let (bytes, rest) = rest.split_at_checked(usize::from(first - 0x80))?;
        let add = |sum: usize, byte: &u8| Some(sum.checked_mul(256)? + usize::from(*byte));
        (bytes.iter().try_fold(0, add)?, rest)
    };
    let (content, rest) = rest.split_at_checked(length)?;
    *der = rest;
    Some((tag, content))
}

fn time((tag, content): (u8, &[u8])) -> Option<Timestamp> {
    let text = std::str::from_utf8(content).ok()?;
    let century = match tag {
        GENERALIZED_TIME => "",
        UTC_TIME if text < "50" => "20",
        UTC_TIME => "19",
        _ => return None,
    };
    let whole = format!("{century}{text}");
    let (day, hour) = whole.strip_suffix('Z')?.split_at_checked(8)?;
    let civil: DateTime = format!("{day}T{hour}").parse().ok()?;
    Offset::UTC.to_timestamp(civil).ok()
}

/// What a failed TLS handshake lacks.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum TlsFault {
    /// The server's certificate is from an authority that is not trusted.
    Authority,
    /// It is for other names.
    Name,
    /// The server wants a certificate of the client, or refuses the one that it got.
    Client,
    /// Anything else.
    Other,
    /// The server's certificate has expired, or is not valid yet.
    Dates,
}

impl TlsFault {
    /// The fault in a message of rustls.
    pub fn of(message: &str) -> Self {
        let alerts = ["Certificate", "BadCertificate", "UnknownCA"];
        let alert = message.split_once("fatal alert: ").map_or("", |it| it.1);
        if alerts.iter().any(|it| alert.starts_with(it)) {
            Self::Client
        } else if Lapse::of(message).is_some() {
            Self::Dates
        } else if message.contains("not valid for name") {
            Self::Name
        } else if message.contains("UnknownIssuer") {
            Self::Authority
        } else {
            Self::Other
        }
    }

    /// What it means, with the key of the configuration that mends it.
    pub fn cause(self) -> &'static str {
        match self {
            Self::Authority => {
                "its certificate is not trusted: set `ca_file` in your configuration to the CA that signed it"
            }
            Self::Name => {
                "its certificate is for another name: use that name as its address in your configuration"
            }
            Self::Client => {
                "it wants a client certificate from a CA that it trusts: set `client_cert` in your configuration"
            }
            Self::Dates => "its certificate has expired, or is not valid yet",
            Self::Other => {
                "the certificate is not trusted (for a private CA, set `ca_file`), or the port does not speak TLS"
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::{GENERALIZED_TIME, UTC_TIME, Validity, time};
    use proptest::prelude::*;
    use rstest::rstest;

    #[rstest]
    #[case(UTC_TIME, "491231235959Z", Some("2049-12-31T23:59:59Z"))]
    #[case(UTC_TIME, "500101000000Z", Some("1950-01-01T00:00:00Z"))]
    #[case(GENERALIZED_TIME, "20500101000000Z", Some("2050-01-01T00:00:00Z"))]
    #[case(UTC_TIME, "261301000000Z", None)]
    #[case(UTC_TIME, "", None)]
    fn reads_both_forms_of_a_date(
        #[case] tag: u8,
        #[case] text: &str,
        #[case] expected: Option<&str>,
    ) {
        let read = time((tag, text.as_bytes())).map(|at| at.to_string());
        assert_eq!(read.as_deref(), expected);
    }

    proptest! {
        #[test]
        fn random_bytes_have_no_dates(bytes in prop::collection::vec(any::<u8>(), 0..200)) {
            prop_assert_eq!(Validity::of(&bytes), None);
        }
    }
}
