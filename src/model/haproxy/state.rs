//! Owns the judgement of a load balancer's state, from everything that is known about it: its
//! statistics, systemd, its page, its host. Also decides whether clients use it.

use super::stats::BalancerReport;
use crate::cluster::node::Liveness;
use crate::hosts::services::UnitState;
use crate::inventory::HostEntry;
use crate::logs::lines::Program;
use crate::model::{self, Model};
use crate::moment::Moment;
use crate::name::HostName;
use crate::readings::observation::{FailureKind, SourceFailure};
use crate::readings::source::SourceKind;
use serde::{Deserialize, Serialize};
use std::fmt;
use std::net::IpAddr;

/// A program in front of the brokers.
#[derive(
    Debug,
    Clone,
    Copy,
    PartialEq,
    Eq,
    PartialOrd,
    Ord,
    Serialize,
    Deserialize,
    strum::EnumString,
    strum::IntoStaticStr,
)]
#[serde(rename_all = "lowercase")]
#[strum(serialize_all = "lowercase")]
pub enum Front {
    /// The load balancer.
    Haproxy,
    /// Keeps the VIP on a host that serves clients.
    Keepalived,
}

impl Front {
    /// `None` for the broker.
    pub fn of(program: Program) -> Option<Self> {
        match program {
            Program::Broker => None,
            Program::Haproxy => Some(Self::Haproxy),
            Program::Keepalived => Some(Self::Keepalived),
        }
    }

    pub fn program(self) -> Program {
        match self {
            Self::Haproxy => Program::Haproxy,
            Self::Keepalived => Program::Keepalived,
        }
    }
}

impl fmt::Display for Front {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(match self {
            Self::Haproxy => "HAProxy",
            Self::Keepalived => "keepalived",
        })
    }
}

/// The state of a load balancer.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, strum::Display)]
#[serde(rename_all = "lowercase")]
#[strum(serialize_all = "lowercase")]
pub enum BalancerState {
    /// Its statistics can be read.
    Up,
    /// It is not running.
    Down,
    /// Its host does not answer.
    Unreachable,
    /// Its state is not known.
    Unknown,
}

/// What the host of a load balancer shows.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Sign {
    /// Its current statistics.
    Statistics,
    /// Nothing on the host answers.
    Silence,
    /// Neither statistics nor silence.
    None,
}

/// What is known about the port for clients.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum ClientPortState {
    /// An AMQP handshake through it succeeded.
    Serves,
    /// The port is tested when the statistics page refuses connections.
    Tried,
    /// The port is not tested.
    Untried,
}

/// Where a VIP is, as seen from the host of a load balancer.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Vip {
    /// The host holds one.
    Here,
    /// It does not hold any.
    Elsewhere,
    /// There is no VIP, or its holder is not known.
    Unknown,
}

/// The evidence about a load balancer, apart from its figures.
#[derive(Debug, Clone, Copy)]
struct BalancerEvidence<'a> {
    sign: Sign,
    /// systemd's state of the service, if current.
    unit: Option<&'a UnitState>,
    /// Why the last attempt to read its statistics failed.
    failed: Option<FailureKind>,
    clients: ClientPortState,
    vip: Vip,
    /// Whether every VIP accepted clients when the page refused connections.
    vips_open: Option<bool>,
}

impl BalancerEvidence<'_> {
    /// The first matching row.
    fn judge(self) -> BalancerState {
        match self.sign {
            Sign::Statistics => return BalancerState::Up,
            Sign::Silence => return BalancerState::Unreachable,
            Sign::None => {}
        }
        match (self.unit, self.failed) {
            (Some(UnitState::Failed | UnitState::Activating), _) => BalancerState::Down,
            _ if self.clients == ClientPortState::Serves => BalancerState::Unknown,
            (_, Some(FailureKind::Refused)) if self.may_serve_at_vip() => BalancerState::Unknown,
            // Regardless of systemd: a stopping process is still active, but accepts no clients.
            (_, Some(FailureKind::Refused)) if self.clients == ClientPortState::Tried => {
                BalancerState::Down
            }
            (Some(unit), _) if unit.is_up() => BalancerState::Unknown,
            // Something answers there: it may have been started by hand, without systemd.
            (
                _,
                Some(
                    FailureKind::Unauthorized
                    | FailureKind::Forbidden
                    | FailureKind::Absent
                    | FailureKind::Malformed
                    | FailureKind::TooLarge
                    | FailureKind::Tls,
                ),
            ) => BalancerState::Unknown,
            (Some(UnitState::Inactive | UnitState::Deactivating), _) => BalancerState::Down,
            _ => BalancerState::Unknown,
        }
    }

    /// Whether it may listen only on a VIP, so that a refusal at its own address proves nothing.
    fn may_serve_at_vip(&self) -> bool {
        match self.vip {
            Vip::Here | Vip::Unknown => self.vips_open == Some(true),
            Vip::Elsewhere => self.unit.is_some_and(UnitState::is_up),
        }
    }
}

