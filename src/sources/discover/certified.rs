//! Owns the first TLS handshake with each member's API. Hosts are found by their addresses, but
//! certificates are usually for names; and what else is missing is said before the console is opened.

use super::api::{advice, greet};
use super::found::{FoundHost, Reached};
use super::target::short;
use super::{ApiAccess, Discovered, forwarded};
use futures_util::future::join_all;
use rmqtop_connections::{Endpoint, HttpFault, Scheme, Way};
use rmqtop_model::text::words::and;
use rmqtop_model::{FailureKind, TlsFault};
use std::collections::BTreeMap;
use std::path::PathBuf;

/// Gives each member the name that its certificate is for, and reports the handshakes that fail.
pub(super) async fn fit(found: &mut Discovered, access: &ApiAccess, ssh_config: Option<&PathBuf>) {
    let Some(port) = found.port.filter(|_| found.is_https) else {
        return;
    };
    let members = found.hosts.iter_mut().filter(|it| it.node.is_some());
    let tried = members.map(|host| async move {
        let port = host.port.unwrap_or(port);
        let fault = fit_host(host, port, access, ssh_config).await?;
        Some((fault, host.name.clone()))
    });
    let mut failed: BTreeMap<String, Vec<String>> = BTreeMap::new();
    for (fault, name) in join_all(tried).await.into_iter().flatten() {
        let words = format!("{}{}", fault.words, advice(fault.kind, &fault.words));
        failed.entry(words).or_default().push(name);
    }
    for (words, names) in failed {
        let gap = format!("the management API of {}: {words}", and(names));
        found.gaps.push(gap);
    }
}

/// The fault of TLS that no other name mends.
async fn fit_host(
    host: &mut FoundHost,
    port: u16,
    access: &ApiAccess,
    ssh_config: Option<&PathBuf>,
) -> Option<HttpFault> {
    let tunnel = forwarded::tunnel(host, ssh_config);
    let shake = async |name: &str, ports: Reached| {
        let way = match ports {
            Reached::Directly => Way::default(),
            Reached::ViaSsh => tunnel.clone().unwrap_or_default(),
        };
        let host = name.to_owned();
        greet(&Endpoint { host, port }, Scheme::Https, access, &way)
            .await
            .err()
    };
    let is_tls = |fault: &HttpFault| fault.kind == FailureKind::Tls;
    let first = shake(&host.address, host.ports).await.filter(is_tls)?;
    if TlsFault::of(&first.words) != TlsFault::Name {
        return Some(first);
    }
    for name in own_names(host, &first.words) {
        // A name that this machine does not know may be known to the host.
        for ports in [host.ports, Reached::ViaSsh] {
            let fault = shake(&name, ports).await;
            let is_later = |it: &HttpFault| is_tls(it) && TlsFault::of(&it.words) != TlsFault::Name;
            if fault.as_ref().is_none_or(is_later) {
                (host.address, host.ports) = (name, ports);
                return fault;
            }
        }
    }
    Some(first)
}

/// The names of a certificate, as a refusal quotes them, that are this host's. Another one may be
/// that of the VIP, which leads to any member.
fn own_names(host: &FoundHost, refusal: &str) -> Vec<String> {
    let of_node = host
        .node
        .as_ref()
        .map_or("", |node| short(node.host_part()));
    let quoted = refusal.split("DnsName(\"").skip(1);
    let names = quoted.filter_map(|rest| Some(rest.split_once('"')?.0.replacen('*', of_node, 1)));
    let is_own = |name: &String| [of_node, short(&host.name)].contains(&short(name));
    names.filter(is_own).collect()
}

#[cfg(test)]
mod tests {
    use super::own_names;
    use crate::discover::found::FoundHost;
    use rmqtop_model::NodeName;

    #[test]
    fn only_names_of_the_host_itself_are_tried() {
        let host = FoundHost {
            name: "mq1-second".to_owned(),
            node: NodeName::parse("second@mq1").ok(),
            ..FoundHost::default()
        };
        let refusal = "certificate not valid for name \"10.0.0.1\"; certificate is only valid for \
                       DnsName(\"mq.example.net\"), DnsName(\"*.example.net\") or DnsName(\"mq1\")";
        assert_eq!(own_names(&host, refusal), ["mq1.example.net", "mq1"]);
    }
}
