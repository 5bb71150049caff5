//! Owns the mode of a session, and the right to probe that only a session that may operate has.
//!
//! The canary's message and the capture of adverts change nothing that lasts, so they need no plan and
//! no permit. But they are more than reading: both take a `MayProbe`, which nobody else can make.
//!
//! ```compile_fail,E0423
//! let forged = rmqtop_model::MayProbe(());
//! ```

use crate::name::HostName;
use std::collections::BTreeSet;

/// The right to publish the canary's message and to capture adverts.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub struct MayProbe(());

/// Whether a cluster may be changed at all.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum AccessRule {
    /// Watch only.
    ReadOnly,
    /// The flags decide.
    ReadWrite,
    /// Like `ReadWrite`, and a probe does not rule out the runbooks that need no SSH.
    ApiChanges,
}

/// How a person is asked for a confirmation.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, serde::Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum ConfirmRule {
    /// By the harm that the checks have found.
    #[default]
    Fitted,
    /// Never for less than the usual harm of the runbook.
    Strict,
}

/// What the configuration rules out.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Restrictions {
    /// The hosts whose login has only the probe.
    pub probed: BTreeSet<HostName>,
    /// Whether even a change through the API must lock a host, which a probe cannot do.
    pub needs_host_lock: bool,
    pub confirm: ConfirmRule,
}

/// Whether this session may change anything.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Mode {
    /// It may change nothing, for this reason.
    Monitor(ReadOnly),
    /// It may change what the operator confirms.
    Operate,
}

/// Why a session is read-only.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum ReadOnly {
    /// A flag or the `monitor` command.
    #[error("this session is read-only: it was started with --read-only or as `rmqtop monitor`")]
    Session,
    /// By the configuration, which no flag overrides.
    #[error("your configuration marks the cluster {cluster} as read_only")]
    Cluster {
        /// Which cluster.
        cluster: String,
    },
}

/// What the command line asks for.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Requested {
    /// `--read-only`, or `rmqtop monitor`.
    Watch,
    /// `--write`, or no flag.
    Operate,
}

impl Mode {
    /// The mode of a session on `cluster`. The configuration wins over the command line.
    pub fn of(requested: Requested, rule: AccessRule, cluster: &str) -> Self {
        match (rule, requested) {
            (AccessRule::ReadOnly, _) => Self::Monitor(ReadOnly::Cluster {
                cluster: cluster.to_owned(),
            }),
            (AccessRule::ReadWrite | AccessRule::ApiChanges, Requested::Watch) => {
                Self::Monitor(ReadOnly::Session)
            }
            (AccessRule::ReadWrite | AccessRule::ApiChanges, Requested::Operate) => Self::Operate,
        }
    }

    /// The right to probe.
    ///
    /// # Errors
    ///
    /// A read-only session gets the reason instead.
    pub fn may_probe(&self) -> Result<MayProbe, ReadOnly> {
        match self {
            Self::Monitor(reason) => Err(reason.clone()),
            Self::Operate => Ok(MayProbe(())),
        }
    }
}
