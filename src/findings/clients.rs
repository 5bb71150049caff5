//! Owns how clients reach the members: D13 (a member that was down has hardly any clients, because
//! they reconnected elsewhere and stayed there) and D14 (some clients bypass the load balancers).

use super::{Check, Explanation, Finding, Severity};
use crate::action::Runbook;
use crate::model::Model;
use crate::model::client::{ConnectionRow, Route};
use crate::model::moment::Moment;
use crate::model::observation::SourceKind;
use crate::model::text::Shown;
use crate::model::words::{and, count, some};
use std::collections::BTreeMap;

pub(super) const CHECK: Check = Check {
    look: check,
    finds: &[
        Explanation {
            id: "D13",
            title: "a member has hardly any clients since it came back",
            means: "The other members carry its share of the clients, and more clients are cut off \
                at once if one of them fails. Nothing is broken.",
            needs: "The management API of every member, and at least 100 connections.",
            next: "clients-rebalance closes some connections, a few at a time, while HAProxy \
                prefers the member that has few. Or wait: new connections are spread over all \
                members.",
        },
        Explanation {
            id: "D14",
            title: "clients bypass the load balancers",
            means: "These clients are connected to one broker directly. If it stops, no load \
                balancer sends them to another one. Those that use the VIP are cut off whenever it \
                moves, and land on another broker.",
            needs: "The list of connections: `check` fetches it if the brokers have more clients \
                than HAProxy reports; the console fetches it while it shows connections.",
            next: "Give these clients the port of HAProxy. To prevent it, let the brokers listen \
                on the addresses of their hosts only.",
        },
    ],
};

/// With fewer clients than this, an uneven spread does no harm.
const LEAST: u64 = 100;

fn check(model: &Model, now: Moment) -> Vec<Finding> {
    let found = [uneven(model, now), past_the_balancers(model, now)];
    found.into_iter().flatten().collect()
}

/// D13.
fn uneven(model: &Model, now: Moment) -> Option<Finding> {
    // Without load balancers clients choose their members themselves.
    let is_balanced = model.inventory.balancers().next().is_some();
    let shares = model.shares(now).filter(|_| is_balanced);
    shares.and_then(|shares| {
        let lonely = shares.lonely();
        if shares.total() < LEAST || lonely.is_empty() || shares.crowded().is_empty() {
            return None;
        }
        let title = format!("hardly any client uses {}", and(lonely));
        let cause = "load balancers spread new connections only; those that moved while it was \
                     down stay where they are";
        let finding = Finding::new("D13", Severity::Info, model.subject(), title);
        let finding = finding.evidence([format!("connections: {}", shares.words())]);
        Some(
            finding
                .causes([cause])
                .answered_by(Runbook::ClientsRebalance),
        )
    })
}

/// D14. The list of connections is available only if it was requested.
fn past_the_balancers(model: &Model, now: Moment) -> Option<Finding> {
    let fresh = SourceKind::Connections.spec().fresh;
    let page = model.connections.current(now, fresh)?;
    let is_direct = |row: &&ConnectionRow| row.route == Some(Route::Direct);
    let mut users: BTreeMap<String, u64> = BTreeMap::new();
    for row in page.rows.iter().filter(is_direct) {
        let user = row.user.as_ref().map_or("an unknown user", Shown::as_str);
        *users.entry(user.to_owned()).or_default() += 1;
    }
    let direct: u64 = users.values().sum();
    if direct == 0 {
        return None;
    }
    let verb = if direct == 1 { "is" } else { "are" };
    let clients = count(direct, "client");
    let title = format!("{clients} {verb} bypassing the load balancers");
    let users = some(users.iter().map(|(user, count)| format!("{user} {count}")));
    let finding = Finding::new("D14", Severity::Info, model.subject(), title);
    Some(finding.evidence([format!("by user: {users}")]))
}
