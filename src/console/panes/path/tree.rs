//! Owns the rows of the live path: clients, virtual addresses, load balancers, servers and nodes,
//! as a tree. Servers have the same names as elsewhere: with their backend only if that is needed.

use crate::state::App;
use crate::state::list::Health;
use crate::widgets::list::Listing;
use rmqtop_model::{
    HostName, KnownServer, Model, Moment, NodeName, NodeState, SourceKind, Subject, VipVerdict,
};
use std::borrow::Cow;
use std::collections::BTreeSet;

/// One thing on the path.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Branch {
    /// The thing.
    pub(crate) subject: Subject,
    /// Its depth in the tree.
    pub(super) depth: usize,
    /// The text that a filter searches.
    pub(crate) text: String,
    /// Whether it and everything behind it are healthy.
    pub(crate) health: Health,
}

#[derive(Debug)]
pub(crate) struct Path;

impl Listing for Path {
    type Row<'a> = Branch;

    const ID: &'static str = "path";

    fn rows(app: &App, at: Moment) -> Cow<'_, [Branch]> {
        path(&app.model, at).into()
    }

    fn subject(row: &Branch) -> Subject {
        row.subject.clone()
    }

    fn health(row: &Branch) -> Health {
        row.health
    }

    fn text(row: &Branch, text: &mut String) {
        text.push_str(&row.text);
    }

    fn asks(app: &App) -> &'static [SourceKind] {
        app.sweep_on_demand()
    }

    fn depth(row: &Branch) -> usize {
        row.depth
    }
}

fn branch(subject: Subject, depth: usize, text: String, health: Health) -> Branch {
    Branch {
        subject,
        depth,
        text,
        health,
    }
}

fn path(model: &Model, now: Moment) -> Vec<Branch> {
    let clients = branch(Subject::Clients, 0, "clients".to_owned(), Health::Well);
    let mut rows = vec![clients];
    let mut depth = 1;
    for vip in model.vips(now) {
        let holders: Vec<&str> = vip.holders.iter().map(HostName::as_str).collect();
        rows.push(branch(
            Subject::Vip(vip.address),
            1,
            format!("vip {} {}", vip.address, holders.join(" ")),
            Health::of(vip.verdict == VipVerdict::Ok),
        ));
        depth = 2;
    }
    let mut behind: BTreeSet<&NodeName> = BTreeSet::new();
    for (host, _) in model.inventory.balancers() {
        let is_current = model.balancer(&host.name, now).is_some();
        rows.push(branch(
            Subject::Balancer(host.name.clone()),
            depth,
            format!("haproxy {}", host.name),
            Health::of(is_current),
        ));
        for known in model.known_servers(&host.name) {
            let node = model.member_behind(&host.name, known.server);
            let node = node.map(|(node, _)| node);
            let mut new = server(model, known);
            new.depth = depth + 1;
            let node_well =
                node.is_some_and(|node| model.node(node, now).state == NodeState::Running);
            if !is_current || !node_well {
                new.health = Health::Fault;
            }
            rows.push(new);
            behind.extend(node);
        }
    }
    for name in model.members().iter().filter(|name| !behind.contains(name)) {
        let view = model.node(name, now);
        rows.push(branch(
            Subject::Node(name.clone()),
            depth,
            format!("{name} {}", view.state.words()),
            Health::of(
                view.state == NodeState::Running
                    && view.draining != Some(true)
                    && !view.is_outside(),
            ),
        ));
    }
    rows
}

/// A server of a load balancer.
pub(crate) fn server(model: &Model, known: KnownServer<'_>) -> Branch {
    let KnownServer {
        on,
        backend,
        server,
    } = known;
    let node = model.member_behind(on, server);
    let node = node.map_or_default(|(node, _)| node.as_str());
    let text = format!("{} {} {} {node}", backend.name, server.name, server.state());
    let health = Health::of(server.takes_clients());
    branch(known.subject(Some(on)), 0, text, health)
}

/// The name of a server among these rows: with its backend if another one has the same name.
pub(crate) fn server_label(rows: &[Branch], server: &Subject) -> String {
    let Subject::Server { backend, name, .. } = server else {
        return server.name();
    };
    let is_twin = |row: &Branch| {
        matches!(
            &row.subject,
            Subject::Server { backend: other, name: same, .. } if same == name && other != backend
        )
    };
    if rows.iter().any(is_twin) {
        server.name()
    } else {
        name.to_string()
    }
}

#[cfg(test)]
mod tests {
    use super::{Branch, branch, server_label};
    use crate::state::list::Health;
    use rmqtop_model::{Shown, Subject};

    #[test]
    fn a_servers_label_includes_its_backend_if_another_has_the_same_name() {
        let server = |backend: &str, name: &str| Subject::Server {
            balancer: None,
            backend: Some(Shown::new(backend)),
            name: Shown::new(name),
        };
        let row = |subject| branch(subject, 0, String::new(), Health::Well);
        let twins = [server("amqp", "mq-node1"), server("amqps", "mq-node1")];
        let single = server("amqp", "mq-node2");
        let rows: Vec<Branch> = twins.iter().chain([&single]).cloned().map(row).collect();
        assert_eq!(server_label(&rows, &twins[1]), "amqps/mq-node1");
        assert_eq!(server_label(&rows, &single), "mq-node2");
    }
}
