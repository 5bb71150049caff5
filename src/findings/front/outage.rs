//! Outages that every component reports as healthy: H7 (HAProxy and the brokers disagree about the PROXY
//! protocol) and D25 (the handshake fails on every path).

use super::canary;
use crate::findings::{Cause, Check, Explanation, Finding, Root, Severity};
use crate::model::Model;
use crate::model::file_facts::HeaderMismatch;
use crate::model::moment::Moment;
use crate::model::name::HostName;
use crate::model::observation::SourceKind;
use crate::model::reach::{Reach, Without};
use crate::model::subject::Subject;
use crate::model::words::{and, some};
use std::collections::BTreeSet;

pub(in crate::findings) const CHECK: Check = Check {
    look: check,
    reads: &[SourceKind::Haproxy, SourceKind::Canary],
    finds: &[
        Explanation {
            id: "H7",
            title: "HAProxy and the brokers disagree about the PROXY protocol",
            means: "The brokers close every connection that comes through these servers. Health \
                    checks still pass.",
            needs: "SSH to the load balancers and the brokers.",
            next: "Use both `send-proxy` in haproxy.cfg and `proxy_protocol = true` in \
                    rabbitmq.conf, or neither. `rmqtop lint` shows the lines.",
            origin: "RabbitMQ documentation, Networking: proxy protocol.",
        },
        Explanation {
            id: "D25",
            title: "no client can connect, on any path",
            means: "Clients that are connected may go on, but no new one gets in.",
            needs: "The canary (`[clusters.NAME.canary]`).",
            next: "The brokers' logs say why they close these connections. Compare their listeners, \
                    TLS and `proxy_protocol` with what clients send.",
            origin: "The canary compares the paths.",
        },
    ],
};

fn check(model: &Model, now: Moment) -> Vec<Finding> {
    mismatch(model, now)
        .into_iter()
        .chain(everywhere(model, now))
        .collect()
}

fn mismatch(model: &Model, now: Moment) -> Option<Finding> {
    let all = model.header_mismatches(now);
    let (.., mismatch) = all.first()?;
    let hosts: BTreeSet<&HostName> = all.iter().map(|(on, ..)| *on).collect();
    let is_reserve = hosts
        .iter()
        .all(|host| model.carries_clients(host, now) == Some(false));
    let (severity, effect) = if is_reserve {
        (
            Severity::Warning,
            format!(
                "clients would be refused after a failover to {}",
                and(hosts)
            ),
        )
    } else if model
        .reach(&Without::default(), now)
        .iter()
        .all(|it| matches!(it, Reach::Shut(_)))
    {
        (Severity::Critical, "no client can connect".to_owned())
    } else {
        (Severity::Critical, "some clients cannot connect".to_owned())
    };
    let cause = match mismatch {
        HeaderMismatch::Missing => {
            "rabbitmq.conf has `proxy_protocol = true`, but the `server` lines lack `send-proxy`"
        }
        HeaderMismatch::Unexpected => {
            "the `server` lines have `send-proxy`, but rabbitmq.conf lacks `proxy_protocol = true`"
        }
    };
    Some(
        Finding::new(
            "H7",
            severity,
            model.subject(),
            format!("{effect}: {mismatch}"),
        )
        .evidence([some(
            all.iter()
                .map(|(on, server, _)| format!("{} on {on}", server.name)),
        )])
        .causes([Cause::suspected(
            cause,
            "rabbitmq.conf was changed after the brokers started",
        )]),
    )
}

fn everywhere(model: &Model, now: Moment) -> Option<Finding> {
    let title = "no client can connect: the AMQP handshake fails on every path";
    let finding = Finding::new("D25", Severity::Critical, Subject::Clients, title)
        .evidence(canary::outage(model, now)?);
    let root = match model.members().as_slice() {
        [only] => Root::member(only),
        _ => Root::majority(model),
    };
    let cause = Cause::suspected(
        "the brokers expect the PROXY protocol or TLS, or their listeners are closed",
        "another client connects from this machine",
    );
    Some(finding.causes([cause]).follows(root))
}