impl Model {
    /// The state of the load balancer on `host`.
    pub fn balancer_state(&self, host: &HostEntry, now: Moment) -> BalancerState {
        let name = &host.name;
        let has_page = host
            .balancer
            .as_ref()
            .is_some_and(|entry| entry.stats_url.is_some());
        let sign = if self.balancer(name, now).is_some() {
            Sign::Statistics
        } else if self.liveness(name, now) == Liveness::Silent {
            Sign::Silence
        } else {
            Sign::None
        };
        let failure = self.page_failure(name, now);
        let evidence = BalancerEvidence {
            sign,
            unit: self
                .service(name, now)
                .and_then(|services| services.haproxy.as_ref()),
            failed: failure.map(|failure| failure.kind),
            vip: self.vip_seen_from(name, now),
            vips_open: failure.and_then(|failure| failure.vips_open),
            clients: match self.passed_at(name, now) {
                Some(_) => ClientPortState::Serves,
                None if has_page && self.inventory.amqp_port.is_some() => ClientPortState::Tried,
                None => ClientPortState::Untried,
            },
        };
        evidence.judge()
    }

    fn vip_seen_from(&self, host: &HostName, now: Moment) -> Vip {
        let vips = &self.inventory.vips;
        match self.address(host, now) {
            Some(report) if vips.iter().any(|vip| report.usable(*vip).is_some()) => Vip::Here,
            Some(_) if !vips.is_empty() => Vip::Elsewhere,
            Some(_) | None => Vip::Unknown,
        }
    }

    /// Whether HAProxy runs on `host`: by its judged state, or by its service if that is undecided;
    /// `None` if neither shows it.
    pub fn haproxy_runs(&self, host: &HostName, now: Moment) -> Option<bool> {
        match self.balancer_state(self.inventory.host(host)?, now) {
            BalancerState::Up => Some(true),
            BalancerState::Down => Some(false),
            BalancerState::Unreachable => None,
            BalancerState::Unknown => {
                let unit = self.service(host, now)?.haproxy.as_ref();
                unit.is_some_and(UnitState::is_up).then_some(true)
            }
        }
    }

    /// Whether there is an HAProxy process on `host`, whatever it serves. One that refuses our clients may
    /// still carry other traffic: it needs a reload, not a start, and nothing may stop it by mistake.
    pub fn haproxy_is_started(&self, host: &HostName, now: Moment) -> Option<bool> {
        let unit = self.service(host, now).and_then(|it| it.haproxy.as_ref());
        if unit.is_some_and(UnitState::is_up) {
            return Some(true);
        }
        self.haproxy_runs(host, now)
    }

    /// Why the statistics of the load balancer on `host` cannot be read now.
    pub fn page_failure(&self, host: &HostName, now: Moment) -> Option<&SourceFailure> {
        let status = self.source(SourceKind::Haproxy, host)?;
        status.failure.as_ref().filter(|_| status.is_recent(now))
    }

    /// Whether clients are accepted at the VIP, as last tested from here; `None` if it was not tested.
    /// With several VIPs a refusal does not say which of them refuses.
    pub fn vip_is_open(&self, now: Moment) -> Option<bool> {
        let tried = self.inventory.balancers().filter_map(|(host, _)| {
            let failure = self.page_failure(&host.name, now);
            match failure {
                Some(failure) => failure.vips_open,
                None => self.balancer(&host.name, now)?.vips_open,
            }
        });
        // During a move, one of them may have tried too early.
        let open = tried.reduce(|one, other| one || other)?;
        (open || self.inventory.vips.len() == 1).then_some(open)
    }

