//! A finding in its typed form, and all that a check needs to build one. The passes of `findings::drafts`
//! complete it; the console, the commands and the timeline read it.

pub(crate) use super::cause::Cause;
pub use super::cause::{Evidence, Step, Why};
pub(super) use super::rule::define_check;
pub use super::rule::{Rule, Trait};
pub(super) use super::{Check, Remedy, Severity};

use super::Age;
use crate::model::Model;
use crate::model::client_errors::ClientError;
use crate::model::diagnosis::{Diagnosis, Repair, Startup};
use crate::model::front::Front;
use crate::model::inventory::HostEntry;
use crate::model::moment::Moment;
use crate::model::name::{HostName, NodeName, VhostName};
use crate::model::observation::FailureKind;
use crate::model::stops::Activity;
use crate::model::subject::Subject;
use crate::model::text::Shown;
use crate::runbook::repairs;
use jiff::Timestamp;

/// Something that is wrong. The fields without a comment are those of `Finding`.
#[derive(Debug, Clone)]
#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
pub struct Draft {
    pub rule: Rule,
    /// The id of a finding that a caller of the library has passed in.
    pub(super) foreign_id: Option<String>,
    pub severity: Severity,
    pub subject: Subject,
    /// What else carries it in a list, such as the application that consumes its queue.
    pub also_about: Vec<Subject>,
    /// Whether the operator has muted it in the console, which then shows it as accepted.
    pub is_muted: bool,
    /// What tells it from another fault with this rule and subject, such as a state or a user.
    pub(super) case: Option<String>,
    pub title: String,
    pub impact: Vec<String>,
    pub evidence: Vec<Evidence>,
    pub(super) evidence_ages: Vec<Age>,
    /// Whether a request behind it failed on the dates of a certificate.
    pub(super) blames_certificate: bool,
    /// Whether it quotes a member that got no answer from others.
    pub(super) blames_peers: bool,
    /// How its source fails, for S1.
    pub(super) failure: Option<FailureKind>,
    pub causes: Vec<Cause>,
    pub runbook: Option<Remedy>,
    pub(super) first_seen: Option<Timestamp>,
    /// When and where its evidence began, if that shows.
    pub(super) onset: Option<Onset>,
    pub accepted: Option<String>,
    pub expected: bool,
    /// Whether a run has left it so on purpose.
    pub(super) is_by_run: bool,
    /// If it may be grouped with others of its rule: how many of those were left out.
    pub(super) unlisted: Option<usize>,
    /// Whether its queue is one of a family that its root names, so that it needs no line of its own.
    pub is_in_family: bool,
    pub(super) consequences: Vec<Rule>,
    pub consequence_of: Option<Root>,
    /// Whether only the time and a shared path link it to that root.
    pub is_link_guessed: bool,
}

#[derive(Debug, Clone)]
pub(super) struct Onset {
    pub(super) seconds_ago: u64,
    /// Empty if it may concern any.
    pub(super) vhosts: Vec<VhostName>,
    /// Empty unless they are known.
    pub(super) users: Vec<Shown>,
    /// What has stopped, for F2.
    pub(super) activity: Option<Activity>,
}

/// Names a finding that may cause others.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Root {
    pub rule: Rule,
    pub subject: Subject,
}

impl Root {
    pub(super) fn new(rule: Rule, subject: Subject) -> Self {
        Self { rule, subject }
    }

    /// N1: a member is not running.
    pub(super) fn member(node: &NodeName) -> Self {
        Self::new(Rule::N1, Subject::Node(node.clone()))
    }

    /// H1: a load balancer is down.
    pub(super) fn balancer(host: &HostName) -> Self {
        Self::new(Rule::H1, Subject::Balancer(host.clone()))
    }

    /// N5: there is no majority of members.
    pub(super) fn majority(model: &Model) -> Self {
        Self::new(Rule::N5, model.subject())
    }
}

impl Draft {
    pub fn new(rule: Rule, severity: Severity, subject: Subject, title: impl Into<String>) -> Self {
        Self {
            rule,
            foreign_id: None,
            severity,
            subject,
            also_about: Vec::new(),
            is_muted: false,
            case: None,
            title: title.into(),
            impact: Vec::new(),
            evidence: Vec::new(),
            evidence_ages: Vec::new(),
            blames_certificate: false,
            blames_peers: false,
            failure: None,
            causes: Vec::new(),
            runbook: None,
            first_seen: None,
            onset: None,
            accepted: None,
            expected: false,
            is_by_run: false,
            unlisted: None,
            is_in_family: false,
            consequences: Vec::new(),
            consequence_of: None,
            is_link_guessed: false,
        }
    }

    /// The id of its rule, as it is printed.
    pub fn id(&self) -> &str {
        self.foreign_id.as_deref().unwrap_or(self.rule.id())
    }

    pub(super) fn as_root(&self) -> Root {
        Root::new(self.rule, self.subject.clone())
    }

    /// Whether it raises an alert: it is not a consequence, not caused by our run, and not accepted.
    pub const fn counts(&self) -> bool {
        !self.expected && self.accepted.is_none() && self.consequence_of.is_none()
    }

    pub fn is_note(&self) -> bool {
        self.rule.is_note(self.severity)
    }

    /// Its runbook, with all arguments.
    pub fn command(&self) -> Option<Remedy> {
        Some(self.runbook.as_ref()?.on(&self.subject))
    }

