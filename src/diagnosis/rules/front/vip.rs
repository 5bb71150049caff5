//! Owns the findings about a VIP: D6 no holder, D18 several holders, V1 no standby, V2 the wrong
//! holder, V3 not known. A cause is given only if the evidence shows it.

mod causes;

pub(crate) use causes::chain;

use super::balancer::door;
use crate::facts::{Fact, VipFact};
use crate::findings::finding::{Finding, Root};
use crate::findings::{Check, Severity};
use crate::remedies::next;
use crate::rules::broker::member::frozen;
use crate::rules::{Rule, define_check};
use rmqtop_model::text::words::and;
use rmqtop_model::{
    BalancerState, FailureKind, Front, HostEntry, Liveness, Model, Moment, Reading, SourceFailure,
    SourceKind, Subject, VipVerdict, VipView,
};
use rmqtop_runbooks::Runbook;
use std::time::Duration;

pub(crate) const CHECK: Check = define_check! {
    look: check,
    reads: &[
        SourceKind::Vip,
        SourceKind::Keepalived,
        SourceKind::Services,
        SourceKind::Adverts,
        SourceKind::Canary,
    ],
    D6 [ShowsReach] {
        title: "no host holds the VIP",
        impact: "Clients that use the VIP cannot connect",
        more: "Existing connections through it are dead.",
        needs: "SSH to every host that may hold the VIP.",
        next: "Look at keepalived on the hosts: it may be stopped, or its check script may fail \
            everywhere. The finding says which.",
        origin: "VRRP, RFC 5798; keepalived.conf(5).",
    }
    D18 [ShowsReach] {
        title: "several hosts hold the VIP",
        impact: "Clients reach one or the other host, depending on their network; connections break \
            whenever that changes",
        needs: "SSH to the hosts that hold the VIP.",
        next: "Each host believes that it is alone: find out why VRRP advertisements are lost between them \
            (firewall, protocol 112, different virtual_router_id or password).",
        check: "Whether the network or a firewall drops IP protocol 112, whether both instances use the same interface, \
            and whether one keepalived hangs.",
        origin: "VRRP, RFC 5798, 6.4: a backup that hears no advert takes over.",
    }
    V1 [ShowsReach, General] {
        title: "no other host could take over the VIP",
        impact: "Clients are served",
        more: "If the holder fails now, nobody takes the VIP over.",
        needs: "SSH to the hosts with keepalived.",
        next: "Correct what keeps the other host from taking over; the VIP pane shows its state.",
        origin: "VRRP, RFC 5798; keepalived.conf(5).",
    }
    V2 [ShowsReach, General] {
        title: "the VIP is on the wrong host",
        impact: "Another host should hold the VIP: it has a higher priority, or HAProxy is down on the \
            holder",
        more: "In the second case clients are refused.",
        needs: "SSH to the hosts with keepalived, and their keepalived.conf.",
        next: "Look for a finding on either host. With nopreempt the VIP stays where it is until the \
            holder fails.",
        origin: "keepalived.conf(5): priority, weight, nopreempt.",
    }
    V3 [Path, ShowsReach] {
        title: "the VIP holder is not known",
        impact: "Whether a failover would work is not known",
        more: "Clients may well be served.",
        needs: "SSH to every host with keepalived.",
        next: "Restore SSH access to the hosts that the finding names.",
        origin: "A rule of rmqtop: a host that cannot be queried may hold the VIP.",
    }
};

/// During a handover no host, or two hosts, hold the address for a moment; only a state that lasts
/// longer is reported. A graceful handover takes 0.8 s (VRRP: skew time only).
const HANDOVER: Duration = Duration::from_secs(1);

/// By this time after a move, every reachable daemon has been polled again.
const ASKED: Duration = Duration::from_secs(15);

fn check(model: &Model, now: Moment) -> Vec<Finding> {
    model
        .vips(now)
        .iter()
        .filter(|vip| !is_passing(model, vip, now))
        .filter_map(|vip| judge(model, vip, now))
        .collect()
}

