//! Owns the AMQP connection settings for runbooks that move or show messages. Works only on the
//! text of the file.

use super::words::OneOrMany;
use super::{FileFault, SecretKeys, secret};
use crate::config::{Amqp, Management, Scheme};
use rmqtop_model::{AmqpEntry, AmqpTls, input};
use serde::Deserialize;
use std::path::{Path, PathBuf};
use toml::Spanned;

#[derive(Default, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct RawAmqp {
    port: Option<Spanned<u16>>,
    tls: Option<bool>,
    ca_file: Option<PathBuf>,
    client_cert: Option<PathBuf>,
    username: Option<Spanned<String>>,
    password_env: Option<String>,
    password_file: Option<PathBuf>,
    password_command: Option<OneOrMany>,
}

/// Validates the table, if there is one; relative paths are resolved against `folder`. Unless it says otherwise,
/// AMQP has the TLS of the management API, whose password it sends.
pub(super) fn validate(
    raw: Option<Spanned<RawAmqp>>,
    management: &Management,
    folder: &Path,
) -> Result<(AmqpEntry, Amqp), FileFault> {
    let is_https = management.scheme == Scheme::Https;
    if raw.is_none() && !is_https {
        return Ok((AmqpEntry::default(), Amqp::default()));
    }
    let at = raw.as_ref().map_or(0, |raw| raw.span().start);
    let raw = raw.map_or_default(Spanned::into_inner);
    if let Some(port) = raw.port.as_ref().filter(|port| *port.get_ref() == 0) {
        let message = "amqp.port is 0; expected 1 to 65535";
        return Err(FileFault::new(port.span().start, message));
    }
    let keys: SecretKeys = (raw.password_env, raw.password_file, raw.password_command);
    let has_password = keys.0.is_some() || keys.1.is_some() || keys.2.is_some();
    let (user, password) = match raw.username {
        Some(username) => {
            let at = username.span().start;
            let username = username.into_inner();
            let password = secret(keys, folder, at, &username)?;
            (Some(username), Some(password))
        }
        None if has_password => {
            return Err(FileFault::new(at, "amqp has a password, but no username"));
        }
        None => (None, None),
    };
    let has_certificate = raw.ca_file.is_some() || raw.client_cert.is_some();
    let entry = AmqpEntry {
        port: raw.port.map(Spanned::into_inner),
        user,
        tls: match raw.tls {
            Some(true) => AmqpTls::Always,
            None if has_certificate => AmqpTls::Always,
            None if is_https => AmqpTls::LikeApi,
            Some(false) | None => AmqpTls::IfNeeded,
        },
    };
    let mut amqp = Amqp {
        ca_file: raw.ca_file.map(|path| input::path(folder, path)),
        client_cert: raw.client_cert.map(|path| input::path(folder, path)),
        password,
    };
    if entry.tls == AmqpTls::LikeApi {
        amqp.ca_file.clone_from(&management.ca_file);
        amqp.client_cert.clone_from(&management.client_cert);
    }
    Ok((entry, amqp))
}
