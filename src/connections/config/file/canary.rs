//! Owns the canary's settings: its login, and how the brokers are reached. Works only on the text
//! of the file.

use super::words::OneOrMany;
use super::{FileFault, secret};
use crate::config::{Canary, Management, Scheme};
use rmqtop_model::input;
use serde::Deserialize;
use std::path::{Path, PathBuf};
use toml::Spanned;

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct RawCanary {
    username: Spanned<String>,
    password_env: Option<String>,
    password_file: Option<PathBuf>,
    password_command: Option<OneOrMany>,
    vhost: Option<String>,
    tls: Option<bool>,
    tls_name: Option<String>,
    ca_file: Option<PathBuf>,
    client_cert: Option<PathBuf>,
    #[serde(default)]
    round_trip: bool,
    broker_port: Option<u16>,
    broker_tls: Option<bool>,
}

impl RawCanary {
    /// Unless the table says otherwise, the canary has the TLS of the management API.
    pub(super) fn validate(
        self,
        management: &Management,
        folder: &Path,
    ) -> Result<Canary, FileFault> {
        let at = self.username.span().start;
        let username = self.username.into_inner();
        let is_like_api = management.scheme == Scheme::Https && self.tls_name.is_none();
        let tls = self.tls.unwrap_or(is_like_api || self.tls_name.is_some());
        let has_tls_keys =
            self.broker_tls == Some(true) || self.ca_file.is_some() || self.client_cert.is_some();
        if has_tls_keys && !tls && self.tls_name.is_none() {
            let message = "canary: give `tls_name`, the name in the certificate, to use TLS";
            return Err(FileFault::new(at, message));
        }
        // If the login uses TLS on the VIP, default to TLS for direct logins too.
        let broker_tls = self.broker_tls.unwrap_or(tls);
        let mut ca_file = self.ca_file.map(|path| input::path(folder, path));
        let mut client_cert = self.client_cert.map(|path| input::path(folder, path));
        if is_like_api && tls {
            ca_file = ca_file.or_else(|| management.ca_file.clone());
            client_cert = client_cert.or_else(|| management.client_cert.clone());
        }
        let sources = (self.password_env, self.password_file, self.password_command);
        Ok(Canary {
            password: secret(sources, folder, at, &username)?,
            username,
            vhost: self.vhost.unwrap_or_else(|| "/".to_owned()),
            tls,
            tls_name: self.tls_name,
            ca_file,
            client_cert,
            round_trip: self.round_trip,
            broker_port: self
                .broker_port
                .unwrap_or(if broker_tls { 5671 } else { 5672 }),
            broker_tls,
        })
    }
}