pub(crate) fn is_split(model: &Model, now: Moment) -> bool {
    model
        .vips(now)
        .iter()
        .any(|vip| vip.holders.len() > 1 && !is_passing(model, vip, now))
}

/// Whether the verdict may change in a moment, or depends on hosts that were not asked yet.
fn is_passing(model: &Model, vip: &VipView, now: Moment) -> bool {
    match vip.verdict {
        VipVerdict::None | VipVerdict::Split => model
            .holders_changed(vip.address)
            .is_some_and(|at| now.since(at) < HANDOVER),
        // Daemon states are polled, but address changes are streamed. Until every host has been
        // polled since the move, the old holder's daemon may have stopped unnoticed.
        VipVerdict::WrongHolder => model.holders_changed(vip.address).is_some_and(|at| {
            !model
                .inventory
                .vrrp_hosts()
                .all(|host| asked_since(model, host, at.later(HANDOVER)))
        }),
        // Also wait for a standby that is starting, but not for a silent host.
        VipVerdict::NoStandby => model.holders_changed(vip.address).is_some_and(|at| {
            let mut hosts = model.inventory.vrrp_hosts();
            let is_open = |host: &HostEntry| {
                model.liveness(&host.name, now) == Liveness::Alive && !asked_since(model, host, at)
            };
            now.since(at) < ASKED && hosts.any(is_open)
        }),
        VipVerdict::Unknown => {
            let asked = |kind| {
                model
                    .inventory
                    .vrrp_hosts()
                    .all(|h| model.was_asked(kind, &h.name))
            };
            !(asked(SourceKind::Vip) && asked(SourceKind::Keepalived))
        }
        VipVerdict::Ok => false,
    }
}

/// Whether the daemons on `host` have been polled since `at`.
fn asked_since(model: &Model, host: &HostEntry, at: Moment) -> bool {
    let services = model.services.get(&host.name).and_then(Reading::seen_at);
    let vrrp = model.vrrp.get(&host.name).and_then(Reading::seen_at);
    let since = |seen: Option<Moment>| seen.is_some_and(|seen| seen >= at);
    since(services) && since(vrrp)
}

fn judge(model: &Model, vip: &VipView, now: Moment) -> Option<Finding> {
    let address = vip.address;
    let finding = |rule, severity, title: VipFact| {
        Finding::new(rule, severity, Subject::Vip(address), title)
            .case(and(&vip.holders))
            .evidence(grounds(vip))
    };
    let holders = vip.holders.clone();
    Some(match vip.verdict {
        VipVerdict::Ok => return None,
        VipVerdict::None => match through(model, vip, now) {
            Through::Served => finding(
                Rule::D6,
                Severity::Warning,
                VipFact::StrangeHolder { address },
            )
            .evidence([VipFact::VipHandshake])
            .causes(causes::of_stranger(address)),
            Through::Refused(_)
            | Through::Silent(_)
            | Through::Open
            | Through::Shut
            | Through::NotTried => {
                finding(Rule::D6, Severity::Critical, VipFact::NoHolder { address })
                    .causes(causes::of_none(model, address, now))
            }
        },
        VipVerdict::Split => finding(
            Rule::D18,
            Severity::Critical,
            VipFact::SeveralHolders { holders, address },
        )
        .causes(causes::of_split(model, vip, now)),
        VipVerdict::NoStandby => finding(
            Rule::V1,
            Severity::Warning,
            VipFact::NoStandby { holders, address },
        )
        .causes(causes::of_no_standby(model, vip, now)),
        VipVerdict::WrongHolder => finding(
            Rule::V2,
            Severity::Warning,
            VipFact::WrongHolder { holders, address },
        )
        .causes(causes::of_wrong_holder(model, vip, now)),
        VipVerdict::Unknown => unknown(model, vip, now),
    })
    .map(|finding| answered(model, vip, finding, now).follows(reason(model, vip, now)))
}

fn grounds(vip: &VipView) -> impl Iterator<Item = VipFact> {
    let grounds = vip.evidence.iter().cloned();
    grounds.map(|ground| VipFact::VerdictGround { ground })
}

