//! Owns the passwords that go into a host's configuration files. They are read when a file is sent,
//! and are never in a plan, a journal or an argument.

use crate::config::Cluster;
use crate::config::secret::{SecretSource, vrrp_flaw};
use crate::http::HttpFault;
use crate::password::password;
use rmqtop_commands::{FilePassword, FileVerb};
use rmqtop_model::{FailureKind, HostName};
use secrecy::{ExposeSecret, SecretString};

/// Where the passwords for the files of a host come from.
#[derive(Debug, Default)]
pub struct FilePasswords {
    page: Option<SecretSource>,
    vrrp: Option<SecretSource>,
}

impl FilePasswords {
    pub fn of(cluster: &Cluster, host: &HostName) -> Self {
        let page = cluster.pages.get(host);
        let login = page.and_then(|page| page.login.as_ref());
        Self {
            page: login.map(|login| login.password.clone()),
            vrrp: cluster.vrrp_password.clone(),
        }
    }

    /// The requested password; `None` if the configuration has none.
    pub async fn word(&self, of: FilePassword) -> Result<Option<SecretString>, HttpFault> {
        let source = match of {
            FilePassword::Page => &self.page,
            FilePassword::Vrrp => &self.vrrp,
        };
        match source {
            Some(source) => password(source.clone()).await.map(Some),
            None => Ok(None),
        }
    }

    /// The lines of a file with their password; `None` if they have none.
    pub(crate) async fn text(&self, verb: &FileVerb) -> Result<Option<SecretString>, HttpFault> {
        let Some(lacks) = verb.lacks() else {
            return Ok(None);
        };
        let whose = match lacks {
            FilePassword::Page => "the statistics page",
            FilePassword::Vrrp => "keepalived",
        };
        let Some(word) = self.word(lacks).await? else {
            let words = format!("the configuration no longer has a password for {whose}");
            return Err(HttpFault::new(FailureKind::NotConfigured, words));
        };
        if let Some(flaw) = vrrp_flaw(&word).filter(|_| lacks == FilePassword::Vrrp) {
            let words = format!("the password for {whose} cannot be used: {flaw}");
            return Err(HttpFault::new(FailureKind::Secret, words));
        }
        let text = verb.text_with(word.expose_secret());
        Ok(Some(SecretString::from(text)))
    }
}
