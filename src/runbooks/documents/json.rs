//! A plan or a refusal as the JSON that `rmqtop plan` prints.

use crate::advice::refusal::Refusal;
use crate::plan::Plan;
use serde::Serialize;

/// The version of the JSON format; additions do not change it.
const SCHEMA: u8 = 1;

#[derive(Serialize)]
struct PlanDocument<'a> {
    schema: u8,
    plan: &'a Plan,
}

#[derive(Serialize)]
struct RefusalDocument<'a> {
    schema: u8,
    refusal: &'a Refusal,
}

pub fn plan(plan: &Plan) -> serde_json::Result<String> {
    serde_json::to_string_pretty(&PlanDocument {
        schema: SCHEMA,
        plan,
    })
}

pub fn refusal(refusal: &Refusal) -> serde_json::Result<String> {
    serde_json::to_string_pretty(&RefusalDocument {
        schema: SCHEMA,
        refusal,
    })
}
