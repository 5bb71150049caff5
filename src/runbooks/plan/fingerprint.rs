//! Owns the state on which a plan is based, as readable lines, and their digest: members with
//! state, version and type, the metadata store, the holder of each VIP. No counters and no ages,
//! which always change.

use super::Plan;
use crate::action::Action;
use rmqtop_model::text::words::and;
use rmqtop_model::{Inventory, Model, Moment, NodeName, NodeState, NodeView, Ordered, SourceKind};
use std::collections::BTreeMap;

/// The sources needed to compute the basis again.
pub const NEEDS: [SourceKind; 3] = [
    SourceKind::Management,
    SourceKind::Services,
    SourceKind::Vip,
];

/// Separates a line's subject from its value.
const IS: &str = ": ";
const STORE: &str = "metadata store";
const UNKNOWN: &str = "unknown";
const VIP: &str = "VIP ";

/// The basis of a plan made now, one line per subject, in a stable order.
pub fn basis(model: &Model, now: Moment) -> Vec<String> {
    let store = model
        .capability(now)
        .store
        .map_or_else(|| UNKNOWN.to_owned(), |store| store.to_string());
    let mut lines = vec![format!("{STORE}{IS}{store}")];
    let mut members = model.nodes(now);
    members.order_by(|a, b| a.name.cmp(&b.name));
    lines.extend(members.iter().map(member));
    for vip in model.vips(now) {
        // An unknown holder is not part of the basis; P10 warns about it.
        if vip.unknown.is_empty() {
            let holders = and(&vip.holders);
            lines.push(format!("{VIP}{}{IS}held by {holders}", vip.address));
        }
    }
    lines
}

/// Version and type of a stopped member are only remembered, so they do not count.
fn member(view: &NodeView<'_>) -> String {
    // Only some plans run `rabbitmqctl`; a later comparison may lack its answer.
    let state = view.state_without_tool();
    let mut line = format!("{}{IS}{}", view.name, state.words());
    if state == NodeState::Running {
        let version = view.version.map(|version| version.text.to_string());
        let node_type = view.node_type.map(|node_type| node_type.to_string());
        let draining = (view.draining == Some(true)).then(|| "draining".to_owned());
        for word in [version, node_type, draining].into_iter().flatten() {
            line = format!("{line} {word}");
        }
    }
    line
}

/// The digest of a basis.
pub fn of(basis: &[String]) -> String {
    digest(basis.join("\n").as_bytes())
}

/// The differences between the basis of `plan` and `model`, as text; empty if there are none.
pub fn moved(plan: &Plan, model: &Model, now: Moment) -> Vec<String> {
    let mut fresh = basis(model, now);
    // Old releases show maintenance mode only to `rabbitmqctl`, which not every step runs.
    for view in model
        .nodes(now)
        .iter()
        .filter(|view| view.draining.is_none())
    {
        let start = format!("{}{IS}", view.name);
        for line in fresh.iter_mut().filter(|line| line.starts_with(&start)) {
            let drained = format!("{line} draining");
            if plan.basis.contains(&drained) {
                *line = drained;
            }
        }
    }
    if of(&fresh) == plan.fingerprint {
        return Vec::new();
    }
    changes(&plan.action, &model.inventory, &plan.basis, &fresh)
}

/// The differences between two bases that matter to `action`.
pub fn changes(
    action: &Action,
    inventory: &Inventory,
    before: &[String],
    after: &[String],
) -> Vec<String> {
    // Each answer from an only address may be another member's, and requests do not depend on which.
    if inventory.only_node().is_some() && !action.requirements().runs_commands() {
        return Vec::new();
    }
    differences(before, after)
}

/// A basis as plans and journals store it. This is its only reader; the lines are a released format.
#[derive(Debug)]
pub struct Basis<'a> {
    /// The metadata store and the members.
    cluster: BTreeMap<&'a str, &'a str>,
    vips: BTreeMap<&'a str, &'a str>,
}

impl<'a> Basis<'a> {
    pub fn read(lines: &'a [String]) -> Self {
        let pairs = lines.iter().filter_map(|line| line.split_once(IS));
        let (vips, cluster) = pairs.partition(|(subject, _)| subject.starts_with(VIP));
        Self { cluster, vips }
    }

