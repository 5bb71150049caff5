//! Decides whether the passwords in files written by runbooks match the configuration. Hosts return
//! only digests, salted per process, and those never leave this module: a plan, journal or
//! recording says only that a password differs.

use rmqtop_commands::host::files;
use rmqtop_commands::{FilePassword, Salt};
use rmqtop_connections::{Cluster, FilePasswords, HttpFault};
use rmqtop_model::{ConfigKind, Digest, HostName, IntoTree, Observation, Payload};
use secrecy::{ExposeSecret, SecretString};
use std::collections::BTreeMap;
use std::time::Duration;
use tokio::sync::Mutex;
use tokio::time::Instant;

/// How long a password's digest is cached, because its command may prompt the user.
const KNOWN_FOR: Duration = Duration::from_secs(60);

/// When a password was read, and its salted digest; `None` if it was unavailable.
type KnownPassword = (Instant, Option<Digest>);

/// The configured passwords for each host's files.
#[derive(Debug)]
pub(super) struct Secrets {
    salt: Salt,
    of: BTreeMap<HostName, FilePasswords>,
    /// Keyed by host for the statistics pages; all hosts share the VRRP password.
    known: Mutex<BTreeMap<Option<HostName>, KnownPassword>>,
}

impl Secrets {
    pub(super) fn new(cluster: &Cluster, salt: Salt) -> Self {
        let hosts = cluster.inventory.hosts.iter();
        let of = hosts.map(|host| (host.name.clone(), FilePasswords::of(cluster, &host.name)));
        Self {
            salt,
            of: of.into_map(),
            known: Mutex::default(),
        }
    }

    /// Marks each password in these files that differs from the configured one. Reads a password
    /// only if there is one to compare, because its command may prompt the user; if it is
    /// unavailable, the run that needs it reports why.
    pub(super) async fn compare(&self, seen: &mut Observation) {
        let Some(passwords) = self.of.get(&seen.source.host) else {
            return;
        };
        let Ok(Payload::ConfigFiles(files)) = &mut seen.outcome else {
            return;
        };
        for (kind, which) in [
            (ConfigKind::Haproxy, FilePassword::Page),
            (ConfigKind::Keepalived, FilePassword::Vrrp),
        ] {
            let content = files.get_mut(&kind).and_then(|file| file.content.as_mut());
            let Some(content) = content.filter(|content| !content.secrets.is_empty()) else {
                continue;
            };
            let whose = (kind == ConfigKind::Haproxy).then(|| seen.source.host.clone());
            if let Some(own) = self.own(whose, kind, passwords.word(which)).await {
                content.compare(&own);
            }
            content.secrets.clear();
        }
    }
    /// The salted digest of a configured password.
    async fn own(
        &self,
        whose: Option<HostName>,
        kind: ConfigKind,
        word: impl Future<Output = Result<Option<SecretString>, HttpFault>>,
    ) -> Option<Digest> {
        let mut known = self.known.lock().await;
        if let Some((_, own)) = known.get(&whose).filter(|(at, _)| at.elapsed() < KNOWN_FOR) {
            return own.clone();
        }
        let own = word.await.ok().flatten().map(|word| {
            let word = files::password_in(kind, word.expose_secret());
            self.salt.digest(&word)
        });
        known.insert(whose, (Instant::now(), own.clone()));
        own
    }
}
