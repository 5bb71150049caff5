//! Owns the settings for the files that runbooks write. Works only on the text of the file.

use super::words::OneOrMany;
use super::{FileFault, SecretKeys};
use crate::config::secret::{SecretSource, vrrp_flaw};
use crate::config::{Login, file};
use rmqtop_model::{BlueprintEntry, QueueDefault};
use serde::Deserialize;
use std::net::Ipv6Addr;
use std::path::{Path, PathBuf};
use toml::Spanned;

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct RawBlueprint {
    interface: Option<Spanned<String>>,
    virtual_router_id: Option<Spanned<u8>>,
    #[serde(default)]
    priorities: Vec<Spanned<u8>>,
    queue_default: Option<QueueDefault>,
    vrrp_password_env: Option<Spanned<String>>,
    vrrp_password_file: Option<Spanned<PathBuf>>,
    vrrp_password_command: Option<Spanned<OneOrMany>>,
    broker_port: Option<Spanned<u16>>,
    tls: Option<RawTls>,
    stats_port: Option<Spanned<u16>>,
    stats_username: Option<Spanned<String>>,
    stats_password_env: Option<String>,
    stats_password_file: Option<PathBuf>,
    stats_password_command: Option<OneOrMany>,
}

/// The certificate for the client port.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct RawTls {
    cert: Spanned<String>,
    key: Option<Spanned<String>>,
}

/// The settings for the files that runbooks write.
#[derive(Default)]
pub(super) struct Blueprint {
    pub(super) entry: BlueprintEntry,
    pub(super) page: PageDefaults,
    pub(super) vrrp_password: Option<SecretSource>,
}

/// Defaults for the statistics page of a HAProxy that does not configure its own.
#[derive(Default)]
pub(super) struct PageDefaults {
    port: Option<u16>,
    login: Option<Login>,
}

/// The default statistics page for one host.
pub(super) struct UsualPage {
    pub(super) url: Option<String>,
    pub(super) login: Option<Login>,
}

impl PageDefaults {
    /// The page of a host with this address.
    pub(super) fn at(&self, address: &str) -> UsualPage {
        let place = if address.parse::<Ipv6Addr>().is_ok() {
            format!("[{address}]")
        } else {
            address.to_owned()
        };
        let url = self.port.map(|port| format!("http://{place}:{port}/stats"));
        let login = self.login.clone();
        UsualPage { url, login }
    }
}

/// Validates the table; relative paths are resolved against `folder`.
pub(super) fn validate(raw: Spanned<RawBlueprint>, folder: &Path) -> Result<Blueprint, FileFault> {
    let at = raw.span().start;
    raw.into_inner().validate(at, folder)
}

impl RawBlueprint {
    fn validate(mut self, at: usize, folder: &Path) -> Result<Blueprint, FileFault> {
        let login = self.login(at, folder)?;
        let vrrp_password = self.vrrp_password(folder)?;
        let fits = |c: char| c.is_ascii_alphanumeric() || "._-:@".contains(c);
        if let Some(interface) = &self.interface {
            let name = interface.get_ref();
            // `IFNAMSIZ` is 16, including the final zero byte.
            if name.is_empty() || name.len() > 15 || !name.chars().all(fits) {
                let message = format!(
                    "blueprint.interface is `{}`; expected a network interface such as eth0",
                    name.escape_debug()
                );
                let at = interface.span().start;
                return Err(FileFault { at, message });
            }
        }
        if let Some(id) = self
            .virtual_router_id
            .as_ref()
            .filter(|id| *id.get_ref() == 0)
        {
            let message = "blueprint.virtual_router_id is 0; expected 1 to 255".to_owned();
            let at = id.span().start;
            return Err(FileFault { at, message });
        }
        // 255 is for the owner of the address, and makes keepalived ignore every check.
        let wrong = |it: &&Spanned<u8>| matches!(it.get_ref(), 0 | 255);
        if let Some(priority) = self.priorities.iter().find(wrong) {
            let message = format!(
                "blueprint.priorities has {}; expected 1 to 254",
                priority.get_ref()
            );
            let at = priority.span().start;
            return Err(FileFault { at, message });
        }
        let priorities = self.priorities.into_iter().map(Spanned::into_inner);
        let entry = BlueprintEntry {
            interface: self.interface.map(Spanned::into_inner),
            router_id: self.virtual_router_id.map(Spanned::into_inner),
            priorities: priorities.collect(),
            queue_default: self.queue_default,
            has_vrrp_password: vrrp_password.is_some(),
            broker_port: port("broker_port", self.broker_port)?,
            certificate: self.tls.map(RawTls::certificate).transpose()?,
        };
        let page = PageDefaults {
            port: port("stats_port", self.stats_port)?,
            login,
        };
        Ok(Blueprint {
            entry,
            page,
            vrrp_password,
        })
    }

