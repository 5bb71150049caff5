//! What keeps clients out of a running broker, as its host shows it: descriptors, refusals in the log,
//! the owners of message stores, and certificates.

pub(crate) mod denial;
pub(crate) mod tls;

use crate::logs::client_errors::ErrorTally;
use crate::logs::reader::entries::EntryReader;
use crate::model::Model;
use crate::moment::Moment;
use crate::name::HostName;
use crate::readings::observation::{FailureKind, SourceFailure};
use crate::readings::source::{Payload, SourceKind};
use crate::readings::spec::{Cost, Demand, Scope, Script, SourceSpec};
use crate::readings::usual::{FILES, SSH, secs};
use crate::text::Shown;
use jiff::Timestamp;
use jiff::tz::{Offset, TimeZone};
use rmqtop_scripts::read::{ADMISSION, CERTIFICATES};
use serde::{Deserialize, Serialize};
use tls::TlsListener;

#[rustfmt::skip]
pub(crate) const ADMISSION_ROW: SourceSpec = SourceSpec {
    kind: SourceKind::Admission, demand: Demand::Watchers, cost: Cost::Little,
    interval: secs(30), limit: secs(20), fresh: secs(90),
    script: Some(Script { text: ADMISSION, read: |text| read(text).map(Payload::Admission) }),
    keep: |known, seen| seen.keep(&mut known.admissions, Payload::try_as_admission),
    ..FILES
};

/// A handshake may leave a line in the log, so it needs a reason.
#[rustfmt::skip]
pub(crate) const CERTIFICATES_ROW: SourceSpec = SourceSpec {
    kind: SourceKind::Certificates, scope: Scope::Host, demand: Demand::Looking,
    interval: secs(30), limit: secs(15), fresh: secs(90), silence: None,
    script: Some(Script { text: CERTIFICATES, read: |text| Some(Payload::Certificates(read(text)?.listeners)) }),
    keep: |known, seen| seen.keep(&mut known.certificates, Payload::try_as_certificates),
    ..SSH
};

/// What a host shows about the clients that its programs turn away.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct AdmissionReport {
    /// How many descriptors the broker has open, and may have.
    pub descriptors: Option<(u64, u64)>,
    /// How many are sockets; only counted if many are in use.
    pub sockets: Option<u64>,
    /// The addresses with the most of them, the most first.
    pub peers: Vec<(u64, Shown)>,
    /// The same by user, as far as the log still names them.
    pub users: Vec<(u64, Shown)>,
    /// `connection_max` in rabbitmq.conf.
    pub most_connections: Option<u64>,
    /// What its log says, if that could be read.
    pub log: Option<ErrorTally>,
    pub foreign: Option<ForeignFile>,
    pub(crate) listeners: Vec<TlsListener>,
}

/// A file of a message store that the broker's account does not own.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ForeignFile {
    pub path: Shown,
    pub owner: Shown,
    /// The broker's account.
    pub account: Shown,
    /// The folder of all message stores.
    pub stores: Shown,
}

impl ForeignFile {
    fn parse(text: &str) -> Option<Self> {
        let mut words = text.splitn(4, ' ');
        let (owner, account) = (words.next()?.into(), words.next()?.into());
        let (length, path) = (words.next()?.parse::<usize>().ok()?, words.next()?);
        Some(Self {
            path: path.into(),
            owner,
            account,
            stores: path.get(..length)?.into(),
        })
    }
}

/// `1797628657.250000000 +0100`.
fn clock(text: &str) -> Option<(Timestamp, Offset)> {
    let (time, zone) = text.split_once(' ')?;
    let (seconds, fraction) = time.split_once('.').unwrap_or((time, ""));
    let now = Timestamp::new(seconds.parse().ok()?, fraction.parse().unwrap_or(0)).ok()?;
    let zone: i32 = zone.parse().ok()?;
    Some((
        now,
        Offset::from_seconds((zone / 100 * 60 + zone % 100) * 60).ok()?,
    ))
}

/// `None` if the output has no end.
fn read(text: &str) -> Option<AdmissionReport> {
    let mut report = AdmissionReport::default();
    let clock = text
        .lines()
        .find_map(|line| clock(line.strip_prefix("clock ")?));
    let mut reader = EntryReader::default();
    reader.zone = clock.map(|(_, offset)| TimeZone::fixed(offset));
    for line in text.lines() {
        let (word, rest) = line.split_once(' ').unwrap_or((line, ""));
        let (first, second) = rest.split_once(' ').unwrap_or_default();
        let number = first.parse::<u64>().ok();
        match word {
            "descriptors" => report.descriptors = number.zip(second.parse().ok()),
            "sockets" => report.sockets = rest.parse().ok(),
            "peer" => report.peers.extend(number.map(|it| (it, second.into()))),
            "user" => report.users.extend(number.map(|it| (it, second.into()))),
            "most" => report.most_connections = rest.parse().ok(),
            "log" => report.log = Some(ErrorTally::default()),
            "times" => reader.next_count = rest.parse().ok(),
            "line" => reader.read(rest),
            "clock" => {
                let (now, _) = clock?;
                report.log = report.log.map(|_| ErrorTally::of(&reader.take(), now));
            }
            "foreign" => report.foreign = ForeignFile::parse(rest),
            "listener" => report.listeners.push(TlsListener::parse(rest)?),
            "end" => return Some(report),
            _ => report.listeners.last_mut()?.note(word, rest),
        }
    }
    None
}

impl Model {
    /// Why a host that answers other queries has given no report, unless the login lacks a right.
    pub fn unread_admission(&self, host: &HostName, now: Moment) -> Option<&SourceFailure> {
        self.service(host, now)?;
        let failure = self.admissions.get(host)?.failure();
        failure.filter(|it| it.kind.is_silence() || it.kind == FailureKind::Malformed)
    }

    /// The report of a host, if it is current.
    pub fn admission(&self, host: &HostName, now: Moment) -> Option<&AdmissionReport> {
        Self::current(&self.admissions, host, SourceKind::Admission, now)
    }
}
