//! Why a broker did not start, from its log alone. Used by `history`, and for the logs that the operator gives.

use super::{Diagnosis, Repair, errors};
use crate::hosts::start_report::{Failure, Inspection};
use crate::inventory::{Access, HostEntry, Keepalived, ServiceNames};
use crate::logs::boot_faults::StartFault;
use crate::logs::catalogue::LogText;
use crate::logs::client_errors::between;
use crate::logs::lines::Program;
use crate::model::Model;
use crate::moment::Moment;
use crate::name::{HostName, NodeName};
use crate::text::Shown;

/// A second start of a running node is a mistake, rather than a fault of its host.
fn already_running(errors: &[Shown]) -> Option<Diagnosis> {
    let node = errors.iter().find_map(|line| {
        line.as_str()
            .split_once("in use by another node: ")?
            .1
            .split(' ')
            .next()
    })?;
    Some(Diagnosis::manual(
        StartFault::Other,
        format!("{node} is already running, and holds its port"),
        "use that node, or stop it first (it may be a service); a second node on one host needs its own name and ports",
    ))
}

/// The reason and the remedy; `None` if no rule knows these errors.
pub fn of_log(host: &str, errors: Vec<Shown>) -> Option<(String, String)> {
    let entry = host_entry(host, &errors)?;
    let model = Model::default();
    let startup = model.start_of(&entry, Program::Broker, Moment::ORIGIN);
    let failure = Failure {
        has_run: false,
        result: Shown::default(),
        errors,
    };
    let unseen = Inspection::default();
    // Any call to the metadata store mentions Khepri or a leader.
    let of_cluster = LogText::of_start(&failure.errors).filter(|found| {
        found.text != LogText::AwaitsLeader || found.line.raw().to_lowercase().contains("waiting")
    });
    let of_cluster = of_cluster.map(|found| {
        (
            found.text,
            errors::in_general(found.text, found.line.as_str()),
        )
    });
    // Feature flags are mentioned in passing too.
    let (telling, passing) = match of_cluster {
        Some((LogText::OtherFeatureFlags, found)) => (None, Some(found)),
        other => (other.map(|(_, found)| found), None),
    };
    let found = already_running(&failure.errors)
        .or_else(|| errors::recognise(startup, &unseen, &failure))
        .or(telling)
        .or_else(|| errors::last_resort(startup, &unseen, &failure))
        .or(passing)?;
    let remedy = match found.repair {
        Repair::Manual(step) => step,
        Repair::ReplaceReplicas => "if the other members have a majority, the runbook replica-repair replaces its replicas".to_owned(),
        Repair::Wait if found.fault == StartFault::Tables => "start all members, without waiting for one to be ready; only if the last one to stop is lost for good, `rabbitmqctl force_boot`".to_owned(),
        Repair::Rejoin => "see whether the running members have the cluster's queues and users. If they started blank, \
            this node may have the only copy: keep its data, and stop them before you start it. Only if they have them, \
            join it again as the runbook rejoin does; its queues and replicas are lost"
            .to_owned(),
        Repair::Wait => "start all members, this one too, without waiting for one to be ready".to_owned(),
        Repair::AlignCookie => LogText::OtherCookie.remedy().to_owned(),
Repair::Start => "start it again".to_owned(),
    };
    let quote = found
        .evidence
        .filter(|_| !found.is_quoted && !found.fault.waits())
        .map(|error| {
            format!(
                " ({})",
                error
                    .as_str()
                    .rsplit("during startup: ")
                    .next()
                    .unwrap_or_default()
            )
        });
    Some((found.sentence + &quote.unwrap_or_default(), remedy))
}

/// The errors may know the host better than the name of their file.
fn host_entry(host: &str, errors: &[Shown]) -> Option<HostEntry> {
    let named = errors.iter().find_map(|line| {
        between(line.raw(), "epmd error for host ", ":").or(between(
            line.raw(),
            "/mnesia/rabbit@",
            "/",
        ))
    });
    let name = [named.unwrap_or(host).trim_matches('"'), "localhost"]
        .into_iter()
        .find_map(|name| HostName::parse(name).ok())?;
    Some(HostEntry {
        node: NodeName::parse(&format!("rabbit@{name}")).ok(),
        machine: name.clone(),
        address: name.to_string(),
        name,
        addresses: Vec::new(),
        access: Access::None,
        balancer: None,
        keepalived: Keepalived::Absent,
        port: None,
        services: ServiceNames::default(),
    })
}
