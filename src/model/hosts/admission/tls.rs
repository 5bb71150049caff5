//! The TLS listeners of a host: the certificate in the file of each, and the one that it serves.

use crate::clients::certificate::Validity;
use crate::logs::lines::Program;
use crate::model::Model;
use crate::moment::Moment;
use crate::name::HostName;
use crate::readings::source::SourceKind;
use crate::text::Shown;
use jiff::Timestamp;
use serde::{Deserialize, Serialize};
use std::time::Duration;

/// For how long a new certificate explains why handshakes have stopped failing.
const JUST_RENEWED: Duration = Duration::from_secs(600);
/// A client that still fails would have tried again by then, or soon raises the finding anew.
const QUIET: Duration = Duration::from_secs(5);

/// A port on which the broker or HAProxy speaks TLS.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct TlsListener {
    pub program: Program,
    /// `amqp`, `mqtt`, `management`, …
    protocol: Shown,
    pub port: u16,
    pub file: Option<Shown>,
    /// What the file holds.
    pub held: Option<Certificate>,
    /// Whether the file is newer than the program's process.
    is_changed: bool,
    /// How long before the report it changed, if it is newer.
    #[serde(default)]
    changed_ago: Option<Duration>,
    /// What a handshake showed.
    pub served: Option<Certificate>,
    pub key: Option<KeyMatch>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Certificate {
    pub valid: Validity,
    fingerprint: Shown,
}

/// How a private key relates to its certificate.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, strum::EnumString)]
#[serde(rename_all = "snake_case")]
#[strum(serialize_all = "snake_case")]
pub enum KeyMatch {
    Matches,
    Differs,
    /// The program cannot read it, or its certificate.
    Unreadable,
}

impl Certificate {
    fn parse(text: &str) -> Option<Self> {
        let mut words = text.split(' ');
        let mut time = || Timestamp::from_second(words.next()?.parse().ok()?).ok();
        let (from, until) = (time()?, time()?);
        Some(Self {
            valid: Validity { from, until },
            fingerprint: words.next()?.into(),
        })
    }
}

impl TlsListener {
    pub(super) fn parse(text: &str) -> Option<Self> {
        let mut words = text.split(' ');
        let is_broker = words.next()? == "broker";
        Some(Self {
            program: if is_broker {
                Program::Broker
            } else {
                Program::Haproxy
            },
            protocol: words.next()?.into(),
            port: words.next()?.parse().unwrap_or_default(),
            file: None,
            held: None,
            is_changed: false,
            changed_ago: None,
            served: None,
            key: None,
        })
    }

    pub(super) fn note(&mut self, word: &str, rest: &str) {
        match word {
            "file" => self.file = Some(rest.into()),
            "holds" => self.held = Certificate::parse(rest),
            "changed" => {
                self.is_changed = true;
                self.changed_ago = rest.parse().ok().map(Duration::from_secs);
            }
            "serves" => self.served = Certificate::parse(rest),
            "key" => self.key = rest.parse().ok(),
            _ => {}
        }
    }

    pub fn is_for_clients(&self) -> bool {
        self.protocol.raw() != "management"
    }

    /// The dates that clients see; without a handshake, those of the file.
    pub fn validity(&self) -> Option<Validity> {
        Some(self.served.as_ref().or(self.held.as_ref())?.valid)
    }

    /// Whether its file is valid now and has another certificate than the one that it serves.
    pub fn is_renewed(&self, now: Moment) -> bool {
        let is_valid = |it: &Certificate| it.valid.lapse(now.wall).is_none();
        self.served.is_some()
            && self.served != self.held
            && self.held.as_ref().is_some_and(is_valid)
    }

    /// Whether only a handshake can show that all is well.
    fn is_doubtful(&self, now: Moment) -> bool {
        let is_due = |it: &Certificate| it.valid.from > now.wall || it.valid.ends_soon(now.wall);
        self.is_changed || self.held.as_ref().is_none_or(is_due)
    }
}

impl Model {
    /// HAProxy may serve other applications too.
    fn is_of_brokers(&self, host: &HostName, listener: &TlsListener) -> bool {
        let entry = self.inventory.host(host);
        listener.program == Program::Broker
            || (entry.is_some_and(|it| it.balancer.is_some())
                && listener.port == self.inventory.amqp_port.unwrap_or(5671))
    }

    /// Whether the broker serves a certificate that was just renewed, and the last failed handshake, `failed`
    /// ago, came before that. The time of a reload is not known, so a later login or a pause counts too.
    pub fn has_renewed_since(&self, host: &HostName, failed: Duration, now: Moment) -> bool {
        let mut listeners = self.tls_listeners(host, now);
        listeners.retain(|it| it.program == Program::Broker);
        let is_loaded = |it: &&TlsListener| it.served.is_some() && it.served == it.held;
        let is_valid =
            |it: &&TlsListener| it.validity().is_none_or(|it| it.lapse(now.wall).is_none());
        let loaded = listeners.iter().copied().filter(is_loaded);
        let Some(changed) = loaded.filter_map(|it| it.changed_ago).min() else {
            return false;
        };
        let logs = self.broker_logs(now);
        let own = logs.into_iter().filter(|it| it.host == Some(host));
        let mut grants = own.flat_map(|it| &it.tally.grants);
        changed <= JUST_RENEWED
            && listeners.iter().all(is_valid)
            && (failed > changed.min(QUIET) || grants.any(|it| it.age < failed))
    }

    /// Whether a file of this host leaves open what a listener serves.
    pub fn doubts_certificates(&self, host: &HostName, now: Moment) -> bool {
        let report = self.admission(host, now);
        let mut listeners = report.iter().flat_map(|it| &it.listeners);
        listeners.any(|it| self.is_of_brokers(host, it) && it.is_doubtful(now))
    }

    /// The listeners of a host after a handshake with each.
    pub fn examined_listeners(
        &self,
        host: &HostName,
        now: Moment,
    ) -> Result<Vec<&TlsListener>, String> {
        let all = Self::report(&self.certificates, host, SourceKind::Certificates, now)?;
        let own = all.iter().filter(|it| self.is_of_brokers(host, it));
        Ok(own.collect())
    }

    /// The listeners of a host, with the handshakes if those are needed and known.
    pub fn tls_listeners(&self, host: &HostName, now: Moment) -> Vec<&TlsListener> {
        if self.doubts_certificates(host, now)
            && let Ok(examined) = self.examined_listeners(host, now)
        {
            return examined;
        }
        let all = self.admission(host, now).into_iter();
        let all = all.flat_map(|it| &it.listeners);
        all.filter(|it| self.is_of_brokers(host, it)).collect()
    }
}
