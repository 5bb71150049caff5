//! Why a broker did not start, from its log alone. Used by `history`, and for the logs that the operator gives.

use super::{Diagnosis, Repair, boot, errors};
use crate::hosts::start_report::{Failure, Inspection};
use crate::inventory::{Access, HostEntry, Keepalived, ServiceNames};
use crate::logs::boot_faults::StartFault;
use crate::logs::client_errors::between;
use crate::logs::lines::Program;
use crate::model::Model;
use crate::moment::Moment;
use crate::name::{HostName, NodeName};
use crate::text::Shown;

/// Errors that several faults share, which only the host could tell apart. Each has its reason and its remedy.
#[rustfmt::skip]
const VAGUE: [(&str, &str, &str); 7] = [
    ("register/listen error", "it cannot register with epmd on its own host",
        "let `epmd -daemon` run and answer on port 4369 of localhost; in a container, also lower a very high `nofile` limit"),
    ("no_epmd_port", "epmd does not know its node",
        "make its host name resolve to this host, and let it reach port 4369 there"),
    ("failed_to_initialize_feature_flags_registry", "its feature flags do not fit this release, usually because an upgrade skipped a step",
        "install the former release again, run `rabbitmqctl enable_feature_flag all`, and upgrade one series at a time"),
    ("notsup", "Erlang cannot do what it needs, usually because its crypto library does not fit the host's OpenSSL",
        "install an Erlang that was built for this system; on a FIPS host, one that supports FIPS"),
    ("is set but deprecated", "the container's image no longer accepts one of its variables",
        "remove that variable, and put its setting into rabbitmq.conf"),
    ("_alloc: Cannot", "it could not get more memory",
        "give it more memory, or lower `vm_memory_high_watermark`; a very high `nofile` limit also makes Erlang allocate gigabytes"),
    ("schema_integrity_check_failed", "its database does not fit this release or this node name",
        "start it with the release and the host name that it last ran with"),
];

fn vague(errors: &[Shown]) -> Option<Diagnosis> {
    VAGUE.iter().find_map(|(sign, reason, remedy)| {
        let line = errors.iter().find(|line| line.raw().contains(sign))?;
        Some(Diagnosis {
            evidence: Some(errors::excerpt(line.as_str(), sign)),
            ..Diagnosis::manual(StartFault::Other, *reason, *remedy)
        })
    })
}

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
pub fn of_log(host: &str, mut errors: Vec<Shown>) -> Option<(String, String)> {
    // Peer discovery, and the report on each peer that ends a wait, have `nxdomain` too.
    for line in &mut errors {
        let text = line.raw();
        if !text.contains("epmd error for host") && !text.contains("epmd_error") {
            *line = Shown::new(&text.replace("nxdomain", "no such name"));
        }
    }
    let entry = host_entry(host, &errors)?;
    let model = Model::default();
    let startup = model.start_of(&entry, Program::Broker, Moment::ORIGIN);
    let failure = Failure {
        has_run: false,
        result: Shown::default(),
        errors,
    };
    let unseen = Inspection::default();
    let of_cluster = || {
        let (fault, line) = StartFault::read(&failure.errors)?;
        let line_has = |sign: &str| line.raw().to_lowercase().contains(sign);
        let is_telling = if fault == StartFault::Leader {
            // Any call to the metadata store mentions Khepri or a leader.
            line_has("waiting")
        } else if fault == StartFault::Deprecated {
            // A setting can deny any feature; a release denies mirroring.
            line_has("mirroring")
        } else {
            fault != StartFault::Other
        };
        is_telling.then(|| errors::by_fault(startup, fault, line.as_str()))
    };
    let found = already_running(&failure.errors)
        .or_else(|| errors::recognise(startup, &unseen, &failure))
        .or_else(|| of_cluster().filter(|found| found.fault != StartFault::Release))
        .or_else(|| vague(&failure.errors))
        .or_else(of_cluster)
        .or_else(|| boot::culprit(startup, &unseen, &failure))?;
    let remedy = match found.repair {
        Repair::Manual(step) => step,
        Repair::ReplaceReplicas => "if the other members have a majority, the runbook replica-repair replaces its replicas".to_owned(),
        Repair::Wait if found.fault == StartFault::Tables => "start all members, without waiting for one to be ready; only if the last one to stop is lost for good, `rabbitmqctl force_boot`".to_owned(),
        Repair::Rejoin => "see whether the running members have the cluster's queues and users. If they started blank, \
            this node may have the only copy: keep its data, and stop them before you start it. Only if they have them, \
            join it again as the runbook rejoin does; its queues and replicas are lost".to_owned(),
        Repair::Wait => "start all members, this one too, without waiting for one to be ready".to_owned(),
        Repair::AlignCookie | Repair::Start => found.fault.advice().to_owned(),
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
