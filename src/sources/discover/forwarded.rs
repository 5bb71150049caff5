//! Owns finding the hosts whose ports this machine reaches only through SSH (`via_ssh`).

use super::Discovered;
use super::found::{FoundHost, Reached};
use futures_util::future::join_all;
use rmqtop_commands::Rights;
use rmqtop_connections::{Endpoint, Link, Way};
use rmqtop_model::{Containers, FailureKind};
use std::path::PathBuf;
use std::sync::Arc;

/// Tries the ports of every host, and marks the hosts that need `via_ssh`.
pub(super) async fn mark(found: &mut Discovered, ssh_config: Option<&PathBuf>) {
    let tried = found.hosts.iter().map(|host| {
        let tried = ports(found, host).into_iter();
        join_all(tried.map(move |port| is_hidden(host, port, ssh_config)))
    });
    let answers = join_all(tried).await;
    for (host, hidden) in found.hosts.iter_mut().zip(answers) {
        if hidden.contains(&true) {
            host.ports = Reached::ViaSsh;
        }
    }
}

/// The ports from which rmqtop reads. Operators are often kept from the port for clients, so that
/// only counts on a host without another.
fn ports(found: &Discovered, host: &FoundHost) -> Vec<Endpoint> {
    let at = |port| Endpoint {
        host: host.address.clone(),
        port,
    };
    let api = host.node.as_ref().and(host.port.or(found.port)).map(at);
    let page = host.balancer.as_ref();
    let page = page.and_then(|it| Endpoint::of(it.stats.as_ref()?));
    let mut ports: Vec<Endpoint> = api.into_iter().chain(page).collect();
    if ports.is_empty() {
        ports.extend(found.amqp_port.map(at));
    }
    ports
}

/// The way through the host's SSH connection, which is opened on first use.
pub(super) fn tunnel(host: &FoundHost, ssh_config: Option<&PathBuf>) -> Option<Way> {
    let destination = host.ssh.as_deref().filter(|it| *it != "local")?;
    let (ssh_config, containers) = (ssh_config.cloned(), Containers::default());
    let link = Link::new(destination, ssh_config, Rights::Login, containers);
    Some(Way::through(Arc::new(link)))
}

async fn is_hidden(host: &FoundHost, port: Endpoint, ssh_config: Option<&PathBuf>) -> bool {
    let Some(tunnel) = tunnel(host, ssh_config) else {
        return false;
    };
    let Err(direct) = Way::default().knock(&port).await else {
        return false;
    };
    let through = tunnel.knock(&port).await;
    ssh_helps(direct.kind, through.err().map(|fault| fault.kind))
}

/// Whether SSH gets further than a direct connection. A refusal is further than no answer: the
/// program is only stopped.
fn ssh_helps(direct: FailureKind, through: Option<FailureKind>) -> bool {
    through.is_none_or(|kind| kind == FailureKind::Refused && direct != FailureKind::Refused)
}

#[cfg(test)]
mod tests {
    use super::ssh_helps;
    use rmqtop_model::FailureKind::{Forward, Refused, Timeout};

    #[test]
    fn via_ssh_is_chosen_only_if_ssh_gets_further() {
        assert!(ssh_helps(Timeout, None) && ssh_helps(Refused, None));
        assert!(ssh_helps(Timeout, Some(Refused)), "hidden and stopped");
        assert!(!ssh_helps(Refused, Some(Refused)), "only stopped");
        assert!(!ssh_helps(Timeout, Some(Forward)), "sshd forwards nothing");
    }
}
