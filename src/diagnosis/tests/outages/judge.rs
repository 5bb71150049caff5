//! Holds each cause, link, span and loss against the truth.

use crate::replay::Frame;
use crate::truth::{Outage, Truth};
use rmqtop_console::App;
use rmqtop_diagnosis::{Finding, Rule, Severity};
use rmqtop_history::{Chronicle, IncidentKind};
use rmqtop_model::{Shown, Thing};
use rmqtop_testkit::recording::Access;
use std::collections::{BTreeMap, BTreeSet};

/// Clients reconnect, and the brokers' statistics follow, within so many seconds of a repair.
const RECOVERY: i64 = 45;
/// The longest pause between two polls of a console at rest.
const POLL: i64 = 65;

pub(crate) struct Judge {
    truth: Truth,
    access: Access,
    noticed: BTreeSet<usize>,
    /// Each kind of false statement, with its first example.
    faults: BTreeMap<String, String>,
    frames: usize,
    histories: usize,
}

/// The queues, virtual hosts, users, hosts and applications that a finding is about.
fn names(finding: &Finding) -> Vec<String> {
    let mut names = Vec::new();
    for subject in finding.things() {
        names.extend(subject.to_string().split([' ', '@']).map(str::to_owned));
    }
    for thing in &finding.touches {
        if let Thing::Vhost(vhost) = thing {
            names.push(vhost.to_string());
        } else if let Thing::User(user) = thing {
            names.push(user.to_string());
        } else if let Thing::Application(name) = thing {
            names.extend(name.to_string().strip_suffix("-worker").map(str::to_owned));
        }
    }
    names
}

impl Outage {
    /// A worker has a virtual host of its own.
    fn is_among(&self, mut names: impl Iterator<Item = String>) -> bool {
        names.any(|name| name.trim_start_matches("job-") == self.target)
    }

    /// Whether a detector reports it. One finding may stand for several, and then names the others in its evidence.
    pub(crate) fn shows_in(&self, symptom: &Finding, now: i64) -> bool {
        let words = format!("{} {:?}", symptom.title, symptom.evidence);
        let is_named = words
            .split(|letter: char| !letter.is_alphanumeric() && !"-.".contains(letter))
            .map(str::to_owned);
        !symptom.is_note()
            && (self.broke..self.repaired + RECOVERY).contains(&now)
            && (self.fault.reaches_all_queues()
                || self.is_among(names(symptom).into_iter().chain(is_named)))
    }

    fn explains(&self, finding: &Finding, now: i64) -> bool {
        // A series goes on for two of its intervals.
        let interval = finding
            .span
            .interval
            .map_or(0, |interval| interval.as_secs().cast_signed());
        // A count shows that something happened since the poll before it.
        let is_counted = interval > 0 || finding.rule == Rule::S10;
        self.fault
            .shows_as(finding.id(), self.is_among(names(finding).into_iter()))
            && now >= self.broke
            && finding.span.last_seen.as_second()
                <= self.repaired + RECOVERY + if is_counted { POLL } else { 0 }
            && now <= self.repaired + RECOVERY + POLL + 2 * interval
    }
}

impl Judge {
    pub(crate) fn new(truth: Truth, access: Access) -> Self {
        Self {
            truth,
            access,
            noticed: BTreeSet::new(),
            faults: BTreeMap::new(),
            frames: 0,
            histories: 0,
        }
    }

    pub(crate) fn look(&mut self, frame: &Frame<'_>) {
        match frame {
            Frame::Console(app, now) => self.console(app, now.wall.as_second()),
            Frame::History(chronicle) => self.history(chronicle),
        }
    }

    fn reject(&mut self, what: &str, finding: &Finding, now: i64) {
        let key = format!("{what}: {} {}", finding.id(), finding.subject);
        let time = jiff::Timestamp::from_second(now).unwrap();
        let example = || format!("{time} {}; {:?}", finding.title, finding.likeliest_cause());
        self.faults.entry(key).or_insert_with(example);
    }

    fn outages_behind(&self, finding: &Finding, now: i64) -> BTreeSet<usize> {
        let outages = self.truth.outages.iter().enumerate();
        let own = outages.filter(|(_, outage)| outage.explains(finding, now));
        own.map(|(place, _)| place).collect()
    }

    fn console(&mut self, app: &App, now: i64) {
        self.frames += 1;
        let all = &app.findings;
        for finding in all.iter().filter(|finding| !finding.is_note()) {
            let behind = self.outages_behind(finding, now);
            self.noticed.extend(&behind);
            if behind.is_empty()
                && finding.severity > Severity::Info
                && !is_of_one_query(finding, now)
            {
                self.reject("no fault is behind it", finding, now);
            } else if !behind.is_empty() {
                self.causes(finding, &behind, now);
                self.link(finding, all, &behind, now);
            }
            if is_contradicted(app, finding) {
                self.reject("a newer list contradicts it", finding, now);
            }
            if finding.rule == Rule::F1 && !self.has_lost(&names(finding)) {
                self.reject("the clients lost nothing", finding, now);
            }
        }
        for quiet in all
            .iter()
            .filter(|finding| finding.is_quiet() && finding.severity > Severity::Info)
        {
            self.reject("it is quiet, and counts", quiet, now);
        }
        let returns = |outage: &Outage| {
            let third = self
                .truth
                .cuts
                .iter()
                .filter(|at| **at >= outage.broke)
                .nth(2);
            outage.fault.returns
                && third.is_some_and(|third| (third + POLL..outage.repaired).contains(&now))
        };
        if self.truth.outages.iter().any(returns) && all.iter().all(Finding::is_note) {
            let key = "nothing is said while the fault keeps returning".to_owned();
            self.faults.entry(key).or_insert_with(|| now.to_string());
        }
    }