    pub(crate) fn store(&self) -> Option<&'a str> {
        self.cluster
            .get(STORE)
            .copied()
            .filter(|store| *store != UNKNOWN)
    }

    /// Whether a member only adds its version, and that is one which the plan knew from another member.
    fn expects_version(&self, was: &str, is: &str) -> bool {
        let mut words: Vec<&str> = is.split(' ').collect();
        words.retain(|word| !word.starts_with(|letter: char| letter.is_ascii_digit()));
        words.join(" ") == was && self.cluster.values().any(|other| *other == is)
    }

    pub fn has_member(&self, node: &NodeName) -> bool {
        self.cluster.contains_key(node.as_str())
    }

    pub(crate) fn running(&self) -> impl Iterator<Item = NodeName> {
        let lines = self.cluster.iter();
        let running = lines.filter(|(_, state)| state.starts_with(NodeState::Running.words()));
        running.filter_map(|(name, _)| NodeName::parse(name).ok())
    }
}

/// The lines in which two bases differ.
pub fn differences(before: &[String], after: &[String]) -> Vec<String> {
    let (before, after) = (Basis::read(before), Basis::read(after));
    let (mut words, mut doubts) = (Vec::new(), Vec::new());
    // A VIP whose holder was not seen on one side is no change. A missing member is.
    for (subject, was) in &before.vips {
        let other = after.vips.get(subject).filter(|is| *is != was);
        words.extend(other.map(|is| format!("{subject} was {was}, now {is}")));
    }
    for (subject, was) in &before.cluster {
        match after.cluster.get(subject) {
            Some(is) if is == was || before.expects_version(was, is) => {}
            Some(is) if lacks_only_type(was, is) => {
                doubts.push(format!("{subject} no longer reports its type"));
            }
            Some(is) if *is == NodeState::Running.words() && was.starts_with(is) => {
                words.push(format!(
                    "{subject} was {was}, and no longer answers as a member"
                ));
            }
            Some(is) => words.push(format!("{subject} was {was}, now {is}")),
            None => words.push(format!("{subject} was {was}, and is no longer a member")),
        }
    }
    for (subject, is) in &after.cluster {
        if !before.cluster.contains_key(subject) {
            words.push(format!("{subject} is new: {is}"));
        }
    }
    if words.is_empty() { doubts } else { words }
}

/// A member that waits for a dead peer does not report its type. The peer is the better reason.
fn lacks_only_type(was: &str, is: &str) -> bool {
    matches!(was.strip_prefix(is), Some(" disc" | " ram"))
}

/// FNV-1a, 64 bits, as 16 hexadecimal digits.
///
/// The same on every machine and in every release, which the standard hashers do not promise. It
/// detects accidents, not forgeries: whoever can forge a plan can forge its digest too.
pub fn digest(bytes: &[u8]) -> String {
    const OFFSET: u64 = 0xcbf2_9ce4_8422_2325;
    const PRIME: u64 = 0x0000_0100_0000_01b3;
    let hash = bytes.iter().fold(OFFSET, |hash, byte| {
        (hash ^ u64::from(*byte)).wrapping_mul(PRIME)
    });
    format!("{hash:016x}")
}

#[cfg(test)]
mod tests {
    use super::{differences, digest};

    #[test]
    fn a_missing_type_is_named_only_if_nothing_else_changed() {
        let before = ["a: running disc", "b: running disc"].map(String::from);
        let since = |after: [&str; 2]| differences(&before, &after.map(String::from));
        assert_eq!(
            since(["a: running", "b: running disc"]),
            ["a no longer reports its type"]
        );
        assert_eq!(
            since(["a: running", "b: down"]),
            ["b was running disc, now down"]
        );
    }

    #[test]
    fn a_version_that_becomes_known_is_a_change_only_if_it_is_new() {
        let since = |is: &str| {
            let basis = |line| ["a: running 4.3.6 disc", line].map(String::from);
            differences(&basis("b: running disc"), &basis(is)).len()
        };
        assert_eq!(since("b: running 4.3.6 disc"), 0);
        assert_eq!(since("b: running 4.2.0 disc"), 1);
        assert_eq!(since("b: running 4.3.6 disc draining"), 1);
    }

    /// Vectors of the FNV reference (isthe.com/chongo/tech/comp/fnv).
    #[test]
    fn the_digest_is_fnv_1a() {
        assert_eq!(digest(b""), "cbf29ce484222325");
        assert_eq!(digest(b"a"), "af63dc4c8601ec8c");
        assert_eq!(digest(b"foobar"), "85944171f73967e8");
    }
}