    /// Whether the HAProxy on `host` has accepted connections without answering for a long time,
    /// including those of its clients.
    pub fn balancer_hangs(&self, host: &HostName, now: Moment) -> bool {
        let status = self.source(SourceKind::Haproxy, host);
        let Some(since) = status.and_then(|status| status.mute_since) else {
            return false;
        };
        let serves = self.served_at(host, now) >= Some(since);
        let is_mute = now.since(since) >= model::HUNG;
        is_mute && !serves && self.page_failure(host, now).is_some()
    }

    /// When an AMQP handshake last succeeded through the load balancer on `host`, at its own
    /// address or at a VIP that it holds; `None` if there was no recent one.
    fn served_at(&self, host: &HostName, now: Moment) -> Option<Moment> {
        let report = self.address(host, now);
        let holds = |vip: &&IpAddr| report.is_some_and(|it| it.usable(**vip).is_some());
        let held = self.inventory.vips.iter().filter(holds);
        let at_vips = held.filter_map(|vip| self.vip_served_at(*vip, now));
        at_vips.chain(self.passed_at(host, now)).max()
    }

    /// When an AMQP handshake last succeeded through a VIP; one from before the last change of
    /// holders does not count.
    pub fn vip_served_at(&self, address: IpAddr, now: Moment) -> Option<Moment> {
        let at = self.passed_at(&self.inventory.canary_of(address)?, now)?;
        (Some(at) >= self.holders_changed(address)).then_some(at)
    }

    fn passed_at(&self, target: &HostName, now: Moment) -> Option<Moment> {
        let reading = self.canaries.get(target)?;
        reading.current(now, model::freshness_limit(SourceKind::Canary))?;
        reading.seen_at()
    }

    /// Whether clients use the load balancer on `host`: it depends on the holder of the VIPs, and
    /// without VIPs every one is in use. If the holder is not known, it depends on whether the VIPs
    /// accept clients, and on which load balancers have sessions. `None` if nothing shows it.
    pub fn carries_clients(&self, host: &HostName, now: Moment) -> Option<bool> {
        let vips = self.vips(now);
        if vips.is_empty() {
            return Some(true);
        }
        if vips.iter().any(|vip| vip.is_held_on(host, &self.inventory)) {
            return Some(true);
        }
        if vips.iter().all(|vip| !vip.holders.is_empty()) {
            return Some(false);
        }
        // The holders are not known, so what clients experience there decides. It may listen only
        // there.
        let failure = self.page_failure(host, now);
        match failure.and_then(|failure| failure.vips_open) {
            Some(true) => {
                let entry = self.inventory.host(host)?;
                let is_down = self.balancer_state(entry, now) == BalancerState::Down;
                return is_down.then_some(false);
            }
            Some(false) => return None,
            None => {}
        }
        let sessions = |entry: &HostEntry| {
            let report = self.balancer(&entry.name, now)?;
            Some(self.sessions_on(entry, report))
        };
        let mut others = self.inventory.balancers();
        let others = others.any(|(entry, _)| entry.name != *host && sessions(entry) > Some(0));
        match self.inventory.host(host).and_then(sessions) {
            Some(1..) => Some(true),
            Some(0) if others => Some(false),
            // With several VIPs, it may hold a different one from those through which the others
            // get their clients.
            None if others && vips.len() == 1 => Some(false),
            Some(0) | None => None,
        }
    }

    /// Sessions of clients of the brokers.
    pub fn sessions_on(&self, host: &HostEntry, report: &BalancerReport) -> u64 {
        let backends = self.broker_backends(host, report).into_iter();
        backends.filter_map(|backend| backend.sessions).sum()
    }
}

#[cfg(test)]
mod tests {
    use super::{BalancerEvidence, BalancerState, ClientPortState, Sign, Vip};
    use crate::hosts::services::UnitState;
    use crate::readings::observation::FailureKind;

