//! Owns the one answer to "why does it not start" for RabbitMQ, HAProxy and keepalived, which findings,
//! plans and failed steps share. `obstacles` judges the host as it is now, and `errors` the last attempt,
//! with the help of `boot` and `damage`.
//! An error counts until the host shows that its cause has gone, so it outlives a stop and ends with
//! the repair.

mod boot;
mod damage;
mod errors;
mod logged;
mod obstacles;

pub use logged::of_log;

use super::boot_faults::StartFault;
use super::lines::Program;
use crate::hosts::start_report::Inspection;
use crate::inventory::HostEntry;
use crate::model::Model;
use crate::moment::Moment;
use crate::name::ServiceName;
use crate::readings::source::SourceKind;
use crate::text::Shown;

/// Why a program does not start.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Diagnosis {
    pub fault: StartFault,
    /// The cause, in plain words.
    pub sentence: String,
    /// What the program itself said.
    pub evidence: Option<Shown>,
    /// Whether the sentence already quotes that.
    pub is_quoted: bool,
    pub repair: Repair,
    /// Whether the next start is sure to fail too.
    pub is_certain: bool,
}

/// What lets the program start.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Repair {
    /// This step on its host.
    Manual(String),
    Rejoin,
    AlignCookie,
    ReplaceReplicas,
    /// It continues once other members run.
    Wait,
    /// Nothing is known to stand in its way any more.
    Start,
}

impl Diagnosis {
    fn manual(fault: StartFault, sentence: impl Into<String>, step: impl Into<String>) -> Self {
        Self {
            fault,
            sentence: sentence.into(),
            evidence: None,
            is_quoted: false,
            repair: Repair::Manual(step.into()),
            is_certain: true,
        }
    }

    fn uncertain(self) -> Self {
        Self {
            is_certain: false,
            ..self
        }
    }

    /// The same cause after its repair.
    fn gone(self) -> Self {
        Self {
            sentence: "its last start failed, but the cause seems to be gone".to_owned(),
            is_quoted: false,
            repair: Repair::Start,
            is_certain: false,
            ..self
        }
    }
}

/// One program on one host.
#[derive(Debug, Clone, Copy)]
pub struct Startup<'m> {
    pub model: &'m Model,
    pub host: &'m HostEntry,
    pub program: Program,
    pub now: Moment,
}

impl Model {
    /// The entry point for questions about the start of `program` on `host`.
    pub fn start_of<'m>(
        &'m self,
        host: &'m HostEntry,
        program: Program,
        now: Moment,
    ) -> Startup<'m> {
        Startup {
            model: self,
            host,
            program,
            now,
        }
    }
}

impl<'m> Startup<'m> {
    /// Why it does not start; `None` if nothing is known against it.
    pub fn diagnosis(self) -> Option<Diagnosis> {
        let logged = errors::diagnose(self);
        let failure = self.inspection().and_then(|it| it.failure.as_ref());
        let is_vague = |it: &Diagnosis| {
            !it.is_certain && it.fault == StartFault::Other && it.repair != Repair::Start
        };
        // A suspicion is the best answer to a start that has failed without a known reason.
        let is_unexplained =
            failure.is_some_and(|it| !it.has_run) && logged.as_ref().is_none_or(is_vague);
        let likeliest = self.obstacles().into_iter().min_by_key(|it| !it.is_certain);
        let Some(obstacle) = likeliest.filter(|it| it.is_certain || is_unexplained) else {
            return logged;
        };
        // The last attempt may have failed for another reason.
        let same = logged.filter(|it| it.fault == obstacle.fault || is_unexplained);
        Some(Diagnosis {
            evidence: obstacle.evidence.or_else(|| same?.evidence),
            ..obstacle
        })
    }

    /// What would, or might, keep it from starting now.
    pub fn obstacles(self) -> Vec<Diagnosis> {
        obstacles::all(self)
    }

    /// The newer of the two reports that can cover the program.
    pub fn inspection(self) -> Option<&'m Inspection> {
        let reports = [
            (&self.model.start_failures, SourceKind::StartFailure),
            (&self.model.start_checks, SourceKind::StartCheck),
        ];
        let current = reports.into_iter().filter_map(|(reports, kind)| {
            let reading = reports.get(&self.host.name)?;
            let report = reading.known(kind, self.now).ok()?;
            Some((reading.seen_at(), report.of(self.program)?))
        });
        current.max_by_key(|(at, _)| *at).map(|(_, it)| it)
    }

    pub fn service(self) -> &'m ServiceName {
        let services = &self.host.services;
        match self.program {
            Program::Broker => &services.broker,
            Program::Haproxy => &services.haproxy,
            Program::Keepalived => &services.keepalived,
        }
    }
}
