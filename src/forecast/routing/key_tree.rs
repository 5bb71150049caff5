//! The bindings of an exchange by the words of their keys. A forecast routes one message for each binding that changes, so
//! trying every binding for each would take quadratic time.

use super::routes::{Key, words};
use rmqtop_model::BindingRow;
use std::collections::{BTreeMap, BTreeSet};

#[derive(Debug, Clone, Default, PartialEq)]
pub(super) struct KeyTree {
    /// The positions of the bindings whose keys end here.
    ends: Vec<usize>,
    branches: BTreeMap<String, Self>,
}

impl KeyTree {
    pub(super) fn new(bindings: &[BindingRow]) -> Self {
        let mut root = Self::default();
        for (position, binding) in bindings.iter().enumerate() {
            let mut node = &mut root;
            for word in words(&binding.key) {
                node = node.branches.entry(word.to_owned()).or_default();
            }
            node.ends.push(position);
        }
        root
    }

    /// The positions of all bindings that a direct or topic exchange matches with one of `keys`, and of a few others.
    pub(super) fn candidates(&self, keys: &[Key<'_>]) -> BTreeSet<usize> {
        let mut found = BTreeSet::new();
        for key in keys {
            match *key {
                Key::Exact(key) | Key::Like(key) => self.search(&words(key), &mut found),
                Key::Unbound => self.search(&[], &mut found),
                Key::Any => self.add_all(&mut found),
            }
        }
        found
    }

    fn search(&self, words: &[&str], found: &mut BTreeSet<usize>) {
        if let Some(anything) = self.branches.get("#") {
            anything.add_all(found);
        }
        match words {
            [] => found.extend(&self.ends),
            ["#", ..] => self.add_all(found),
            ["*", rest @ ..] => {
                for branch in self.branches.values() {
                    branch.search(rest, found);
                }
            }
            [word, rest @ ..] => {
                for name in [*word, "*"] {
                    if let Some(branch) = self.branches.get(name) {
                        branch.search(rest, found);
                    }
                }
            }
        }
    }

    fn add_all(&self, found: &mut BTreeSet<usize>) {
        found.extend(&self.ends);
        for branch in self.branches.values() {
            branch.add_all(found);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::KeyTree;
    use crate::routing::routes::{Chance, Key, matches};
    use rmqtop_model::{BindingRow, Bound, Keys, QueueName};
    use std::collections::BTreeSet;

    fn bindings(keys: impl Iterator<Item = String>) -> Vec<BindingRow> {
        keys.map(|key| BindingRow {
            source: "shop".to_owned(),
            to: Bound::Queue(QueueName::new("orders")),
            key,
            arguments: Keys::new(),
        })
        .collect()
    }

    #[test]
    fn no_binding_that_matches_is_left_out() {
        let words = ["a", "b", "", "*", "#"];
        let mut keys: Vec<String> = words.map(str::to_owned).into();
        for first in words {
            for second in words {
                keys.push(format!("{first}.{second}"));
                keys.extend(words.map(|third| format!("{first}.{second}.{third}")));
            }
        }
        let bindings = bindings(keys.iter().cloned());
        let tree = KeyTree::new(&bindings);
        let sent = keys
            .iter()
            .flat_map(|key| [Key::Exact(key), Key::Like(key)]);
        for key in sent.chain([Key::Any, Key::Unbound]) {
            let candidates = tree.candidates(&[key]);
            for (position, binding) in bindings.iter().enumerate() {
                for kind in ["direct", "topic"] {
                    let is_match = matches(kind, binding, &[key], None) != Chance::Never;
                    assert!(
                        !is_match || candidates.contains(&position),
                        "{kind} {key:?} {binding:?}"
                    );
                }
            }
        }
    }

    #[test]
    fn a_key_is_tried_only_with_its_own_binding() {
        let tree = KeyTree::new(&bindings((0..1000).map(|number| format!("*.{number}.#"))));
        for key in [Key::Exact("eu.7.paid"), Key::Like("*.7.#")] {
            assert_eq!(tree.candidates(&[key]), BTreeSet::from([7]));
        }
    }
}
