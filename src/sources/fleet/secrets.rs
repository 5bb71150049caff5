//! Decides whether the passwords in the files that runbooks have written are those of the configuration.
//! A host only gives digests with the salt of this process, and they end here: a plan, a journal or
//! a recording only says that a password is another one.

use crate::config::Cluster;
use crate::invocation::cookie::Salt;
use crate::invocation::files::FilePassword;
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

/// How long a password is not read again: its command may have to ask a person.
const KNOWN_FOR: Duration = Duration::from_secs(60);

/// When a password was read, and its salted digest; `None` if it could not be had.
type Known = (Instant, Option<Digest>);

/// The passwords of the configuration for the files of each host.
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
            of: of.collect(),
            known: Mutex::default(),
        }
    }

    /// Marks each password in these files that is not the one of the configuration. Only asks for a
    /// password if there is one to compare, because a command may have to ask a person for it; if
    /// it cannot be had, the run that needs it says why.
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
    /// The salted digest of a password of the configuration.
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
            Digest::of(&format!("{}{word}", self.salt.as_str()))
        });
        known.insert(whose, (Instant::now(), own.clone()));
        own
    }
}
