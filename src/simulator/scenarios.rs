//! Owns the scenarios of the demo: what goes wrong in each, and the finding that identifies it.

use crate::world::{Air, CheckScript, Event, Kind, MEMORY_LIMIT, Release, Size, Unit, World};
use std::time::Duration;
use strum::EnumMessage;

/// A scenario.
#[derive(
    Debug,
    Clone,
    Copy,
    PartialEq,
    Eq,
    strum::Display,
    strum::EnumString,
    strum::VariantNames,
    strum::EnumIter,
    strum::EnumMessage,
)]
#[strum(serialize_all = "kebab-case")]
pub enum Scenario {
    /// All is well
    Healthy,
    /// A broker died, and its service is not restarted
    NodeDown,
    /// Somebody stopped the app of a broker
    AppStopped,
    /// A broker accepts connections but does not answer
    HungNode,
    /// Two hosts hold the VIP at the same time
    SplitVip,
    /// keepalived is stopped on the standby
    NoStandby,
    /// The memory of a broker is above its limit, and all publishers are blocked
    MemoryAlarm,
    /// Two brokers see each other, the third sees neither of them
    Partition,
    /// The check script cannot be run, and nobody holds the VIP
    BrokenCheckScript,
    /// The disk of a broker is full, and all publishers are blocked
    FullDisk,
    /// The cluster does not start: the remaining members wait for a lost one
    LostLastNode,
    /// 100,000 queues and thousands of connections
    Busy,
    /// A ten-minute incident in which one fault leads to the next
    Incident,
    /// Every queue is classic: try quorum-advice and quorum-migrate.
    Migration,
    /// A replica of a quorum queue has crashed on a damaged file
    DamagedReplica,
    /// All hosts lost power; one stays dark, or two on Khepri, and the rest wait
    PowerCut,
    /// A new worker declares its queue with another argument, and is turned away
    BadDeployment,
    /// A consumer requeues one message for ever, and the others wait behind it
    PoisonMessage,
    /// All is well again; the Timeline tells what happened during the night
    LastNight,
    /// Mirrored queues and a RAM node, on RabbitMQ 3.10
    Tutorial,
    /// The brokers are busy with few messages; Usage shows who is to blame
    CpuHog,
}

