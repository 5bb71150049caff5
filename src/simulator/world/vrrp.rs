//! Owns keepalived in the simulated cluster: priorities, the check script, the election, and the
//! holder of the VIP.

use super::{ConfigFile, Unit};
use rmqtop_model::Ordered;
use std::cmp::Reverse;
use std::time::Duration;

/// How long a change of state takes: three missed advertisements, or one with priority 0.
const HANDOVER: Duration = Duration::from_millis(600);
/// How many log lines are kept; as many as a read requests.
const LOGGED: usize = 12;

/// The state of the VRRP instance.
#[derive(Debug, Clone, Copy, PartialEq, Eq, strum::Display)]
#[strum(serialize_all = "UPPERCASE")]
pub enum InstanceState {
    /// It holds the VIP.
    Master,
    /// It is on standby.
    Backup,
    /// It does not take part in the election.
    Fault,
}

/// The state of the check script.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum CheckScript {
    /// It fails if HAProxy is not running.
    Works,
    /// It always fails: it is not executable.
    Broken,
}

/// A keepalived instance.
#[derive(Debug, Clone)]
pub struct Keepalived {
    /// Its service.
    pub unit: Unit,
    /// The state of its instance.
    pub state: InstanceState,
    /// Base priority.
    pub base: u8,
    /// The weight of the check; with 0, a failed check puts the instance in FAULT.
    weight: i32,
    /// The name of the check.
    check: String,
    /// Whether it leaves the VIP to a host with a lower priority (`nopreempt`).
    is_patient: bool,
    /// Its configuration.
    pub config: ConfigFile,
    /// The state of the check.
    pub script: CheckScript,
    /// Its log lines.
    pub log: Vec<String>,
    /// The total number of lines it has logged.
    pub logged: usize,
    passed: Option<bool>,
    wanted: Option<(InstanceState, Duration)>,
}

impl Keepalived {
    /// A running instance in this state.
    pub fn new(state: InstanceState, config: ConfigFile) -> Self {
        let mut new = Self {
            unit: Unit::Active,
            state,
            base: 0,
            weight: 0,
            check: String::new(),
            is_patient: false,
            config,
            script: CheckScript::Works,
            log: Vec::new(),
            logged: 0,
            passed: Some(true),
            wanted: None,
        };
        new.read_config();
        new.logs(format!("VRRP_Script({}) succeeded", new.check));
        new.logs(format!("(VI_1) Entering {state} STATE"));
        new
    }

    /// Reads the relevant settings from its file. Only the first tracked script counts.
    pub(super) fn read_config(&mut self) {
        let lines = self.config.lines.iter().map(|line| line.trim());
        let value = |line: &str, key: &str| line.strip_prefix(key)?.trim().parse::<i32>().ok();
        let priority = lines.clone().find_map(|line| value(line, "priority "));
        self.base = priority.and_then(|it| it.try_into().ok()).unwrap_or(100);
        self.is_patient = lines.clone().any(|line| line == "nopreempt");
        let tracked = lines.clone().skip_while(|line| *line != "track_script {");
        let mut tracked = tracked.skip(1).filter(|line| !line.starts_with('#'));
        let check = tracked.next().unwrap_or("}").to_owned();
        if check != self.check {
            (self.check, self.passed) = (check, None);
        }
        let head = format!("vrrp_script {} {{", self.check);
        let defined = lines.skip_while(|line| *line != head);
        let mut defined = defined.take_while(|line| *line != "}");
        let weight = defined.find_map(|line| value(line, "weight "));
        self.weight = weight.unwrap_or(0);
    }

    /// Changes the weight of its check, in its file too.
    pub(super) fn weigh(&mut self, weight: i32) {
        let mut lines = self.config.lines.iter_mut();
        if let Some(line) = lines.find(|line| line.trim().starts_with("weight ")) {
            *line = format!("    weight {weight}");
        }
        self.read_config();
    }

    fn logs(&mut self, line: String) {
        self.log.push(line);
        self.logged += 1;
        let more = self.log.len().saturating_sub(LOGGED);
        self.log.drain(..more);
    }

    /// Starts or stops it; stopping releases the VIP.
    pub(super) fn turn(&mut self, unit: Unit) {
        if self.unit == unit {
            return;
        }
        self.unit = unit;
        (self.state, self.wanted, self.passed) = (InstanceState::Backup, None, None);
        if unit == Unit::Active {
            self.logs("(VI_1) Entering BACKUP STATE (init)".to_owned());
        }
    }

    /// Runs the check, and logs its result if that changed.
    fn check(&mut self, haproxy: Unit) {
        let passes = self.script == CheckScript::Works && haproxy == Unit::Active;
        if self.passed == Some(passes) {
            return;
        }
        self.passed = Some(passes);
        let end = match (passes, self.script) {
            (true, _) => "succeeded",
            (false, CheckScript::Works) => "failed (exited with status 1)",
            (false, CheckScript::Broken) => "failed (exited with status 126)",
        };
        self.logs(format!("VRRP_Script({}) {end}", self.check));
    }

    fn is_in_fault(&self) -> bool {
        self.weight == 0 && self.passed == Some(false)
    }

    /// Its current priority.
    pub fn priority(&self) -> i32 {
        let more = match self.passed {
            Some(true) => self.weight.max(0),
            Some(false) => self.weight.min(0),
            None => 0,
        };
        (i32::from(self.base) + more).clamp(1, 254)
    }

    /// Moves towards `state`; becoming MASTER is delayed by `HANDOVER`.
    fn heads_for(&mut self, state: InstanceState, now: Duration) {
        if state == self.state {
            self.wanted = None;
            return;
        }
        let since = match self.wanted {
            Some((wanted, since)) if wanted == state => since,
            _ => now,
        };
        self.wanted = Some((state, since));
        // A host releases the VIP at once, but takes it only after advertisements have stopped.
        if state != InstanceState::Master || now >= since + HANDOVER {
            self.state = state;
            self.wanted = None;
            self.logs(format!("(VI_1) Entering {state} STATE"));
        }
    }
}

/// Whether keepalived instances receive each other's advertisements.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Air {
    /// Advertisements arrive.
    Clear,
    /// Advertisements are lost.
    Deaf,
}

/// One election step among the running instances, each paired with the state of its host's HAProxy.
pub(super) fn elect(all: &mut [(&mut Keepalived, Unit)], air: Air, now: Duration) {
    for (each, haproxy) in all.iter_mut() {
        each.check(*haproxy);
    }
    let mut able: Vec<(i32, usize)> = all
        .iter()
        .enumerate()
        .filter(|(_, (each, _))| !each.is_in_fault())
        .map(|(at, (each, _))| (each.priority(), at))
        .collect();
    able.order_by_key(|(priority, at)| (Reverse(*priority), *at));
    let best = able.first().map(|(_, at)| *at);
    let held = able.iter().find(|(_, at)| {
        let holder = all.get(*at);
        holder.is_some_and(|(each, _)| each.state == InstanceState::Master)
    });
    let is_patient = |at: usize| all.get(at).is_some_and(|(each, _)| each.is_patient);
    let best = match held {
        Some((_, holder)) if best.is_some_and(is_patient) => Some(*holder),
        _ => best,
    };
    for (at, (each, _)) in all.iter_mut().enumerate() {
        let wins = air == Air::Deaf || best == Some(at);
        let state = match (each.is_in_fault(), wins) {
            (true, _) => InstanceState::Fault,
            (false, true) => InstanceState::Master,
            (false, false) => InstanceState::Backup,
        };
        each.heads_for(state, now);
    }
}
