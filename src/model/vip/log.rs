//! Owns what keepalived's own log says about an instance: the state it last entered, and the last
//! result of each of its checks (`vrrp.c`, `vrrp_scheduler.c`).

use super::vrrp::{Check, VrrpInstance, VrrpReport};
use crate::model::Model;
use crate::moment::Moment;
use crate::name::HostName;
use crate::text::Shown;
use std::net::IpAddr;

/// What keepalived logged about an instance.
#[derive(Debug, Clone, Copy)]
pub struct Logged<'m> {
    /// `MASTER`, `BACKUP` or `FAULT`, whichever it entered last.
    pub state: Option<&'m str>,
    /// The priority to which it last changed since keepalived started.
    pub priority: Option<u8>,
    log: &'m [Shown],
}

impl VrrpReport {
    /// What the log says about `instance`.
    pub fn logged(&self, instance: &VrrpInstance) -> Logged<'_> {
        let mark = format!("({})", instance.name.raw());
        let state = self.log.iter().rev().map(Shown::raw).find_map(|line| {
            let (_, rest) = line.split_once(&mark)?.1.split_once("Entering ")?;
            rest.split_once(" STATE").map(|(state, _)| state)
        });
        let own = self
            .log
            .iter()
            .rev()
            .map(Shown::raw)
            .filter(|line| line.contains(&mark));
        let mut since_start = own.take_while(|line| !line.ends_with("(init)"));
        let changed = since_start.find(|line| line.contains("Changing effective priority"));
        let priority = changed.and_then(|line| line.rsplit(' ').next()?.parse().ok());
        Logged {
            state,
            priority,
            log: &self.log,
        }
    }
}

/// What a shell means by the exit status that a line reports.
fn meaning(line: &str) -> &'static str {
    if line.contains("status 126") {
        ": its script cannot be executed"
    } else if line.contains("status 127") {
        ": its script, or a program in it, does not exist"
    } else {
        ""
    }
}

impl<'m> Logged<'m> {
    /// Why the instance is in FAULT, as the end of a sentence; `None` if it is not.
    ///
    /// A failed check of weight 0 means FAULT, even if the line that reports it is cut off.
    pub fn fault(self, instance: &VrrpInstance) -> Option<String> {
        let is_hard = |check: &&Check| check.weight == 0 || instance.group.is_some();
        let mut hard = instance.checks.iter().filter(is_hard);
        let failed = hard.find_map(|check| {
            let line = self.last(check).filter(|line| !is_success(line))?;
            let means = meaning(line);
            Some(format!(
                ": its check {} failed (\"{line}\"{means})",
                check.name
            ))
        });
        match self.state {
            Some("FAULT") => Some(failed.unwrap_or_default()),
            Some(_) => None,
            None => failed,
        }
    }

    /// The line in which it rejects an advert, if it has not been a backup since.
    pub fn rejection(self) -> Option<&'m str> {
        let lines = self.log.iter().rev().map(Shown::raw);
        lines
            .take_while(|line| !line.contains("Entering BACKUP"))
            .find(|line| line.contains("invalid passwd") || line.contains("mismatch"))
    }

    /// Whether `check` passes; `None` if the lines do not show its result.
    pub fn passes(self, check: &Check) -> Option<bool> {
        self.last(check).map(is_success)
    }

    fn last(self, check: &Check) -> Option<&'m str> {
        let mark = format!("VRRP_Script({})", check.name.raw());
        let mut lines = self.log.iter().rev().map(Shown::raw);
        lines.find(|line| line.contains(&mark))
    }
}

/// `succeeded`; after a reload `considered successful`, or `considered unsuccessful`.
fn is_success(line: &str) -> bool {
    line.contains(" succeeded") || line.contains(" considered successful")
}

impl Model {
    /// What keepalived's own log says about the instance on `host` that has `address`.
    pub fn logged(&self, host: &HostName, address: IpAddr, now: Moment) -> Option<Logged<'_>> {
        let instance = self.instance(host, address, now)?;
        Some(self.keepalived(host, now)?.logged(instance))
    }
}
