//! Owns whether the new state of a server survives a reload: what haproxy.cfg says about it, and the
//! steps that write it there.

use super::choice;
use crate::action::ServerManner;
use crate::catalog::haproxy::lb_server;
use crate::prelude::*;
use crate::steps::rotation::file::{self, Rewrite, ServerNames};
use crate::templates::haproxy::server::Setting;
use rmqtop_commands::ServerState;
use rmqtop_model::KnownServer;

/// What a run writes, and what a reload does afterwards.
pub(super) struct KeptState {
    pub(super) rewrites: Vec<Rewrite>,
    pub(super) sentence: String,
}

/// Plans the files of all load balancers.
///
/// # Errors
///
/// Says why a file cannot be edited, if the operator asked to keep the state.
pub(super) fn plan(
    asked: Asked<'_>,
    servers: &[KnownServer<'_>],
    to: ServerState,
    manner: ServerManner,
) -> Result<KeptState, String> {
    let setting = match to {
        ServerState::Maint => Setting::Disabled,
        ServerState::Ready => Setting::Enabled,
        ServerState::Weight(weight) => Setting::Weight(weight),
        ServerState::Drain => {
            let sentence = "a restart or reload of HAProxy undoes it".to_owned();
            let rewrites = Vec::new();
            return Ok(KeptState { rewrites, sentence });
        }
    };
    let (mut rewrites, mut differ) = (Vec::new(), Vec::new());
    for (host, _) in asked.model.inventory.balancers() {
        let names = names(asked, host, servers);
        let rewrite = |setting| file::rewrite(asked, host, &names.clone()?, setting);
        if manner == ServerManner::Keep {
            rewrites.extend(rewrite(setting)?);
            continue;
        }
        // A member that was joined by hand may still be marked as having left.
        let unmark = (to == ServerState::Ready).then(|| rewrite(Setting::Joined));
        if let Some(Ok(Some(unmark))) = unmark {
            rewrites.push(unmark);
        } else if !matches!(rewrite(setting), Ok(None)) {
            differ.push(&host.name);
        }
    }
    let sentence = if differ.is_empty() {
        "it survives a reload of HAProxy, because haproxy.cfg says the same".to_owned()
    } else {
        format!(
            "a restart or reload of HAProxy on {} may undo it; --keep also writes it into haproxy.cfg",
            and(differ)
        )
    };
    Ok(KeptState { rewrites, sentence })
}

/// The servers on one load balancer. One that is not running has no statistics, so its servers are
/// found by their members, and its side servers by their names.
fn names(
    asked: Asked<'_>,
    on: &HostEntry,
    servers: &[KnownServer<'_>],
) -> Result<Vec<ServerNames>, String> {
    let model = asked.model;
    if model.balancer(&on.name, asked.now).is_some() {
        let own = servers.iter().filter(|it| *it.on == on.name);
        let names = own.map(|it| (it.backend.name.raw().into(), it.server.name.raw().into()));
        return Ok(names.collect());
    }
    let mut names = BTreeSet::new();
    for known in servers {
        let Some(node) = choice::member(model, known) else {
            continue;
        };
        if lb_server::known(model).any(|amqp| std::ptr::eq(amqp.server, known.server)) {
            names.extend(file::amqp_names(asked, on, node)?);
        } else {
            names.insert((
                known.backend.name.raw().into(),
                known.server.name.raw().into(),
            ));
        }
    }
    Ok(Vec::from_iter(names))
}