    /// The password for keepalived's adverts. A password that keepalived would truncate is rejected
    /// here, unless it comes from a command.
    fn vrrp_password(&mut self, folder: &Path) -> Result<Option<SecretSource>, FileFault> {
        let (env, file) = (
            self.vrrp_password_env.take(),
            self.vrrp_password_file.take(),
        );
        let command = self.vrrp_password_command.take();
        let places = [
            env.as_ref().map(Spanned::span),
            file.as_ref().map(Spanned::span),
            command.as_ref().map(Spanned::span),
        ];
        let Some(at) = places.iter().flatten().map(|span| span.start).max() else {
            return Ok(None);
        };
        let keys: SecretKeys = (
            env.map(Spanned::into_inner),
            file.map(Spanned::into_inner),
            command.map(Spanned::into_inner),
        );
        let source = file::password(keys, folder, at, "vrrp_", "keepalived")?;
        // Monitoring does not need the password, so it may be missing.
        let flaw = source.read().ok().as_ref().and_then(vrrp_flaw);
        match flaw {
            Some(flaw) => {
                let message = format!("the password for keepalived cannot be used: {flaw}");
                Err(FileFault { at, message })
            }
            None => Ok(Some(source)),
        }
    }

    /// The login of the statistics page.
    fn login(&mut self, at: usize, folder: &Path) -> Result<Option<Login>, FileFault> {
        let keys: SecretKeys = (
            self.stats_password_env.take(),
            self.stats_password_file.take(),
            self.stats_password_command.take(),
        );
        let Some(username) = self.stats_username.take() else {
            let has_password = keys.0.is_some() || keys.1.is_some() || keys.2.is_some();
            let message = "blueprint has a password for the statistics page, but no stats_username";
            return if has_password {
                Err(FileFault::new(at, message))
            } else {
                Ok(None)
            };
        };
        let at = username.span().start;
        let username = username.into_inner();
        let fits = |c: char| c.is_ascii_alphanumeric() || "._-@".contains(c);
        if username.is_empty() || !username.chars().all(fits) {
            let message = format!(
                "blueprint.stats_username is `{}`; expected letters, digits and . _ - @",
                username.escape_debug()
            );
            return Err(FileFault { at, message });
        }
        let password = file::password(keys, folder, at, "stats_", "the statistics page")?;
        Ok(Some(Login { username, password }))
    }
}

impl RawTls {
    /// The path of the certificate. HAProxy takes the key from the same file, or else from the same
    /// path with `.key` appended (since 2.2, `ssl-load-extra-files`).
    fn certificate(self) -> Result<String, FileFault> {
        let cert = self.cert.get_ref();
        let fits = |c: char| c.is_ascii_alphanumeric() || "/._-+@".contains(c);
        if !cert.starts_with('/') || !cert.chars().all(fits) {
            let message = format!(
                "blueprint.tls.cert is `{}`; expected a path on the load balancers such as \
                 /etc/haproxy/mq.pem",
                cert.escape_debug()
            );
            let at = self.cert.span().start;
            return Err(FileFault { at, message });
        }
        let beside = format!("{cert}.key");
        let is_found = |key: &Spanned<String>| key.get_ref() == cert || *key.get_ref() == beside;
        match self.key.filter(|key| !is_found(key)) {
            Some(key) => Err(FileFault {
                at: key.span().start,
                message: format!(
                    "blueprint.tls.key is `{}`; expected {beside}, where HAProxy looks for it, or \
                     {cert} if that holds both",
                    key.get_ref().escape_debug()
                ),
            }),
            None => Ok(self.cert.into_inner()),
        }
    }
}

fn port(key: &str, port: Option<Spanned<u16>>) -> Result<Option<u16>, FileFault> {
    match port {
        Some(port) if *port.get_ref() == 0 => Err(FileFault {
            at: port.span().start,
            message: format!("blueprint.{key} is 0; expected 1 to 65535"),
        }),
        port => Ok(port.map(Spanned::into_inner)),
    }
}
