//! Headers, properties and arguments as an operator types them: `K=V`, or a JSON object.

use crate::queues::settings::Keys;
use crate::text::Shown;
use serde_json::Value;

#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub enum PairError {
    #[error("write NAME=VALUE, or a JSON object")]
    Form,
    #[error("a name has at most 255 bytes")]
    LongName,
    #[error("{0} is given twice")]
    Twice(Shown),
}

/// A value is JSON if it reads back as it was typed, so `5` is a number, but `"5"` and `007` are text.
fn value(text: &str) -> Value {
    match serde_json::from_str::<Value>(text) {
        Ok(Value::Number(number))
            if number.to_string() != text || number.as_i64().is_none() && !number.is_f64() =>
        {
            text.into()
        }
        Ok(Value::Null) | Err(_) => text.into(),
        Ok(value) => value,
    }
}

pub fn parse<'a>(texts: impl IntoIterator<Item = &'a str>) -> Result<Keys, PairError> {
    let mut all = Keys::new();
    for text in texts {
        let pairs: Keys = if text.starts_with('{') {
            serde_json::from_str(text).map_err(|_error| PairError::Form)?
        } else {
            let pair = text
                .split_once('=')
                .filter(|(name, _)| !name.trim().is_empty());
            let (name, typed) = pair.ok_or(PairError::Form)?;
            Keys::from([(name.to_owned(), value(typed))])
        };
        for (name, value) in pairs {
            if name.len() > 255 {
                return Err(PairError::LongName);
            } else if all.insert(name.clone(), value).is_some() {
                return Err(PairError::Twice(Shown::new(&name)));
            }
        }
    }
    Ok(all)
}

const SEPARATORS: [char; 2] = [' ', ','];

/// The pairs in one line of a form: after a space or a comma, each word with `=` begins another.
pub fn split(line: &str) -> Vec<String> {
    let mut pairs: Vec<String> = Vec::new();
    for word in line.trim().split_inclusive(SEPARATORS) {
        match pairs.last_mut() {
            Some(last)
                if last.starts_with('{')
                    || !word.contains('=')
                    || last.matches('"').count() % 2 == 1 =>
            {
                last.push_str(word);
            }
            Some(last) => {
                last.truncate(last.trim_end_matches(SEPARATORS).len());
                pairs.push(word.to_owned());
            }
            None => pairs.push(word.to_owned()),
        }
    }
    pairs
}

/// Each pair as `parse` reads it.
pub fn written<'a>(pairs: impl IntoIterator<Item = (&'a String, &'a Value)>) -> Vec<String> {
    let write = |(name, own): (&String, &Value)| match own.as_str() {
        _ if name.contains('=') || name.starts_with('{') || own.is_null() => {
            serde_json::json!({ name: own }).to_string()
        }
        Some(text) if value(text) == *own => format!("{name}={text}"),
        _ => format!("{name}={own}"),
    };
    pairs.into_iter().map(write).collect()
}

#[cfg(test)]
mod tests {
    use super::{parse, split, written};
    use rstest::rstest;
    use serde_json::{Value, json};

    #[rstest]
    #[case("tenant=a, retry=3,c=x,y", json!({ "tenant": "a", "retry": 3, "c": "x,y" }))]
    #[case(r#"a="x, y=z", b=1"#, json!({ "a": "x, y=z", "b": 1 }))]
    #[case("a=5 b=true", json!({ "a": 5, "b": true }))]
    #[case(r#"a="5" b=007 c=1e3 d="#, json!({ "a": "5", "b": "007", "c": "1e3", "d": "" }))]
    #[case(r#"a=two words b="x y=z""#, json!({ "a": "two words", "b": "x y=z" }))]
    #[case(r#"{"a=b": null, "c": "d e=f"}"#, json!({ "a=b": null, "c": "d e=f" }))]
    #[case("id=18446744073709551615", json!({ "id": "18446744073709551615" }))]
    fn values_keep_their_types(#[case] line: &str, #[case] expected: Value) {
        let pairs = parse(split(line).iter().map(String::as_str)).unwrap();
        assert_eq!(json!(pairs), expected);
        assert_eq!(parse(written(&pairs).iter().map(String::as_str)), Ok(pairs));
    }
}
