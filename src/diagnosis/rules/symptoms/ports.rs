//! F4: a client port fails its probe. F7: the broker advertises a name that does not resolve. This machine may be kept out on
//! purpose, and may lack the clients' CA, so a failed probe is an outage only with a sign from the clients themselves.

use super::stopped::{Standstill, standstills};
use crate::causes::cause::Cause;
use crate::causes::cause::WithStep;
use crate::facts::SymptomFact;
use crate::findings::finding::{Finding, Root};
use crate::findings::{Check, Severity};
use crate::remedies::next::{on_cluster, on_member};
use crate::rules::{Rule, define_check};
use rmqtop_model::{
    ClientError, ConnectionRow, ErrorReason, HostEntry, Model, Moment, NodeState, PortFault,
    PortProbe, Route, SourceKind, Subject,
};
use rmqtop_runbooks::{Runbook, advice};

pub(crate) const CHECK: Check = define_check! {
    look: check,
    reads: &[SourceKind::Listeners],
    F4 [Symptom] {
        title: "a client port does not answer, or serves a broken certificate chain",
        impact: "Clients may be unable to connect to this port too",
        more: "It is critical if traffic has stopped, or if handshakes keep failing.",
        needs: "The management API; for the ports of HAProxy, SSH or a current probe.",
        next: "Open the port, enable its plugin, or complete the chain, as the finding says. If only this machine is kept \
               out, accept the finding.",
        check: "A firewall on the host or before it, and whether anything listens. For a failed handshake: whether the \
            certificate and its key can be read, and whether a current cipher is allowed.",
        origin: "A connection to each client port, without a login.",
    }
    F7 [Late, Symptom] {
        title: "a member advertises a name that does not resolve",
        impact: "Stream clients that follow this name cannot publish or read",
        more: "It is info while other stream clients work.",
        needs: "SSH or a current probe.",
        next: "Correct `stream.advertised_host` in rabbitmq.conf and restart the node, or make the name resolve.",
        origin: "RabbitMQ documentation, Stream Plugin: advertised host and port.",
    }
};

/// The alerts of a client that distrusts the server. With TLS 1.3 the broker may fail to decrypt them.
const OBJECTIONS: [&str; 2] = ["CLIENT ALERT", "Bad Record MAC"];

struct FailedProbe<'a> {
    host: &'a HostEntry,
    probe: &'a PortProbe,
    fault: &'a PortFault,
    /// Whether another port at this address accepts connections from here.
    has_open_neighbour: bool,
}

/// A member that is away or drained closes its ports, and has its own finding.
fn failures(model: &Model, now: Moment) -> Vec<FailedProbe<'_>> {
    let serves = |node| {
        let view = model.node(node, now);
        view.state == NodeState::Running
            && view.draining != Some(true)
            && model
                .is_back_for(node, now)
                .is_none_or(|span| span > SourceKind::Listeners.spec().interval)
    };
    let mut all = Vec::new();
    for host in &model.inventory.hosts {
        let probes = model
            .probed_ports(&host.name, now)
            .map_or(&[][..], |report| &report.probes);
        for probe in probes {
            let Some(fault) = &probe.fault else {
                continue;
            };
            let is_closed = matches!(fault, PortFault::Closed(_));
            // HAProxy's own checks judge the ports behind it.
            let is_entrance =
                probe.leads_to.is_some() || !is_closed || !is_balanced(model, probe.port, now);
            if is_entrance && (probe.leads_to.is_some() || host.node.as_ref().is_some_and(serves)) {
                let has_open_neighbour = probes
                    .iter()
                    .any(|other| other.address == probe.address && other.fault.is_none());
                all.push(FailedProbe {
                    host,
                    probe,
                    fault,
                    has_open_neighbour,
                });
            }
        }
    }
    all
}

fn is_balanced(model: &Model, port: u16, now: Moment) -> bool {
    let mut reports = model
        .inventory
        .balancers()
        .filter_map(|(host, _)| model.probed_ports(&host.name, now));
    reports.any(|report| {
        report.binds.is_empty() || report.binds.iter().any(|bind| bind.server_port == port)
    })
}

pub(crate) fn needs_connections(model: &Model, now: Moment) -> bool {
    let has_stopped = || !standstills(model, now).is_empty();
    model.ports.values().any(|reading| {
        reading
            .last()
            .is_some_and(|report| !report.unresolved.is_empty())
    }) || (model.vip_is_open(now) == Some(false) && has_stopped())
        || failures(model, now)
            .iter()
            .any(|failed| failed.is_telling() || has_stopped())
}

