//! The bindings into an exchange that `exchange-delete` removes first.
//!
//! The broker deletes an exchange before it updates the routes into it, and confirms and drops what takes such a route
//! meanwhile. That matters if the source would send those messages elsewhere: it has an alternate exchange, or it is of
//! a plugin's type, such as a hash exchange.

use super::VhostSite;
use super::binding::{listed, unbind_step};
use crate::arguments::consent::Consent;
use crate::prelude::*;
use rmqtop_forecast::routing::topology;
use rmqtop_model::definitions::vhost::is_built_in_type;
use rmqtop_model::{BindingRow, Bound};

fn rerouted<'a>(
    model: &'a Model,
    vhost: &VhostName,
    exchange: &str,
    now: Moment,
) -> Vec<&'a BindingRow> {
    let Some(report) = model.vhost_report(vhost) else {
        return Vec::new();
    };
    let own = Bound::Exchange(exchange.to_owned());
    let reroutes = |name: &str| {
        report.exchange(name).is_some_and(|source| {
            !is_built_in_type(&source.kind)
                || topology::alternate_of(model, vhost, source, now).is_some()
        })
    };
    let inbound = report.bindings.iter().filter(|binding| binding.to == own);
    inbound
        .filter(|binding| reroutes(&binding.source))
        .collect()
}

/// The pages that have the URLs of those bindings.
pub(super) fn facts(asked: Asked<'_>) -> Vec<Fact> {
    let Action::ExchangeDelete { vhost, exchange } = asked.action else {
        return Vec::new();
    };
    let page = |binding: &BindingRow| Fact::Details(listed(vhost, &binding.source, &binding.to));
    let bindings = rerouted(asked.model, vhost, exchange, asked.now);
    bindings.into_iter().map(page).collect()
}

/// The steps that remove them. A user who may not unbind gets the warning instead.
pub(super) fn removal(
    site: &mut VhostSite<'_>,
    exchange: &str,
    consent: Consent,
) -> Result<(Vec<Step>, Option<Effect>), Refusal> {
    let Target { model, now, .. } = site.target;
    let bindings = rerouted(model, &site.vhost, exchange, now);
    if bindings.is_empty() {
        return Ok((Vec::new(), None));
    }
    let sources = bindings.iter().map(|binding| Shown::new(&binding.source));
    let sources = some(sources.into_set());
    let vhost = site.vhost.0.raw();
    let is_denied = model.permissions().ok().map(|granted| {
        let denies_reading =
            |binding: &&BindingRow| granted.denies(vhost, Permission::Read, &binding.source);
        granted.denies(vhost, Permission::Write, exchange) || bindings.iter().any(denies_reading)
    });
    if is_denied.unwrap_or(consent != Consent::Withheld) {
        let words = format!(
            "during the deletion, a few messages from {sources} may be dropped; unbinding first prevents that"
        );
        return Ok((Vec::new(), Some(Effect::possible_loss(words))));
    }
    let way_round = is_denied.is_none().then(|| {
        Effect::change(format!(
            "it is unbound from {sources} first, which needs permission to write and read; --accept-loss skips that"
        ))
    });
    let steps = bindings.iter().map(|binding| unbind_step(site, binding));
    Ok((steps.collect::<Result<_, _>>()?, way_round))
}
