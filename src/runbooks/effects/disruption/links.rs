//! The shovels and federation links that a change stops.

use super::ChangedHost;
use crate::prelude::*;
use rmqtop_forecast::Disruption::StopLink;
use rmqtop_forecast::{Disruption, Policies};
use rmqtop_model::{ApplyTo, BrokerLink, PolicyName, PolicyRule, Support};

impl ChangedHost<'_> {
    pub(super) fn links(
        self,
        vhost: &VhostName,
        is_meant: impl Fn(&BrokerLink) -> bool,
    ) -> Vec<Disruption> {
        let links = self
            .model
            .all_links()
            .filter(|it| it.vhost.as_ref() == Some(vhost) && is_meant(it));
        links.map(|it| StopLink(Box::new(it.clone()))).collect()
    }

    /// Any change of the policy in force on a federated exchange stops its links.
    pub(super) fn policy(
        self,
        vhost: &VhostName,
        name: &PolicyName,
        rule: Option<&PolicyRule>,
    ) -> Vec<Disruption> {
        let known = self.model.policies.last().map_or(&[][..], Vec::as_slice);
        let before = Policies::of(known, vhost, Support::of(self.model, self.now));
        let after = rule.map_or_else(|| before.without(name), |it| before.with(it));
        let is_changed = |it: &Shown| on_exchange(&before, it) != on_exchange(&after, it);
        if self.model.links.last().is_none() {
            return self.presumed_links(vhost, &before, is_changed);
        }
        self.links(vhost, |link| {
            let exchange = link.buffered_exchange.as_ref().and(link.serves.as_ref());
            exchange.is_some_and(is_changed)
        })
    }

    /// Where the links are not known, each exchange that a policy federates counts as having one.
    fn presumed_links(
        self,
        vhost: &VhostName,
        policies: &Policies,
        is_changed: impl Fn(&Shown) -> bool,
    ) -> Vec<Disruption> {
        let whole = self.model.vhost.of(&Subject::Vhost(vhost.clone()));
        let rows = whole
            .and_then(|it| it.last())
            .into_iter()
            .flat_map(|it| &it.exchanges);
        let exchanges = rows.map(|it| Shown::new(&it.name)).filter(is_changed);
        let links = exchanges.filter_map(|exchange| {
            let upstream = on_exchange(policies, &exchange)
                .into_iter()
                .find_map(upstream_of)?;
            Some(BrokerLink::presumed(vhost, upstream, exchange))
        });
        links.map(|it| StopLink(Box::new(it))).collect()
    }
}

/// The upstream, or the set of upstreams, from which this policy federates.
pub(crate) fn upstream_of(rule: &PolicyRule) -> Option<Shown> {
    let keys = rule.definition.keys();
    let named = keys
        .get("federation-upstream")
        .or(keys.get("federation-upstream-set"));
    named?.as_str().map(Shown::new)
}

/// The policies of which one is in force on an exchange.
fn on_exchange<'p>(policies: &'p Policies, exchange: &Shown) -> BTreeSet<&'p PolicyRule> {
    let matching = policies.ready.iter().filter(|it| {
        matches!(it.rule.apply_to, ApplyTo::All | ApplyTo::Exchanges)
            && it.pattern.matches(exchange.raw()) != Some(false)
    });
    let rules = matching.map(|it| &it.rule);
    let highest = rules.clone().map(|it| it.priority).max();
    rules.filter(|it| Some(it.priority) == highest).into_set()
}
