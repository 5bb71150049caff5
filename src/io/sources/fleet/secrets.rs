//! Decides whether the passwords in files written by runbooks match the configuration. Hosts return
//! only digests, salted per process, and those never leave this module: a plan, journal or
//! recording says only that a password differs.

use crate::config::Cluster;
use crate::invocation::cookie::Salt;
use crate::invocation::files::FilePassword;
use crate::model::collections::IntoTree;
use crate::model::name::{Digest, HostName};
use crate::model::observation::{Observation, Payload};
use crate::model::source::config_files::ConfigKind;
use crate::remote::filled::FilePasswords;
use crate::remote::http::HttpFault;
use secrecy::{ExposeSecret, SecretString};
use std::collections::BTreeMap;
use std::time::Duration;
use tokio::sync::Mutex;
use tokio::time::Instant;

/// How long a password's digest is cached, because its command may prompt the user.
const KNOWN_FOR: Duration = Duration::from_secs(60);

/// When a password was read, and its salted digest; `None` if it was unavailable.
type Known = (Instant, Option<Digest>);

/// The configured passwords for each host's files.
#[derive(Debug)]
pub(super) struct Secrets {
    salt: Salt,
    of: BTreeMap<HostName, FilePasswords>,
    /// Keyed by host for the statistics pages; all hosts share the VRRP password.
    known: Mutex<BTreeMap<Option<HostName>, Known>>,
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
            let word = kind.word_of(word.expose_secret());
            self.salt.digest(&word)
        });
        known.insert(whose, (Instant::now(), own.clone()));
        own
    }
}
