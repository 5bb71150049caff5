//! Changes of queues, exchanges and bindings as data: how the broker applies them, and which edits reverse them. A plan
//! keeps the latter in its journal.

use rmqtop_model::definitions::vhost::is_tap;
use rmqtop_model::{
    BindingRow, Bound, DefinedObject, DefinitionsPart, ExchangeRow, IntoTree, Keys, NodeName,
    QueueName, QueueReport, QueueType, VhostName, VhostReport,
};
use serde::{Deserialize, Serialize};
use std::collections::HashSet;

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Edit {
    Bind(BindingRow),
    Unbind(BindingRow),
    DeclareExchange(ExchangeRow),
    DeleteExchange(String),
    /// A queue that exists keeps its messages and bindings.
    DeclareQueue(QueueDeclaration),
    DeleteQueue(QueueName),
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct QueueDeclaration {
    pub vhost: VhostName,
    pub name: QueueName,
    pub arguments: Keys,
    pub is_transient: bool,
    pub is_auto_delete: bool,
    /// The member of a classic queue.
    pub node: Option<NodeName>,
}

impl QueueDeclaration {
    pub fn durable(vhost: &VhostName, name: &QueueName, arguments: &Keys) -> Self {
        Self {
            vhost: vhost.clone(),
            name: name.clone(),
            arguments: arguments.clone(),
            is_transient: false,
            is_auto_delete: false,
            node: None,
        }
    }

    pub fn from_report(name: &QueueName, report: &QueueReport) -> Self {
        let facts = &report.facts;
        let mut declaration = Self {
            is_transient: facts.durable == Some(false),
            is_auto_delete: report.auto_delete == Some(true),
            ..Self::durable(&facts.vhost, name, &report.arguments)
        };
        // A queue may have its type from the default of its virtual host.
        let kind = match facts.queue_type {
            Some(QueueType::Quorum) => "quorum",
            Some(QueueType::Stream) => "stream",
            Some(QueueType::Classic | QueueType::Other(_)) | None => {
                declaration.node.clone_from(&facts.leader);
                return declaration;
            }
        };
        declaration
            .arguments
            .insert("x-queue-type".to_owned(), kind.into());
        declaration
    }

    pub fn queue_type(&self) -> QueueType {
        match self
            .arguments
            .get("x-queue-type")
            .and_then(|kind| kind.as_str())
        {
            Some("quorum") => QueueType::Quorum,
            Some("stream") => QueueType::Stream,
            Some(_) | None => QueueType::Classic,
        }
    }

    fn empty_queue(&self) -> QueueReport {
        let mut report = QueueReport {
            auto_delete: Some(self.is_auto_delete),
            arguments: self.arguments.clone(),
            ..QueueReport::default()
        };
        report.facts.vhost = self.vhost.clone();
        report.facts.queue_type = Some(self.queue_type());
        report.facts.durable = Some(!self.is_transient);
        report.figures.messages = Some(0);
        report.figures.ready = Some(0);
        report.figures.consumers = Some(0);
        report
    }
}

/// Returns the auto-delete exchanges that the broker deletes besides.
pub fn apply(report: &mut VhostReport, edits: &[Edit]) -> Vec<String> {
    let mut vanished = Vec::new();
    // What is in neither set is new, and is added without a search. An import has thousands of such edits.
    let mut bindings: HashSet<BindingRow> = report.bindings.iter().cloned().collect();
    let mut queues: HashSet<QueueName> =
        report.queues.iter().map(|(name, _)| name.clone()).collect();
    for edit in edits {
        if let Edit::Bind(binding) = edit
            && bindings.insert(binding.clone())
        {
            report.bindings.push(binding.clone());
            continue;
        }
        if let Edit::DeclareQueue(queue) = edit
            && queues.insert(queue.name.clone())
        {
            report
                .queues
                .push((queue.name.clone(), queue.empty_queue()));
            continue;
        }
        let mut unbound = apply_one(report, edit);
        while let Some(source) = unbound.pop() {
            if report
                .exchange(&source)
                .is_some_and(|exchange| exchange.is_auto_delete)
                && report
                    .bindings
                    .iter()
                    .all(|binding| binding.source != source)
            {
                unbound.extend(apply_one(report, &Edit::DeleteExchange(source.clone())));
                vanished.push(source);
            }
        }
    }
    vanished
}

/// Returns the exchanges that lose a binding.
fn apply_one(report: &mut VhostReport, edit: &Edit) -> Vec<String> {
    match edit {
        Edit::Bind(binding) if report.bindings.contains(binding) => {}
        Edit::Bind(binding) => report.bindings.push(binding.clone()),
        Edit::DeclareExchange(exchange) if report.exchange(&exchange.name).is_some() => {}
        Edit::DeclareExchange(exchange) => report.exchanges.push(exchange.clone()),
        Edit::DeclareQueue(queue) => {
            match report
                .queues
                .iter_mut()
                .find(|(name, _)| *name == queue.name)
            {
                Some((_, present)) => present.arguments.clone_from(&queue.arguments),
                None => report
                    .queues
                    .push((queue.name.clone(), queue.empty_queue())),
            }
        }
        Edit::Unbind(removed) => return unbind(report, |binding| binding == removed),
        Edit::DeleteExchange(name) => {
            report.exchanges.retain(|exchange| exchange.name != *name);
            let deleted = Bound::Exchange(name.clone());
            return unbind(report, |binding| {
                binding.source == *name || binding.to == deleted
            });
        }
        Edit::DeleteQueue(name) => {
            report.queues.retain(|(queue, _)| queue != name);
            let deleted = Bound::Queue(name.clone());
            return unbind(report, |binding| binding.to == deleted);
        }
    }
    Vec::new()
}

fn unbind(report: &mut VhostReport, is_removed: impl Fn(&BindingRow) -> bool) -> Vec<String> {
    let removed = report
        .bindings
        .extract_if(.., |binding| is_removed(binding));
    removed.map(|binding| binding.source).collect()
}

/// The edits that remove the bindings which `edits` add, and bring back whatever goes. Taps count as ended.
pub fn reversal(report: &VhostReport, edits: &[Edit]) -> Vec<Edit> {
    let mut before = report.clone();
    before
        .bindings
        .retain(|binding| !is_tap(binding.to.name().raw()));
    let mut back: Vec<Edit> = edits
        .iter()
        .filter_map(Edit::new_binding)
        .filter(|binding| !before.bindings.contains(binding))
        .cloned()
        .map(Edit::Unbind)
        .collect();
    let mut after = before.clone();
    apply(&mut after, edits);
    apply(&mut after, &back);
    let queues: HashSet<&QueueName> = after.queues.iter().map(|(name, _)| name).collect();
    let exchanges: HashSet<&String> = after
        .exchanges
        .iter()
        .map(|exchange| &exchange.name)
        .collect();
    let bindings: HashSet<&BindingRow> = after.bindings.iter().collect();
    for (name, queue) in &before.queues {
        if !queues.contains(name) && queue.facts.exclusive != Some(true) {
            back.push(Edit::DeclareQueue(QueueDeclaration::from_report(
                name, queue,
            )));
        }
    }
    before
        .exchanges
        .retain(|exchange| !exchanges.contains(&exchange.name));
    before
        .bindings
        .retain(|binding| !bindings.contains(binding));
    back.extend(before.exchanges.into_iter().map(Edit::DeclareExchange));
    back.extend(before.bindings.into_iter().map(Edit::Bind));
    back
}

impl Edit {
    pub fn new_binding(&self) -> Option<&BindingRow> {
        let Self::Bind(binding) = self else {
            return None;
        };
        Some(binding)
    }
}

/// The edit that creates it, if it is a queue, an exchange or a binding.
pub fn creating(object: &DefinedObject) -> Option<Edit> {
    let arguments = object
        .fields
        .get("arguments")
        .and_then(|table| table.as_object());
    let arguments: Keys = arguments.cloned().into_iter().flatten().into_map();
    let is = |field: &str, value: bool| object.fields.get(field).is_some_and(|own| *own == value);
    let destination = object.text("destination");
    Some(match object.id.part {
        DefinitionsPart::Queues => Edit::DeclareQueue(QueueDeclaration {
            is_transient: is("durable", false),
            is_auto_delete: is("auto_delete", true),
            ..QueueDeclaration::durable(
                &VhostName::new(object.text("vhost")),
                &QueueName::new(object.text("name")),
                &arguments,
            )
        }),
        DefinitionsPart::Exchanges => Edit::DeclareExchange(ExchangeRow {
            name: object.text("name").to_owned(),
            kind: object.text("type").to_owned(),
            arguments,
            policy: None,
            is_internal: is("internal", true),
            is_auto_delete: is("auto_delete", true),
            is_transient: is("durable", false),
        }),
        DefinitionsPart::Bindings => Edit::Bind(BindingRow {
            source: object.text("source").to_owned(),
            to: match object.text("destination_type") {
                "queue" => Bound::Queue(QueueName::new(destination)),
                _ => Bound::Exchange(destination.to_owned()),
            },
            key: object.text("routing_key").to_owned(),
            arguments,
        }),
        DefinitionsPart::Vhosts
        | DefinitionsPart::Users
        | DefinitionsPart::Permissions
        | DefinitionsPart::TopicPermissions
        | DefinitionsPart::GlobalParameters
        | DefinitionsPart::Parameters
        | DefinitionsPart::Policies => return None,
    })
}
