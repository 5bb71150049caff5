//! Adds up the loads by application and by family of queues, for the cluster and for each member.

use super::{
    BrokerPart, Figures, Load, MemberUsage, Owner, UsagePattern, UsageReport, fan_out, figures,
};
use crate::collections::Ordered;
use crate::model::Model;
use crate::name::NodeName;
use crate::queues::family::{self, Membership, QueueGroup};
use crate::subject::Subject;
use crate::text::Shown;
use std::collections::{BTreeMap, BTreeSet, HashMap};

/// So many of the busiest rows are kept, and as many of the largest.
const KEPT: usize = 200;
/// The reductions a second that the small polls of one monitor may cause within a sample.
const ONE_MONITOR: f64 = 1_000_000.0;
/// Those polls keep the management API busy for a smaller part of the time, in percent.
const BUSY_CALLER: u8 = 25;

#[derive(Debug, Clone, PartialEq)]
pub struct UsageRow {
    pub subject: Subject,
    pub part: Option<BrokerPart>,
    pub name: Shown,
    /// The user of an application, or the virtual host of a queue.
    pub scope: Option<Shown>,
    pub nodes: BTreeSet<NodeName>,
    /// In percent of the work that is known.
    pub share: Option<f64>,
    pub memory: Option<u64>,
    /// Whether its memory is only a lower bound, from the numbers of its connections, channels and consumers.
    pub may_hold_more: bool,
    pub figures: Figures,
    pub doing: String,
    /// What is unusual about it, the costliest first.
    pub patterns: Vec<UsagePattern>,
    /// The connection that holds most, with its bytes.
    pub largest: Option<(u64, Shown)>,
    /// The address that kept the management API busiest, with its percent of the time.
    pub(crate) caller: Option<(u8, Shown)>,
    work: Option<f64>,
}

/// The row to which a load belongs.
#[derive(Debug, Clone)]
struct Label {
    subject: Subject,
    part: Option<BrokerPart>,
    name: Shown,
    scope: Option<Shown>,
}

impl Label {
    fn from_part(part: BrokerPart) -> Self {
        Self {
            subject: Subject::Clients,
            part: Some(part),
            name: part.words().0.into(),
            scope: None,
        }
    }
}

impl UsageRow {
    fn new(label: Label) -> Self {
        let Label {
            subject,
            part,
            name,
            scope,
        } = label;
        Self {
            subject,
            part,
            name,
            scope,
            nodes: BTreeSet::new(),
            share: None,
            memory: None,
            may_hold_more: false,
            figures: Figures::default(),
            doing: String::new(),
            patterns: Vec::new(),
            largest: None,
            caller: None,
            work: None,
        }
    }

    pub fn is_application(&self) -> bool {
        matches!(self.subject, Subject::Application(_))
    }

    /// Whether its work is enough to matter, whatever its share: roughly a twentieth of a core.
    pub fn is_heavy(&self) -> bool {
        self.work >= Some(200_000.0)
    }

    pub fn is_upkeep(&self) -> bool {
        self.part.is_some_and(BrokerPart::is_upkeep)
            || (self.part == Some(BrokerPart::Api)
                && self.caller.is_none()
                && self.work < Some(ONE_MONITOR))
    }

    fn describe(&self) -> String {
        let serving = self
            .caller
            .as_ref()
            .map(|(percent, address)| format!("serves {address} for {percent} % of the time"));
        serving
            .or_else(|| self.figures.describe())
            .or_else(|| self.part.map(|part| part.words().1.to_owned()))
            .unwrap_or_default()
    }

    fn own_patterns(&self) -> Vec<UsagePattern> {
        match &self.caller {
            Some((percent, address)) => vec![UsagePattern::scraping(address, *percent)],
            None if self.part == Some(BrokerPart::Api) && !self.is_upkeep() => {
                vec![UsagePattern::busy_api()]
            }
            None => self.figures.patterns(),
        }
    }

    pub fn kind(&self) -> &'static str {
        match self.part {
            None if !self.is_application() => "queue",
            None | Some(BrokerPart::BriefClients) => "application",
            Some(_) => "broker",
        }
    }

    fn add(&mut self, load: &Load, label: &Label, member: Option<&MemberUsage>) {
        self.may_hold_more |=
            self.is_application() && member.is_none_or(|member| member.work.is_none());
        if self.part == Some(BrokerPart::Api) {
            self.caller = self
                .caller
                .take()
                .max(member.and_then(MemberUsage::busiest_caller));
        }
        if let Subject::Application(application) = &self.subject
            && self.name != label.name
        {
            self.name = application.pattern().clone();
        }
        self.nodes.insert(load.node.clone());
        self.work = self
            .work
            .into_iter()
            .chain(load.work)
            .reduce(|one, other| one + other);
        self.memory = self
            .memory
            .into_iter()
            .chain(load.memory)
            .reduce(u64::saturating_add);
        self.figures.add_all(&load.figures);
        if let (Owner::Client { connection, .. }, Some(memory)) = (&load.owner, load.memory) {
            self.largest = self.largest.take().max(Some((memory, connection.clone())));
        }
    }
}

