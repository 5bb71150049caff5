//! Owns N7: a member is near an Erlang VM limit, and will refuse clients when it reaches it.

use super::{Check, Explanation, Finding, Severity};
use crate::model::Model;
use crate::model::moment::Moment;
use crate::model::node::{NodeState, NodeView};

pub(super) const CHECK: Check = Check {
    look: check,
    finds: &[Explanation {
        id: "N7",
        title: "a member is near a limit at which it refuses clients",
        means: "Each connection takes a file descriptor and several Erlang processes. Near the \
                limit, new clients are refused.",
        needs: "The management API of any member.",
        next: "See which clients open so many connections (the Connections pane). Raise the \
                limit of the service, and restart the node.",
    }],
};

/// At this usage, in percent, little time is left. Up to 3.13 a node stops accepting clients once
/// connections take 90 % of its descriptors (`file_handle_cache`).
const NEAR: u64 = 75;
const FULL: u64 = 88;

fn check(model: &Model, now: Moment) -> Vec<Finding> {
    let nodes = model.nodes(now).into_iter();
    let running = nodes.filter(|view| view.state == NodeState::Running);
    running.flat_map(|view| near(model, &view, now)).collect()
}

fn near(model: &Model, view: &NodeView<'_>, now: Moment) -> Vec<Finding> {
    let Some(stats) = view.stats else {
        return Vec::new();
    };
    let service = view
        .host
        .map_or("its service", |host| host.services.broker.as_str());
    let container = view
        .host
        .and_then(|host| host.services.containers.broker.as_ref());
    let raise = if let Some(container) = container {
        format!("next: recreate the container {container} with a higher `--ulimit nofile`")
    } else {
        format!("next: raise `LimitNOFILE` of {service} (`systemctl edit`), then restart the node")
    };
    let limits = [
        (
            stats.fd_used.zip(stats.fd_total),
            "file descriptors",
            "it accepts no clients",
            raise,
        ),
        (
            stats.proc_used.zip(stats.proc_total),
            "Erlang processes",
            "new connections and channels fail",
            "next: raise `+P` in RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS, then restart the node"
                .to_owned(),
        ),
    ];
    let found = limits
        .into_iter()
        .filter_map(|(figures, things, then, next)| {
            let (used, total) = figures.filter(|(_, total)| *total > 0)?;
            let share = used.saturating_mul(100) / total;
            let severity = match share {
                FULL.. => Severity::Critical,
                NEAR.. => Severity::Warning,
                _ => return None,
            };
            let node = &view.name;
            let title = format!("{node} uses {share} % of its {things}; at the limit {then}");
            let clients = model.connections_of(node, now);
            let finding = Finding::new("N7", severity, view.subject(), title);
            let finding = finding.evidence([format!("{used} of {total} {things}")]);
            let finding =
                finding.evidence(clients.map(|count| format!("client connections: {count}")));
            Some(finding.causes([next]))
        });
    found.collect()
}
