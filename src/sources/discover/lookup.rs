//! Resolves the names of hosts, within a time limit.

use std::net::IpAddr;
use std::time::Duration;

/// How long a name may take to resolve.
const LOOKUP_LIMIT: Duration = Duration::from_secs(3);

/// The addresses of a host; none if its name does not resolve in time.
pub async fn addresses_of(host: &str) -> Vec<IpAddr> {
    let found = tokio::time::timeout(LOOKUP_LIMIT, tokio::net::lookup_host((host, 0))).await;
    let found = found.ok().and_then(Result::ok).into_iter().flatten();
    found.map(|address| address.ip()).collect()
}
