//! Real files with random damage. The targets in `fuzz/` cover only the parsers; this goes through
//! every lint, those of check scripts too.

use super::{CHECK, source};
use crate::lint::all;
use proptest::prelude::*;
use proptest::sample::Index;

const FILES: [(&str, &str); 5] = [
    (
        "haproxy.cfg",
        include_str!("../../../../tests/lint/haproxy.cfg"),
    ),
    (
        "node1.conf",
        include_str!("../../../../tests/lint/node1.conf"),
    ),
    (
        "node2.conf",
        include_str!("../../../../tests/lint/node2.conf"),
    ),
    (
        "keepalived",
        include_str!("../../../../tests/lint/sysconfig-keepalived"),
    ),
    ("haproxy_check.sh", CHECK),
];

/// Replaces up to `gone` characters at one place with `new`.
fn damaged(text: &str, edits: &[(Index, usize, String)]) -> String {
    let mut text: Vec<char> = text.chars().collect();
    for (place, gone, new) in edits {
        let at = place.index(text.len() + 1);
        text.splice(at..text.len().min(at + gone), new.chars());
    }
    text.into_iter().collect()
}

proptest! {
    #[test]
    fn damaged_files_never_crash_a_lint(
        edits in proptest::collection::vec(
            (any::<Index>(), 0..20_usize, r#"[ \n\r\t{}()"'`$#!|;@~\\é“0-9a-c-]{0,6}"#),
            1..12,
        ),
    ) {
        let sources = FILES.map(|(name, text)| source(name, &damaged(text, &edits)));
        for defect in all(&sources) {
            let file = sources.iter().find(|it| it.name == defect.file).unwrap();
            prop_assert!(defect.columns.end <= file.line(defect.line).chars().count(), "{defect:?}");
        }
    }
}