/// Offers to bring back the keepalived that is missing.
fn answered(model: &Model, vip: &VipView, finding: Finding, now: Moment) -> Finding {
    let mut hosts = model.inventory.vrrp_hosts();
    if let Some(host) = hosts.find(|host| model.keepalived_is_frozen(&host.name, now)) {
        let restart = next::service_runbook(host, Front::Keepalived, "restart");
        return finding.answered_by(restart);
    }
    match causes::to_start(model, vip, now).filter(|_| lacks_keepalived(model, vip, now)) {
        Some(host) if causes::has_no_file(model, host, now) => {
            finding.answered_by(Runbook::VipDeploy)
        }
        Some(host) => finding.offers_start(model, host, Front::Keepalived, now),
        None => finding,
    }
}

/// Whether starting another keepalived would help. It would not if an undeclared host serves the
/// address.
fn lacks_keepalived(model: &Model, vip: &VipView, now: Moment) -> bool {
    match vip.verdict {
        VipVerdict::NoStandby => true,
        VipVerdict::None => !matches!(through(model, vip, now), Through::Served),
        VipVerdict::Ok | VipVerdict::Split | VipVerdict::WrongHolder | VipVerdict::Unknown => false,
    }
}

/// The finding that explains the verdict: HAProxy fails on the holder, or the only host that could
/// take over is silent, has no HAProxy, or lost keepalived with it.
fn reason(model: &Model, vip: &VipView, now: Moment) -> Option<Root> {
    if vip.verdict == VipVerdict::Unknown {
        let is_shut = matches!(through(model, vip, now), Through::Shut);
        let is_explained = is_shut || hangs(model, now);
        let root = is_explained.then(|| of_shut(model, now)).flatten();
        let closed = || is_shut.then(|| door::closed(model, now)).flatten();
        return root.or_else(closed).or_else(|| without_ssh(model, vip));
    }
    let with_instance = model
        .inventory
        .vrrp_hosts()
        .filter(|host| !model.has_no_instance(&host.name, vip.address, now));
    let (holders, others): (Vec<_>, Vec<_>) =
        with_instance.partition(|host| vip.holders.contains(&host.name));
    let ((VipVerdict::WrongHolder, [host], _) | (VipVerdict::NoStandby, _, [host])) =
        (vip.verdict, &holders[..], &others[..])
    else {
        return None;
    };
    let name = &host.name;
    if model.liveness(name, now) == Liveness::Silent {
        let node = host.node.as_ref().map(Root::member);
        return node.or_else(|| Some(Root::balancer(name)));
    }
    let fails = model.haproxy_runs(name, now) == Some(false) || model.balancer_hangs(name, now);
    let takes_part = model
        .keepalived(name, now)
        .is_some_and(|report| !report.daemon.is_down());
    let is_explained = takes_part || chain(model, host, now).is_some();
    (fails && is_explained).then(|| Root::balancer(name))
}

fn hangs(model: &Model, now: Moment) -> bool {
    let mut balancers = model.inventory.balancers().map(|(host, _)| host);
    balancers.any(|host| model.balancer_hangs(&host.name, now))
}

/// The load balancer that explains what happens at a VIP, if one is known to be down or to hang.
fn of_shut(model: &Model, now: Moment) -> Option<Root> {
    let mut balancers = model.inventory.balancers().map(|(host, _)| host);
    let down = balancers.find(|host| {
        let state = model.balancer_state(host, now);
        matches!(state, BalancerState::Down | BalancerState::Unreachable)
            || model.balancer_hangs(&host.name, now)
    });
    down.map(|host| frozen::root(model, host, now).unwrap_or_else(|| Root::balancer(&host.name)))
}

/// S1, if the only host that cannot be asked refuses SSH.
fn without_ssh(model: &Model, vip: &VipView) -> Option<Root> {
    let [host] = vip.unknown.as_slice() else {
        return None;
    };
    let failure = model.addresses.get(host)?.failure()?;
    let is_refused = matches!(failure.kind, FailureKind::Refused | FailureKind::Login);
    is_refused.then(|| Root::new(Rule::S1, Subject::Host(host.clone())))
}

