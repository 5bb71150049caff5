//! How the management API is addressed, and its URL on each host.

use super::HostEntry;
use std::net::Ipv6Addr;

/// The address of every node's management API; contains no secret.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct ApiEntry {
    /// `http` or `https`.
    pub scheme: String,
    /// The port on every node that does not set its own.
    pub port: u16,
    /// `management.path_prefix`, without trailing slash.
    pub path_prefix: String,
    /// User; empty with a token, which determines the user.
    pub user: String,
    /// A private authority's certificate.
    pub ca_file: Option<String>,
    /// A client certificate with its key.
    pub client_cert: Option<String>,
    /// Whether the only address leads to several members, as a load balancer's does. This is
    /// detected from the answers, not configured.
    pub is_shared: bool,
}

impl ApiEntry {
    /// The URL of the host's node, up to and including `/api/`.
    pub fn url(&self, host: &HostEntry) -> String {
        let address = if host.address.parse::<Ipv6Addr>().is_ok() {
            format!("[{}]", host.address)
        } else {
            host.address.clone()
        };
        let port = host.port.unwrap_or(self.port);
        format!(
            "{}://{address}:{port}{}/api/",
            self.scheme, self.path_prefix
        )
    }
}
