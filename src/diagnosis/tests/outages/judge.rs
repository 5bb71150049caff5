//! Holds the subject, causes, links, duration and losses of each finding against the truth.

use crate::faults::Reach;
use crate::replay::Frame;
use crate::truth::{Outage, Truth};
use rmqtop_console::App;
use rmqtop_diagnosis::Chronicle;
use rmqtop_diagnosis::Thing;
use rmqtop_diagnosis::{Cause, Trait};
use rmqtop_diagnosis::{Finding, Rule, Severity};
use rmqtop_model::IncidentKind;
use rmqtop_model::Shown;
use rmqtop_model::Subject;
use rmqtop_testkit::recording::Access;
use std::collections::{BTreeMap, BTreeSet};

/// Clients reconnect, and the brokers' statistics follow, within so many seconds of a repair.
const RECOVERY: i64 = 45;
/// The longest pause between two polls of a console at rest.
const POLL: i64 = 65;
/// A reading shows a repair this many seconds later: clients retry, and the brokers sample every ten seconds.
const SHOWS_REPAIR: i64 = 15;
/// A warning may outlast the first reading of its repair by this many seconds.
const LINGERS: i64 = 20;
/// A note may tell of an outage for this many seconds after its repair.
const REMEMBERED: i64 = 300;

pub(crate) struct Judge {
    truth: Truth,
    access: Access,
    noticed: BTreeSet<usize>,
    /// The outages that have got their cause, and those whose change was logged.
    explained: BTreeSet<usize>,
    logged: BTreeSet<usize>,
    /// For each warning: when its sources first showed the repair, and when it last stood.
    warnings: BTreeMap<(Rule, Subject), (Option<i64>, i64)>,
    last_frame: i64,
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

    /// Whether the finding is about something that it has hit.
    fn explains(&self, finding: &Finding, now: i64) -> bool {
        let has_queue = finding
            .things()
            .any(|thing| matches!(thing, Subject::Queue { .. }));
        let is_of_member = matches!(finding.subject, Subject::Node(_));
        let is_of_front = matches!(
            finding.subject,
            Subject::Vip(_)
                | Subject::Balancer(_)
                | Subject::Proxy { .. }
                | Subject::Server { .. }
                | Subject::Host(_)
        );
        let is_of_target = self.is_among(names(finding).into_iter());
        let is_hit = match self.fault.reach {
            Reach::Target => is_of_target || !(has_queue || is_of_member || is_of_front),
            Reach::Path => !is_of_member,
            Reach::Member => is_of_target || !finding.rule.has(Trait::Member),
        };
        is_hit && (self.broke..=self.repaired + REMEMBERED).contains(&now)
    }

    /// Whether the finding can only be about it: it names its target, or no other fault is there.
    fn is_shown_by(&self, finding: &Finding, candidates: usize, now: i64) -> bool {
        now <= self.repaired + RECOVERY + POLL
            && (candidates == 1
                || self.fault.reach != Reach::Target
                || self.is_among(names(finding).into_iter())
                || !matches!(finding.subject, Subject::Queue { .. })
                    && finding.span.last_seen.as_second() >= self.broke
                    && names(finding).len() < 3)
    }
}

