//! Owns the configuration of a HAProxy: where its statistics are, and the credentials and
//! certificate used to read them. Works only on the text of the file.

use super::blueprint::UsualPage;
use super::words::OneOrMany;
use super::{FileFault, SecretKeys, secret};
use crate::config::{Login, Page};
use rmqtop_model::text::values;
use rmqtop_model::{Access, BalancerEntry, HostName, input};
use serde::Deserialize;
use std::path::{Path, PathBuf};
use toml::Spanned;

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct RawHaproxy {
    stats: Option<Spanned<String>>,
    socket: Option<Spanned<String>>,
    backend: Option<Spanned<String>>,
    ca_file: Option<Spanned<PathBuf>>,
    username: Option<Spanned<String>>,
    password_env: Option<String>,
    password_file: Option<PathBuf>,
    password_command: Option<OneOrMany>,
}

/// Validates a host's load balancer and its statistics page; `usual` is the default page.
pub(super) fn validate(
    raw: Spanned<RawHaproxy>,
    host: &HostName,
    access: Access,
    usual: UsualPage,
    folder: &Path,
) -> Result<(BalancerEntry, Page), FileFault> {
    let at = raw.span().start;
    let mut haproxy = raw.into_inner();
    let url = usual.url.map(|url| Spanned::new(at..at, url));
    haproxy.stats = haproxy.stats.or(url);
    let fault = |message: String| FileFault { at, message };
    // A load balancer whose statistics cannot be read would be silently left out.
    let lack = match (&haproxy.stats, &haproxy.socket, access) {
        (None, None, _) => Some("has neither stats nor socket"),
        (None, Some(_), Access::None) => {
            Some("has a socket, but the host has no ssh to read it with")
        }
        (Some(_), _, _) | (None, Some(_), Access::Ssh | Access::Local) => None,
    };
    if let Some(lack) = lack {
        let message =
            format!("haproxy of host `{host}` {lack}; set `stats`, or `socket` and `ssh`");
        return Err(fault(message));
    }
    let has_password = haproxy.password_env.is_some()
        || haproxy.password_file.is_some()
        || haproxy.password_command.is_some();
    if has_password && haproxy.username.is_none() {
        let message = format!("haproxy of host `{host}` has a password, but no username");
        return Err(fault(message));
    }
    haproxy.validate(usual.login, folder)
}

impl RawHaproxy {
    fn validate(
        mut self,
        usual: Option<Login>,
        folder: &Path,
    ) -> Result<(BalancerEntry, Page), FileFault> {
        if let Some(url) = &mut self.stats {
            *url.get_mut() = values::stats_url(url.get_ref()).map_err(|error| {
                FileFault::new(url.span().start, &format!("haproxy.stats: {error}"))
            })?;
        }
        if let Some(socket) = &self.socket
            && (!socket.get_ref().starts_with('/') || socket.get_ref().contains([',', '!']))
        {
            let message = format!(
                "haproxy.socket is `{}`; expected an absolute path such as /run/haproxy/admin.sock",
                socket.get_ref()
            );
            return Err(FileFault {
                at: socket.span().start,
                message,
            });
        }
        // No server would be found, and so none would be watched or drained.
        if let Some(backend) = self
            .backend
            .as_ref()
            .filter(|it| it.get_ref().trim().is_empty())
        {
            let message = "haproxy.backend is empty; name the proxy, or leave it out";
            return Err(FileFault::new(backend.span().start, message));
        }
        self.check_page()?;
        let keys: SecretKeys = (self.password_env, self.password_file, self.password_command);
        let login = self.username.map(|username| {
            let at = username.span().start;
            let username = username.into_inner();
            secret(keys, folder, at, &username).map(|password| Login { username, password })
        });
        let has_none = |url: &Spanned<String>| !url.get_ref().contains('@');
        let usual = usual.filter(|_| self.stats.as_ref().is_some_and(has_none));
        let page = Page {
            ca_file: self
                .ca_file
                .map(|path| input::path(folder, path.into_inner())),
            login: login.transpose()?.or(usual),
        };
        let entry = BalancerEntry {
            backend: self.backend.map(Spanned::into_inner),
            stats_url: self.stats.map(Spanned::into_inner),
            login: page.login.as_ref().map(|login| login.username.clone()),
            socket: self.socket.map(Spanned::into_inner),
        };
        Ok((entry, page))
    }

    /// Rejects keys that do not apply to the configured statistics page.
    fn check_page(&self) -> Result<(), FileFault> {
        let url = self.stats.as_ref().map(|url| url.get_ref().as_str());
        if let Some(file) = &self.ca_file
            && !url.is_some_and(|url| url.starts_with("https://"))
        {
            let message = "haproxy.ca_file is for a statistics page over https; give stats = \
                           \"https://…\", or leave it out";
            return Err(FileFault {
                at: file.span().start,
                message: message.to_owned(),
            });
        }
        let Some(username) = &self.username else {
            return Ok(());
        };
        let message = match url {
            None => "haproxy.username is for the statistics page; give stats",
            Some(url) if url.contains('@') => {
                "haproxy.stats and haproxy.username both name a user; keep haproxy.username"
            }
            Some(_) => return Ok(()),
        };
        Err(FileFault {
            at: username.span().start,
            message: message.to_owned(),
        })
    }
}