    /// Its first cause, with a label that says whether that is a guess.
    pub fn likeliest_cause(&self) -> Option<(&'static str, String)> {
        self.causes.iter().find_map(|cause| {
            Some((
                if cause.is_guess() { "likely" } else { "cause" },
                cause.why.as_ref()?.to_string(),
            ))
        })
    }

    /// The first step among its causes.
    pub fn next_step(&self) -> Option<&Step> {
        self.causes.iter().find_map(|cause| cause.step.as_ref())
    }

    pub(super) fn case(mut self, case: impl std::fmt::Display) -> Self {
        self.case = Some(case.to_string());
        self
    }

    pub(super) fn began<'a>(
        mut self,
        seconds_ago: u64,
        vhosts: impl IntoIterator<Item = &'a VhostName>,
    ) -> Self {
        self.onset = Some(Onset {
            seconds_ago,
            vhosts: vhosts.into_iter().cloned().collect(),
            users: Vec::new(),
            activity: None,
        });
        self
    }

    /// Adds to its onset whose clients it concerns.
    pub(super) fn of_users<'a>(mut self, users: impl IntoIterator<Item = &'a Shown>) -> Self {
        if let Some(onset) = &mut self.onset {
            onset.users.extend(users.into_iter().cloned());
        }
        self
    }

    /// Harmless entries that come only now and then are no sign of an outage, whenever they began.
    pub(super) fn began_with(mut self, error: &ClientError, now: Moment) -> Self {
        self.blames_peers = error.latest.misses_peers();
        if !error.is_harmful && error.recent_spans < 3 {
            return self;
        }
        self.began(
            now.wall
                .duration_since(error.first)
                .as_secs()
                .unsigned_abs(),
            &error.vhost,
        )
        .of_users(&error.user)
    }

    pub(super) fn also_about(
        mut self,
        things: impl IntoIterator<Item = impl Into<Subject>>,
    ) -> Self {
        self.also_about.extend(things.into_iter().map(Into::into));
        self
    }

    /// Its subject, and whatever else it concerns.
    pub fn things(&self) -> impl Iterator<Item = &Subject> {
        std::iter::once(&self.subject).chain(&self.also_about)
    }

    pub(super) fn evidence(mut self, lines: impl IntoIterator<Item = impl Into<Evidence>>) -> Self {
        self.evidence.extend(lines.into_iter().map(Into::into));
        self
    }

    /// Drops the lines of evidence that repeat an earlier one, or a cause.
    pub(super) fn says_each_once(mut self) -> Self {
        for line in std::mem::take(&mut self.evidence) {
            let is_it = |cause: &Cause| match (&cause.why, &line) {
                (Some(Why::Known(why) | Why::NotKnown(Some(why))), Evidence::Fact(fact)) => {
                    why == fact
                }
                _ => false,
            };
            if !self.evidence.contains(&line) && !self.causes.iter().any(is_it) {
                self.evidence.push(line);
            }
        }
        self
    }

    pub(super) fn causes(mut self, causes: impl IntoIterator<Item = impl Into<Cause>>) -> Self {
        self.causes.extend(causes.into_iter().map(Into::into));
        self
    }

    /// Says what to do next; plain text is a manual step.
    pub(super) fn step(self, step: impl Into<Step>) -> Self {
        self.causes([step.into()])
    }

    /// Drops the causes that have a step, for a step that replaces them.
    pub(super) fn drop_steps(&mut self) {
        self.causes.retain(|cause| cause.step.is_none());
    }

    /// Marks it as a consequence of `root`, provided that `root` is reported.
    pub(super) fn follows(mut self, root: impl Into<Option<Root>>) -> Self {
        self.consequence_of = root.into();
        self
    }

    pub(super) fn answered_by(mut self, remedy: impl Into<Remedy>) -> Self {
        self.runbook = Some(remedy.into());
        self
    }

    /// Puts the diagnosis before the other causes. It replaces their advice.
    pub(super) fn diagnosed(mut self, startup: Startup<'_>, diagnosis: &Diagnosis) -> Self {
        self.drop_steps();
        self.causes.insert(0, diagnosis.sentence.clone().into());
        let step = match diagnosis.repair {
            Repair::Manual(_) => Some(Step::Manual(repairs::of_start(startup, diagnosis))),
            Repair::Wait => Some(Step::Wait(repairs::of_start(startup, diagnosis))),
            Repair::Rejoin | Repair::AlignCookie | Repair::ReplaceReplicas | Repair::Start => None,
        };
        let said = diagnosis.evidence.as_ref().filter(|_| !diagnosis.is_quoted);
        self.causes(step).evidence(said.map(ToString::to_string))
    }

    /// Offers the runbook that starts `program` on `host`, or says what to do by hand: a repair that
    /// must come first, or the start if rmqtop has no access to the host.
    pub(super) fn offers_start(
        mut self,
        model: &Model,
        host: &HostEntry,
        program: Front,
        now: Moment,
    ) -> Self {
        let name = &host.name;
        let startup = model.start_of(host, program.program(), now);
        if let Some(diagnosis) = startup.diagnosis() {
            self = self.diagnosed(startup, &diagnosis);
            if diagnosis.repair != Repair::Start {
                return self;
            }
        }
        if model.takes_commands(host) {
            return self.answered_by(super::next::service_runbook(host, program, "start"));
        }
        let start = host.services.ordering(host.services.of(program), "start");
        self.step(format!("{start} on {name}"))
    }
}