/// How many seconds ago clients fell silent, if none gets through a load balancer now.
pub(crate) fn cut_off_at_balancers(model: &Model, port: Option<u16>, now: Moment) -> Option<u64> {
    let is_balanced = |row: &&ConnectionRow| {
        row.route != Some(Route::Direct)
            && (port.is_none() || row.ends.map(|ends| ends.broker.port()) == port)
    };
    let clients: Vec<&ConnectionRow> = listed(model, now)?.iter().filter(is_balanced).collect();
    let standstill = standstills(model, now).into_iter().find(|standstill| {
        clients
            .iter()
            .any(|row| standstill.has_silenced(row.vhost.as_ref()))
    })?;
    (!clients.iter().any(|row| is_alive(row, now))).then_some(standstill.seconds_ago)
}

fn listed(model: &Model, now: Moment) -> Option<&[ConnectionRow]> {
    Some(
        &model
            .connections
            .known(SourceKind::Connections, now)
            .ok()?
            .rows,
    )
}

/// A session that is merely open proves nothing: both ends keep it until a timeout.
fn is_alive(row: &ConnectionRow, now: Moment) -> bool {
    row.received > Some(0.0)
        || row
            .connected_at
            .is_some_and(|at| at.abs_diff(now.wall.as_millisecond().unsigned_abs()) < 20_000)
}

fn check(model: &Model, now: Moment) -> Vec<Finding> {
    let failed = failures(model, now);
    failed
        .iter()
        .filter_map(|failed| failed.finding(model, now))
        .chain(unresolved(model, now))
        .collect()
}

