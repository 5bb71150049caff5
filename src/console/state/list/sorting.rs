//! The order of a list.

use super::Value;
use std::cmp::Ordering;

/// The sorting of a list.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Sorting {
    /// The column's id.
    pub column: &'static str,
    /// The direction.
    pub order: Order,
}

impl Sorting {
    /// The same column in reverse order.
    #[must_use]
    pub fn reversed(self) -> Self {
        Self {
            order: self.order.reversed(),
            ..self
        }
    }
}

/// A sort direction.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Order {
    /// The smallest value first.
    Ascending,
    /// The greatest value first.
    Descending,
}

impl Order {
    fn reversed(self) -> Self {
        match self {
            Self::Ascending => Self::Descending,
            Self::Descending => Self::Ascending,
        }
    }

    fn compare(self, one: &Value<'_>, other: &Value<'_>) -> Ordering {
        match (self, one, other) {
            (Self::Ascending, _, _) | (_, Value::Unknown, _) | (_, _, Value::Unknown) => {
                one.cmp(other)
            }
            (Self::Descending, _, _) => other.cmp(one),
        }
    }
}

/// Sorts an index by the values of its rows; equal rows keep their order.
pub(super) fn sort(index: &mut Vec<usize>, mut values: Vec<Value<'_>>, order: Order) {
    let mut keyed: Vec<(Value<'_>, usize)> = index
        .iter()
        .map(|row| {
            let value = values.get_mut(*row).map(std::mem::take);
            (value.unwrap_or_default(), *row)
        })
        .collect();
    keyed.sort_by(|(one, _), (other, _)| order.compare(one, other));
    index.clear();
    index.extend(keyed.into_iter().map(|(_, row)| row));
}
