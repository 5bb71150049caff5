//! Owns the first users, created on a node that has only `guest`.

use super::SHORT;
use super::broker::Broker;
use crate::prelude::*;
use rmqtop_commands::broker::user::MONITOR;

/// Creates the configured user on a node whose only user is `guest`. The users of a cluster in use
/// are left alone.
pub(super) fn step(asked: Asked<'_>, first: &Broker<'_>) -> Result<Option<Step>, Refusal> {
    let (node, name) = (first.node.clone(), asked.model.inventory.api.user.clone());
    if asked.model.broker(&first.host.name, asked.now).is_some() {
        return Ok(None);
    }
    if first.is_alone() && first.status.holdings.is_none() {
        let answer = unknown(format!("{node} does not report what data it holds"));
        return Err(Checks::refusal(asked.action, &BLANK, answer));
    }
    if !first.is_blank() {
        let who = if name.is_empty() {
            "the token".to_owned()
        } else {
            format!("the user {name}")
        };
        let reason = format!("{node} is in use, and its management API does not answer {who}");
        let instead = "enable rabbitmq_management there, and make that user an administrator";
        return Checks::new(asked.action).refuse(reason, instead);
    }
    if name.is_empty() {
        let reason = "your configuration has only a token for the management API, and a new cluster does not accept tokens yet";
        let instead =
            "configure a user for now: `username` and its password instead of `token_command`";
        return Checks::new(asked.action).refuse(reason, instead);
    }
    if name == "guest" && first.host.access != Access::Local {
        let reason = "RabbitMQ accepts the user guest only from its own host";
        let instead = "name another one: `username` in `[clusters.….management]`";
        return Checks::new(asked.action).refuse(reason, instead);
    }
    let has_canary = asked
        .model
        .sources
        .values()
        .any(|it| it.source.kind == SourceKind::DirectCanary);
    let users = [
        Some(format!("the administrator {name}")),
        Some(format!("the monitoring user {MONITOR}")),
        has_canary.then(|| "the canary's user".to_owned()),
    ];
    let users = and(users.into_iter().flatten());
    let guest = if name == "guest" {
        ""
    } else {
        " delete guest,"
    };
    let title = format!("create {users} on {node},{guest} and enable the management API");
    let step = first.step("user", title, SHORT);
    let limit = step.limit();
    let proof = Question::self_reports(&node);
    // It is no longer blank if an interrupted run has already created the users.
    let alone = Question::alone(&node);
    let step = step.sends(Change::MakeUser { node, name, limit });
    Ok(Some(step.only_if([alone]).proved_by([proof])))
}
