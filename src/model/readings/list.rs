//! Owns how much of a list is known, and sums with unknown parts. What is not visible is counted,
//! and never taken for zero.

use super::reading::Reading;
use crate::clients::applications::Subscriptions;
use crate::model::Model;
use crate::text::Shown;
use serde::{Deserialize, Serialize};

/// A list with three counts: how many exist, how many this user may see, how many were read.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Page<T> {
    /// How many there are in the whole cluster, including those hidden from the user.
    pub exist: Option<u64>,
    /// How many the user may see, according to the answer.
    pub total: Option<u64>,
    /// The rows that were read.
    pub rows: Vec<T>,
    /// Rows that could not be parsed.
    pub skipped_rows: usize,
    /// The user who asked.
    pub user: Option<Shown>,
}

impl<T> Default for Page<T> {
    fn default() -> Self {
        Self {
            exist: None,
            total: None,
            rows: Vec::new(),
            skipped_rows: 0,
            user: None,
        }
    }
}

impl<T> Page<T> {
    /// Whether the list is complete.
    pub fn is_whole(&self) -> bool {
        self.gap("rows").is_none()
    }

    /// Whether the user's rights may hide rows.
    pub fn may_hide(&self) -> bool {
        self.exist.is_none() || self.exist > self.total
    }

    /// Why the list of `things` is incomplete, with counts; `None` if it is complete. The only
    /// place that decides this.
    pub fn gap(&self, things: &str) -> Option<String> {
        let listed = self.rows.len() as u64;
        let read = listed + self.skipped_rows as u64;
        let all = self.exist.max(self.total);
        let of_all = all.map_or_else(|| "?".to_owned(), |all| all.to_string());
        match (self.total, self.exist) {
            (None, _) => Some(format!("it is not known how many {things} there are")),
            (Some(total), _) if total > read => {
                Some(format!("{listed} of {of_all} {things} could be listed"))
            }
            (Some(_), Some(exist)) if exist > read => {
                let user = self.user.as_ref().map_or("this user", Shown::as_str);
                Some(format!(
                    "{listed} of {exist} {things} are visible to {user}"
                ))
            }
            (Some(_), _) if self.skipped_rows > 0 => {
                Some(format!("{listed} of {of_all} {things} could be read"))
            }
            (Some(_), None) => Some(format!(
                "{listed} {things} could be listed; there may be more"
            )),
            (Some(_), Some(_)) => None,
        }
    }
}

/// A sum with parts that may be unknown.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Tally {
    known: u64,
    summands: usize,
    missing: usize,
}

impl Tally {
    /// The sum, if every part is known.
    pub fn whole(self) -> Option<u64> {
        (self.missing == 0).then_some(self.known)
    }

    /// The sum of the known parts, unless all are missing.
    pub fn at_least(self) -> Option<u64> {
        (self.missing == 0 || self.missing < self.summands).then_some(self.known)
    }

    /// `3 messages`, `at least 3 messages`, or `an unknown number of messages`.
    pub fn of(self, thing: &str) -> String {
        let s = if self.known == 1 { "" } else { "s" };
        if self.missing == 0 {
            format!("{} {thing}{s}", self.known)
        } else if self.missing == self.summands {
            format!("an unknown number of {thing}s")
        } else {
            format!("at least {} {thing}{s}", self.known)
        }
    }
}

impl FromIterator<Option<u64>> for Tally {
    fn from_iter<I: IntoIterator<Item = Option<u64>>>(summands: I) -> Self {
        let mut tally = Self::default();
        for summand in summands {
            tally += summand;
        }
        tally
    }
}

impl std::ops::Add for Tally {
    type Output = Self;

    fn add(self, other: Self) -> Self {
        Self {
            known: self.known.saturating_add(other.known),
            summands: self.summands + other.summands,
            missing: self.missing + other.missing,
        }
    }
}

impl std::ops::AddAssign<Option<u64>> for Tally {
    fn add_assign(&mut self, summand: Option<u64>) {
        self.summands += 1;
        match summand {
            Some(known) => self.known = self.known.saturating_add(known),
            None => self.missing += 1,
        }
    }
}

impl Model {
    /// Drops the lists of queues, clients and other resources that have more than `most` rows.
    pub fn drop_lists(&mut self, most: usize) {
        short(&mut self.queues, most);
        self.drop_client_lists(most);
        if self.catalog.last().is_some_and(|it| it.bindings() > most) {
            self.catalog.forget();
        }
        for list in self.resources.all_mut() {
            short(list, most);
        }
    }

    pub fn drop_client_lists(&mut self, most: usize) {
        short(&mut self.connections, most);
        short(&mut self.channels, most);
        if self.directory.identities.len() > most {
            self.directory = std::sync::Arc::default();
        }
        self.sessions
            .retain(|_, table| table.last().is_none_or(|table| table.len() <= most));
        self.publishers.retain(|_, counts| {
            counts
                .last()
                .is_none_or(|counts| counts.publications.len() <= most)
        });
        let has_many = |it: &Subscriptions| it.consumers.len() + it.clients.len() > most;
        if self.subscriptions.last().is_some_and(has_many) {
            self.subscriptions.forget();
        }
    }
}

fn short<T>(list: &mut Reading<Page<T>>, most: usize) {
    if list.last().is_some_and(|page| page.rows.len() > most) {
        list.forget();
    }
}

#[cfg(test)]
mod tests {
    use super::{Page, Tally};
    use crate::text::Shown;
    use rstest::rstest;

    fn page(exist: Option<u64>, total: Option<u64>, rows: usize, skipped: usize) -> Page<()> {
        Page {
            exist,
            total,
            rows: vec![(); rows],
            skipped_rows: skipped,
            user: Some(Shown::new("mon")),
        }
    }

    #[rstest]
    #[case(page(Some(2), Some(2), 2, 0), None)]
    #[case(page(Some(0), Some(0), 0, 0), None)]
    // A queue was deleted between the count and the list.
    #[case(page(Some(1), Some(2), 2, 0), None)]
    #[case(
        page(Some(812), Some(0), 0, 0),
        Some("0 of 812 queues are visible to mon")
    )]
    #[case(
        page(Some(812), Some(812), 500, 0),
        Some("500 of 812 queues could be listed")
    )]
    #[case(page(Some(3), Some(3), 2, 1), Some("2 of 3 queues could be read"))]
    #[case(
        page(Some(3), None, 2, 0),
        Some("it is not known how many queues there are")
    )]
    #[case(
        page(None, Some(2), 2, 0),
        Some("2 queues could be listed; there may be more")
    )]
    fn a_list_is_complete_only_if_its_counts_agree(
        #[case] page: Page<()>,
        #[case] gap: Option<&str>,
    ) {
        assert_eq!(page.gap("queues").as_deref(), gap);
        assert_eq!(page.is_whole(), gap.is_none());
    }

    #[rstest]
    #[case(&[], "0 messages", Some(0))]
    #[case(&[Some(1)], "1 message", Some(1))]
    #[case(&[Some(3), None], "at least 3 messages", None)]
    #[case(&[None, Some(0)], "at least 0 messages", None)]
    #[case(&[None], "an unknown number of messages", None)]
    fn sum_shows_when_some_counts_are_unknown(
        #[case] summands: &[Option<u64>],
        #[case] words: &str,
        #[case] whole: Option<u64>,
    ) {
        let tally: Tally = summands.iter().copied().collect();
        assert_eq!(
            (tally.of("message").as_str(), tally.whole()),
            (words, whole)
        );
    }
}
