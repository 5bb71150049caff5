//! A finding, and all that a check needs to build one. The passes in `findings` complete it; the console, the
//! commands and the timeline read it.

use crate::facts::{Fact, MemberFact};

use super::{Age, Severity};
use crate::causes::cause::{Cause, Evidence, NextStep, Why};
use crate::causes::changed::NearChange;
use crate::causes::linker::Thing;
use crate::causes::present;
use crate::remedies::next;
use crate::remedies::remedy::Remedy;
use crate::rules::{Rule, Trait};
use jiff::Timestamp;
use rmqtop_model::{
    ClientError, Diagnosis, FailureKind, Front, HostEntry, HostName, Model, Moment, NodeName,
    Repair, Span, SpanState, Startup, StoppedActivity, Subject, VhostName,
};
use rmqtop_runbooks::advice::repairs;

/// Something that is wrong. `FindingReport` explains the fields that have no comment.
#[derive(Debug, Clone)]
#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
pub struct Finding {
    pub rule: Rule,
    pub severity: Severity,
    pub subject: Subject,
    /// What else carries it in a list, such as the application that consumes its queue.
    pub also_about: Vec<Subject>,
    /// Whether the operator has muted it in the console, which then shows it as accepted.
    pub is_muted: bool,
    /// What tells it from another fault with this rule and subject, such as a state or a user.
    pub(crate) case: Option<String>,
    /// What it reports.
    pub title: Fact,
    pub impact: Vec<String>,
    pub evidence: Vec<Evidence>,
    pub evidence_ages: Vec<Age>,
    /// Whether a request behind it failed on the dates of a certificate.
    pub(crate) blames_certificate: bool,
    /// Whether it quotes a member that got no answer from others.
    pub(crate) blames_peers: bool,
    /// How its source fails, for S1.
    pub(crate) failure: Option<FailureKind>,
    pub causes: Vec<Cause>,
    pub runbook: Option<Remedy>,
    pub(crate) first_seen: Option<Timestamp>,
    /// A check gives the times that its evidence shows; a state is last seen by its newest reading.
    pub span: Span,
    /// What its evidence names, beside its subjects.
    pub touches: Vec<Thing>,
    /// What has stopped, for F2.
    pub(crate) activity: Option<StoppedActivity>,
    /// Whether its messages are gone, for F1.
    pub is_loss: bool,
    /// The closest first.
    pub changed: Vec<NearChange>,
    pub accepted: Option<String>,
    pub expected: bool,
    /// Whether a run has left it so on purpose.
    pub(crate) is_by_run: bool,
    /// If it may be grouped with others of its rule: how many of those were left out.
    pub(crate) unlisted: Option<usize>,
    /// Whether its queue is one of a family that its root names, so that it needs no line of its own.
    pub is_in_family: bool,
    pub(crate) consequences: Vec<Rule>,
    /// The finding that reports the state from which its check has derived it, if that is reported.
    pub(crate) part_of: Option<Root>,
    /// Only `roots` chooses it.
    pub consequence_of: Option<Root>,
}

/// Names a finding that may cause others.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Root {
    pub rule: Rule,
    pub subject: Subject,
}

impl Root {
    pub(crate) fn new(rule: Rule, subject: Subject) -> Self {
        Self { rule, subject }
    }

    /// N1: a member is not running.
    pub(crate) fn member(node: &NodeName) -> Self {
        Self::new(Rule::N1, Subject::Node(node.clone()))
    }

    /// H1: a load balancer is down.
    pub(crate) fn balancer(host: &HostName) -> Self {
        Self::new(Rule::H1, Subject::Balancer(host.clone()))
    }

    /// N5: there is no majority of members.
    pub(crate) fn majority(model: &Model) -> Self {
        Self::new(Rule::N5, model.subject())
    }
}

impl Finding {
    pub fn new(rule: Rule, severity: Severity, subject: Subject, title: impl Into<Fact>) -> Self {
        Self {
            rule,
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
            span: Span::seen(Timestamp::UNIX_EPOCH),
            touches: Vec::new(),
            activity: None,
            is_loss: false,
            changed: Vec::new(),
            accepted: None,
            expected: false,
            is_by_run: false,
            unlisted: None,
            is_in_family: false,
            consequences: Vec::new(),
            consequence_of: None,
            part_of: None,
        }
    }

