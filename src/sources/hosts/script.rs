//! Owns the queries that are answered by a script on a host. The table of sources names the script
//! and the parser for its output.

mod log_tail;

use crate::polling::poller;
use crate::source::{AskOne, HostAccess};
use log_tail::LogTail;
use rmqtop_commands::{Place, Read, Salt, ScriptCall};
use rmqtop_connections::Output;
use rmqtop_model::vip::capture;
use rmqtop_model::{
    FailureKind, MayProbe, NodeName, Payload, Script, ServiceNames, SourceFailure, SourceId,
    SourceKind,
};
use std::sync::{Mutex, MutexGuard, PoisonError};

/// The exit code for "permission denied" (sysexits.h, `EX_NOPERM`).
const MAY_NOT: i32 = 77;

/// A script on a host.
#[derive(Debug)]
pub(crate) struct Scripted {
    pub(crate) reach: HostAccess,
    pub(crate) kind: SourceKind,
    pub(crate) script: Script,
    /// The host's node, if it has one.
    pub(crate) node: Option<NodeName>,
    pub(crate) services: ServiceNames,
    /// One salt for all hosts, so that their digests can be compared.
    pub(crate) salt: Salt,
    /// The cursor at which its last output ended.
    pub(crate) place: Mutex<Place>,
    pub(crate) log: Mutex<LogTail>,
}

impl AskOne for Scripted {
    fn source(&self) -> SourceId {
        self.reach.source(self.kind)
    }

    async fn ask(&self) -> Result<Payload, SourceFailure> {
        let follows_log = self.kind == SourceKind::Admission && poller::is_polling();
        let log = || self.log.lock().unwrap_or_else(PoisonError::into_inner);
        let read = Read::Script(ScriptCall {
            of: self.kind,
            node: self.node.clone(),
            services: self.services.clone(),
            salt: self.salt.clone(),
            place: if follows_log {
                log().place()
            } else {
                self.place().clone()
            },
        });
        let mut output = self.reach.read(self.kind, &read).await?;
        if follows_log {
            output.stdout = log().complete(&output.stdout);
        }
        let payload = judge(self.script, &self.source(), &output)?;
        *self.place() = Place::after(&output.stdout);
        Ok(payload)
    }
}

impl Scripted {
    fn place(&self) -> MutexGuard<'_, Place> {
        self.place.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// The capture of adverts on a host.
#[derive(Debug)]
pub(crate) struct Capture(pub(crate) HostAccess, pub(crate) MayProbe);

impl AskOne for Capture {
    fn source(&self) -> SourceId {
        self.0.source(SourceKind::Adverts)
    }

    async fn ask(&self) -> Result<Payload, SourceFailure> {
        let read = Read::CaptureAdverts(self.1);
        let output = self.0.read(SourceKind::Adverts, &read).await?;
        judge(capture::SCRIPT, &self.source(), &output)
    }
}

/// Parses the output. Errors never quote standard output, which may be derived from a secret.
fn judge(script: Script, source: &SourceId, output: &Output) -> Result<Payload, SourceFailure> {
    let complaint = output.stderr.lines().next();
    let (kind, words) = match output.code {
        Some(0) => match (script.read)(&output.stdout) {
            Some(payload) => return Ok(payload),
            None => (
                FailureKind::Malformed,
                complaint.unwrap_or("the answer is incomplete"),
            ),
        },
        Some(MAY_NOT) => (
            FailureKind::Forbidden,
            complaint.unwrap_or("it has no permission to read this"),
        ),
        _ => (FailureKind::Server, complaint.unwrap_or("no reason given")),
    };
    let text = format!("{source}: {words}");
    Err(SourceFailure::new(kind, text))
}
