//! Owns the queries to a host over its link: which services are running, and which Erlang VMs are
//! registered.

#[cfg(test)]
mod tests;
mod units;

pub(crate) use units::since_boot;

use crate::source::{AskOne, HostAccess};
use rmqtop_commands::Read;
use rmqtop_connections::Output;
use rmqtop_model::{
    FailureKind, NodeName, Payload, ServiceNames, ServiceReport, Shown, SourceFailure, SourceId,
    SourceKind, UnitState,
};

/// Services and Erlang VMs of one host.
#[derive(Debug)]
pub(crate) struct Services {
    pub(crate) reach: HostAccess,
    pub(crate) names: ServiceNames,
    /// The node of the host, if it has one.
    pub(crate) node: Option<NodeName>,
}

impl AskOne for Services {
    fn source(&self) -> SourceId {
        self.reach.source(SourceKind::Services)
    }

    async fn ask(&self) -> Result<Payload, SourceFailure> {
        let of = self.names.clone();
        let units = Read::UnitStates { of };
        let (units, runtimes) = tokio::join!(self.read(&units), self.read(&Read::Runtimes));
        let mut report = units::parse(&units?)?;
        report.runtimes = match runtimes {
            Ok(output) => Some(parse_runtimes(&output.stdout)),
            Err(failure) if failure.kind == FailureKind::Absent => None,
            Err(failure) => return Err(failure),
        };
        report.start_log = self.start_log(&report).await;
        Ok(Payload::Services(report))
    }
}

impl Services {
    async fn read(&self, read: &Read) -> Result<Output, SourceFailure> {
        self.reach.read(SourceKind::Services, read).await
    }

    /// The broker's log lines from its latest start, if that start is still in progress or has
    /// failed.
    async fn start_log(&self, report: &ServiceReport) -> Vec<Shown> {
        let is_odd = matches!(
            report.rabbitmq,
            Some(UnitState::Activating | UnitState::Failed)
        );
        let Some(node) = self.node.as_ref().filter(|_| is_odd) else {
            return Vec::new();
        };
        let read = Read::StartLog {
            node: node.clone(),
            service: self.names.broker.clone(),
        };
        // An unreadable log says nothing about the service.
        let output = self.read(&read).await.ok();
        let lines = output.iter().flat_map(|output| output.stdout.lines());
        lines
            .filter_map(|line| line.strip_prefix("log="))
            .map(Shown::new)
            .collect()
    }
}

/// Parses `epmd -names`. Without epmd nothing is registered.
fn parse_runtimes(text: &str) -> Vec<Shown> {
    text.lines()
        .filter_map(|line| {
            let (name, _) = line.strip_prefix("name ")?.rsplit_once(" at port ")?;
            Some(Shown::new(name))
        })
        .collect()
}
