//! What the details of an application, a node or a part of the broker say about its usage.

use super::{advice, age, cpu, memory, percent, unusual};
use crate::details::Page;
use crate::panes::unasked;
use crate::theme::Role;
use rmqtop_model::{NodeName, SourceKind, Subject, UsageRow};

fn sentence(row: &UsageRow) -> String {
    let figures: Vec<String> = row
        .share
        .map(percent)
        .into_iter()
        .chain(memory(row))
        .collect();
    format!("{} ({}) {}", row.name, figures.join(", "), row.doing)
}

/// The rows without details of their own.
pub(super) fn detail(page: &mut Page<'_>, _thing: &Subject) {
    page.heading("Not of a known application or queue");
    for row in page
        .scene
        .app
        .model
        .usage
        .last()
        .iter()
        .flat_map(|report| &report.rows)
        .filter(|row| row.part.is_some())
    {
        page.say(Role::Text, &sentence(row));
    }
}

/// The row of an application in full, which the table may have cut.
pub(crate) fn of_application(page: &mut Page<'_>, thing: &Subject) {
    let report = page
        .scene
        .app
        .model
        .usage
        .known(SourceKind::Usage, page.scene.at);
    if let Some(row) = report
        .ok()
        .and_then(|report| report.rows.iter().find(|row| row.subject == *thing))
    {
        page.say(
            Role::Text,
            &format!("Usage {} ago: {}", age(&page.scene), sentence(row)),
        );
        for pattern in &row.patterns {
            page.say(Role::Warn, &advice(row, pattern, page.scene.app));
        }
    }
}

/// The first `most` rows of a member.
pub(crate) fn of_member(page: &mut Page<'_>, node: &NodeName, most: usize) {
    let app = page.scene.app;
    let Some(report) = app.model.usage.last() else {
        if app.model.sees_members()
            && app.model.is_usage_cheap(page.scene.at)
            && app.model.usage.failure().is_none()
        {
            page.heading("Usage");
            page.say(Role::Dim, &unasked(&page.scene));
        }
        return;
    };
    page.heading(&format!("Usage, estimated {} ago", age(&page.scene)));
    if let Some(used) = report.members.get(node).and_then(|member| member.cpu) {
        page.say(Role::Text, &format!("CPU: {}", cpu(used)));
    }
    for row in report.on(node).take(most) {
        let share = page.scene.span_raw(
            Role::Text,
            format!("  {:>4} {}  ", row.share.map_or_default(percent), row.name),
        );
        page.line(vec![
            share,
            page.scene
                .span_raw(Role::Dim, unusual(row).next().unwrap_or_default()),
        ]);
    }
}
