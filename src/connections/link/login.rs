//! How the login on a host gets a read done: by itself, with `sudo`, or through the host's probe.

use super::outcome::Output;
use rmqtop_commands::{Argv, HostProbe, ProbeError, Read, Rights};
use rmqtop_model::{Containers, FailureKind};
use std::sync::Arc;

/// What shapes the commands for one host.
#[derive(Debug, Clone, Default)]
pub(crate) struct HostLogin {
    pub(crate) rights: Rights,
    pub(crate) containers: Containers,
    pub(crate) probe: Option<Arc<HostProbe>>,
}

impl HostLogin {
    /// The command of `read`, and its input.
    pub(crate) fn command<'a>(&self, read: &'a Read) -> (Argv, Option<&'a str>) {
        let probed = self.probe.as_ref().and_then(|probe| probe.call(read));
        probed.unwrap_or_else(|| (self.rights.of_read(read, &self.containers), read.stdin()))
    }

    /// The answer to `read`, from the output of its command.
    pub(crate) fn answer(&self, read: &Read, mut output: Output) -> Result<Output, ProbeError> {
        if let Some(probe) = self.probe.as_ref().filter(|it| it.call(read).is_some()) {
            output.stdout = probe.answer(&output.stdout, &output.stderr)?.to_owned();
        }
        Ok(output)
    }

    pub(crate) fn failure(error: &ProbeError) -> FailureKind {
        match error {
            ProbeError::Outdated { .. } => FailureKind::OutdatedProbe,
            ProbeError::NotRun { .. } => FailureKind::Probe,
        }
    }
}