impl FailedProbe<'_> {
    /// Whether it is worth a line even without a sign from the clients.
    const fn is_telling(&self) -> bool {
        !matches!(self.fault, PortFault::Closed(_)) || self.has_open_neighbour
    }

    fn carries(&self, row: &ConnectionRow) -> bool {
        let port = row.ends.map(|ends| ends.broker.port());
        match self.probe.leads_to {
            Some(behind) => {
                row.route != Some(Route::Direct)
                    && (port == Some(behind) || port == Some(self.probe.port))
            }
            None => row.node == self.host.node && port == Some(self.probe.port),
        }
    }

    /// The rule that says more about this fault.
    fn known_as(&self, model: &Model) -> Option<Rule> {
        let is_main =
            self.probe.leads_to.is_some() && Some(self.probe.port) == model.inventory.amqp_port;
        matches!(self.fault, PortFault::Lapsed(_))
            .then_some(Rule::S7)
            .or((is_main && matches!(self.fault, PortFault::Closed(_))).then_some(Rule::D19))
    }

    /// A port that nobody uses must not take the blame for a job that has ended, and no certificate cuts an open session.
    fn may_cause(
        &self,
        standstill: &Standstill<'_>,
        clients: &[&ConnectionRow],
        model: &Model,
        now: Moment,
    ) -> bool {
        match self.fault {
            PortFault::Closed(_) => {
                clients
                    .iter()
                    .any(|row| standstill.has_silenced(row.vhost.as_ref()))
                    || (clients.is_empty()
                        && self.has_open_neighbour
                        && self.probe.leads_to.is_some()
                        && standstill.has_closings(model, now))
            }
            PortFault::NoListener => standstill.has_closings(model, now),
            PortFault::NoHandshake(_) | PortFault::MissingIssuer(_) | PortFault::Lapsed(_) => false,
        }
    }

    fn failed_handshakes(&self, model: &Model, now: Moment) -> Option<ClientError> {
        let fits = |words: &str| match self.fault {
            PortFault::Closed(_) | PortFault::NoListener => false,
            PortFault::NoHandshake(_) => words.contains("SERVER ALERT"),
            PortFault::MissingIssuer(_) | PortFault::Lapsed(_) => {
                OBJECTIONS.iter().any(|alert| words.contains(alert))
            }
        };
        model
            .all_client_errors(now)
            .ok()?
            .into_iter()
            .find(|error| error.reason == ErrorReason::TlsAlert && fits(error.latest.words.raw()))
    }

    fn finding(&self, model: &Model, now: Moment) -> Option<Finding> {
        let alerts = self.failed_handshakes(model, now);
        let clients: Vec<&ConnectionRow> = listed(model, now)
            .into_iter()
            .flatten()
            .filter(|row| self.carries(row))
            .collect();
        let has_lapsed = matches!(self.fault, PortFault::Lapsed(_));
        if alerts.is_none() && !has_lapsed && clients.iter().any(|row| is_alive(row, now)) {
            return None;
        }
        let stop = standstills(model, now).into_iter().find(|standstill| {
            listed(model, now).is_some() && self.may_cause(standstill, &clients, model, now)
        });
        let began = alerts
            .as_ref()
            .map(|error| {
                now.wall
                    .duration_since(error.first)
                    .as_secs()
                    .unsigned_abs()
            })
            .or(stop.map(|standstill| standstill.seconds_ago));
        let severity = match began {
            Some(_) => Severity::Critical,
            None if has_lapsed => Severity::Warning,
            None if self.is_telling() => Severity::Info,
            None => return None,
        };
        let title = self.title();
        let cause = self.cause(model);
        let known = self.known_as(model);
        let use_of_port = match alerts {
            Some(error) => Some(SymptomFact::FailedHandshakes {
                times: error.count,
                entry: error.latest.words,
            }),
            None if listed(model, now).is_none() => None,
            None if clients.is_empty() => Some(SymptomFact::PortUnused),
            None => Some(SymptomFact::PortUse {
                alive: clients.iter().filter(|row| is_alive(row, now)).count(),
                connections: clients.len(),
            }),
        };
        let finding = Finding::new(Rule::F4, severity, Subject::Clients, title)
            .evidence(use_of_port)
            .causes([cause])
            .follows(known.map(|rule| Root::new(rule, model.subject())));
        Some(match began {
            Some(seconds) => finding.began(now.earlier(std::time::Duration::from_secs(seconds))),
            None => finding,
        })
    }

    fn title(&self) -> SymptomFact {
        let probe = self.probe.clone();
        match self.fault.clone() {
            PortFault::Closed(error) => SymptomFact::PortClosed { probe, error },
            PortFault::NoListener => SymptomFact::PortLeadsNowhere { probe },
            PortFault::NoHandshake(error) => SymptomFact::HandshakeFails { probe, error },
            PortFault::MissingIssuer(issuer) => SymptomFact::IssuerMissing { probe, issuer },
            PortFault::Lapsed(name) => SymptomFact::ChainLapsed { probe, name },
        }
    }

    fn cause(&self, model: &Model) -> Cause {
        let PortProbe {
            protocol, leads_to, ..
        } = self.probe;
        let host = &self.host.name;
        let is_haproxy = leads_to.is_some() && !protocol.raw().ends_with("/ssl");
        let file = if is_haproxy {
            "HAProxy's `crt` file"
        } else {
            "`ssl_options.certfile`"
        };
        let reload = on_cluster(model, Runbook::CertificateReload);
        match self.fault {
            PortFault::Closed(_) => Cause::not_known(format!(
                "look for the port in `nft list ruleset`, `iptables -S` and `ss -ltn` on {host}, \
                 and open it"
            )),
            PortFault::NoListener => SymptomFact::NoListener {
                protocol: protocol.clone(),
            }
            .then(
                "enable the plugin on every member with `rabbitmq-plugins enable`, and compare \
                 `rabbitmq-diagnostics listeners` with haproxy.cfg",
            ),
            PortFault::NoHandshake(_) => Cause::not_known(advice!(
                "check the TLS files and options on {host}; after a correction, {}",
                reload
            )),
            PortFault::MissingIssuer(issuer) => SymptomFact::ChainEndsEarly {
                issuer: issuer.clone(),
            }
            .then(advice!(
                "if that is the root which all clients trust, name it as `ca_file`; otherwise \
                 append it to {file} on each host, then {}",
                reload
            )),
            PortFault::Lapsed(_) => SymptomFact::CertificateInvalid.then(advice!(
                "replace it in {file} on each host; then {}",
                reload
            )),
        }
    }
}

fn unresolved(model: &Model, now: Moment) -> impl Iterator<Item = Finding> {
    model.inventory.nodes().filter_map(move |(host, node)| {
        let (key, name) = model.probed_ports(&host.name, now)?.unresolved.first()?;
        // Behind a load balancer, clients may ignore the name. One that fails on it connects again and again, but moves nothing.
        let works = |row: &ConnectionRow| {
            row.protocol
                .as_ref()
                .is_some_and(|name| name.raw() == "stream")
                && row
                    .received
                    .zip(row.sent)
                    .is_some_and(|(received, sent)| received + sent > 200.0)
        };
        let severity = if listed(model, now).is_some_and(|rows| rows.iter().any(works)) {
            Severity::Info
        } else {
            Severity::Warning
        };
        let title = SymptomFact::AdvertisedName {
            node: node.clone(),
            name: name.clone(),
        };
        Some(
            Finding::new(Rule::F7, severity, Subject::Node(node.clone()), title)
            .evidence([SymptomFact::NameUnknown { host: host.name.clone() }])
            .step(advice!(
                "make it resolve for the clients, or correct `{key}` in rabbitmq.conf on {}; then \
                 {}",
                host.name,
                on_member(model, Runbook::RestartNode, node)
            )),
        )
    })
}
