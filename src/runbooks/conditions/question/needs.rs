//! Works out what must be observed to answer questions: as little as possible, because some of it starts
//! an Erlang VM on a host.

use super::Question;
use rmqtop_model::{IntoTree, SourceKind, Subject};
use std::collections::{BTreeMap, BTreeSet};

/// What must be observed to answer some questions.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Needs {
    /// The sources to query.
    pub kinds: BTreeSet<SourceKind>,
    /// The sources that only these hosts, or the hosts of these nodes, need to answer.
    pub only: BTreeMap<SourceKind, BTreeSet<Subject>>,
    /// The things to look up individually.
    pub things: BTreeSet<Subject>,
    /// What another cluster must answer, with its name.
    pub target: Option<(String, Box<Needs>)>,
}

impl Needs {
    /// The sources needed to answer all of `questions`.
    pub fn of<'a>(questions: impl IntoIterator<Item = &'a Question>) -> Self {
        let mut needs = Self::default();
        for question in questions {
            needs.ask(question);
        }
        needs
    }

    fn ask(&mut self, question: &Question) {
        if let Question::AtTarget { cluster, question } = question {
            let (_, needs) = self
                .target
                .get_or_insert_with(|| (cluster.clone(), Box::default()));
            return needs.ask(question);
        }
        for kind in question.needs() {
            self.add(*kind, question.asks_alone());
        }
        self.things.extend(question.looks_into());
    }

    /// Adds a source that all hosts, or `one` alone, must answer.
    fn add(&mut self, kind: SourceKind, one: Option<Subject>) {
        let is_new = self.kinds.insert(kind);
        match one {
            Some(one) if is_new => {
                self.only.insert(kind, [one].into_set());
            }
            Some(one) => {
                if let Some(ones) = self.only.get_mut(&kind) {
                    ones.insert(one);
                }
            }
            None => {
                self.only.remove(&kind);
            }
        }
    }

    /// Whether nothing needs to be asked.
    pub fn is_empty(&self) -> bool {
        self.kinds.is_empty() && self.things.is_empty() && self.target.is_none()
    }
}

#[cfg(test)]
mod tests {
    use crate::conditions::question::{MaintenanceWord, Needs, Question};
    use rmqtop_model::{NodeName, SourceKind, Subject};
    use std::collections::BTreeSet;

    #[test]
    fn polls_single_nodes_only_if_no_question_needs_the_others() {
        let node = |name: &str| NodeName::parse(name).unwrap();
        let alone = |name| Question::alone(node(name));
        let drained = Question::drained(node("rabbit@a"), MaintenanceWord::Status);
        let needs = Needs::of(&[alone("rabbit@a"), alone("rabbit@b")]);
        let both: BTreeSet<Subject> = ["rabbit@a", "rabbit@b"]
            .map(|name| Subject::Node(node(name)))
            .into();
        assert_eq!(needs.only, [(SourceKind::NodeStatus, both)].into());
        for order in [
            [alone("rabbit@a"), drained.clone()],
            [drained, alone("rabbit@a")],
        ] {
            let needs = Needs::of(&order);
            assert!(needs.kinds.contains(&SourceKind::NodeStatus));
            assert!(needs.only.is_empty(), "{order:?}");
        }
    }
}