    /// The id of its rule, as it is printed.
    pub fn id(&self) -> &'static str {
        self.rule.id()
    }

    pub(crate) fn as_root(&self) -> Root {
        Root::new(self.rule, self.subject.clone())
    }

    /// Whether it raises an alert: it is not a consequence, not caused by our run, and not accepted.
    pub const fn counts(&self) -> bool {
        !self.expected && self.accepted.is_none() && self.consequence_of.is_none()
    }

    pub fn is_note(&self) -> bool {
        self.rule.is_note(self.severity) || self.is_quiet()
    }

    /// Whether it says that traffic has stopped, or that clients keep failing, right now.
    pub fn is_live_symptom(&self) -> bool {
        !self.is_quiet()
            && self.accepted.is_none()
            && (self.rule.has(Trait::Symptom) || self.span.interval.is_some())
    }

    pub fn is_quiet(&self) -> bool {
        self.span.state == SpanState::Quiet
    }

    /// What stands beside its title. Without a date of its own, it is as old as its first sighting.
    pub fn age_label(&self, now: Timestamp) -> Option<String> {
        // The title of a stop has its age.
        let began = self
            .span
            .began
            .or(self.first_seen)
            .filter(|_| self.rule != Rule::F2);
        Span { began, ..self.span }.label(now)
    }

    /// What a row says that carries it.
    pub fn word(&self) -> &'static str {
        match self.activity {
            Some(StoppedActivity::Consuming | StoppedActivity::Receiving) => "unconsumed",
            Some(
                StoppedActivity::Publishing | StoppedActivity::Arriving | StoppedActivity::Sending,
            ) => "no input",
            // The node runs.
            None if self.rule == Rule::Q1 && matches!(self.subject, Subject::Node(_)) => {
                "queues down"
            }
            None if self.rule == Rule::Q6 => "vhost down",
            None if self.is_loss => "losing",
            None => self.rule.word(),
        }
    }

    /// Its runbook, with all arguments.
    pub fn command(&self) -> Option<Remedy> {
        Some(self.runbook.as_ref()?.on(&self.subject))
    }

    /// Its first cause, or else what was seen of it, unless that adds nothing to its title.
    pub fn explanation(&self) -> Option<String> {
        let mut whys = self.causes.iter().filter_map(|cause| cause.why.as_ref());
        let first = whys
            .clone()
            .find(|why| matches!(why, Why::Fact(_)))
            .or_else(|| whys.find(|why| **why != Why::NotKnown(None)))?
            .to_string();
        (!self.title.to_string().ends_with(&first)).then_some(first)
    }

    /// Whether it says that messages have stopped coming.
    pub(crate) const fn lacks_input(&self) -> bool {
        matches!(
            self.activity,
            Some(
                StoppedActivity::Publishing | StoppedActivity::Arriving | StoppedActivity::Sending
            )
        )
    }

    /// Its own step, or else what helps with any finding of its rule. A consequence leaves that to its cause.
    pub fn remedy(&self) -> Option<String> {
        if let Some(step) = self.next_step() {
            return Some(step.words());
        }
        let rule = self.rule.definition()?;
        (self.consequence_of.is_none() && !self.is_quiet()).then(|| rule.next.to_owned())
    }

    /// The finding from which it follows.
    pub(crate) fn root_among<'a>(&self, all: &'a [Self]) -> Option<&'a Self> {
        let root = self.consequence_of.as_ref()?;
        all.iter()
            .find(|other| other.rule == root.rule && other.subject == root.subject)
    }

    /// The title of its root, or else its first proved cause.
    pub fn cause_among(&self, all: &[Self]) -> Option<Cause> {
        if let Some(root) = self.root_among(all) {
            return Some(root.title.clone().into());
        }
        self.causes
            .iter()
            .find(|cause| cause.fact().is_some())
            .cloned()
    }

    /// The first step among its causes.
    pub fn next_step(&self) -> Option<&NextStep> {
        self.causes.iter().find_map(|cause| cause.step.as_ref())
    }

    pub(crate) fn case(mut self, case: impl std::fmt::Display) -> Self {
        self.case = Some(case.to_string());
        self
    }

    pub(crate) const fn began(mut self, at: Moment) -> Self {
        self.span.began = Some(at.wall);
        self
    }

    pub(crate) fn touching(mut self, things: impl IntoIterator<Item = Thing>) -> Self {
        self.touches.extend(things);
        self
    }

    pub(crate) fn in_vhosts<'a>(self, vhosts: impl IntoIterator<Item = &'a VhostName>) -> Self {
        self.touching(vhosts.into_iter().cloned().map(Thing::Vhost))
    }

    /// Harmless entries that come only now and then are no sign of an outage, whenever they began.
    pub(crate) fn spanning(mut self, error: &ClientError) -> Self {
        self.blames_peers = error.latest.misses_peers();
        self.span = error.span();
        if !error.is_harmful && error.recent_spans < 3 {
            self.span.began = None;
        }
        self.touching(present::named_by(error))
    }

    pub(crate) fn also_about(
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

    pub(crate) fn evidence(mut self, lines: impl IntoIterator<Item = impl Into<Evidence>>) -> Self {
        self.evidence.extend(lines.into_iter().map(Into::into));
        self
    }

    /// Drops the lines of evidence that repeat an earlier one, or a cause.
    pub(super) fn says_each_once(mut self) -> Self {
        let mut said = Vec::new();
        for cause in &self.causes {
            if let Some(Why::Fact(fact) | Why::NotKnown(Some(fact))) = &cause.why {
                said.push(fact.to_string());
            }
        }
        for line in std::mem::take(&mut self.evidence) {
            let sentence = line.to_string();
            if !said.contains(&sentence) {
                said.push(sentence);
                self.evidence.push(line);
            }
        }
        self
    }

    pub(crate) fn causes(mut self, causes: impl IntoIterator<Item = impl Into<Cause>>) -> Self {
        self.causes.extend(causes.into_iter().map(Into::into));
        self
    }

    /// Says what to do next; plain text is a manual step.
    pub(crate) fn step(self, step: impl Into<NextStep>) -> Self {
        self.causes([step.into()])
    }

    /// Drops the causes that have a step, for a step that replaces them.
    pub(crate) fn drop_steps(&mut self) {
        self.causes.retain(|cause| cause.step.is_none());
    }

    /// Says that it only shows the state that `root` reports.
    pub(crate) fn follows(mut self, root: impl Into<Option<Root>>) -> Self {
        self.part_of = root.into();
        self
    }

    pub(crate) fn answered_by(mut self, remedy: impl Into<Remedy>) -> Self {
        self.runbook = Some(remedy.into());
        self
    }

    /// Puts the diagnosis before the other causes. It replaces their advice.
    pub(crate) fn diagnosed(mut self, startup: Startup<'_>, diagnosis: &Diagnosis) -> Self {
        self.drop_steps();
        let cause = Cause::from(MemberFact::StartFailure {
            reason: diagnosis.sentence.clone(),
        });
        self.causes.insert(0, cause);
        let step = match diagnosis.repair {
            Repair::Manual(_) => Some(NextStep::Manual(repairs::of_start(startup, diagnosis))),
            Repair::Wait => Some(NextStep::Wait(repairs::of_start(startup, diagnosis))),
            Repair::Rejoin | Repair::AlignCookie | Repair::ReplaceReplicas | Repair::Start => None,
        };
        self = self.causes(step);
        match &diagnosis.evidence {
            Some(line) if !diagnosis.is_quoted => {
                self.evidence([MemberFact::StartLogged { line: line.clone() }])
            }
            Some(_) | None => self,
        }
    }

    /// Offers the runbook that starts `program` on `host`, or says what to do by hand: a repair that
    /// must come first, or the start if rmqtop has no access to the host.
    pub(crate) fn offers_start(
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
            return self.answered_by(next::service_runbook(host, program, "start"));
        }
        let start = host.services.ordering(host.services.of(program), "start");
        self.step(format!("{start} on {name}"))
    }
}