    fn causes(&mut self, finding: &Finding, behind: &BTreeSet<usize>, now: i64) {
        let faults = || {
            behind
                .iter()
                .filter_map(|place| Some(self.truth.outages.get(*place)?.fault))
        };
        let is_false = finding.causes.iter().any(|cause| {
            (cause.is_guess() && !faults().any(|fault| fault.allows_guess(finding.id())))
                || (cause.proof().is_some()
                    && !faults().any(|fault| fault.allows_cause(finding.id())))
        });
        if is_false {
            self.reject("its cause is not in the truth", finding, now);
        }
    }

    fn link(&mut self, finding: &Finding, all: &[Finding], behind: &BTreeSet<usize>, now: i64) {
        let Some(root) = &finding.consequence_of else {
            return;
        };
        let mut roots = all
            .iter()
            .filter(|other| other.rule == root.rule && other.subject == root.subject);
        if roots.all(|root| self.outages_behind(root, now).is_disjoint(behind)) {
            self.reject(
                &format!("it does not follow from {:?}", root.rule),
                finding,
                now,
            );
        }
    }

    fn has_lost(&self, names: &[String]) -> bool {
        let mut lost = self
            .truth
            .lost
            .iter()
            .filter(|(_, messages)| **messages > 0);
        lost.any(|(queue, _)| names.contains(queue) || names.len() < 2)
    }

    fn history(&mut self, chronicle: &Chronicle) {
        self.histories += 1;
        let texts = |names: &[Shown]| names.iter().map(ToString::to_string).collect::<Vec<_>>();
        for incident in &chronicle.incidents {
            let own = (incident.kind, incident.names.clone());
            let mut losses = incident
                .effects
                .iter()
                .chain([&own])
                .filter(|(kind, _)| *kind == IncidentKind::MessagesLost);
            // Nobody reads Celery's events on a healthy site.
            if !self.truth.outages.is_empty()
                && losses.any(|(_, names)| !self.has_lost(&texts(names)))
            {
                self.faults.insert(
                    format!("history: the clients lost nothing: {}", incident.summary()),
                    String::new(),
                );
            }
            let is_stall = |kind: &IncidentKind| {
                matches!(kind, IncidentKind::QueueStalled | IncidentKind::Backlog)
            };
            for (_, names) in incident
                .effects
                .iter()
                .filter(|(kind, _)| is_stall(kind) && !is_stall(&incident.kind))
            {
                let is_shared = |outage: &Outage| {
                    let is_then = (outage.broke - RECOVERY..=outage.repaired)
                        .contains(&incident.start.as_second());
                    let names_both = outage.is_among(texts(names).into_iter())
                        && outage.is_among(texts(&incident.names).into_iter());
                    is_then && (outage.fault.reaches_all_queues() || names_both)
                };
                if !self.truth.outages.iter().any(is_shared) {
                    self.faults.insert(
                        format!("history: {names:?} does not follow from {}", incident.title),
                        String::new(),
                    );
                }
            }
        }
    }

    pub(crate) fn verdict(self) -> Vec<String> {
        assert!(
            self.frames > 100 && self.histories > 1,
            "the recording is too short"
        );
        let mut faults: Vec<String> = self
            .faults
            .iter()
            .map(|(kind, example)| format!("{kind} ({example})"))
            .collect();
        for (place, outage) in self.truth.outages.iter().enumerate() {
            // Two polls of the samples may miss a shorter pause.
            let is_due =
                outage.repaired - outage.broke > POLL || outage.fault.name != "consumer_stopped";
            if is_due
                && outage.fault.noticed_with.contains(&self.access)
                && !self.noticed.contains(&place)
            {
                faults.push(format!(
                    "not noticed: {} on {}",
                    outage.fault.name, outage.target
                ));
            }
        }
        faults
    }
}

/// A single query may fail on a healthy cluster; the next one ends that.
fn is_of_one_query(finding: &Finding, now: i64) -> bool {
    finding.rule == Rule::S1
        && finding
            .report()
            .first_seen
            .is_some_and(|at| now - at.as_second() <= 10)
}

/// Whether the row of its queue, which the screen shows beside it, is newer and says otherwise.
fn is_contradicted(app: &App, finding: &Finding) -> bool {
    let is_newer = app
        .model
        .queues
        .seen_at()
        .is_some_and(|at| at.wall > finding.span.last_seen);
    let Some(row) = app.model.queue_row(&finding.subject).filter(|_| is_newer) else {
        return false;
    };
    let figures = row.figures();
    let is_served = figures.messages == Some(0) && figures.delivered > Some(4.0);
    match finding.id() {
        "Q4" => figures.consumers > Some(0),
        "A2" | "F2" | "Q5" | "Q7" | "Q12" => is_served,
        _ => false,
    }
}
