//! Owns two helpers for reading the configuration file: a string or a list of strings, and readable
//! versions of serde's errors. Knows no key of the file.

use serde::Deserialize;
use serde::de::{Deserializer, SeqAccess, Visitor};
use std::fmt;

/// Turns serde's error into a sentence that names the nearest known key.
pub(super) fn explain(message: &str) -> String {
    let mut quoted = message.split('`').skip(1).step_by(2);
    if !message.starts_with("unknown field") {
        let first = message.lines().next().unwrap_or(message);
        return wrong_type(first).unwrap_or_else(|| first.to_owned());
    }
    let Some(unknown) = quoted.next() else {
        return message.to_owned();
    };
    if unknown.ends_with("password") {
        return format!(
            "a password is never written here; use {unknown}_env, {unknown}_file or \
             {unknown}_command"
        );
    }
    if unknown == "token" {
        return "a token is never written here; use token_command".to_owned();
    }
    let known: Vec<&str> = quoted.collect();
    let near = known
        .iter()
        .map(|key| (strsim::damerau_levenshtein(unknown, key), key))
        .filter(|(distance, key)| *distance <= 3.min(key.len().max(2) / 2 + 1))
        .min();
    match near {
        Some((_, key)) => format!("unknown key `{unknown}`; did you mean `{key}`?"),
        None => format!(
            "unknown key `{unknown}`; known keys here: {}",
            known.join(", ")
        ),
    }
}

/// What to write instead of a value of the wrong type, without the names of Rust's types.
fn wrong_type(message: &str) -> Option<String> {
    let (found, expected) = message
        .strip_prefix("invalid ")?
        .rsplit_once(", expected ")?;
    let text = found
        .strip_prefix("type: string \"")
        .and_then(|it| it.strip_suffix('"'));
    let wanted = match expected {
        "u8" => "a whole number from 0 to 255",
        "u16" => "a whole number from 0 to 65535",
        "u32" | "u64" | "usize" => "a whole number, 0 or more",
        "i32" | "i64" => "a whole number",
        "f64" => "a number",
        "a boolean" => "true or false",
        _ => return None,
    };
    Some(match (text, expected) {
        (Some(word @ ("true" | "false")), "a boolean") => format!("write {word} without quotes"),
        (Some(number), _) if expected != "a boolean" && number.parse::<i64>().is_ok() => {
            format!("write the number without quotes: {number}")
        }
        _ => format!("invalid {found}, expected {wanted}"),
    })
}

/// A string or a list of strings.
#[derive(Debug, Clone)]
pub(super) struct OneOrMany(pub(super) Vec<String>);

impl OneOrMany {
    /// A list is an argv; a single string is split at white space, and never passed to a shell.
    pub(super) fn into_argv(self) -> Vec<String> {
        match self.0.as_slice() {
            [line] => line.split_whitespace().map(str::to_owned).collect(),
            _ => self.0,
        }
    }
}

impl<'de> Deserialize<'de> for OneOrMany {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        struct Words;
        impl<'de> Visitor<'de> for Words {
            type Value = OneOrMany;

            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("a string or a list of strings")
            }

            fn visit_str<E: serde::de::Error>(self, text: &str) -> Result<Self::Value, E> {
                Ok(OneOrMany(vec![text.to_owned()]))
            }

            fn visit_seq<A: SeqAccess<'de>>(self, mut list: A) -> Result<Self::Value, A::Error> {
                let mut values = Vec::new();
                while let Some(text) = list.next_element::<String>()? {
                    values.push(text);
                }
                Ok(OneOrMany(values))
            }
        }
        deserializer.deserialize_any(Words)
    }
}

#[cfg(test)]
mod tests {
    #[rstest::rstest]
    #[case(
        "type: string \"15672\", expected u16",
        "write the number without quotes: 15672"
    )]
    #[case(
        "type: string \"true\", expected a boolean",
        "write true without quotes"
    )]
    #[case(
        "value: integer `70000`, expected u16",
        "invalid value: integer `70000`, expected a whole number from 0 to 65535"
    )]
    fn a_value_of_the_wrong_type_gets_advice(#[case] error: &str, #[case] advice: &str) {
        assert_eq!(super::explain(&format!("invalid {error}")), advice);
    }
}
