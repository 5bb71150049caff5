//! Owns S10 as the counters show it: the brokers refuse many logins. Their logs say more, where they can be read.

use crate::facts::ResourceFact;
use crate::findings::finding::{Finding, Root};
use crate::findings::{Check, Severity};
use crate::rules::{Rule, define_check};
use rmqtop_model::{DenialReason, Model, Moment, ReadLog, Refusals};
use std::time::Duration;

pub(crate) const CHECK: Check = define_check! {
    look: check,
    reads: &[],
    S10 [General] {
        title: "the brokers refuse many logins",
        impact: "A client cannot log in and keeps trying, or somebody is guessing passwords",
        needs: "SSH, and read access to a broker's log file. Otherwise the management API of each member, \
            which counts refusals but names no user.",
        next: "Correct the client's password. The broker's log names the user and the address, beside \
            `invalid credentials`.",
        origin: "RabbitMQ management HTTP API, /api/auth/attempts.",
    }
};

/// A person who mistypes a password stays below this.
const MANY: u64 = 20;
/// Nobody types a password twice within this time, which is that of a single `check`.
const GLANCE: Duration = Duration::from_secs(5);

fn check(model: &Model, now: Moment) -> Vec<Finding> {
    let (mut all, mut since, mut lines) = (0, now, Vec::new());
    for (host, refusals) in &model.refusals {
        let Some((refused, from)) = refusals.lately(now).filter(|(it, _)| !it.is_empty()) else {
            continue;
        };
        all += refused.values().sum::<u64>();
        since = if from < since { from } else { since };
        lines.push(ResourceFact::RefusedByProtocol {
            host: host.clone(),
            refused,
        });
    }
    let is_many = all >= MANY || (all >= 2 && now.since(since) <= GLANCE);
    // The log knows better whether they go on.
    let is_logged = || {
        let logs = model.broker_logs(now);
        let mut denials = logs.iter().flat_map(ReadLog::denials);
        denials.any(|denial| {
            matches!(
                denial.reason,
                DenialReason::Password(_) | DenialReason::Loopback(_)
            )
        })
    };
    if !is_many || !model.refusals.values().any(Refusals::is_rising) || is_logged() {
        return Vec::new();
    }
    let title = ResourceFact::RefusedLogins {
        logins: all,
        within: now.since(since),
    };
    let next = "search the brokers' logs for `invalid credentials`, which names the user and the \
                address, and correct that client's login";
    let finding = Finding::new(Rule::S10, Severity::Warning, model.subject(), title);
    // The canary tries several times a minute.
    vec![
        finding
            .evidence(lines)
            .step(next)
            .follows(Root::new(Rule::S6, model.subject())),
    ]
}