    const NONE: BalancerEvidence<'_> = BalancerEvidence {
        sign: Sign::None,
        unit: None,
        failed: None,
        clients: ClientPortState::Untried,
        vip: Vip::Unknown,
        vips_open: None,
    };

    fn refused(unit: &UnitState) -> BalancerEvidence<'_> {
        BalancerEvidence {
            unit: Some(unit),
            failed: Some(FailureKind::Refused),
            ..NONE
        }
    }

    fn failed(kind: FailureKind) -> BalancerEvidence<'static> {
        BalancerEvidence {
            failed: Some(kind),
            clients: ClientPortState::Tried,
            ..NONE
        }
    }

    #[test]
    fn judges_a_load_balancer_with_its_systemd_state() {
        use BalancerState::{Down, Unknown, Up};
        let by_hand = BalancerEvidence {
            sign: Sign::Statistics,
            ..refused(&UnitState::Inactive)
        };
        let stopping = BalancerEvidence {
            clients: ClientPortState::Tried,
            ..refused(&UnitState::Active)
        };
        let asks = BalancerEvidence {
            failed: Some(FailureKind::Unauthorized),
            ..refused(&UnitState::Inactive)
        };
        let rows = [
            ("started by hand, past systemd", by_hand, Up),
            ("active", refused(&UnitState::Active), Unknown),
            ("active, but every door is refused", stopping, Down),
            ("failed", refused(&UnitState::Failed), Down),
            ("inactive", refused(&UnitState::Inactive), Down),
            ("starting", refused(&UnitState::Activating), Down),
            ("stopping", refused(&UnitState::Deactivating), Down),
            ("inactive, but something asks for a password", asks, Unknown),
        ];
        for (case, evidence, state) in rows {
            assert_eq!(evidence.judge(), state, "{case}");
        }
    }

    #[test]
    fn judges_a_load_balancer_without_ssh() {
        use BalancerState::{Down, Unknown, Unreachable, Up};
        let sign = |sign| BalancerEvidence { sign, ..NONE };
        let page_alone = BalancerEvidence {
            failed: Some(FailureKind::Refused),
            ..NONE
        };
        let shaken = BalancerEvidence {
            clients: ClientPortState::Serves,
            ..failed(FailureKind::Refused)
        };
        let rows = [
            ("nothing is known", NONE, Unknown),
            ("it shows itself", sign(Sign::Statistics), Up),
            ("no door answers", sign(Sign::Silence), Unreachable),
            ("the page alone is refused", page_alone, Unknown),
            ("every door is refused", failed(FailureKind::Refused), Down),
            ("refused, but a handshake passed", shaken, Unknown),
            (
                "only clients are let in",
                failed(FailureKind::Absent),
                Unknown,
            ),
            (
                "a password is asked for",
                failed(FailureKind::Unauthorized),
                Unknown,
            ),
            ("TLS fails", failed(FailureKind::Tls), Unknown),
            ("the page is late", failed(FailureKind::Timeout), Unknown),
        ];
        for (case, evidence, state) in rows {
            assert_eq!(evidence.judge(), state, "{case}");
        }
    }
    /// With `bind <VIP>:5671`, HAProxy refuses connections at the host's own address but still
    /// works.
    #[test]
    fn judges_a_load_balancer_that_may_listen_only_on_the_vip() {
        use BalancerState::{Down, Unknown};
        let active = Some(&UnitState::Active);
        let rows = [
            ("holder, open", Vip::Here, Some(true), active, Unknown),
            (
                "holder, open, no word",
                Vip::Here,
                Some(true),
                None,
                Unknown,
            ),
            ("holder, shut", Vip::Here, Some(false), active, Down),
            ("standby", Vip::Elsewhere, Some(true), active, Unknown),
            (
                "standby, shut",
                Vip::Elsewhere,
                Some(false),
                active,
                Unknown,
            ),
            (
                "standby, stopped",
                Vip::Elsewhere,
                Some(true),
                Some(&UnitState::Inactive),
                Down,
            ),
            (
                "holder, failed",
                Vip::Here,
                Some(true),
                Some(&UnitState::Failed),
                Down,
            ),
            (
                "who holds it is not known",
                Vip::Unknown,
                Some(true),
                None,
                Unknown,
            ),
            ("no VIP", Vip::Unknown, None, active, Down),
        ];
        for (case, vip, vips_open, unit, state) in rows {
            let evidence = BalancerEvidence {
                unit,
                vip,
                vips_open,
                ..failed(FailureKind::Refused)
            };
            assert_eq!(evidence.judge(), state, "{case}");
        }
    }
}
