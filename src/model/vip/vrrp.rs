//! Owns what a host reports about keepalived: whether it runs, its VRRP instances, their network
//! interfaces, and its log. No judgement, and never a password.

use crate::name::HostName;
use crate::readings::observation::SourceFailure;
use crate::text::Shown;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::net::IpAddr;
use std::time::Duration;

/// A host's complete answer about keepalived.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct VrrpReport {
    /// Whether it runs.
    pub daemon: Daemon,
    /// How long after the host's boot its service entered its state.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub changed: Option<Duration>,
    /// The host's network interfaces.
    pub links: BTreeMap<Shown, InterfaceState>,
    /// Its configuration, or why that could not be read.
    pub config: Result<VrrpConfig, SourceFailure>,
    /// What it last logged about its instances and checks, oldest first.
    pub log: Vec<Shown>,
    /// The time of its last reload, as its host's journal gives it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reloaded: Option<Shown>,
}

/// Whether keepalived runs, according to its service and its processes.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Daemon {
    /// Its service is active.
    Active,
    /// It runs, but not as the configured service.
    ByHand,
    /// A signal has stopped one of its processes: it neither gives up an address nor takes one.
    Frozen,
    /// Its service is starting.
    Starting,
    /// Its service is stopping.
    Stopping,
    /// Its service is stopped, and no process with that name runs.
    Inactive,
    /// Its service failed, and no process with that name runs.
    Failed,
    /// There is no such service, and no process with that name runs: it may have another name.
    NotFound,
    /// systemd reported another state.
    Other(Shown),
}

impl Daemon {
    /// Derives it from systemd's states and the number of keepalived processes.
    pub fn of(load: &str, active: &str, processes: usize) -> Self {
        match active {
            "active" | "reloading" | "refreshing" => Self::Active,
            "activating" => Self::Starting,
            "deactivating" => Self::Stopping,
            "inactive" | "failed" if processes > 0 => Self::ByHand,
            "inactive" if load == "not-found" => Self::NotFound,
            "inactive" => Self::Inactive,
            "failed" => Self::Failed,
            other => Self::Other(Shown::new(other)),
        }
    }

    /// Whether it is working now.
    pub fn is_up(&self) -> bool {
        matches!(self, Self::Active | Self::ByHand)
    }

    /// Whether keepalived is known not to be working: not yet, or no longer.
    pub fn is_down(&self) -> bool {
        match self {
            Self::Frozen | Self::Starting | Self::Stopping | Self::Inactive | Self::Failed => true,
            Self::Active | Self::ByHand | Self::NotFound | Self::Other(_) => false,
        }
    }

    /// Describes it as a clause.
    pub fn on(&self, host: &HostName) -> String {
        match self {
            Self::ByHand => format!("keepalived runs on {host} outside its service"),
            Self::Frozen => {
                format!("keepalived is frozen on {host}: a signal has stopped its process")
            }
            Self::Active
            | Self::Starting
            | Self::Stopping
            | Self::Inactive
            | Self::Failed
            | Self::NotFound
            | Self::Other(_) => format!("keepalived is {} on {host}", self.word()),
        }
    }

    /// One or two words, to follow "keepalived is".
    pub fn word(&self) -> &str {
        match self {
            Self::Active => "active",
            Self::ByHand => "up by hand",
            Self::Frozen => "frozen",
            Self::Starting => "starting",
            Self::Stopping => "stopping",
            Self::Inactive => "stopped",
            Self::Failed => "failed",
            Self::NotFound => "not found",
            Self::Other(word) => word.as_str(),
        }
    }
}

/// Whether an interface carries traffic.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum InterfaceState {
    /// The interface is up, or its state is not reported.
    Up,
    /// It is switched off, or has no carrier.
    Down,
}

/// The contents of the files. If a part could not be read or parsed, `gaps` says so, and nothing is
/// concluded from what is missing.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct VrrpConfig {
    /// All instances, in order.
    pub instances: Vec<VrrpInstance>,
    /// Why there may be more instances than these.
    pub gaps: Vec<Shown>,
}

