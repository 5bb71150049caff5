//! Resolves the names that `lb-server` is given to servers, in the proxies of every protocol.

use crate::prelude::*;
use rmqtop_commands::ServerState;
use rmqtop_commands::shell::argv::quoted;
use rmqtop_model::KnownServer;

/// Every server of the brokers' AMQP proxies on any load balancer, by its last statistics.
pub(crate) fn known(model: &Model) -> impl Iterator<Item = KnownServer<'_>> {
    let balancers = model.inventory.balancers();
    balancers.flat_map(|(host, _)| model.known_servers(&host.name))
}

/// The same for the proxies of other protocols.
pub(super) fn side(model: &Model) -> impl Iterator<Item = KnownServer<'_>> {
    let balancers = model.inventory.balancers();
    balancers
        .flat_map(|(host, _)| model.side_servers(&host.name))
        .map(|side| side.known)
}

pub(super) fn member<'m>(model: &'m Model, known: &KnownServer<'_>) -> Option<&'m NodeName> {
    let mut all = model.all_servers(known.on).into_iter();
    all.find(|(other, _)| std::ptr::eq(other.server, known.server))?
        .1
}

/// The servers with this name. Beside one for AMQP, a side server is left out if it follows another one, or is out of
/// service for a reason of its own.
fn named<'m>(model: &'m Model, wanted: &str) -> Vec<KnownServer<'m>> {
    let is_called = |known: &KnownServer<'_>| {
        let (backend, server) = (known.backend.name.raw(), known.server.name.raw());
        server == wanted || wanted.split_once('/') == Some((backend, server))
    };
    let amqp: Vec<_> = known(model).filter(is_called).collect();
    let goes_along = |side: &KnownServer<'_>| {
        let mut beside = amqp.iter().filter(|known| known.on == side.on);
        beside.all(|known| {
            let is_alike = known.server.status.short() == side.server.status.short();
            member(model, known) == member(model, side)
                && side.server.tracks.is_none()
                && (is_alike || side.server.takes_clients())
        })
    };
    let others: Vec<_> = side(model).filter(is_called).filter(goes_along).collect();
    [amqp, others].concat()
}

/// Names the servers through which the members of the `chosen` ones still get clients.
pub(super) fn still_used(
    asked: Asked<'_>,
    chosen: &[KnownServer<'_>],
    to: ServerState,
) -> Option<Effect> {
    let model = asked.model;
    let members: BTreeSet<_> = chosen
        .iter()
        .filter_map(|known| member(model, known))
        .into_set();
    let is_covered = |other: &KnownServer<'_>| {
        chosen
            .iter()
            .any(|known| std::ptr::eq(known.server, other.server) || other.tracks(known))
    };
    let mut used = model.current_side_servers(asked.now);
    used.retain(|side| {
        members.contains(side.node) && side.known.server.takes_clients() && !is_covered(&side.known)
    });
    let names: BTreeSet<String> = used.iter().map(|side| side.known.full_name()).into_set();
    let words = format!(
        "other proxies still send clients to {}; to stop that too: {}",
        and(members),
        model.aim.run(format!(
            "lb-server {} {to}",
            quoted(&Vec::from_iter(names).join(","))
        ))
    );
    (!used.is_empty()).then(|| Effect::change(words))
}

/// The servers with this name; on a load balancer that has no such name, the servers of the same
/// member.
pub(super) fn meant<'m>(asked: Asked<'m>, wanted: &str) -> Result<Vec<KnownServer<'m>>, Refusal> {
    let model = asked.model;
    let mut found = named(model, wanted);
    let behind = |known: &KnownServer<'m>| member(model, known);
    let members: BTreeSet<&NodeName> = found.iter().filter_map(behind).into_set();
    let mut checks = Checks::new(asked.action);
    if found.is_empty() {
        let names: BTreeSet<&str> = known(model)
            .chain(side(model))
            .map(|known| known.server.name.as_str())
            .into_set();
        if names.is_empty() {
            let reason = "no load balancer has shown its servers yet";
            return checks.refuse(
                reason,
                format!(
                    "check the sources of the load balancers: {}",
                    model.aim.bare(Rmqtop::Status)
                ),
            );
        }
        let reason = format!("no load balancer is known to have a server {wanted} for a broker");
        return checks.refuse(reason, format!("name one of them: {}", and(names)));
    }
    if members.len() > 1 {
        let reason = format!(
            "{wanted} is not the same member everywhere: {}",
            and(members)
        );
        return checks.refuse(reason, "name its backend too: BACKEND/SERVER");
    }
    let is_for_amqp = known(model).any(|known| known.server.name.raw() == wanted);
    if let Some(member) = members.first().filter(|_| is_for_amqp) {
        let has_name = |on: &HostName| found.iter().any(|it| it.on == on);
        let others = known(model).filter(|it| behind(it) == Some(*member) && !has_name(it.on));
        let others: Vec<_> = others.collect();
        found.extend(others);
    }
    Ok(found)
}
