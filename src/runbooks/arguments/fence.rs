//! The option `--fenced`, and everything that an operator attests for one plan. Like the consent to a loss, a
//! fence is no part of the action, so a plan that is reopened does not inherit it.

use super::Answers;
use super::consent::Consent;
use crate::prelude::*;

/// Whether the operator attests that the lost hosts stay off. rmqtop cannot tell that from a cut network.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum Fence {
    #[default]
    Unknown,
    Attested,
}

/// What the operator has said beside the action.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Attestation {
    pub consent: Consent,
    pub fence: Fence,
}

impl Attestation {
    pub const FENCED: Self = Self {
        consent: Consent::Withheld,
        fence: Fence::Attested,
    };

    pub fn of(given: &Answers) -> Self {
        let fence = if given.has(FENCED.key) {
            Fence::Attested
        } else {
            Fence::Unknown
        };
        let consent = Consent::of(given);
        Self { consent, fence }
    }
}

impl From<Consent> for Attestation {
    fn from(consent: Consent) -> Self {
        let fence = Fence::Unknown;
        Self { consent, fence }
    }
}

pub(crate) const FENCED: Arg = Arg {
    key: "fenced",
    takes: Takes::Flag {
        field: "fence",
        off: "may still run: force no queue",
        on: "are off and stay off: force queues",
    },
    label: "lost hosts",
    help: "you confirm that the lost hosts are off and stay off; queues without a majority then \
        continue from their surviving replicas",
    ..OPTION
};
