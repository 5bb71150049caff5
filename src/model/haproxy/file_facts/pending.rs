//! What a file that HAProxy or keepalived has not read yet will do to clients.

use super::{HeaderMismatch, destination, dropped, idle_limit, of_servers};
use crate::hosts::config_files::{ConfigFile, ConfigKind};
use crate::model::Model;
use crate::name::HostName;
use crate::readings::observation::SourceFailure;
use crate::syntax::haproxy::Line;
use crate::syntax::haproxy::proxy::Proxy;
use crate::text::Shown;
use crate::text::format::age;
use std::collections::BTreeSet;
use std::net::IpAddr;
use std::time::Duration;

/// The heartbeat timeout that the broker and most clients propose.
const USUAL_HEARTBEAT: Duration = Duration::from_secs(60);

#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, thiserror::Error)]
pub enum PendingFault {
    #[error("the clients that go to the server {0} will be refused: {1}")]
    Header(Shown, HeaderMismatch),
    #[error("AMQP connections will be closed when idle for {}, which is less than the usual heartbeat", age(*.0))]
    IdleLimit(Duration),
    #[error("packets for {0} will be dropped while this host holds it ({1})")]
    DropsVip(IpAddr, &'static str),
}

impl ConfigFile {
    /// Whether it has changed since its program read it.
    pub fn is_pending(&self) -> bool {
        self.content.as_ref().is_some_and(|file| !file.is_read)
    }
}

/// A server line of a proxy that does not speak HTTP.
#[derive(PartialEq)]
struct Server {
    port: u16,
    sends_header: bool,
    idle_limit: Option<Duration>,
}

fn server<'a>(proxy: &Proxy<'a>, line: &'a Line) -> Option<Server> {
    let port = destination(proxy, line)?.port;
    (!proxy.is_http()).then(|| Server {
        port,
        sends_header: proxy.sends_proxy_header(line),
        idle_limit: idle_limit(proxy),
    })
}

impl Model {
    /// Why the last reading of the host's files has failed.
    pub fn config_failure(&self, host: &HostName) -> Option<&SourceFailure> {
        self.config_files.get(host)?.failure()
    }

    /// The faults that the file is known to have; `None` unless it is known to have changed since it was read.
    pub fn pending_faults(
        &self,
        host: &HostName,
        kind: ConfigKind,
    ) -> Option<BTreeSet<PendingFault>> {
        let files = self.config_files.get(host)?.last()?;
        let file = files.get(&kind).filter(|file| file.is_pending())?;
        if kind == ConfigKind::Haproxy {
            return Some(self.faults_of_servers(file));
        }
        let addresses = dropped(file).into_iter().flatten();
        let faults = addresses.map(|(vip, keyword)| PendingFault::DropsVip(vip, keyword));
        Some(faults.collect())
    }

    fn faults_of_servers(&self, file: &ConfigFile) -> BTreeSet<PendingFault> {
        let mut amqp_ports = BTreeSet::new();
        let mut expectations = BTreeSet::new();
        for (host, node) in self.inventory.nodes() {
            amqp_ports.extend(self.amqp_ports(node).unwrap_or_default());
            expectations.extend(self.expects_proxy_header(&host.name));
        }
        let mut faults = BTreeSet::new();
        for (_, name, server) in of_servers(file, server).unwrap_or_default() {
            if !amqp_ports.contains(&server.port) {
                continue;
            }
            if !expectations.is_empty() && !expectations.contains(&server.sends_header) {
                let mismatch = if server.sends_header {
                    HeaderMismatch::Unexpected
                } else {
                    HeaderMismatch::Missing
                };
                faults.insert(PendingFault::Header(Shown::new(&name), mismatch));
            }
            let short = server.idle_limit.filter(|limit| *limit < USUAL_HEARTBEAT);
            faults.extend(short.map(PendingFault::IdleLimit));
        }
        faults
    }
}
