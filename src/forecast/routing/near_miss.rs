//! Says why the bindings of an exchange miss a message, the nearest first. Used by `route_trace`.

use super::routes::{Chance, Exchange, Key, has_headers, overlap};
use rmqtop_model::text::words::count;
use rmqtop_model::{BindingRow, Keys, Ordered};
use serde_json::{Map, Value};

const NEAREST: usize = 3;

pub(super) fn nearest<'e>(
    exchange: &'e Exchange,
    key: &str,
    headers: &Map<String, Value>,
) -> Vec<(&'e BindingRow, String)> {
    let judged = exchange.bindings.iter().map(|binding| {
        let (distance, why) = if exchange.kind == "headers" {
            by_headers(&binding.arguments, headers)
        } else {
            by_key(exchange.kind == "topic", &binding.key, key)
        };
        (distance, binding, why)
    });
    let mut all: Vec<_> = judged.collect();
    all.order_by_key(|(distance, ..)| *distance);
    let nearest = all.into_iter().take(NEAREST);
    nearest.map(|(_, binding, why)| (binding, why)).collect()
}

fn by_key(is_topic: bool, bound: &str, key: &str) -> (usize, String) {
    let fits =
        |bound: &str, key: &str| bound == key || (is_topic && overlap(bound, Key::Exact(key)));
    let is_glued = |word: &str| word.len() > 1 && word.contains(['*', '#']);
    let slip = if fits(&bound.to_lowercase(), &key.to_lowercase()) {
        "upper and lower case differ"
    } else if fits(bound.trim(), key.trim()) {
        "one of them has a space at an end"
    } else if !is_topic && overlap(bound, Key::Exact(key)) {
        "a direct exchange takes * and # literally"
    } else if is_topic && bound.split('.').any(is_glued) {
        "* and # only stand for whole words between dots"
    } else {
        let why = is_topic.then(|| by_words(bound, key));
        let why = why.unwrap_or_else(|| "it needs exactly that key".to_owned());
        return (1 + strsim::osa_distance(bound, key), why);
    };
    (0, slip.to_owned())
}

fn by_words(pattern: &str, key: &str) -> String {
    let words = |text| str::split(text, '.').filter(move |_| !str::is_empty(text));
    let (wanted, given): (Vec<&str>, Vec<&str>) = (words(pattern).collect(), words(key).collect());
    let differs = |(own, theirs): &(&&str, &&str)| **own != "*" && own != theirs;
    let is_fixed = |(own, _): &(&&str, &&str)| **own != "#";
    let first = wanted.iter().zip(&given).take_while(is_fixed).find(differs);
    let is_open = wanted.contains(&"#");
    let last = wanted
        .iter()
        .rev()
        .zip(given.iter().rev())
        .take_while(is_fixed)
        .find(differs);
    match first.or(last.filter(|_| is_open)) {
        Some((own, theirs)) => format!("it needs `{own}` where the key has `{theirs}`"),
        None if is_open => "the key lacks some of its words".to_owned(),
        None => format!(
            "it takes keys of {}, and this has {}",
            count(wanted.len(), "word"),
            given.len()
        ),
    }
}

fn by_headers(wanted: &Keys, headers: &Map<String, Value>) -> (usize, String) {
    let mode = wanted
        .get("x-match")
        .and_then(Value::as_str)
        .unwrap_or("all");
    let all = if mode.ends_with("-with-x") {
        "all-with-x"
    } else {
        "all"
    };
    let unmet = wanted.iter().filter(|(name, value)| {
        let alone = Keys::from([
            ("x-match".to_owned(), all.into()),
            ((*name).clone(), (*value).clone()),
        ]);
        *name != "x-match" && has_headers(&alone, headers) == Chance::Never
    });
    let unmet: Vec<String> = unmet
        .map(|(name, value)| match headers.get(name) {
            Some(has) if has.is_string() != value.is_string() => {
                format!("{name} must be {value}, and has another type")
            }
            Some(_) => format!("{name} must be {value}"),
            None => format!("the header {name} is missing"),
        })
        .collect();
    match unmet.len() {
        0 => (
            0,
            "it names no header that counts; those with x- do not".to_owned(),
        ),
        number => (number, unmet.join(", ")),
    }
}
