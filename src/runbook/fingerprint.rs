//! Owns the state on which a plan is based, as readable lines, and their digest: members with
//! state, version and type, the metadata store, the holder of each VIP. No counters and no ages,
//! which always change.

use super::plan::Plan;
use crate::model::Model;
use crate::model::moment::Moment;
use crate::model::node::{NodeState, NodeView};
use crate::model::observation::SourceKind;
use crate::model::words::and;
use std::collections::BTreeMap;

/// The sources needed to compute the basis again.
pub const NEEDS: [SourceKind; 3] = [
    SourceKind::Management,
    SourceKind::Services,
    SourceKind::Vip,
];

/// Separates a line's subject from its value.
const IS: &str = ": ";

/// The basis of a plan made now, one line per subject, in a stable order.
pub fn basis(model: &Model, now: Moment) -> Vec<String> {
    let store = model
        .capability(now)
        .store
        .map_or_else(|| "unknown".to_owned(), |store| store.to_string());
    let mut lines = vec![format!("metadata store{IS}{store}")];
    let mut members = model.nodes(now);
    members.sort_by(|a, b| a.name.cmp(&b.name));
    lines.extend(members.iter().map(member));
    for vip in model.vips(now) {
        // An unknown holder is not part of the basis; P10 warns about it.
        if vip.unknown.is_empty() {
            let holders = and(&vip.holders);
            lines.push(format!("VIP {}{IS}held by {holders}", vip.address));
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
    // Each answer from an only address may be another member's, and requests do not depend on which.
    if model.inventory.only_node().is_some() && !plan.action.requirements().runs_commands() {
        return Vec::new();
    }
    let fresh = basis(model, now);
    if of(&fresh) == plan.fingerprint {
        return Vec::new();
    }
    differences(&plan.basis, &fresh)
}

fn differences(before: &[String], after: &[String]) -> Vec<String> {
    let (before, after) = (by_subject(before), by_subject(after));
    let (mut words, mut doubts) = (Vec::new(), Vec::new());
    for (subject, was) in &before {
        match after.get(subject) {
            Some(is) if is == was => {}
            Some(is) if lacks_only_type(was, is) => {
                doubts.push(format!("{subject} no longer reports its type"));
            }
            Some(is) => words.push(format!("{subject} was {was}, now {is}")),
            // Not seen by this check. A missing member, however, is a change.
            None if subject.starts_with("VIP ") => {}
            None => words.push(format!("{subject} was {was}, and is no longer a member")),
        }
    }
    for (subject, is) in &after {
        if !before.contains_key(subject) && !subject.starts_with("VIP ") {
            words.push(format!("{subject} is new: {is}"));
        }
    }
    if words.is_empty() { doubts } else { words }
}

/// A member that waits for a dead peer does not report its type. The peer is the better reason.
fn lacks_only_type(was: &str, is: &str) -> bool {
    matches!(was.strip_prefix(is), Some(" disc" | " ram"))
}

fn by_subject(lines: &[String]) -> BTreeMap<&str, &str> {
    let lines = lines.iter();
    lines.filter_map(|line| line.split_once(IS)).collect()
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

    /// Vectors of the FNV reference (isthe.com/chongo/tech/comp/fnv).
    #[test]
    fn the_digest_is_fnv_1a() {
        assert_eq!(digest(b""), "cbf29ce484222325");
        assert_eq!(digest(b"a"), "af63dc4c8601ec8c");
        assert_eq!(digest(b"foobar"), "85944171f73967e8");
    }
}
