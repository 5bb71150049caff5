//! The feature flag that a new cluster lacks, because its management plugin was enabled after the first start.

use super::SHORT;
use super::broker::Broker;
use crate::prelude::*;
use rmqtop_commands::Request;
use rmqtop_commands::{ApiAddress, ApiCall};
use rmqtop_model::Feature;

const UNROUTABLE_METRIC: &str = "drop_unroutable_metric";

/// A flag cannot be disabled again, so a cluster that is in use keeps its own.
pub(super) fn step(asked: Asked<'_>, first: &Broker<'_>) -> Option<Step> {
    let is_needed = first.is_blank() && first.release.has(Feature::OptionalUnroutableMetric);
    is_needed.then(|| {
        let flag = Shown::new(UNROUTABLE_METRIC);
        let call = ApiCall::Request(Request::enable_flag(&flag));
        let at = ApiAddress::of(&asked.model.inventory.api, first.host);
        let title = format!("enable {flag}, so that unroutable messages are counted");
        first
            .step("flag", title, SHORT)
            .sends(Change::Api { call, at })
            .proved_by([Question::flag_enabled(flag)])
    })
}
