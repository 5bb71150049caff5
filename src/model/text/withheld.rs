//! Marks what may be a secret: a password, or the contents of a message. It is never serialised or printed.

use std::fmt;

#[derive(Clone, Default, PartialEq, Eq, Hash, serde::Deserialize)]
pub struct Withheld<T>(pub T);

impl<T> fmt::Debug for Withheld<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Withheld")
    }
}
