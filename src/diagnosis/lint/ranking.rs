//! Orders and groups the defects of a lint, and says which of them count. Used by `lint` and `check --lint`.

use super::Defect;
use super::cluster::Linted;
use crate::findings::Severity;
use rmqtop_model::Ordered;
use std::collections::BTreeMap;

impl Linted {
    /// The defects, worst first, each with the places on other hosts that have the same.
    pub fn grouped(&self) -> Vec<(&Defect, Vec<String>)> {
        let (mut groups, mut firsts): (Vec<(&Defect, Vec<String>)>, _) =
            (Vec::new(), BTreeMap::new());
        let mut seen: BTreeMap<_, usize> = BTreeMap::new();
        for defect in &self.defects {
            let path = defect.file.split_once(":/").map_or(
                if defect.line == 0 { "" } else { &defect.file },
                |(_, path)| path,
            );
            let same = (
                defect.rule.id,
                path,
                &defect.words,
                defect.accepted.is_some(),
            );
            let nth = seen
                .entry((same, &defect.file))
                .and_modify(|it| *it += 1)
                .or_default();
            let first = *firsts.entry((same, *nth)).or_insert(groups.len());
            match groups.get_mut(first) {
                Some((_, others)) if defect.line == 0 => others.push(defect.file.clone()),
                Some((_, others)) => others.push(format!("{}:{}", defect.file, defect.line)),
                None => groups.push((defect, Vec::new())),
            }
        }
        groups.order_by_key(|(it, _)| (it.accepted.is_some(), std::cmp::Reverse(it.rule.severity)));
        groups
    }

    /// The worst severity; a file that could not be checked counts as unknown.
    pub fn worst(&self) -> Option<Severity> {
        let unknown = (!self.unread.is_empty()).then_some(Severity::Unknown);
        unknown.max(self.counting().map(|defect| defect.rule.severity).max())
    }

    /// The defects that are not accepted.
    pub fn counting(&self) -> impl DoubleEndedIterator<Item = &Defect> {
        let all = self.defects.iter();
        all.filter(|defect| defect.accepted.is_none())
    }

    /// The headlines that affect the exit code, each with its severity.
    pub fn headlines(&self) -> impl Iterator<Item = (Severity, String)> {
        let words = |defect: &Defect| format!("{}: {}", defect.file, defect.words);
        self.counting()
            .map(move |defect| (defect.rule.severity, words(defect)))
    }

    /// The first defect of the worst severity.
    pub fn first(&self) -> Option<&Defect> {
        let worst = self.counting().rev();
        worst.max_by_key(|defect| defect.rule.severity)
    }
}
