//! Sorting, and collecting into B-trees, without a copy of the sorting code for each caller.
//!
//! The standard library compiles its sort again for every closure, and `collect` into a B-tree sorts too. Use these
//! instead, except on a path that a benchmark measures.

use std::cmp::Ordering;
use std::collections::{BTreeMap, BTreeSet};
use std::mem;

/// The stable sorts of a slice.
pub trait Ordered<T> {
    fn order_by(&mut self, compare: impl FnMut(&T, &T) -> Ordering);

    /// Calls `key` once for each element.
    fn order_by_cached_key<K: Ord>(&mut self, key: impl FnMut(&T) -> K);

    fn order_by_key<K: Ord>(&mut self, mut key: impl FnMut(&T) -> K) {
        self.order_by(|one, other| key(one).cmp(&key(other)));
    }

    fn order(&mut self)
    where
        T: Ord,
    {
        self.order_by(T::cmp);
    }
}

#[expect(clippy::indexing_slicing, reason = "`swaps` stays below the length")]
impl<T> Ordered<T> for [T] {
    fn order_by(&mut self, mut compare: impl FnMut(&T, &T) -> Ordering) {
        let mut by_index = |one: usize, other: usize| compare(&self[one], &self[other]);
        for (one, other) in swaps(self.len(), &mut by_index) {
            self.swap(one, other);
        }
    }

    fn order_by_cached_key<K: Ord>(&mut self, key: impl FnMut(&T) -> K) {
        let keys: Vec<K> = self.iter().map(key).collect();
        for (one, other) in swaps(self.len(), &mut |one, other| keys[one].cmp(&keys[other])) {
            self.swap(one, other);
        }
    }
}

/// The swaps that sort `len` elements, which `compare` knows by their places before the first swap.
fn swaps(len: usize, compare: &mut dyn FnMut(usize, usize) -> Ordering) -> Vec<(usize, usize)> {
    let mut sources: Vec<usize> = (0..len).collect();
    sources.sort_by(|one, other| compare(*one, *other));
    let mut swaps = Vec::new();
    for start in 0..len {
        // Follows one cycle of the permutation. A place that is filled becomes its own source.
        let mut place = start;
        while let Some(slot) = sources.get_mut(place) {
            let source = mem::replace(slot, place);
            if source == start {
                break;
            }
            swaps.push((place, source));
            place = source;
        }
    }
    swaps
}

pub trait IntoTree: IntoIterator + Sized {
    fn into_set(self) -> BTreeSet<Self::Item>
    where
        Self::Item: Ord,
    {
        let mut set = BTreeSet::new();
        for item in self {
            set.insert(item);
        }
        set
    }

    /// The last value of a key wins.
    fn into_map<K: Ord, V>(self) -> BTreeMap<K, V>
    where
        Self: IntoIterator<Item = (K, V)>,
    {
        let mut map = BTreeMap::new();
        for (key, value) in self {
            map.insert(key, value);
        }
        map
    }
}

impl<I: IntoIterator> IntoTree for I {}

#[cfg(test)]
mod tests {
    use super::{IntoTree, Ordered};
    use proptest::prelude::*;
    use std::collections::BTreeMap;

    proptest! {
        #[test]
        fn the_results_are_those_of_the_standard_library(pairs: Vec<(u8, u8)>) {
            let key = |pair: &(u8, u8)| pair.0 % 8;
            let [mut expected, mut plain, mut cached] = [(); 3].map(|()| pairs.clone());
            expected.sort_by_key(key);
            plain.order_by_key(key);
            cached.order_by_cached_key(key);
            prop_assert_eq!((&plain, &cached), (&expected, &expected));
            prop_assert_eq!(pairs.clone().into_map(), BTreeMap::from_iter(pairs));
        }
    }
}