impl MemberUsage {
    fn busiest_caller(&self) -> Option<(u8, Shown)> {
        let callers = self
            .api_callers
            .iter()
            .filter(|(_, percent)| **percent >= BUSY_CALLER);
        callers
            .map(|(address, percent)| (*percent, address.clone()))
            .max()
    }
}

/// What is left of a member's totals.
fn remainder(node: &NodeName, member: &MemberUsage, loads: &[Load]) -> Load {
    let own = || loads.iter().filter(|load| load.node == *node);
    Load {
        work: member
            .work
            .map(|all| (all - own().filter_map(|load| load.work).sum::<f64>()).max(0.0)),
        memory: member.memory.map(|all| {
            own()
                .filter_map(|load| load.memory)
                .fold(all, u64::saturating_sub)
        }),
        ..Load::new(node.clone(), Owner::Part(BrokerPart::Rest))
    }
}

fn rank(
    loads: &[Load],
    labels: &[Label],
    members: &BTreeMap<NodeName, MemberUsage>,
    node: Option<&NodeName>,
) -> Vec<UsageRow> {
    let mut rows: BTreeMap<(&Subject, Option<BrokerPart>), UsageRow> = BTreeMap::new();
    for (load, label) in loads
        .iter()
        .zip(labels)
        .filter(|(load, _)| node.is_none_or(|node| load.node == *node))
    {
        rows.entry((&label.subject, label.part))
            .or_insert_with(|| UsageRow::new(label.clone()))
            .add(load, label, members.get(&load.node));
    }
    let mut rows: Vec<UsageRow> = rows.into_values().collect();
    let all: f64 = rows.iter().filter_map(|row| row.work).sum();
    let mut sizes: Vec<u64> = rows.iter().filter_map(|row| row.memory).collect();
    sizes.sort_unstable();
    let small = sizes.iter().rev().nth(KEPT).copied();
    rows.order_by_key(|row| {
        (
            row.is_upkeep(),
            std::cmp::Reverse((row.work.map(figures::rounded), row.memory)),
        )
    });
    let kept = rows
        .into_iter()
        .enumerate()
        .filter(|(place, row)| *place < KEPT || row.memory > small || row.part.is_some());
    kept.map(|(_, row)| UsageRow {
        share: row
            .work
            .filter(|_| all > 0.0)
            .map(|work| (work * 1000.0 / all).round() / 10.0),
        doing: row.describe(),
        patterns: row.own_patterns(),
        ..row
    })
    .collect()
}

impl Model {
    pub(crate) fn rank_usage(&self, report: &mut UsageReport) {
        let mut loads = std::mem::take(&mut report.loads);
        for (node, member) in &report.members {
            loads.push(remainder(node, member, &loads));
        }
        let labels = self.usage_labels(&loads);
        report.rows = rank(&loads, &labels, &report.members, None);
        report.rows_by_node = report
            .members
            .keys()
            .flat_map(|node| rank(&loads, &labels, &report.members, Some(node)))
            .collect();
        let senders = loads.iter().zip(&labels).filter_map(|(load, label)| {
            let Owner::Client { connection, .. } = &load.owner else {
                return None;
            };
            Some((connection, &label.subject))
        });
        fan_out::mark(report, &senders.collect());
        report.rows_by_node.order_by_key(|row| {
            (
                row.is_upkeep(),
                std::cmp::Reverse(row.work.map(figures::rounded)),
            )
        });
    }

    fn usage_labels(&self, loads: &[Load]) -> Vec<Label> {
        let mut queues = BTreeSet::new();
        for load in loads {
            if let Owner::Queue { vhost, name } = &load.owner {
                queues.insert((vhost, name));
            }
        }
        let queues = Vec::from_iter(queues);
        let mut patterns = BTreeMap::new();
        for group in family::group(&queues, |(vhost, name)| (*vhost, name.0.raw())) {
            patterns.extend(
                group
                    .members
                    .iter()
                    .filter_map(|queue| Some((**queue, group.pattern.clone()?))),
            );
        }
        // The first load of a connection has the fullest login.
        let mut clients: HashMap<&Shown, Label> = HashMap::new();
        let mut labels = Vec::new();
        for load in loads {
            labels.push(match &load.owner {
                Owner::Client { connection, login } => clients
                    .entry(connection)
                    .or_insert_with(|| {
                        let application = self
                            .family_name(&self.identity_by(connection, login).application)
                            .clone();
                        Label {
                            name: application.text().clone(),
                            subject: application.into(),
                            part: None,
                            scope: login.user.clone(),
                        }
                    })
                    .clone(),
                Owner::Queue { vhost, name } => {
                    let pattern = patterns.get(&(vhost, name));
                    let family = pattern.map(|pattern| {
                        Subject::QueueGroup(QueueGroup(Membership::Family(
                            vhost.clone(),
                            pattern.clone(),
                        )))
                    });
                    Label {
                        subject: family.unwrap_or_else(|| Subject::queue(vhost, name)),
                        part: None,
                        name: pattern.unwrap_or(&name.0).clone(),
                        scope: Some(vhost.0.clone()),
                    }
                }
                Owner::Part(part) => Label::from_part(*part),
            });
        }
        labels
    }
}
