//! The step of a runbook that is one request to the management API, and its proof: an object that is read back.
//! Planners use it; CONTRIBUTING.md has an example.

use crate::prelude::*;
use rmqtop_commands::{ApiAddress, ApiCall, Request};
use rmqtop_model::ObjectQuery;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use std::collections::BTreeMap;

/// A request with its proof. It is not sent if the proof holds already.
#[derive(Debug)]
pub(crate) struct RequestStep {
    pub(crate) id: String,
    pub(crate) title: String,
    pub(crate) deadline: Duration,
    pub(crate) request: Request,
    pub(crate) proof: Proof,
}

/// What a page of the management API shows once a request has worked.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Proof {
    /// The same as a statement, for people.
    pub(crate) goal: String,
    /// An object, or a list of them, after `/api/`.
    pub(crate) path: String,
    pub(crate) expected: Expected,
}

/// Fields are named by JSON pointers, and compared whole.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Expected {
    /// The object, or one in the list, has these fields.
    Present(BTreeMap<String, Value>),
    /// The broker says that there is no such object, or none in the list has these fields.
    Absent(BTreeMap<String, Value>),
    /// The page exists, and nothing on it has this field.
    Unset(String),
}

impl RequestStep {
    /// Sends it to the API of `target`.
    pub(crate) fn at(self, target: Target<'_>) -> Step {
        let call = ApiCall::Request(self.request);
        let at = ApiAddress::of(&target.model.inventory.api, target.host);
        target
            .step(&self.id, self.title, self.deadline)
            .sends(Change::Api { call, at })
            .only_if(target.takes_requests())
            .proved_by([self.proof.question()])
    }
}

impl Proof {
    pub(crate) fn question(self) -> Question {
        Question::read_back(self)
    }
}

/// The fields of a JSON object, as those that a proof expects.
pub(crate) fn fields(object: Value) -> BTreeMap<String, Value> {
    let Value::Object(object) = object else {
        return BTreeMap::new();
    };
    object
        .into_iter()
        .map(|(name, value)| (format!("/{name}"), value))
        .into_map()
}

/// An object or a list that a planner reads, with the fields that it needs.
pub(crate) fn lookup(path: &str, fields: &[&str]) -> Subject {
    let fields = fields.iter().map(|name| format!("/{name}")).collect();
    Subject::Object(ObjectQuery {
        path: path.to_owned(),
        fields,
        has_uris: false,
    })
}

/// The rows of a `lookup`; none if the broker has no such object.
pub(crate) fn looked_up<'m>(
    target: Target<'m>,
    subject: &Subject,
) -> Result<&'m [Vec<Value>], String> {
    let reading = target
        .model
        .objects
        .of(subject)
        .ok_or_else(|| format!("{} was not read", subject.name()))?;
    Ok(reading
        .known(SourceKind::Object, target.now)?
        .rows
        .as_deref()
        .unwrap_or_default())
}

impl Proof {
    pub(crate) fn goal(&self) -> &str {
        &self.goal
    }

    fn fields(&self) -> Vec<String> {
        match &self.expected {
            Expected::Present(fields) | Expected::Absent(fields) => {
                fields.keys().cloned().collect()
            }
            Expected::Unset(field) => vec![field.clone()],
        }
    }

    pub(crate) fn subject(&self) -> Subject {
        let (path, fields) = (self.path.clone(), self.fields());
        Subject::Object(ObjectQuery {
            path,
            fields,
            has_uris: false,
        })
    }

    pub(crate) fn judge(&self, model: &Model, now: Moment) -> Result<Judgement, String> {
        let reading = model.objects.of(&self.subject());
        let reading = reading.ok_or_else(|| format!("{} was not read", self.path))?;
        Ok(self.compare(reading.known(SourceKind::Object, now)?.rows.as_deref()))
    }

    fn compare(&self, rows: Option<&[Vec<Value>]>) -> Judgement {
        let Proof {
            goal,
            path,
            expected,
        } = self;
        let listed = rows.unwrap_or_default();
        let has = |fields: &BTreeMap<String, Value>| {
            listed.iter().any(|row| row.iter().eq(fields.values()))
        };
        let holds = match expected {
            Expected::Present(fields) => has(fields),
            Expected::Absent(fields) => !has(fields),
            Expected::Unset(_) => rows.is_some() && listed.iter().flatten().all(Value::is_null),
        };
        match rows {
            _ if holds => yes(goal.as_str()),
            None => no(format!("the broker has no {path}")),
            Some(_) if matches!(expected, Expected::Absent(_)) => {
                no(format!("{path} still shows it"))
            }
            Some([row]) => {
                let values = self.fields().into_iter().zip(row).map(|(field, value)| {
                    let name = field.rsplit('/').next().unwrap_or_default();
                    Shown::new(&format!("{name} {value}"))
                });
                no(format!("{path} shows {}", and(values)))
            }
            Some(_) => no(format!("{path} does not show it")),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::{Expected, Proof};
    use crate::plan::Verdict;
    use rstest::rstest;
    use serde_json::{Value, json};

    #[rstest]
    #[case(json!({ "present": { "/a": 1, "/b": {} } }), json!([[1, { "x": 1 }], [1, {}]]), true)]
    #[case(json!({ "present": { "/a": 1, "/b": {} } }), json!([[1, { "x": 1 }], [2, {}]]), false)]
    #[case(json!({ "present": {} }), json!([[]]), true)]
    #[case(json!({ "present": {} }), json!(null), false)]
    #[case(json!({ "absent": {} }), json!(null), true)]
    #[case(json!({ "absent": {} }), json!([[]]), false)]
    #[case(json!({ "absent": { "/a": 1 } }), json!([[2]]), true)]
    #[case(json!({ "absent": { "/a": 1 } }), json!([[2], [1]]), false)]
    #[case(json!({ "unset": "/a" }), json!([]), true)]
    #[case(json!({ "unset": "/a" }), json!([[null]]), true)]
    #[case(json!({ "unset": "/a" }), json!([[0]]), false)]
    #[case(json!({ "unset": "/a" }), json!(null), false)]
    fn fields_are_compared_whole_and_within_one_object(
        #[case] expected: Value,
        #[case] rows: Value,
        #[case] holds: bool,
    ) {
        let expected: Expected = serde_json::from_value(expected).unwrap();
        let proof = Proof {
            goal: "so".to_owned(),
            path: "things".to_owned(),
            expected,
        };

        let rows: Option<Vec<Vec<Value>>> = serde_json::from_value(rows).unwrap();
        let verdict = if holds {
            Verdict::Passed
        } else {
            Verdict::Failed
        };
        assert_eq!(proof.compare(rows.as_deref()).verdict, verdict);
    }
}
