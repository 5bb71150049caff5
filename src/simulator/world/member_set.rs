//! Owns a small set of members, each identified by its index in the list of hosts.

/// A set of at most 16 members, kept compact because there may be 100,000 queues.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct MemberSet(u16);

impl MemberSet {
    /// The first `count` members.
    pub fn first(count: usize) -> Self {
        (0..count).collect()
    }

    /// Only the member `at`.
    pub fn only(at: usize) -> Self {
        [at].into_iter().collect()
    }

    /// Whether it contains `at`.
    pub fn has(self, at: usize) -> bool {
        self.0 & bit(at) != 0
    }

    /// Adds `at`.
    pub fn add(&mut self, at: usize) {
        self.0 |= bit(at);
    }

    /// Removes `at`.
    pub fn remove(&mut self, at: usize) {
        self.0 &= !bit(at);
    }

    /// The members in both sets.
    #[must_use]
    pub fn and(self, other: Self) -> Self {
        Self(self.0 & other.0)
    }

    /// The members in this set but not in the other.
    #[must_use]
    pub fn without(self, other: Self) -> Self {
        Self(self.0 & !other.0)
    }

    /// The number of members.
    pub fn len(self) -> usize {
        self.0.count_ones() as usize
    }

    /// Whether it is empty.
    pub fn is_empty(self) -> bool {
        self.0 == 0
    }

    /// The member indexes, in order.
    pub fn iter(self) -> impl Iterator<Item = usize> {
        (0..16).filter(move |at| self.has(*at))
    }

    /// Whether `some` contains more than half of this set.
    pub fn is_majority(self, some: Self) -> bool {
        self.and(some).len() * 2 > self.len()
    }
}

fn bit(at: usize) -> u16 {
    u32::try_from(at)
        .ok()
        .and_then(|at| 1_u16.checked_shl(at))
        .unwrap_or(0)
}

impl FromIterator<usize> for MemberSet {
    fn from_iter<I: IntoIterator<Item = usize>>(all: I) -> Self {
        let mut members = Self::default();
        all.into_iter().for_each(|at| members.add(at));
        members
    }
}
