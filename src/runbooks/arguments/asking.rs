//! Owns a form's starting context: the cluster, and what the operator selected or marked in it. A
//! runbook that cannot act on the marked items says so; it never picks something else.

use super::{Choice, Prompt};
use rmqtop_forecast::PolicyUse;
use rmqtop_model::{
    ConnectionRow, HostName, IntoTree, Looked, Model, Moment, NodeName, QueueRow, Subject,
};
use rmqtop_model::{PolicyLayer, VhostName};
use std::collections::BTreeSet;

/// The context in which a form opens.
#[derive(Debug, Clone)]
pub struct Asking<'a> {
    /// The cluster model.
    pub model: &'a Model,
    /// The node acted on, where one is selected.
    pub node: Option<&'a NodeName>,
    /// The selected host, or the host of whatever is selected.
    pub host: Option<&'a HostName>,
    /// The selected load balancer server.
    pub server: Option<Subject>,
    /// The selected policy.
    pub policy: Option<&'a PolicyUse>,
    /// The queues that are marked, or else the selected one.
    pub queues: Vec<&'a QueueRow>,
    /// The connections that are marked, or else the selected one; for channels, their connections.
    pub connections: Vec<ConnectionRow>,
    /// The fetched messages, if any of them are marked or selected.
    pub looked: Option<&'a Looked>,
    /// Everything that is marked.
    pub marks: &'a BTreeSet<Subject>,
    /// The nodes that are marked, if there are several.
    pub marked: Vec<NodeName>,
    /// The virtual host to which the console is confined.
    pub scope: Option<&'a VhostName>,
    /// Which kind of policy an editor is for.
    pub policy_layer: PolicyLayer,
    /// The current time.
    pub now: Moment,
}

impl Asking<'_> {
    /// The refusal of a runbook for one `thing`, if `of` finds several among the marks.
    pub(crate) fn refuse_several<T: Ord>(
        &self,
        thing: &str,
        of: impl Fn(&Subject) -> Option<T>,
    ) -> Option<Prompt> {
        let marked: BTreeSet<T> = self.marks.iter().filter_map(of).into_set();
        (marked.len() > 1).then(|| Prompt::Unanswerable(one_at_a_time(thing, marked.len())))
    }

    /// Every node, declared or listed, with its state.
    pub(crate) fn nodes(&self) -> Vec<Choice> {
        let names = self.model.members();
        names
            .iter()
            .map(|name| {
                let state = self.model.node(name, self.now).state;
                let choice = Choice::new(name.as_str(), name.as_str()).noted(state.words());
                Choice {
                    is_marked: self.marked.contains(name),
                    ..choice
                }
            })
            .collect()
    }

    /// Every node but the one acted on.
    pub(super) fn others(&self) -> Vec<Choice> {
        let is_target = |choice: &Choice| self.node.is_some_and(|it| it.as_str() == choice.value);
        let mut nodes = self.nodes();
        nodes.retain(|choice| !is_target(choice));
        nodes
    }
}

/// Why a runbook cannot act on everything that is marked.
pub(crate) fn one_at_a_time(thing: &str, marked: usize) -> String {
    format!("one {thing} at a time only, but {marked} are marked")
}