impl VrrpConfig {
    /// The instance that has this address.
    pub fn holding(&self, address: IpAddr) -> Option<&VrrpInstance> {
        let mut all = self.instances.iter();
        all.find(|instance| instance.addresses.contains(&address))
    }
}

/// A VRRP instance as configured.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct VrrpInstance {
    /// Its name.
    pub name: Shown,
    /// `MASTER` or `BACKUP`.
    pub initial_state: Option<Shown>,
    /// Base priority, 1 to 255; `None` if it could not be parsed.
    pub priority: Option<u8>,
    /// Whether a host with a higher priority leaves the VIP where it is.
    pub nopreempt: bool,
    /// How long a host with a higher priority waits before it takes the VIP back (`preempt_delay`).
    pub preempt_delay: Duration,
    /// Time between two adverts of the holder (`advert_int`).
    pub advert: Duration,
    /// With priority 256 - n it waits for n/256 of this before it takes over: a second in version 2 of
    /// VRRP, the time between adverts in version 3.
    pub skew: Duration,
    /// Virtual router id.
    pub router_id: Option<u8>,
    /// Interface it runs on.
    pub interface: Option<Shown>,
    /// Whether it continues when that interface is down (`dont_track_primary`).
    pub ignores_link: bool,
    /// Its addresses, including excluded ones.
    pub addresses: Vec<IpAddr>,
    /// The checks that it tracks.
    pub checks: Vec<Check>,
    /// Unicast peers; `None` if it uses multicast.
    pub peers: Option<Vec<IpAddr>>,
    /// The sync group it belongs to.
    pub group: Option<Shown>,
}

/// A script, process, interface or file that an instance tracks.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Check {
    /// Its name.
    pub name: Shown,
    /// The priority adjustment; with 0 a failure puts the instance into FAULT.
    pub weight: i32,
    /// The longest time until a failure counts, if the check itself ends at once.
    pub notices: Duration,
}

impl VrrpInstance {
    /// The lowest and the highest priority that its checks can give it without a FAULT.
    pub fn priorities(&self) -> Option<(i32, i32)> {
        self.priorities_given(|_| None)
    }

    /// Like `priorities`, given the known results of some checks.
    ///
    /// The owner of the address (255) always has that priority (`vrrp.c`); members of a sync group
    /// have their weights set to 0 (keepalived.conf(5)).
    pub fn priorities_given(&self, passes: impl Fn(&Check) -> Option<bool>) -> Option<(i32, i32)> {
        let base = i32::from(self.priority?);
        if base == 255 || self.group.is_some() {
            return Some((base, base));
        }
        let (mut low, mut high) = (base, base);
        for check in &self.checks {
            let (more, less) = (check.weight.max(0), check.weight.min(0));
            let (worst, best) = match passes(check) {
                Some(true) => (more, more),
                Some(false) => (less, less),
                None => (less, more),
            };
            low += worst;
            high += best;
        }
        let bounded = |priority: i32| priority.clamp(1, 254);
        Some((bounded(low), bounded(high)))
    }

    /// Whether it takes the VIP from a host with a lower priority. `nopreempt` and `preempt_delay`
    /// only work if the initial state is not MASTER (keepalived.conf(5)).
    pub fn preempts(&self) -> Preempts {
        let starts_as_master = self.initial_state.as_ref().map(Shown::raw) == Some("MASTER");
        if starts_as_master {
            Preempts::AtOnce
        } else if self.nopreempt {
            Preempts::Never
        } else if self.preempt_delay.is_zero() {
            Preempts::AtOnce
        } else {
            Preempts::After(self.preempt_delay)
        }
    }
}

/// Whether a host with a higher priority takes the VIP back.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Preempts {
    /// As soon as it can.
    AtOnce,
    /// Once it has seen the lower priority for this long.
    After(Duration),
    /// Never: it leaves the VIP where it is.
    Never,
}