impl Judge {
    pub(crate) fn new(truth: Truth, access: Access) -> Self {
        Self {
            truth,
            access,
            noticed: BTreeSet::new(),
            explained: BTreeSet::new(),
            logged: BTreeSet::new(),
            warnings: BTreeMap::new(),
            last_frame: 0,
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
        let example = || format!("{time} {}; {:?}", finding.title, finding.explanation());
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
            let shown = behind.iter().filter(|place| {
                self.truth.outages[**place].is_shown_by(finding, behind.len(), now)
            });
            self.noticed.extend(shown.collect::<Vec<_>>());
            if behind.is_empty()
                && finding.severity > Severity::Info
                && !is_of_one_query(finding, now)
            {
                self.reject("no fault is behind it", finding, now);
            } else if !behind.is_empty() {
                self.causes(finding, &behind, now);
                self.link(finding, all, &behind, now);
                self.duration(finding, &behind, now);
            }
            if is_contradicted(app, finding) {
                self.reject("a newer list contradicts it", finding, now);
            }
            if finding.is_loss && !self.has_lost(&names(finding)) {
                self.reject("the clients lost nothing", finding, now);
            }
        }
        self.changes(app);
        self.last_frame = now;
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
        for fact in finding.causes.iter().filter_map(Cause::fact) {
            let name = fact.kind();
            let outages = || {
                behind
                    .iter()
                    .map(|place| (*place, self.truth.outages[*place].fault))
            };
            let is_true = outages().any(|(_, fault)| fault.has_cause(name));
            let explained: Vec<usize> = outages()
                .filter(|(_, fault)| fault.required_causes().contains(&name))
                .map(|(place, _)| place)
                .collect();
            self.noticed.extend(&explained);
            self.explained.extend(explained);
            if !is_true {
                self.reject(&format!("{name} is not its cause"), finding, now);
            }
        }
    }

    /// A warning ends with its fault, and returns only with a new one.
    fn duration(&mut self, finding: &Finding, behind: &BTreeSet<usize>, now: i64) {
        if finding.severity < Severity::Warning || is_of_one_query(finding, now) {
            return;
        }
        let repaired = behind
            .iter()
            .map(|place| self.truth.outages[*place].repaired)
            .max()
            .unwrap();
        // Only two missed turns show that a series has ended.
        let shown = repaired
            + SHOWS_REPAIR
            + finding
                .span
                .interval
                .map_or(0, |interval| 2 * interval.as_secs().cast_signed());
        // A counter shows it only by standing still: between two readings, or for two samples.
        let shown = shown
            + match (finding.id(), self.access) {
                ("S10", Access::Url) => POLL,
                ("Q11", _) => 20,
                _ => 0,
            };
        let oldest = finding
            .evidence_ages
            .iter()
            .map(|age| age.age_ms.cast_signed() / 1000)
            .max()
            .unwrap_or(0);
        let known = self
            .warnings
            .entry((finding.rule, finding.subject.clone()))
            .or_insert((None, now));
        let has_returned = (repaired..self.last_frame).contains(&known.1);
        known.0 = if now - oldest >= shown {
            known.0.or(Some(now))
        } else {
            None
        };
        known.1 = now;
        let lingers = known.0.is_some_and(|read| now > read + LINGERS);
        if lingers {
            self.reject("it outlasts its repair", finding, now);
        }
        if has_returned {
            self.reject("it returns without a new fault", finding, now);
        }
    }

    fn changes(&mut self, app: &App) {
        for (place, outage) in self.truth.outages.iter().enumerate() {
            let Some(event) = outage
                .fault
                .change
                .filter(|_| !self.logged.contains(&place))
            else {
                continue;
            };
            let mut since = app.model.changes.entries().filter(|change| {
                change.at.as_second() >= outage.broke - 1
                    && change.earliest().as_second() <= outage.repaired
            });
            if since.any(|change| {
                let json = serde_json::to_value(&change.kind).unwrap();
                event.split(' ').any(|event| json["event"] == event)
                    && json.to_string().contains(&outage.target)
            }) {
                self.logged.insert(place);
            }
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
                    is_then && (outage.fault.reach != Reach::Target || names_both)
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
            let is_due = outage.repaired - outage.broke > POLL
                || !["consumer_stopped", "port_filtered"].contains(&outage.fault.name);
            if self.access == Access::Ssh
                && !outage.fault.required_causes().is_empty()
                && !self.explained.contains(&place)
            {
                faults.push(format!(
                    "no cause given: {} on {}",
                    outage.fault.name, outage.target
                ));
            }
            if self.access == Access::Ssh
                && outage.fault.change.is_some()
                && !self.logged.contains(&place)
            {
                faults.push(format!(
                    "no change logged: {} on {}",
                    outage.fault.name, outage.target
                ));
            }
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
