//! The names of the lists that can be printed, and the subcommands that stand for them.

use super::{ListArgs, ListCommand, Printed};
use rmqtop_model::SourceKind;
use rmqtop_model::definitions::resource::RESOURCES;

/// The lists that have a subcommand of their own, each with the source of its rows.
const WITH_SUBCOMMAND: &[(&str, SourceKind)] = &[
    ("nodes", SourceKind::Management),
    ("queues", SourceKind::Queues),
    ("connections", SourceKind::Connections),
    ("channels", SourceKind::Channels),
    ("policies", SourceKind::Policies),
    ("hosts", SourceKind::Machine),
    ("logs", SourceKind::Logs),
];

/// The other panes that `rmqtop list NAME` prints.
const WITHOUT_SUBCOMMAND: &[&str] = &[
    "usage",
    "applications",
    "publishers",
    "readers",
    "links",
    "haproxy",
    "vip",
];

impl ListCommand {
    pub(super) fn parts(&self) -> Result<(Printed<'_>, &ListArgs), clap::Error> {
        let (pane, args, vhost) = match self {
            Self::Nodes(args) => ("nodes", args, None),
            Self::Queues(args) => ("queues", &args.list, args.vhost.as_deref()),
            Self::Connections(args) => ("connections", &args.list, args.vhost.as_deref()),
            Self::Channels(args) => ("channels", &args.list, args.vhost.as_deref()),
            Self::Policies(args) => ("policies", &args.list, args.vhost.as_deref()),
            Self::Hosts(args) => ("hosts", args, None),
            Self::Logs(args) => ("logs", &args.list, None),
            Self::List { pane, args } => (pane.as_str(), &args.list, args.vhost.as_deref()),
        };
        let window = if let Self::Logs(args) = self {
            args.time.window()?
        } else {
            None
        };
        let from = WITH_SUBCOMMAND
            .iter()
            .find(|(name, _)| *name == pane)
            .map(|(_, from)| *from);
        Ok((
            Printed {
                pane,
                from,
                vhost,
                window,
            },
            args,
        ))
    }
}

/// The panes that need no session.
pub(crate) fn list_names() -> impl Iterator<Item = &'static str> {
    let resources = RESOURCES.iter().map(|spec| spec.name);
    let names = WITH_SUBCOMMAND.iter().map(|(name, _)| *name);
    names
        .chain(WITHOUT_SUBCOMMAND.iter().copied())
        .chain(resources)
}
