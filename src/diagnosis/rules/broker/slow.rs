//! N14: members work, but answer slowly. One slow member delays the answers of all, so their load says
//! which one it is.

use super::hogs;
use crate::causes::cause::{Cause, WithStep};
use crate::causes::stall;
use crate::facts::members::{Query, SignOfLife, Strain};
use crate::facts::{MemberFact, ResourceFact};
use crate::findings::finding::{Finding, Root};
use crate::findings::{Check, Severity};
use crate::rules::{Rule, define_check};
use rmqtop_model::queues::depths::FEW;
use rmqtop_model::text::words::and;
use rmqtop_model::{
    Bottleneck, FailureKind, LoadReport, Model, Moment, NodeState, NodeView, Response, SourceKind,
    ViewScope,
};
use std::time::Duration;

pub(crate) const CHECK: Check = define_check! {
    look: check,
    reads: &[SourceKind::Management],
    N14 [ByMemberRun, ByPartition, Note] {
        title: "a member is slow",
        impact: "Clients are served late, and those with short timeouts may be cut off",
        more: "A restart makes it worse: its clients would all reconnect to the other members at once.",
        needs: "The management API. With SSH, rmqtop also shows whether it waits for CPU, memory or its disk.",
        next: "Free or add CPU, memory or disk bandwidth, whichever it lacks. Do not restart it.",
        origin: "RabbitMQ documentation, Runtime Tuning: CPU resource contention.",
    }
};

/// No distance explains an answer about the members that takes this long.
const SLUGGISH: Duration = Duration::from_secs(2);
/// From here on, clients with usual timeouts begin to fail.
const SLOW: Duration = Duration::from_secs(5);
/// With this many Erlang processes waiting to run, a node lacks CPU.
const LONG_RUN_QUEUE: u64 = 50;
/// A prompt node that is cut off from its peers is given up sooner than this.
const BEYOND_A_PARTITION: Duration = Duration::from_secs(19);
/// With this many queues, a list occupies the statistics database for seconds, and the totals wait behind it.
const CROWDED: u64 = 1000;
/// A host that waits for this share of the time, in percent, is overloaded whatever it is asked.
const STARVED: u32 = 75;

/// A late answer.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Delay {
    /// Its time, divided by the effort that the query takes.
    weight: Duration,
    took: Duration,
    what: Query,
}

/// A running member, and how it copes.
struct RunningMember<'a> {
    view: NodeView<'a>,
    delay: Delay,
    /// How long its own answer about the members took.
    own: Duration,
    load: Option<&'a LoadReport>,
}

impl RunningMember<'_> {
    fn is_mute(&self) -> bool {
        self.view.known.door == Response::Mute
    }

    fn run_queue(&self) -> Option<u64> {
        self.view.stats?.run_queue
    }

    fn bottleneck(&self) -> Option<Bottleneck> {
        let by_broker = (self.run_queue() >= Some(LONG_RUN_QUEUE)).then_some(Bottleneck::Cpu);
        self.load.and_then(LoadReport::bottleneck).or(by_broker)
    }

    /// Whether more than the statistics database is slow. The run queue is no sign: a list fills it too.
    fn is_strained(&self) -> bool {
        let is_starved = |load: &LoadReport| {
            load.quota.is_some() || load.waits.iter().any(|(_, share)| *share >= STARVED)
        };
        self.own >= SLOW || self.load.is_some_and(is_starved)
    }

    /// Whether the work of clients could explain it, and it can bear being asked about that.
    fn may_be_hogged(&self) -> bool {
        self.own < SLOW * 2
            && !self.is_mute()
            && self.bottleneck().is_none_or(|what| what == Bottleneck::Cpu)
            && self
                .load
                .is_none_or(|load| load.quota.is_none_or(|percent| percent >= 20))
    }

    fn strain(&self) -> MemberFact {
        let sign = if !self.is_mute() {
            SignOfLife::LateAnswer(self.delay.what)
        } else if self.view.known.still_works() {
            SignOfLife::Host
        } else {
            SignOfLife::Peers
        };
        MemberFact::Strained {
            node: self.view.name.clone(),
            strain: Box::new(Strain {
                sign,
                took: self.delay.took,
                run_queue: self.run_queue(),
                load: self.load.cloned(),
            }),
        }
    }
}

