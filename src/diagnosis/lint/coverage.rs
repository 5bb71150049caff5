//! What `lint` did not check, so that its silence about a file is never taken for approval.

use super::document::Document;
use super::keepalived_setup::Setup;
use super::{Defect, Kind, of};
use rmqtop_model::Ordered;
use rmqtop_model::syntax::haproxy::live::within_limits;
use rmqtop_model::syntax::{limits, rabbitmq};

/// The most defects that are reported.
const DEFECTS: usize = 10_000;

pub(super) fn gaps(documents: &[Document], kinds: &[Kind]) -> Vec<String> {
    let mut gaps: Vec<String> = documents
        .iter()
        .zip(kinds)
        .filter_map(|(it, kind)| of_file(it, *kind))
        .collect();
    for setup in Setup::all(&of(documents, kinds, Kind::Keepalived)) {
        let name = &setup.main.name;
        if let Some(why) = setup.exceeded_limit() {
            gaps.push(format!("{name} was not checked: {why}"));
        } else if setup.config.body.is_empty() && !setup.config.wanted.is_empty() {
            gaps.push(format!(
                "{name} only includes other files, which were not checked"
            ));
        } else {
            let includes = setup
                .config
                .wanted
                .iter()
                .map(|it| (&it.at, "the files of this `include` were not read"));
            let unclear = setup
                .config
                .faults
                .iter()
                .filter(|it| it.what.ends_with("understood"))
                .map(|it| (&it.at, it.what.as_str()));
            gaps.extend(
                includes
                    .chain(unclear)
                    .take(100)
                    .map(|(at, why)| format!("{}:{}: {why}", at.file, at.line)),
            );
        }
    }
    gaps.dedup();
    gaps
}

fn of_file(document: &Document, kind: Kind) -> Option<String> {
    let Document { name, text, .. } = document;
    let limit = if kind == Kind::Haproxy {
        within_limits(text).err()
    } else {
        limits::exceeded(text)
    };
    if let Some(limit) = limit {
        return Some(format!("{name} was not checked: {limit}"));
    }
    let line_of = |start: &str| {
        Some(
            text.lines()
                .position(|line| line.trim_start().starts_with(start))?
                + 1,
        )
    };
    let has_settings = document.host().is_some() && rabbitmq::read(text).refused.is_empty();
    // A host's other files arrive without the lines that no rule needs.
    let must_have_text = document.host().is_none()
        || ["/haproxy.cfg", "/keepalived.conf"]
            .iter()
            .any(|it| name.ends_with(it));
    let is_comment = |line: &str| line.trim().is_empty() || line.trim().starts_with(['#', '!']);
    match kind {
        Kind::Other if must_have_text && text.trim().is_empty() => Some(format!("{name} is empty")),
        Kind::Other if must_have_text && text.lines().all(is_comment) => {
            Some(format!("{name} contains only comments"))
        }
        Kind::Template | Kind::Other if !has_settings => {
            Some(format!("{name} is {kind}, and was not checked"))
        }
        Kind::Rabbitmq => Some(format!(
            "{name}:{}: the files of this `include` were not read",
            line_of("include ")?
        )),
        Kind::Keepalived => Some(format!(
            "{name}:{}: lines for one host only (`@ID`) were not checked",
            line_of("@")?
        )),
        Kind::Template
        | Kind::Other
        | Kind::Haproxy
        | Kind::Script
        | Kind::Options
        | Kind::Terms
        | Kind::Hosts => None,
    }
}

/// Keeps the worst defects of too many, and says so.
pub(super) fn cap(defects: &mut Vec<Defect>) -> Option<String> {
    let more = defects.len().checked_sub(DEFECTS).filter(|it| *it > 0)?;
    defects.order_by_key(|it| std::cmp::Reverse(it.rule.severity));
    defects.truncate(DEFECTS);
    Some(format!("{more} more defects exceed the limit of {DEFECTS}"))
}
