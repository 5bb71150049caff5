//! Q15: a shovel or a federation link does not run.

use crate::causes::cause::Cause;
use crate::facts::RouteFact;
use crate::findings::accepted::capped;
use crate::findings::finding::Finding;
use crate::findings::{Check, Severity};
use crate::rules::{Rule, define_check};
use rmqtop_model::model::freshness_limit;
use rmqtop_model::{BrokerLink, LinkKind, Model, Moment, Resource, Shown, SourceKind, Subject};
use rmqtop_runbooks::{Runbook, link_editor};
use std::collections::BTreeMap;

pub(crate) const CHECK: Check = define_check! {
    look: check,
    reads: &[SourceKind::Links],
    Q15 [Late] {
        title: "a shovel or federation link is down",
        impact: "No messages cross it; a queue at its source keeps them, up to its delivery limit",
        needs: "The plugin rabbitmq_shovel_management or rabbitmq_federation_management. Detecting a \
            shovel that has vanished needs the tag `policymaker`.",
        next: "Fix what the error points to: the address, login or queue at the other end. shovel-set and upstream-set \
            change them. A link retries by itself; link-restart NAME does it now.",
        plans: [ShovelSet, UpstreamSet, LinkRestart],
        origin: "RabbitMQ documentation, Shovel and Federation: monitoring.",
    }
};

fn check(model: &Model, now: Moment) -> Vec<Finding> {
    let mut down: BTreeMap<_, Vec<&BrokerLink>> = BTreeMap::new();
    let report = model.links.current(now, freshness_limit(SourceKind::Links));
    for link in report
        .iter()
        .flat_map(|it| &it.links)
        .filter(|it| !it.runs())
    {
        down.entry((link.kind, &link.vhost, &link.name))
            .or_default()
            .push(link);
    }
    capped(
        model,
        down.values()
            .filter_map(|links| {
                Some(with_log(
                    finding(model, links, now)?,
                    model,
                    links.first()?,
                    now,
                ))
            })
            .collect(),
    )
}

fn finding(model: &Model, links: &[&BrokerLink], now: Moment) -> Option<Finding> {
    let link @ BrokerLink { kind, name, .. } = *links.first()?;
    let listed = match kind {
        LinkKind::Shovel => Resource::Shovels,
        LinkKind::Federation => Resource::Federation,
    };
    let cause = match (&link.reason, link.state.raw(), &link.node) {
        (Some(reason), ..) => Cause::from(RouteFact::LinkError {
            reason: reason.clone(),
        }),
        (_, "blocked", _) => RouteFact::LinkBlocked.into(),
        (.., Some(node)) => Cause::not_known(format!("the log of {node}")),
        (.., None) => RouteFact::LinkNotRunning.into(),
    };
    let served: Vec<Shown> = links
        .iter()
        .filter_map(|link| link.serves.clone())
        .collect();
    let title = RouteFact::LinkDown {
        link: Box::new(link.clone()),
    };
    let finding = Finding::new(
        Rule::Q15,
        Severity::Warning,
        Subject::Resource {
            kind: listed,
            name: name.clone(),
        },
        title,
    )
    .evidence((!served.is_empty()).then_some(RouteFact::LinkTargets { served }))
    .causes([cause]);
    // A link that cannot reach another broker tries again by itself, so a restart would only fail too.
    let definition = link
        .link_name()
        .and_then(|id| model.link_definition(&id, now).ok()?);
    if let Some(definition) = definition.filter(|definition| {
        definition
            .uris
            .values()
            .flatten()
            .any(|uri| uri.host().is_some())
    }) && !links.iter().any(|link| link.is_connected())
    {
        let command = link_editor(definition)
            .0
            .command()
            .word(name)
            .option("vhost", &definition.id.vhost.0);
        return Some(finding.answered_by(command.left_open("--password-file FILE")));
    }
    // A restart ends no alarm, and can delete the backlog of a link that is connected.
    let may_restart = link.node.is_some() && !links.iter().any(|it| it.is_connected());
    Some(match link.vhost.as_ref().filter(|_| may_restart) {
        Some(vhost) => finding.answered_by(
            Runbook::LinkRestart
                .command()
                .word(name)
                .option("vhost", &vhost.0),
        ),
        None => finding,
    })
}

/// The status of a link has only the kind of its error; the log has the reason.
fn with_log(finding: Finding, model: &Model, link: &BrokerLink, now: Moment) -> Finding {
    let errors = model.all_client_errors(now).unwrap_or_default();
    let sign = match link.kind {
        LinkKind::Shovel => format!("Shovel '{}' failed", link.name.raw()),
        LinkKind::Federation => "Federation ".to_owned(),
    };
    let own = errors.iter().filter(|error| {
        error.latest.words.raw().starts_with(&sign)
            && (error.vhost.is_none() || error.vhost == link.vhost)
    });
    let Some(error) = own.max_by_key(|error| error.last) else {
        return finding;
    };
    let words = error.latest.words.clone();
    finding.evidence([RouteFact::LinkEntry { words }]).step(
        "first correct what that entry names, at the other end or in the link's URI; until then a restart fails too",
    )
}
