//! Owns a broker of the simulated cluster: the state of its service and its app, its data on disk,
//! and its resource use. `boot` decides how a start continues.

use super::MemberSet;
use rmqtop_model::NodeType;
use std::time::Duration;

/// The memory watermark in bytes, as on the recorded hosts.
pub const MEMORY_LIMIT: u64 = 10_110_600_806;
/// The disk alarm is raised below this many free bytes, RabbitMQ's default.
pub const DISK_LIMIT: u64 = 50_000_000;
/// How many log lines are kept.
const LOGGED: usize = 4;

/// How an app is started or stopped.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum By {
    /// By systemd, with the whole Erlang VM.
    Service,
    /// `rabbitmqctl start_app`, `stop_app`.
    Tool,
}

/// The state of a broker's service and app.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Life {
    /// No Erlang VM; the service was stopped, or never started.
    Off,
    /// No Erlang VM; the service failed and is not restarted.
    Failed,
    /// No Erlang VM; systemd restarts it at this time.
    Between(Duration),
    /// The app has been booting since this time.
    Booting(Duration, By),
    /// The app is stopping, until this time.
    Stopping(Duration, By),
    /// The Erlang VM runs without the app.
    AppStopped,
    /// The app runs.
    Running,
}

/// A fault that makes every start fail.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum StartTrouble {
    /// The disk is full.
    DiskFull,
    /// `rabbitmq.conf` cannot be read.
    Config,
    /// The WAL of its quorum queues is damaged.
    Wal,
}

impl StartTrouble {
    /// The log line for this fault.
    pub(super) fn line(self) -> &'static str {
        match self {
            Self::DiskFull => "{error,{file_error,\"LATEST.LOG\",enospc}}: no space left on device",
            Self::Wal => {
                "WAL in quorum_queues: record failed CRC check during recovery. Unable to recover WAL data safely"
            }
            Self::Config => "failed_to_prepare_configuration",
        }
    }
}

/// A broker's on-disk state.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Data {
    /// The cluster it belongs to: 0 is the demo's; each blank node gets a new id.
    pub kin: u32,
    /// The members it knows, including itself.
    pub known_members: MemberSet,
    /// Which of them are RAM members.
    pub ram: MemberSet,
    /// The members it last saw running (`nodes_running_at_shutdown`).
    pub last_running: MemberSet,
    /// It will not wait for peers at its next start.
    pub forced: bool,
    /// Whether the directory exists.
    pub is_there: bool,
}

impl Data {
    /// The data of a blank node.
    pub fn blank(at: usize, kin: u32) -> Self {
        Self {
            kin,
            known_members: MemberSet::only(at),
            ram: MemberSet::default(),
            last_running: MemberSet::only(at),
            forced: false,
            is_there: true,
        }
    }
}

/// A broker.
#[derive(Debug, Clone)]
pub struct Broker {
    /// Its state.
    pub life: Life,
    /// When it entered that state, in simulated time.
    pub since: Duration,
    /// When its service last went down.
    pub ended: Option<Duration>,
    /// Whether it keeps its ports open but answers nothing.
    pub hangs: bool,
    /// When it stopped responding without a shutdown, because it hangs or its host is down.
    pub silent: Option<Duration>,
    /// Maintenance mode.
    pub drained: bool,
    /// Its data on disk.
    pub data: Data,
    /// The fault that makes every start fail, if any.
    pub trouble: Option<StartTrouble>,
    /// The text of its `load_definitions`. Only plans read it: a simulated start imports nothing.
    pub definitions: Option<String>,
    /// How often systemd restarted it.
    pub restarts: u32,
    /// Memory used, in bytes.
    pub memory: u64,
    /// The watermark above which it raises an alarm.
    pub memory_limit: u64,
    /// Free disk space, in bytes.
    pub disk_free: u64,
    /// The limit below which it raises an alarm.
    pub disk_limit: u64,
    /// The time at which its replicas are caught up.
    pub caught_up: Duration,
    /// The members it reports being partitioned from (Mnesia).
    pub partitions: MemberSet,
    /// The log lines from its latest start.
    pub log: Vec<String>,
}

impl Broker {
    /// A running member at index `at` in a cluster of `of` members.
    pub fn member(at: usize, of: usize) -> Self {
        Self {
            life: Life::Running,
            since: Duration::ZERO,
            ended: None,
            hangs: false,
            silent: None,
            drained: false,
            data: Data {
                known_members: MemberSet::first(of),
                last_running: MemberSet::first(of),
                ..Data::blank(at, 0)
            },
            trouble: None,
            definitions: None,
            restarts: 0,
            memory: 138_829_824 + 4096 * 317 * at as u64,
            memory_limit: MEMORY_LIMIT,
            disk_free: 18_931_265_536 - 4096 * 63 * at as u64,
            disk_limit: DISK_LIMIT,
            caught_up: Duration::ZERO,
            partitions: MemberSet::default(),
            log: Vec::new(),
        }
    }

    /// Changes its state.
    pub(super) fn turn(&mut self, life: Life, now: Duration) {
        if matches!(life, Life::Off | Life::Failed | Life::Between(_)) {
            self.ended = Some(now);
            self.drained = false;
            self.hangs = false;
            self.silent = None;
        }
        if matches!(
            life,
            Life::Off | Life::Failed | Life::Between(_) | Life::AppStopped
        ) {
            (self.memory_limit, self.disk_limit) = (MEMORY_LIMIT, DISK_LIMIT);
        }
        if self.life != life {
            (self.life, self.since) = (life, now);
        }
    }

    /// Writes to its log.
    pub(super) fn logs(&mut self, line: String) {
        if self.log.last() == Some(&line) {
            return;
        }
        self.log.push(line);
        let more = self.log.len().saturating_sub(LOGGED);
        self.log.drain(..more);
    }

    /// Whether an Erlang VM with its name is registered.
    pub fn has_runtime(&self) -> bool {
        !matches!(self.life, Life::Off | Life::Failed | Life::Between(_))
    }

    /// Whether its app runs and responds.
    pub fn works(&self) -> bool {
        self.life == Life::Running && !self.hangs
    }

    /// Whether its client ports accept connections; the kernel still does so for a hung broker.
    pub fn listens(&self) -> bool {
        self.life == Life::Running && !self.drained
    }

    /// Whether its memory use is above the watermark.
    pub fn memory_alarm(&self) -> bool {
        self.memory > self.memory_limit
    }

    /// Whether its free disk space is below the limit.
    pub fn disk_alarm(&self) -> bool {
        self.disk_free < self.disk_limit
    }

    /// Its node type, disc or RAM, as the broker itself reports it.
    pub fn kind(&self, at: usize) -> NodeType {
        if self.data.ram.has(at) {
            NodeType::Ram
        } else {
            NodeType::Disc
        }
    }
}
