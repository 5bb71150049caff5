//! Owns the sessions of a server that gets no new clients, if the operator set a deadline: they are
//! counted until they end or the deadline passes, and the rest are shut down.

use super::ServerCommand;
use crate::action::Patience;
use crate::conditions::question::BalancerServer;
use crate::prelude::*;
use crate::steps::rotation::SOCKET_DEADLINE;
use rmqtop_commands::ShutSessions;

/// Waits for the sessions of all these servers, and then shuts those that are left, but only of a
/// server that still gets no new clients.
pub(super) fn steps(all: &[ServerCommand<'_>], wanted: &Shown, shut_after: Patience) -> Vec<Step> {
    let Some(first) = all.first() else {
        return Vec::new();
    };
    let rows: Vec<BalancerServer> = all.iter().map(|command| command.row.clone()).collect();
    let title = format!("wait at most {shut_after} for the sessions of {wanted} to end");
    let wait = Step::new("sessions", title, first.row.on.clone(), shut_after.span())
        .proved_by([Question::sessions_over(rows)])
        .going_on();
    let waits = !shut_after.span().is_zero();
    let shut = |command: &ServerCommand<'_>| {
        let (row, set) = (&command.row, &command.set);
        let on = &row.on;
        let change = Change::ShutSessions(ShutSessions {
            via: set.via.clone(),
            backend: set.backend.clone(),
            server: set.server.clone(),
        });
        let title = format!("close the remaining sessions of {row} on {on}");
        Step::new(
            format!("shut {on} {row}"),
            title,
            on.clone(),
            SOCKET_DEADLINE,
        )
        .sends(change)
        .only_if([Question::server_idle(row)])
        .proved_by([Question::sessions_over(vec![row.clone()])])
    };
    let wait = waits.then_some(wait).into_iter();
    wait.chain(all.iter().map(shut)).collect()
}

/// Describes the effect on clients.
pub(super) fn fate(sessions: &str, shut_after: Patience) -> String {
    let until = if shut_after.span().is_zero() {
        format!("its {sessions} are closed at once")
    } else {
        format!("its {sessions} can continue for {shut_after}, then the rest are closed")
    };
    format!("{until}: their clients reconnect, and unacknowledged messages are redelivered")
}
