//! Changes of queues, exchanges and bindings as data: how the broker applies them, and which edits reverse them. A plan
//! keeps the latter in its journal.

use crate::model::broker::QueueType;
use crate::model::collections::IntoTree;
use crate::model::definitions::{Object, Part};
use crate::model::name::{NodeName, QueueName, VhostName};
use crate::model::queue::report::QueueReport;
use crate::model::queue::settings::Keys;
use crate::model::vhost::{BindingRow, Bound, ExchangeRow, VhostReport, is_tap};
use serde::{Deserialize, Serialize};
use std::collections::HashSet;

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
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

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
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

impl VhostReport {
    /// Returns the auto-delete exchanges that the broker deletes besides.
    pub fn apply(&mut self, edits: &[Edit]) -> Vec<String> {
        let mut vanished = Vec::new();
        for edit in edits {
            let mut unbound = self.apply_one(edit);
            while let Some(source) = unbound.pop() {
                if self
                    .exchange(&source)
                    .is_some_and(|exchange| exchange.is_auto_delete)
                    && self.bindings.iter().all(|binding| binding.source != source)
                {
                    unbound.extend(self.apply_one(&Edit::DeleteExchange(source.clone())));
                    vanished.push(source);
                }
            }
        }
        vanished
    }

    /// Returns the exchanges that lose a binding.
    fn apply_one(&mut self, edit: &Edit) -> Vec<String> {
        match edit {
            Edit::Bind(binding) if self.bindings.contains(binding) => {}
            Edit::Bind(binding) => self.bindings.push(binding.clone()),
            Edit::DeclareExchange(exchange) if self.exchange(&exchange.name).is_some() => {}
            Edit::DeclareExchange(exchange) => self.exchanges.push(exchange.clone()),
            Edit::DeclareQueue(queue) => {
                match self.queues.iter_mut().find(|(name, _)| *name == queue.name) {
                    Some((_, present)) => present.arguments.clone_from(&queue.arguments),
                    None => self.queues.push((queue.name.clone(), queue.empty_queue())),
                }
            }
            Edit::Unbind(removed) => return self.unbind(|binding| binding == removed),
            Edit::DeleteExchange(name) => {
                self.exchanges.retain(|exchange| exchange.name != *name);
                let deleted = Bound::Exchange(name.clone());
                return self.unbind(|binding| binding.source == *name || binding.to == deleted);
            }
            Edit::DeleteQueue(name) => {
                self.queues.retain(|(queue, _)| queue != name);
                let deleted = Bound::Queue(name.clone());
                return self.unbind(|binding| binding.to == deleted);
            }
        }
        Vec::new()
    }

    fn unbind(&mut self, is_removed: impl Fn(&BindingRow) -> bool) -> Vec<String> {
        let removed = self.bindings.extract_if(.., |binding| is_removed(binding));
        removed.map(|binding| binding.source).collect()
    }

    /// The edits that remove the bindings which `edits` add, and bring back whatever goes. Taps count as ended.
    pub fn reversal(&self, edits: &[Edit]) -> Vec<Edit> {
        let mut before = self.clone();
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
        after.apply(edits);
        after.apply(&back);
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

    pub fn has(&self, object: &Bound) -> bool {
        match object {
            Bound::Queue(queue) => self.queues.iter().any(|(name, _)| name == queue),
            Bound::Exchange(name) => self.exchange(name).is_some(),
        }
    }
}

impl Edit {
    pub fn new_binding(&self) -> Option<&BindingRow> {
        let Self::Bind(binding) = self else {
            return None;
        };
        Some(binding)
    }
}

impl Object {
    /// The edit that creates it, if it is a queue, an exchange or a binding.
    pub fn edit(&self) -> Option<Edit> {
        let arguments = self
            .fields
            .get("arguments")
            .and_then(|table| table.as_object());
        let arguments: Keys = arguments.cloned().into_iter().flatten().into_map();
        let is = |field: &str, value: bool| self.fields.get(field).is_some_and(|own| *own == value);
        let destination = self.text("destination");
        Some(match self.id.part {
            Part::Queues => Edit::DeclareQueue(QueueDeclaration {
                is_transient: is("durable", false),
                is_auto_delete: is("auto_delete", true),
                ..QueueDeclaration::durable(
                    &VhostName::new(self.text("vhost")),
                    &QueueName::new(self.text("name")),
                    &arguments,
                )
            }),
            Part::Exchanges => Edit::DeclareExchange(ExchangeRow {
                name: self.text("name").to_owned(),
                kind: self.text("type").to_owned(),
                arguments,
                policy: None,
                is_internal: is("internal", true),
                is_auto_delete: is("auto_delete", true),
                is_transient: is("durable", false),
            }),
            Part::Bindings => Edit::Bind(BindingRow {
                source: self.text("source").to_owned(),
                to: match self.text("destination_type") {
                    "queue" => Bound::Queue(QueueName::new(destination)),
                    _ => Bound::Exchange(destination.to_owned()),
                },
                key: self.text("routing_key").to_owned(),
                arguments,
            }),
            Part::Vhosts
            | Part::Users
            | Part::Permissions
            | Part::TopicPermissions
            | Part::GlobalParameters
            | Part::Parameters
            | Part::Policies => return None,
        })
    }
}
