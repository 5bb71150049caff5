//! Which member stopped last, for every way in which three members can go down.

use super::{ShutdownRecord, StartOrder, compared, of, of_journal};
use crate::plan::Verdict;
use jiff::Timestamp;
use rmqtop_model::{Moment, NodeFiles, NodeName, Patience, StopRecord, WholeStop};
use std::collections::BTreeSet;
use std::time::Duration;

fn node(letter: char) -> NodeName {
    NodeName::parse(&format!("rabbit@{letter}")).unwrap()
}

fn nodes(letters: &str) -> Vec<NodeName> {
    letters.chars().map(node).collect()
}

/// `"a abc"`: a saw a, b and c running when it stopped.
fn files(texts: &[&str]) -> Vec<(NodeName, NodeFiles)> {
    let read = |text: &&str| {
        let (name, ran) = text.split_once(' ').unwrap();
        let files = NodeFiles {
            ran: Some(nodes(ran)),
            ..NodeFiles::default()
        };
        (node(name.chars().next().unwrap()), files)
    };
    texts.iter().map(read).collect()
}

fn accounts(files: &[(NodeName, NodeFiles)]) -> Vec<ShutdownRecord<'_>> {
    let account = |(node, files)| ShutdownRecord { node, files };
    files
        .iter()
        .map(|(node, files)| account((node, files)))
        .collect()
}

fn judged(texts: &[&str], lost: &str) -> StartOrder {
    let files = files(texts);
    of(&accounts(&files), &nodes(lost).into_iter().collect())
}

fn waves(texts: &[&str]) -> StartOrder {
    StartOrder::Known(texts.iter().map(|wave| nodes(wave)).collect())
}

#[test]
fn member_that_stopped_last_starts_first() {
    assert_eq!(
        judged(&["a abc", "b bc", "c c"], ""),
        waves(&["c", "b", "a"])
    );
    assert_eq!(
        judged(&["a a", "b abc", "c ac"], ""),
        waves(&["a", "c", "b"])
    );
    assert_eq!(judged(&["a a"], ""), waves(&["a"]));
}

#[test]
fn members_that_lost_power_together_start_together() {
    assert_eq!(judged(&["a abc", "b abc", "c abc"], ""), waves(&["abc"]));
    assert_eq!(judged(&["a abc", "b bc", "c bc"], ""), waves(&["bc", "a"]));
}

#[test]
fn order_is_unknown_if_two_members_each_ran_alone() {
    assert!(matches!(
        judged(&["a a", "b b"], ""),
        StartOrder::Unknown(_)
    ));
    assert!(matches!(
        judged(&["a abc", "b b", "c c"], ""),
        StartOrder::Unknown(_)
    ));
}

#[test]
fn a_lost_member_blocks_only_those_that_saw_it_running_at_the_end() {
    let blocked = StartOrder::Blocked {
        lost: nodes("c"),
        newest: nodes("b"),
    };
    assert_eq!(judged(&["a abc", "b bc"], "c"), blocked);
    assert_eq!(judged(&["a abc", "b b"], "c"), waves(&["b", "a"]));
    let both = StartOrder::Blocked {
        lost: nodes("bc"),
        newest: nodes("a"),
    };
    assert_eq!(judged(&["a abc"], "bc"), both);
}

#[test]
fn force_booted_member_does_not_wait_for_peers() {
    let mut files = files(&["a abc", "b bc"]);
    files[1].1.patience = Patience::Forced;
    let lost: BTreeSet<NodeName> = nodes("c").into_iter().collect();
    assert_eq!(of(&accounts(&files), &lost), waves(&["b", "a"]));
    // Forced although another member ran longer, so each would continue with its own data.
    files[1].1.patience = Patience::Waits;
    files[0].1.patience = Patience::Forced;
    files[1].1.ran = Some(nodes("b"));
    assert!(matches!(
        of(&accounts(&files), &lost),
        StartOrder::Unknown(_)
    ));
}

#[test]
fn without_a_record_the_order_is_not_guessed() {
    let mut files = files(&["a abc", "b b"]);
    files[0].1.ran = None;
    let order = of(&accounts(&files), &BTreeSet::new());
    assert!(matches!(order, StartOrder::Unknown(_)));
}

fn record(stopped: &str) -> StopRecord {
    let at = Timestamp::UNIX_EPOCH;
    StopRecord {
        run: "19700101-000000-0001".to_owned(),
        who: "me@here".to_owned(),
        planned: WholeStop::default(),
        stopped: nodes(stopped).into_iter().map(|node| (node, at)).collect(),
    }
}

#[test]
fn disks_take_priority_over_the_journal() {
    let mut files = files(&["a abc", "b bc", "c c"]);
    let known = |files: &[(NodeName, NodeFiles)], stopped| {
        let waves: Vec<Vec<NodeName>> = ["c", "b", "a"].iter().map(|w| nodes(w)).collect();
        let now = Moment::ORIGIN.later(Duration::from_secs(600));
        compared(&record(stopped), &waves, &accounts(files), now)
    };
    assert_eq!(known(&files, "abc").verdict, Verdict::Passed);
    let answer = known(&files, "cba");
    assert_eq!(answer.verdict, Verdict::Warning);
    assert!(
        answer.words().contains("rmqtop trusts the disks"),
        "{answer:?}"
    );
    // The same order, but its host says that it stopped ten minutes later.
    files[2].1.ended = Some(Duration::from_secs(5));
    let answer = known(&files, "abc");
    assert_eq!(answer.verdict, Verdict::Warning);
    assert!(answer.words().contains("a different stop"), "{answer:?}");
}

#[test]
fn the_journal_is_only_used_if_it_covers_all_members() {
    let (a, b, c) = (node('a'), node('b'), node('c'));
    let known = of_journal(&record("abc"), &[&a, &b, &c]).unwrap();
    assert_eq!(StartOrder::Known(known), waves(&["c", "b", "a"]));
    assert_eq!(of_journal(&record("ab"), &[&a, &b, &c]), None);
}