/// V3: the holder or its standby is unknown, though it may still be known whether clients are
/// served.
fn unknown(model: &Model, vip: &VipView, now: Moment) -> Finding {
    let address = vip.address;
    let holders = vip.holders.clone();
    let known = if vip.holders.is_empty() {
        VipFact::HolderUnknown { address }
    } else if vip.unknown.is_empty() {
        VipFact::StandbyUnknown { holders, address }
    } else {
        VipFact::SecondHolderUnknown { holders, address }
    };
    let through = through(model, vip, now);
    let is_shut = matches!(through, Through::Shut) && vip.holders.is_empty();
    let fact = Box::new(Fact::from(known.clone()));
    let (severity, title) = match through {
        Through::Served if vip.holders.is_empty() => {
            (Severity::Info, VipFact::UnknownButServing { fact })
        }
        Through::Open if vip.holders.is_empty() => {
            (Severity::Info, VipFact::UnknownButOpen { fact })
        }
        Through::Silent(_) => (
            Severity::Critical,
            VipFact::UnknownAndSilent { address, fact },
        ),
        Through::Shut if is_shut => (Severity::Critical, VipFact::UnknownAndShut { address }),
        Through::Shut => {
            let holders = vip.holders.clone();
            (
                Severity::Critical,
                VipFact::HeldButShut { holders, address },
            )
        }
        Through::Served | Through::Refused(_) | Through::Open | Through::NotTried => {
            (Severity::Unknown, known)
        }
    };
    Finding::new(Rule::V3, severity, Subject::Vip(address), title)
        .evidence(grounds(vip))
        .evidence(through.handshake())
        .evidence(sessions(model, now))
        .causes(is_shut.then(|| causes::of_shut(model)))
        .causes(causes::of_unknown(model, vip, now))
}

/// The result of an AMQP handshake through the address.
enum Through {
    Served,
    Refused(SourceFailure),
    Silent(SourceFailure),
    /// The port accepted a connection; without a canary nothing more is tried.
    Open,
    /// The port did not accept a connection.
    Shut,
    NotTried,
}

impl Through {
    fn handshake(self) -> Option<VipFact> {
        match self {
            Self::Served => Some(VipFact::VipHandshake),
            Self::Refused(failure) | Self::Silent(failure) => {
                Some(VipFact::VipHandshakeFails { failure })
            }
            Self::Open | Self::Shut | Self::NotTried => None,
        }
    }
}

fn through(model: &Model, vip: &VipView, now: Moment) -> Through {
    let Some(target) = model.inventory.canary_of(vip.address) else {
        return Through::NotTried;
    };
    if model.vip_served_at(vip.address, now).is_some() {
        return Through::Served;
    }
    let status = model.source(SourceKind::Canary, &target);
    let failure = status.and_then(|status| status.failure.as_ref());
    let Some(failure) = failure else {
        return match model.vip_is_open(now) {
            // The kernel accepts connections for a process that hangs.
            Some(true) if !hangs(model, now) => Through::Open,
            Some(false) => Through::Shut,
            Some(true) | None => Through::NotTried,
        };
    };
    // If this machine cannot reach anything, the failure proves nothing.
    let reaches_some = model
        .sources
        .values()
        .any(|status| status.source.kind != SourceKind::Canary && status.failure.is_none());
    let is_silent = matches!(
        failure.kind,
        FailureKind::Timeout | FailureKind::Mute | FailureKind::Unreachable
    );
    if is_silent && reaches_some {
        Through::Silent(failure.clone())
    } else {
        Through::Refused(failure.clone())
    }
}

/// The session count of each load balancer; those clients arrive through the VIP.
fn sessions(model: &Model, now: Moment) -> Vec<VipFact> {
    let balancers = model.inventory.balancers();
    let counts = balancers.filter_map(|(host, _)| {
        let report = model.balancer(&host.name, now)?;
        let servers = report.backends.iter().flat_map(|backend| &backend.servers);
        let sessions: u64 = servers.filter_map(|server| server.sessions).sum();
        let host = host.name.clone();
        Some(VipFact::Sessions { host, sessions })
    });
    counts.collect()
}
