//! The names of the lists that can be printed, and the subcommands that stand for them.

use super::{ListArgs, ListCommand, Printed};
use crate::model::observation::SourceKind;
use crate::model::resource::RESOURCES;

/// The lists that have a subcommand of their own, each with the source of its rows.
const OWN: [(&str, SourceKind); 7] = [
    ("nodes", SourceKind::Management),
    ("queues", SourceKind::Queues),
    ("connections", SourceKind::Connections),
    ("channels", SourceKind::Channels),
    ("policies", SourceKind::Policies),
    ("hosts", SourceKind::Machine),
    ("logs", SourceKind::Logs),
];

impl ListCommand {
    pub(super) fn parts(&self) -> (Printed<'_>, &ListArgs) {
        let (pane, args) = match self {
            Self::Nodes(args) => ("nodes", args),
            Self::Queues(args) => ("queues", args),
            Self::Connections(args) => ("connections", args),
            Self::Channels(args) => ("channels", args),
            Self::Policies(args) => ("policies", args),
            Self::Hosts(args) => ("hosts", args),
            Self::Logs(args) => ("logs", args),
            Self::List { pane, args } => (pane.as_str(), args),
        };
        let from = OWN
            .iter()
            .find(|(name, _)| *name == pane)
            .map(|(_, from)| *from);
        (Printed { pane, from }, args)
    }
}

/// The panes that need no session.
pub(in crate::cli) fn list_names() -> impl Iterator<Item = &'static str> {
    const OTHERS: [&str; 6] = [
        "usage",
        "applications",
        "publishers",
        "readers",
        "haproxy",
        "vip",
    ];
    let resources = RESOURCES.iter().map(|spec| spec.name);
    OWN.map(|(name, _)| name)
        .into_iter()
        .chain(OTHERS)
        .chain(resources)
}
