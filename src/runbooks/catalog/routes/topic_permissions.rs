//! Newer brokers delete the topic permissions of an exchange with it, which lifts every restriction once the exchange is
//! back. Used by the plans that remove exchanges, also auto-delete ones.

use crate::advice::undo::UndoArguments;
use crate::prelude::*;
use crate::steps::request::{looked_up, lookup};
use rmqtop_commands::broker::api::path;
use rmqtop_forecast::Edit;
use rmqtop_model::Feature;

fn listed(vhost: &VhostName) -> Subject {
    lookup(
        &path(["vhosts", vhost.0.raw(), "topic-permissions"]),
        &["exchange", "user"],
    )
}

fn go_with_exchange(model: &Model, now: Moment) -> bool {
    model
        .capability(now)
        .version
        .is_none_or(|version| version.has(Feature::TopicPermissionNeedsExchange))
}

/// Only an administrator can list them.
pub(super) fn facts(Asked { action, model, now }: Asked<'_>) -> Option<Fact> {
    let vhost = action.vhost()?;
    let mut exchanges = model.vhost_report(vhost)?.exchanges.iter();
    let may_remove = matches!(action, Action::ExchangeDelete { .. })
        || exchanges.any(|exchange| exchange.is_auto_delete);
    (may_remove && go_with_exchange(model, now) && model.user.last()?.has_any(ADMINISTRATOR.names))
        .then(|| Fact::Details(listed(vhost)))
}

/// Names those that the plan deletes, and takes its way back from the saved definitions, which have them.
pub(super) fn complete(target: Target<'_>, mut draft: Draft) -> Draft {
    let way_back = draft
        .plan
        .undo
        .as_deref()
        .and_then(UndoArguments::from_action)
        .unwrap_or_default();
    let removed: Vec<&str> = way_back
        .edits
        .iter()
        .filter_map(|edit| {
            let Edit::DeclareExchange(exchange) = edit else {
                return None;
            };
            (exchange.kind == "topic").then_some(exchange.name.as_str())
        })
        .collect();
    let Some(vhost) = target
        .action
        .vhost()
        .filter(|_| !removed.is_empty() && go_with_exchange(target.model, target.now))
    else {
        return draft;
    };
    let Ok(rows) = looked_up(target, &listed(vhost)) else {
        draft.plan.effects.push(Effect::change(
            "any topic permissions on the exchange go for good: they could not be listed",
        ));
        return draft;
    };
    let users: BTreeSet<Shown> = rows
        .iter()
        .filter_map(|row| {
            removed
                .contains(&row.first()?.as_str()?)
                .then_some(Shown::new(row.get(1)?.as_str()?))
        })
        .into_set();
    if users.is_empty() {
        return draft;
    }
    draft.plan.effects.push(Effect::change(format!(
        "the topic permissions of {} go with the exchange",
        some(users)
    )));
    draft.restorable(target.node)
}
