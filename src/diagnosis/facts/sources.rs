//! The facts about what keeps rmqtop from reading.

use super::facts;
use rmqtop_model::text::format::age;
use rmqtop_model::text::words::{and, count};
use rmqtop_model::{
    Aim, FailureKind, HostName, IntoTree, NodeName, Rmqtop, Shown, SourceId, SourceKind, TlsFault,
};
use std::collections::BTreeSet;
use std::time::Duration;

facts! { SourceFact;
    // A source fails: S1, S17.
    EndpointFails { endpoint: Endpoint, host: Option<HostName>, kind: FailureKind } in Failure
        => ("{}", endpoint.failing(host.as_ref(), *kind));
    SshFails { host: HostName } in Failure => ("SSH to {host} fails");
    ProbeOutdated in Failure => ("the probe is outdated, so its host cannot be read");
    ProbeFails in Failure => ("the probe does not run, so its host cannot be read");
    SourcesUnread { sources: Vec<SourceKind>, host: Option<HostName> } in Failure
        => ("{}{} cannot be read", names(sources), place("of", host.as_ref()));
    ClusterSourcesUnread { sources: Vec<SourceKind>, host: Option<HostName> } in Failure
        => ("{} cannot be read{}", names(sources), place("from", host.as_ref()));
    AdmissionUnread { node: NodeName } in Admission => ("it is not known whether {node} turns clients away");
    FailedRequest { message: Shown } in Failure => ("{message}");
    SourceFails { kind: FailureKind, is_api: bool } in Management => ("{}", failure_meaning(*kind, *is_api).unwrap_or_default());
    TlsFails { fault: TlsFault } in Management => ("{}", fault.cause());
    ProbeDoesNotFit { aim: Aim } in Services
        => ("a probe fits one release and configuration: install what {} prints", aim.quoted(Rmqtop::Probe));

    // A source is late: T1.
    OldAnswer { source: SourceId, since: Duration } in Failure => ("{source} last answered {} ago", age(*since));

    // Part of an answer is not understood: S5.
    UnreadNodes { host: HostName, rows: usize } in Management
        => ("{} of the nodes that {host} lists could not be read", count(*rows, "row"));
    UnreadQueues { rows: usize } in Queues => ("{} of the queues could not be read", count(*rows, "row"));
    UnreadStatistics { host: HostName, lines: usize } in Haproxy
        => ("{} of HAProxy's statistics on {host} could not be read", count(*lines, "line"));
    UnreadServerLine { proxy: Shown, server: Shown } in Haproxy => ("the line of {server} in {proxy}");
    UnreadProxyLine { proxy: Shown } in Haproxy => ("a line of {proxy}");

    // What rmqtop's own users may not see or do.
    /// `user` is empty if the configuration names none.
    NoMonitoringTag { user: String } in Management
        => ("nodes, links and other vhosts are hidden: {} lacks the tag monitoring", if user.is_empty() { "the user" } else { user });
    ThresholdsUnchecked { keys: Vec<&'static str> } in Configuration
        => ("so {} in your thresholds cannot be checked", and(keys.iter().map(|key| format!("`{key}`"))));
    HiddenVhosts in Queues => ("the user has no permissions on some virtual hosts (an administrator grants them with permission-set)");
    CanaryMisconfigured { cluster: String } in Canary
        => ("`[clusters.{cluster}.canary]` in your configuration does not match the brokers; clients use their own logins");
    CanaryLacksPermission in Canary => ("it lacks a permission");
}

/// What rmqtop connects to, other than SSH.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Endpoint {
    Api,
    Statistics,
    /// AMQP through the VIP or a load balancer.
    Front,
    /// AMQP on a broker itself.
    Broker,
}

impl Endpoint {
    /// Names it and, if known, how it fails.
    #[expect(
        clippy::wildcard_enum_match_arm,
        reason = "the others have no words of their own"
    )]
    fn failing(self, host: Option<&HostName>, kind: FailureKind) -> String {
        let (name, preposition) = match self {
            Self::Api => ("the management API", "of"),
            Self::Statistics => ("the stats endpoint of HAProxy", "on"),
            Self::Front => ("the AMQP handshake", "through"),
            Self::Broker => ("the AMQP handshake with the broker", "on"),
        };
        let system = format!("{name}{}", place(preposition, host));
        let does = match kind {
            FailureKind::Tls => return format!("TLS to {system} fails"),
            _ if matches!(self, Self::Front | Self::Broker) => "fails",
            FailureKind::Unauthorized => "refuses the user or the password",
            FailureKind::Forbidden => "denies this user access",
            FailureKind::Secret => "needs a password",
            FailureKind::Mute => "accepts connections but does not answer",
            FailureKind::Refused => "cannot be read: nothing listens there",
            _ => "cannot be read",
        };
        format!("{system} {does}")
    }
}

fn place(preposition: &str, host: Option<&HostName>) -> String {
    host.map_or_default(|host| format!(" {preposition} {host}"))
}

/// Each once, in alphabetical order.
fn names(sources: &[SourceKind]) -> String {
    let names: BTreeSet<String> = sources.iter().map(|kind| kind.words()).into_set();
    Vec::from_iter(names).join(", ")
}

/// What a failed reading says by itself; `None` if that is no more than its title does.
#[expect(
    clippy::wildcard_enum_match_arm,
    reason = "the others say nothing more"
)]
pub(crate) const fn failure_meaning(kind: FailureKind, is_api: bool) -> Option<&'static str> {
    Some(match kind {
        FailureKind::HeldUp => {
            "a member does not answer, and the others wait for it until net_ticktime expires"
        }
        FailureKind::Unreachable => "no route, or the name does not resolve",
        FailureKind::Lost => "the connection was cut",
        FailureKind::Unauthorized => {
            "the user or the password is wrong; no further attempts for now"
        }
        FailureKind::Forbidden if is_api => "the user lacks the tag `monitoring`",
        FailureKind::Forbidden => "the user has no permission to see it",
        FailureKind::Absent => "the endpoint, the program or the file does not exist there",
        FailureKind::Malformed => "the answer is not that of the expected program",
        FailureKind::HostKey => {
            "the host was reinstalled, or somebody is intercepting the connection: compare the key before accepting it"
        }
        FailureKind::Login => "the SSH key is not accepted there",
        FailureKind::Forward => {
            "it is reached through SSH (`via_ssh`), which refuses the connection or forwards no ports"
        }
        FailureKind::Secret => "the password could not be read",
        _ => return None,
    })
}
