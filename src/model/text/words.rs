//! Owns how sentences name lists and counts: one form for all of them.

use std::fmt::Display;

/// How many names a sentence lists.
const NAMED: usize = 5;

/// `a`, `a and b`, `a, b and c`; `nobody` for none.
pub fn and(names: impl IntoIterator<Item = impl Display>) -> String {
    let names: Vec<_> = names.into_iter().map(|name| name.to_string()).collect();
    match names.as_slice() {
        [] => "nobody".to_owned(),
        [one] => one.clone(),
        [others @ .., last] => format!("{} and {last}", others.join(", ")),
    }
}

/// The first few, and how many more there are.
pub fn some(names: impl IntoIterator<Item = impl Display>) -> String {
    let mut names = names.into_iter();
    let mut words: Vec<_> = names
        .by_ref()
        .take(NAMED)
        .map(|name| name.to_string())
        .collect();
    let more = names.count();
    if more > 0 {
        words.push(format!("and {more} more"));
    }
    words.join(", ")
}

/// `1 queue`, `2 queues`.
pub fn count(number: impl TryInto<u64>, thing: &str) -> String {
    match number.try_into().unwrap_or(u64::MAX) {
        1 => format!("1 {thing}"),
        number => format!("{number} {thing}s"),
    }
}

/// The name that a mistyped one probably means: it differs only in case, or by few keystrokes, or
/// contains what was typed.
pub fn nearest<'a>(typed: &str, known: impl IntoIterator<Item = &'a str>) -> Option<&'a str> {
    let typed = typed.to_lowercase();
    let most = (typed.chars().count() / 3).clamp(1, 4);
    let near = known.into_iter().filter_map(|name| {
        let lower = name.to_lowercase();
        let distance = strsim::osa_distance(&typed, &lower);
        let is_part = typed.len() > 2 && lower.contains(&typed);
        (distance <= most || is_part).then_some((distance, name))
    });
    near.min().map(|(_, name)| name)
}

/// Capitalises the first letter, for a sentence that stands alone.
pub fn capitalised(words: &str) -> String {
    let mut letters = words.chars();
    let first = letters.next().into_iter().flat_map(char::to_uppercase);
    first.chain(letters).collect()
}
