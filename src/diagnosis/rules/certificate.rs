//! Owns the findings about certificates: S7 (one is not valid now) and S8 (one expires soon). The hosts, the
//! canary and rmqtop's own requests show them. Many listeners share a certificate, so each finding covers all.

use super::Rule;
use super::broker::admission;
use super::front::canary::{is_spared, ways};
use crate::facts::vip::{CertificatePlace, ClientEndpoint};
use crate::facts::{SymptomFact, VipFact};
use crate::findings::Severity;
use crate::findings::finding::Finding;
use crate::remedies::next::on_cluster;
use jiff::{SignedDuration, Timestamp};
use rmqtop_model::haproxy::server_mapping::port_of;
use rmqtop_model::text::words::and;
use rmqtop_model::{
    CanaryPath, Greeting, HostEntry, Lapse, Model, Moment, NodeName, Program, SourceKind,
    TlsListener,
};
use rmqtop_runbooks::{Runbook, advice};
use std::collections::{BTreeMap, BTreeSet};

type OnHost<'m> = (&'m HostEntry, &'m TlsListener);

fn listeners(model: &Model, now: Moment) -> impl Iterator<Item = OnHost<'_>> {
    model.inventory.hosts.iter().flat_map(move |host| {
        let own = model.tls_listeners(&host.name, now).into_iter();
        own.map(move |listener| (host, listener))
    })
}

fn lapse_of(listener: &TlsListener, now: Moment) -> Option<Lapse> {
    listener.validity()?.lapse(now.wall)
}

fn place((host, listener): OnHost<'_>) -> CertificatePlace {
    let endpoint = match (&host.node, listener.program) {
        (Some(node), Program::Broker) if listener.is_for_clients() => {
            ClientEndpoint::Broker(node.clone())
        }
        (_, Program::Broker) => ClientEndpoint::Api(host.name.clone()),
        (_, Program::Haproxy | Program::Keepalived) => ClientEndpoint::Balancer(host.name.clone()),
    };
    let source = SourceKind::Admission;
    CertificatePlace { endpoint, source }
}

/// Each place is named once, however many sources show it.
fn note<K: Ord>(places: &mut BTreeMap<K, Vec<CertificatePlace>>, key: K, place: CertificatePlace) {
    let mut known = places.values().flatten();
    if !known.any(|other| other.endpoint == place.endpoint) {
        places.entry(key).or_default().push(place);
    }
}

/// Whether the load balancers lead to a port of this member whose certificate is not valid.
pub(super) fn keeps_out(model: &Model, node: &NodeName, now: Moment) -> bool {
    let host = model.inventory.host_of(node).into_iter();
    let own = host.flat_map(|host| model.tls_listeners(&host.name, now));
    let mut lapsed = own.filter(|it| it.program == Program::Broker && lapse_of(it, now).is_some());
    lapsed.any(|listener| {
        let mut servers = admission::servers(model, node, now).into_iter();
        servers.any(|it| port_of(it.server) == Some(listener.port))
    })
}