/// Whether the load of the members is worth asking for.
pub(crate) fn is_suspected(model: &Model, now: Moment) -> bool {
    !sluggish(model, now).is_empty()
}

pub(crate) fn needs_usage(model: &Model, now: Moment) -> bool {
    slow_members(model, now)
        .iter()
        .any(RunningMember::may_be_hogged)
}

/// Whether the cluster should be spared the queries that can wait.
pub(crate) fn is_struggling(model: &Model, now: Moment) -> bool {
    sluggish(model, now)
        .iter()
        .any(|member| member.delay.weight >= SLOW)
}

/// The slowest current answer for which all members worked. Very many queues take their time on any cluster.
fn shared_delay(model: &Model, now: Moment) -> Option<Delay> {
    let queries = [
        (SourceKind::Totals, Query::Totals, 1),
        (SourceKind::Queues, Query::Queues, 3),
    ];
    let delays = queries.into_iter().filter_map(|(kind, what, effort)| {
        let status = model.sources.get(&(kind, None))?;
        let is_given_up = status
            .failure
            .as_ref()
            .is_some_and(|failure| failure.kind == FailureKind::Mute);
        let last = (is_given_up || model.is_answering(status, now)).then_some(status.took);
        let took = last.max(model.longest_delay(kind, now))?;
        // A list waits in line behind those of other monitors, which delays no client.
        let most = if kind == SourceKind::Queues && !is_given_up {
            SLUGGISH
        } else {
            Duration::MAX
        };
        Some(Delay {
            weight: (took / effort).min(most),
            took,
            what,
        })
    });
    // The answer may have waited for a member that is back now.
    let is_settled = |node| {
        model
            .is_back_for(node, now)
            .is_none_or(|back| back > CATCHING_UP)
    };
    delays.max().filter(|delay| {
        delay.weight >= SLUGGISH
            && model.queue_count(now).is_some_and(|queues| queues <= FEW)
            && model.presence.keys().all(is_settled)
    })
}

fn sluggish(model: &Model, now: Moment) -> Vec<RunningMember<'_>> {
    let shared = shared_delay(model, now);
    let mut own = model
        .sources
        .values()
        .filter(|status| status.source.kind == SourceKind::Management);
    if shared.is_none() && own.all(|status| status.took < SLUGGISH && status.failure.is_none()) {
        return Vec::new();
    }
    let nodes = model.nodes(now);
    // The wait for a member that has gone delays the others too.
    let all_run = nodes.iter().all(|view| view.state == NodeState::Running);
    let running = nodes
        .into_iter()
        .filter(|view| view.state == NodeState::Running);
    let members = running.filter_map(|view| {
        // Behind one address, every answer is about all members.
        let host = &view
            .host
            .or_else(|| Some(model.inventory.only_node()?.0))?
            .name;
        let took = model.source(SourceKind::Management, host)?.took;
        let own = Delay {
            weight: took,
            took,
            what: Query::Members,
        };
        let load = view
            .host
            .and_then(|_| Model::current(&model.loads, host, SourceKind::Load, now));
        let known = &view.known;
        if known.door == Response::Mute {
            return (known.vouched || known.still_works()).then_some(RunningMember {
                view,
                delay: own,
                own: took,
                load,
            });
        }
        let delay = shared.map_or(own, |shared| shared.max(own));
        let is_whole = model.broker(host, now)?.scope != ViewScope::Itself;
        let is_late = delay.weight >= SLUGGISH && (is_whole || took >= BEYOND_A_PARTITION);
        (is_late && all_run).then_some(RunningMember {
            view,
            delay,
            own: took,
            load,
        })
    });
    members.collect()
}

