//! The rules that findings come from, and the macro with which a check defines them. The passes of
//! `findings::all`, the console and the timeline ask a rule for its traits.

pub mod applications;
pub(crate) mod broker;
mod certificate;
pub mod flow;
pub(crate) mod front;
mod holder;
pub(crate) mod queues;
pub(crate) mod returning;
pub(crate) mod runs;
pub mod sources;
pub mod symptoms;
pub(crate) mod threshold;

use crate::findings::{ALL_CHECKS, Severity};
use rmqtop_model::SourceKind;
use rmqtop_runbooks::Runbook;
use std::cmp::Ordering;

/// The id of a rule. `define_check!` says what it means.
#[derive(Debug, Clone, Copy, PartialEq, Eq, strum::IntoStaticStr)]
#[rustfmt::skip]
pub enum Rule {
    A1, A2, A3, A4, A5, A6, A7, A8, A9, A10, A11,
    D1, D2, D3, D4, D6, D10, D11, D13, D14, D15, D16, D17, D18, D19, D20, D23, D24, D25,
    F1, F2, F3, F4, F5, F6, F7, F8, F9,
    H1, H2, H3, H4, H5, H6, H7, H8, H9, H10, H11,
    N1, N2, N3, N4, N5, N6, N7, N8, N9, N10, N11, N12, N13, N14, N15,
    Q1, Q2, Q3, Q4, Q5, Q6, Q7, Q8, Q9, Q10, Q11, Q12, Q13, Q14, Q15, Q16, Q17, Q18, Q19, Q20, Q21, Q22, Q23, Q24,
    R1, R2, R3,
    S1, S2, S3, S4, S5, S6, S7, S8, S9, S10, S11, S12, S13, S14, S15, S16, S17, S18,
    T1, V1, V2, V3, V4,
}

/// What the findings of several rules have in common.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Trait {
    /// A member does not serve. Other findings borrow its step.
    Member,
    /// A server disagrees with its member, whose finding explains that.
    Server,
    /// Queues fail or nearly do, so its root is at least as severe.
    Queues,
    /// Clients may fail on their path, so it never follows a less severe finding.
    Path,
    /// It reports a partition.
    Partition,
    /// Its impact says on which paths clients can connect.
    ShowsReach,
    /// A partition may cause it.
    ByPartition,
    /// A run that stops, starts, drains or removes a member may cause it.
    ByMemberRun,
    /// It comes from a detector that knows no cause. Among info, it is listed first.
    Symptom,
    /// It is listed after what stops members and clients.
    Late,
    /// Its usual impact does not follow from the state alone, so a finding does not claim it.
    General,
    /// As info, it only says what happened lately, or what rmqtop does not look at.
    Note,
}

/// What the passes need to know about a rule.
#[derive(Debug)]
pub struct Definition {
    pub(crate) rule: Rule,
    pub(crate) traits: &'static [Trait],
    /// The impact of a finding that names none of its own.
    pub(crate) impact: &'static str,
    /// What to do or check first.
    pub next: &'static str,
    /// The runbooks that `next` names.
    pub(crate) plans: &'static [Runbook],
}

/// Makes a `Check` with its rules. `impact` is one sentence without its full stop; `more` follows it in
/// `Explanation::means`.
macro_rules! define_check {
    (look: $look:expr, reads: $reads:expr, $($rule:ident [$($trait:ident),*] {
        title: $title:literal, impact: $impact:literal, $(more: $more:literal,)?
        needs: $needs:literal, next: $next:literal, $(plans: [$($plan:ident),+],)?
        $(check: $check:literal,)?
        origin: $origin:literal,
    })+) => {
        $crate::findings::Check {
            look: $look,
            reads: $reads,
            rules: &[$($crate::rules::Definition {
                rule: $crate::rules::Rule::$rule,
                traits: &[$($crate::rules::Trait::$trait),*],
                impact: $impact,
                next: $next,
                plans: &[$($(rmqtop_runbooks::Runbook::$plan),+)?],
            }),+],
            finds: &[$($crate::findings::Explanation {
                id: stringify!($rule),
                title: $title,
                means: concat!($impact, "." $(, " ", $more)?),
                needs: $needs,
                next: $next,
                origin: $origin,
                check: concat!($($check)?),
            }),+],
        }
    };
}

pub(crate) use define_check;

impl Rule {
    pub(crate) fn id(self) -> &'static str {
        self.into()
    }

    pub fn definition(self) -> Option<&'static Definition> {
        let mut all = ALL_CHECKS.iter().flat_map(|check| check.rules);
        all.find(|known| known.rule == self)
    }

    /// The sources of its evidence.
    pub(crate) fn reads(self) -> &'static [SourceKind] {
        let mut checks = ALL_CHECKS.iter();
        let check = checks.find(|check| check.rules.iter().any(|known| known.rule == self));
        check.map_or(&[], |check| check.reads)
    }

    /// The source of all its evidence, if there is only one.
    pub fn sole_source(self) -> Option<SourceKind> {
        let [source] = self.reads() else { return None };
        Some(*source)
    }

    pub fn has(self, wanted: Trait) -> bool {
        self.definition()
            .is_some_and(|known| known.traits.contains(&wanted))
    }

    /// What a row says that carries its finding.
    #[expect(
        clippy::wildcard_enum_match_arm,
        reason = "the others are about no row"
    )]
    pub(crate) fn word(self) -> &'static str {
        match self {
            Self::A1 | Self::A2 | Self::A5 | Self::A6 | Self::S10 | Self::S14 => "refused",
            Self::A3 | Self::A7 | Self::D11 | Self::F8 => "cut off",
            Self::F9 => "flapping",
            Self::A4 => "bad acks",
            Self::A8 | Self::H6 | Self::H11 => "errors",
            Self::A9 => "crashing",
            Self::D10 => "alarm",
            Self::D15 => "no figures",
            Self::D23 => "leaking",
            Self::F1 => "dead-letter",
            Self::F5 => "behind",
            Self::N2 => "drained",
            Self::N7 | Self::H5 => "near limit",
            Self::N8 => "filling",
            Self::N9 => "clock",
            Self::N12 => "restarted",
            Self::N14 => "slow",
            Self::Q4 => "no consumer",
            Self::Q5 => "looping",
            Self::Q7 | Self::Q22 => "stalled",
            Self::Q14 => "stuck",
            Self::Q11 => "unroutable",
            Self::Q12 => "growing",
            Self::Q13 | Self::S11 | Self::S15 => "full",
            Self::N1 | Self::H1 | Self::Q1 | Self::Q15 => "down",
            Self::S1 | Self::S17 => "not read",
            Self::S7 | Self::S8 | Self::S16 => "certificate",
            Self::T1 => "threshold",
            _ => "trouble",
        }
    }

    pub fn is_note(self, severity: Severity) -> bool {
        severity == Severity::Info && self.has(Trait::Note)
    }
}

/// Findings are listed by the text of their ids: D10 before D2.
impl Ord for Rule {
    fn cmp(&self, other: &Self) -> Ordering {
        self.id().cmp(other.id())
    }
}

impl PartialOrd for Rule {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}