impl Scenario {
    /// Its description, in one sentence.
    pub fn about(self) -> &'static str {
        self.get_documentation().unwrap_or_default()
    }

    /// The finding that identifies it; `None` for a healthy cluster.
    pub fn mark(self) -> Option<&'static str> {
        match self {
            Self::Healthy
            | Self::Tutorial
            | Self::CpuHog
            | Self::Migration
            | Self::LastNight
            | Self::Busy => None,
            Self::NodeDown | Self::AppStopped | Self::HungNode => Some("N1"),
            Self::SplitVip => Some("D18"),
            Self::NoStandby => Some("V1"),
            Self::MemoryAlarm | Self::FullDisk | Self::Incident => Some("D10"),
            Self::Partition => Some("D16"),
            Self::DamagedReplica => Some("Q2"),
            Self::BadDeployment => Some("A1"),
            Self::PoisonMessage => Some("Q5"),
            Self::BrokenCheckScript => Some("D6"),
            Self::LostLastNode | Self::PowerCut => Some("N5"),
        }
    }

    /// Further findings that are not consequences of `mark`, such as one for each member that is
    /// not running.
    pub fn beside(self, release: Release) -> &'static [&'static str] {
        match self {
            Self::LostLastNode | Self::PowerCut if release.is_khepri() => &["N1", "N1", "N1", "V3"],
            Self::LostLastNode | Self::PowerCut => &["N1", "N1", "N1"],
            Self::Healthy
            | Self::Tutorial
            | Self::CpuHog
            | Self::Migration
            | Self::LastNight
            | Self::NodeDown
            | Self::AppStopped
            | Self::HungNode
            | Self::Partition
            | Self::Busy
            | Self::BadDeployment
            | Self::DamagedReplica
            | Self::SplitVip
            | Self::NoStandby
            | Self::MemoryAlarm
            | Self::FullDisk
            | Self::BrokenCheckScript
            | Self::PoisonMessage
            | Self::Incident => &[],
        }
    }

    /// The size of its cluster.
    pub fn size(self) -> Size {
        match self {
            Self::Busy => Size {
                queues: 100_000,
                clients: 4000,
            },
            Self::Healthy
            | Self::Tutorial
            | Self::CpuHog
            | Self::Migration
            | Self::LastNight
            | Self::NodeDown
            | Self::AppStopped
            | Self::HungNode
            | Self::SplitVip
            | Self::NoStandby
            | Self::MemoryAlarm
            | Self::Partition
            | Self::DamagedReplica
            | Self::BrokenCheckScript
            | Self::FullDisk
            | Self::BadDeployment
            | Self::LostLastNode
            | Self::PowerCut
            | Self::PoisonMessage
            | Self::Incident => Size {
                queues: 24,
                clients: 37,
            },
        }
    }

    /// Builds the cluster, applies the initial events, lets a few seconds pass for them to take
    /// effect, and schedules the later events.
    pub fn world(self, release: Release, size: Size, seed: u64) -> World {
        let mut world = World::new(release, size, seed);
        world.has_poller = self == Self::CpuHog;
        if self == Self::Migration {
            world.set_queue_kinds(Kind::Classic, |_| true);
        }
        if self == Self::Tutorial {
            world.follow_tutorial();
        }
        if self == Self::BadDeployment {
            world.deploy_bad_worker();
        }
        if self == Self::PoisonMessage {
            world.poison_classic_queue();
        }
        if self == Self::LastNight {
            play_night(&mut world);
        }
        for (at, event) in self.beginning(release) {
            world.pass(at);
            world.happen(&event);
        }
        world.pass(Duration::from_secs(6));
        world.schedule(self.story());
        world
    }

    /// The events before the console opens, each with the delay after the previous one.
    fn beginning(self, release: Release) -> Vec<(Duration, Event)> {
        let at = Duration::from_millis;
        let now = at(0);
        match self {
            Self::Healthy
            | Self::Tutorial
            | Self::CpuHog
            | Self::Migration
            | Self::LastNight
            | Self::Incident
            | Self::BadDeployment
            | Self::PoisonMessage => Vec::new(),
            Self::Busy => vec![(now, Event::Bypass(2, 12))],
            Self::NodeDown => vec![(now, Event::BrokerDies(2))],
            Self::AppStopped => vec![(now, Event::AppStops(2))],
            Self::HungNode => vec![(now, Event::BrokerHangs(2))],
            Self::DamagedReplica => vec![(now, Event::ReplicaDamaged(2, 0))],
            Self::SplitVip => vec![(now, Event::Air(Air::Deaf))],
            Self::NoStandby => vec![(now, Event::Keepalived(1, Unit::Inactive))],
            Self::MemoryAlarm => vec![(now, Event::Memory(1, MEMORY_LIMIT + 120_000_000))],
            Self::Partition => vec![(now, Event::Cut(0, 2)), (now, Event::Cut(1, 2))],
            Self::BrokenCheckScript => vec![(now, Event::Scripts(CheckScript::Broken, 0))],
            Self::FullDisk => vec![(now, Event::DiskFree(1, 12_288_000))],
            Self::PowerCut => {
                let returning = if release.is_khepri() { 1..2 } else { 0..2 };
                let boots = returning.map(|host| (at(5000), Event::HostBoots(host)));
                let cut = (0..3).map(|host| (now, Event::HostGone(host)));
                cut.chain(boots).collect()
            }
            // On Khepri two of three members would be enough, so a second host is gone too.
            Self::LostLastNode if release.is_khepri() => vec![
                (now, Event::ServiceStops(1)),
                (at(900), Event::ServiceStops(0)),
                (at(900), Event::ServiceStops(2)),
                (at(900), Event::HostLost(0)),
                (now, Event::HostLost(2)),
                (now, Event::ServiceStarts(1)),
            ],
            Self::LostLastNode => vec![
                (now, Event::ServiceStops(0)),
                (at(900), Event::ServiceStops(1)),
                (at(900), Event::ServiceStops(2)),
                (at(900), Event::HostLost(2)),
            ],
        }
    }

    /// The events while the console is open, in simulated time.
    fn story(self) -> Vec<(Duration, Event)> {
        if self != Self::Incident {
            return Vec::new();
        }
        let at = Duration::from_secs;
        vec![
            // Consumers are slow and memory fills up, until all publishers are blocked.
            (at(20), Event::Memory(1, MEMORY_LIMIT / 10 * 8)),
            (at(50), Event::Memory(1, MEMORY_LIMIT / 10 * 9)),
            (at(90), Event::Memory(1, MEMORY_LIMIT + 90_000_000)),
            // The kernel kills the biggest process; its clients move to the others.
            (at(160), Event::BrokerDies(1)),
            (at(160), Event::Memory(1, 141_000_000)),
            // One of the others is overloaded. Unless the first is back by now, the majority is
            // lost.
            (at(290), Event::BrokerHangs(2)),
            // All clients reconnect at once, which is too much for HAProxy, and the VIP moves.
            (at(420), Event::Haproxy(0, Unit::Failed)),
            (at(540), Event::Haproxy(0, Unit::Active)),
        ]
    }
}

/// Faults that are over when the console opens. Each has its seconds, and the quiet minutes after it.
fn play_night(world: &mut World) {
    let night = [
        (
            Event::Memory(1, MEMORY_LIMIT + 90_000_000),
            34,
            Event::Memory(1, 141_000_000),
            47,
        ),
        (Event::BrokerDies(1), 25, Event::ServiceStarts(1), 131),
        (
            Event::Haproxy(0, Unit::Failed),
            12,
            Event::Haproxy(0, Unit::Active),
            203,
        ),
        (Event::AppStops(2), 40, Event::ServiceStops(2), 0),
        (Event::ServiceStarts(2), 1, Event::Healed, 38),
    ];
    for (fault, seconds, repair, quiet) in night {
        if let Event::BrokerDies(host) = fault {
            world.log_out_of_memory(host);
        }
        world.happen(&fault);
        world.pass(Duration::from_secs(seconds));
        world.happen(&repair);
        world.pass(Duration::from_secs(30));
        world.skip_quiet_time(Duration::from_secs(quiet * 60));
    }
}