/// Adds the reload if every file is renewed, and otherwise the files to renew first.
fn renewing(model: &Model, finding: Finding, at: &[OnHost<'_>], now: Moment) -> Finding {
    let old = at.iter().filter(|(_, it)| !it.is_renewed(now));
    let mut files: BTreeMap<&str, BTreeSet<&str>> = BTreeMap::new();
    for (host, listener) in old {
        let file = listener.file.as_ref().map_or("its file", |it| it.as_str());
        files.entry(file).or_default().insert(host.name.as_str());
    }
    if files.is_empty() && !at.is_empty() {
        return finding
            .causes([SymptomFact::CertificateNotLoaded])
            .answered_by(Runbook::CertificateReload);
    }
    let files = files
        .iter()
        .map(|(file, on)| format!("{file} on {}", and(on)));
    let renew = if at.is_empty() {
        "renew it and its chain in the files that `ssl_options`, `management.ssl` or HAProxy's `crt` name".to_owned()
    } else {
        format!("put a renewed certificate in {}, with its key", and(files))
    };
    let reload = on_cluster(model, Runbook::CertificateReload);
    finding.step(advice!("{renew}; then {}", reload))
}

/// Where a certificate is not valid, and whether clients depend on any of these places.
fn lapses(model: &Model, now: Moment) -> (BTreeMap<Lapse, Vec<CertificatePlace>>, bool) {
    let (mut places, mut is_felt) = (BTreeMap::new(), false);
    for (way, place) in ways(model) {
        let greeting = model.greeting(&way, now);
        if let Some(lapse) = greeting.and_then(|it| it.failure()?.lapse) {
            note(&mut places, lapse, place.into());
            is_felt |= carries_clients(model, &way, now);
        }
    }
    for (host, listener) in listeners(model, now) {
        if let Some(lapse) = lapse_of(listener, now) {
            note(&mut places, lapse, place((host, listener)));
            let is_broker = listener.program == Program::Broker;
            is_felt |=
                listener.is_for_clients() && (is_broker || !is_spared(model, &host.name, now));
        }
    }
    for (host, reading) in &model.brokers {
        if let Some(lapse) = reading
            .failure()
            .and_then(|it| Lapse::of(it.message.as_str()))
        {
            note(&mut places, lapse, ClientEndpoint::Api(host.clone()).into());
            // The clients' port usually has the same certificate.
            is_felt |= model.tls_listeners(host, now).is_empty();
        }
    }
    (places, is_felt)
}

/// S7.
pub(super) fn lapsed(model: &Model, now: Moment) -> Option<Finding> {
    let (places, is_felt) = lapses(model, now);
    let severity = if is_felt {
        Severity::Critical
    } else {
        Severity::Warning
    };
    // Expired certificates sort first.
    let (first, at) = places.first_key_value()?;
    // Where a member's clients and its API share a certificate, the title is about the clients.
    let mut named = at.clone();
    named.retain(|place| !matches!(place.endpoint, ClientEndpoint::Api(_)));
    if named.is_empty() {
        named.clone_from(at);
    }
    let title = match first {
        Lapse::Expired(_) => VipFact::CertificateExpired { at: named },
        Lapse::Early(_) => VipFact::CertificateEarly { at: named },
    };
    let dates = places
        .into_iter()
        .map(|(lapse, at)| VipFact::CertificateLapse { at, lapse });
    let finding = Finding::new(Rule::S7, severity, model.subject(), title);
    let finding = finding.evidence(dates);
    let mut at: Vec<OnHost<'_>> = listeners(model, now).collect();
    at.retain(|(_, it)| lapse_of(it, now).is_some());
    let mut members = model.inventory.nodes().map(|(_, node)| node);
    let member = members.find(|node| {
        let mut servers = admission::servers(model, node, now).into_iter();
        keeps_out(model, node, now) && servers.any(|it| it.server.takes_clients())
    });
    Some(match member {
        Some(node) => admission::remedied(model, node, now, finding, |it| {
            renewing(model, it, &at, now)
        }),
        None => renewing(model, finding, &at, now),
    })
}

/// Whether clients depend on this path now.
fn carries_clients(model: &Model, way: &CanaryPath, now: Moment) -> bool {
    match way {
        CanaryPath::Vip(_) => true,
        CanaryPath::Balancer(host) => !is_spared(model, host, now),
        // If the load balancers pass TLS on to the broker, their own paths fail too.
        CanaryPath::Broker(_) => model.inventory.balancers().next().is_none(),
    }
}

/// S8.
pub(super) fn expiring(model: &Model, now: Moment) -> Option<Finding> {
    let mut places: BTreeMap<Timestamp, Vec<CertificatePlace>> = BTreeMap::new();
    for (way, place) in ways(model) {
        if let Some(Greeting::Served(report)) = model.greeting(&way, now)
            && let Some(valid) = report.certificate.filter(|it| it.ends_soon(now.wall))
        {
            note(&mut places, valid.until, place.into());
        }
    }
    let mut due = Vec::new();
    for on_host in listeners(model, now).filter(|(_, it)| lapse_of(it, now).is_none()) {
        if let Some(valid) = on_host.1.validity().filter(|it| it.ends_soon(now.wall)) {
            note(&mut places, valid.until, place(on_host));
            due.push(on_host);
        }
    }
    let (first, at) = places.first_key_value()?;
    let left = first.duration_since(now.wall).max(SignedDuration::ZERO);
    let title = VipFact::CertificateExpiring {
        at: at.clone(),
        left: left.unsigned_abs(),
    };
    let dates = places
        .into_iter()
        .map(|(end, at)| VipFact::CertificateEnd { at, end });
    let finding = Finding::new(Rule::S8, Severity::Warning, model.subject(), title);
    Some(renewing(model, finding.evidence(dates), &due, now))
}