/// The members to blame. Without a sign of load, only a long delay counts.
fn slow_members(model: &Model, now: Moment) -> Vec<RunningMember<'_>> {
    let (loaded, mut others): (Vec<_>, Vec<_>) = sluggish(model, now)
        .into_iter()
        .partition(|member| member.is_mute() || member.bottleneck().is_some());
    others.retain(|member| member.delay.weight >= SLOW);
    if loaded.is_empty() { others } else { loaded }
}

/// The finding that explains a late answer of any member, if it is a warning.
pub(crate) fn root(model: &Model, now: Moment) -> Option<Root> {
    let found = check(model, now).pop()?;
    (found.severity == Severity::Warning).then(|| found.as_root())
}

/// After a split, members work off what has queued up, and their slow answers are remembered for a while.
const CATCHING_UP: Duration = Duration::from_secs(90);

fn check(model: &Model, now: Moment) -> Vec<Finding> {
    let slow = slow_members(model, now);
    let Some(worst) = slow.iter().max_by_key(|member| member.delay.weight) else {
        return Vec::new();
    };
    // They are not slow, but waiting for each other.
    if model
        .changes
        .splits
        .any_since(now.earlier(CATCHING_UP).wall)
        || slow
            .iter()
            .any(|member| stall::is_barred(model, &member.view, now))
    {
        return Vec::new();
    }
    // One slow member delays the answers of all.
    let is_located = slow.len() == 1
        || slow
            .iter()
            .all(|member| member.is_mute() || member.bottleneck().is_some());
    let title = if is_located {
        let nodes = slow.iter().map(|member| member.view.name.clone()).collect();
        MemberFact::SlowMembers { nodes }
    } else {
        MemberFact::SlowCluster {
            query: worst.delay.what,
            took: worst.delay.took,
        }
    };
    let may_be_queued =
        model.queue_count(now) >= Some(CROWDED) && !slow.iter().any(RunningMember::is_strained);
    let limit = if may_be_queued { SLOW * 3 } else { SLOW };
    let severity = if worst.is_mute() || worst.delay.weight >= limit {
        Severity::Warning
    } else {
        Severity::Info
    };
    let finding = Finding::new(Rule::N14, severity, model.subject(), title)
        .also_about(
            slow.iter()
                .filter(|_| is_located)
                .map(|member| member.view.subject()),
        )
        .evidence(slow.iter().map(RunningMember::strain));
    let hog = slow
        .iter()
        .filter(|member| member.may_be_hogged())
        .find_map(|member| hogs::busiest(model, &member.view.name, now));
    vec![finding.causes(hog).causes([cause(worst, &slow)])]
}

fn cause(worst: &RunningMember<'_>, all: &[RunningMember<'_>]) -> Cause {
    let alike = all
        .iter()
        .filter(|member| member.bottleneck() == worst.bottleneck());
    let hosts = and(alike.map(|member| {
        member
            .view
            .host
            .map_or(member.view.name.host_part(), |host| host.name.as_str())
    }));
    let limited = worst
        .view
        .host
        .filter(|_| worst.load.is_some_and(|load| load.quota.is_some()));
    let step = match (worst.bottleneck(), limited) {
        (Some(Bottleneck::Cpu), Some(host)) => format!(
            "lift the limit on {hosts}: `systemctl set-property {} CPUQuota=`",
            host.services.broker
        ),
        (Some(Bottleneck::Cpu), None) => {
            format!("`top` on {hosts} shows what uses the CPU: stop that work, or add CPUs")
        }
        (Some(Bottleneck::Memory), _) => format!(
            "`top -o %MEM` on {hosts} shows what uses the memory: stop that work, or add memory"
        ),
        (Some(Bottleneck::Io), _) => format!(
            "`iotop` on {hosts} shows what uses the disk: stop that work, or slow the publishers down"
        ),
        (None, _) => format!(
            "look at `top` on {hosts}, at packet loss between them (`ping`), and at what else polls the management API"
        ),
    };
    let step = format!("{step}; do not restart the broker");
    match worst.bottleneck() {
        Some(what) => ResourceFact::WaitsFor { resource: what }.then(step),
        None => Cause::not_known(step),
    }
}
