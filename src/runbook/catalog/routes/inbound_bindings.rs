//! The bindings into an exchange that `exchange-delete` removes first.
//!
//! The broker deletes an exchange before it updates the routes into it, and confirms and drops what takes such a route
//! meanwhile. That matters if the source would send those messages elsewhere: it has an alternate exchange, or it is of
//! a plugin's type, such as a hash exchange.

use super::Site;
use super::binding::{listed, unbind_step};
use crate::model::vhost::{BindingRow, Bound};
use crate::runbook::loss::Consent;
use crate::runbook::prelude::*;

const BUILT_IN: [&str; 4] = ["direct", "topic", "fanout", "headers"];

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
            !BUILT_IN.contains(&source.kind.as_str())
                || model.alternate_of(vhost, source, now).is_some()
        })
    };
    let inbound = report.bindings.iter().filter(|binding| binding.to == own);
    inbound
        .filter(|binding| reroutes(&binding.source))
        .collect()
}

/// The pages that have the URLs of those bindings.
pub(super) fn facts(asked: Asked<'_>) -> Vec<Fact> {
    let fields = Fields::of(asked.action);
    let vhost = fields.vhost();
    let page = |binding: &BindingRow| Fact::Details(listed(&vhost, &binding.source, &binding.to));
    let bindings = rerouted(asked.model, &vhost, fields.text("exchange"), asked.now);
    bindings.into_iter().map(page).collect()
}

/// The steps that remove them. A user who may only configure gets the warning instead.
pub(super) fn removal(
    site: &mut Site<'_>,
    exchange: &str,
    consent: Consent,
) -> Result<(Vec<Step>, Option<Effect>), Refusal> {
    let Target { model, now, .. } = site.target;
    let bindings = rerouted(model, &site.vhost, exchange, now);
    let may_unbind = match model.permissions() {
        Ok(granted) => granted
            .lacking(site.vhost.0.raw(), &[Permission::Write, Permission::Read])
            .is_empty(),
        Err(_) => consent == Consent::Withheld,
    };
    if may_unbind || bindings.is_empty() {
        let steps = bindings.iter().map(|binding| unbind_step(site, binding));
        return Ok((steps.collect::<Result<_, _>>()?, None));
    }
    let sources = bindings.iter().map(|binding| Shown::new(&binding.source));
    let words = format!(
        "during the deletion, a few messages from {} may be dropped; unbinding first prevents that",
        some(sources.into_set())
    );
    Ok((Vec::new(), Some(Effect::possible_loss(words))))
}
