//! Queues that share a line: that line in other details, and the list that it opens.

use super::{link, listed};
use crate::details::Page;
use crate::theme::Role;
use rmqtop_model::queues::family;
use rmqtop_model::text::words::count;
use rmqtop_model::{
    FamilyGroup, Membership, Ordered, QueueGroup, QueueName, QueueRow, Subject, VhostName,
};
use std::cmp::Reverse;

const LISTED: usize = 200;

/// Writes a row that opens a queue, or its family if it has one.
pub(crate) fn link_family<T>(
    page: &mut Page<'_>,
    group: &FamilyGroup<'_, T>,
    first: (&VhostName, &QueueName),
    note: &str,
) {
    let (vhost, name) = first;
    let note = if vhost.0.raw() == "/" {
        note.to_owned()
    } else {
        format!("{note}, vhost {vhost}")
    };
    let Some(pattern) = &group.pattern else {
        return link(page, Vec::new(), Subject::queue(vhost, name), &note);
    };
    let thing = Subject::QueueGroup(QueueGroup(Membership::Family(
        vhost.clone(),
        pattern.clone(),
    )));
    let rest = page.scene.span_raw(
        Role::Dim,
        format!("  {}, {note}", count(group.members.len(), "queue")),
    );
    page.link(Vec::new(), thing, pattern.as_str(), vec![rest]);
}

pub(crate) fn detail(page: &mut Page<'_>, group: &QueueGroup) {
    let app = page.scene.app;
    let mut members: Vec<&QueueRow> = match &group.0 {
        Membership::Parked => {
            page.say(
                Role::Dim,
                "They hold messages, and have neither consumers nor traffic.",
            );
            app.leading_queues()
                .filter(|line| line.is_parked())
                .flat_map(|line| &line.members)
                .collect()
        }
        Membership::Family(vhost, pattern) => {
            let prefix = pattern.raw().split('*').next().unwrap_or_default();
            let near = || {
                listed(app)
                    .iter()
                    .filter(|row| row.vhost == *vhost && row.name.0.raw().starts_with(prefix))
            };
            let names: Vec<_> = near().map(|row| ((), row.name.0.raw())).collect();
            near()
                .zip(family::patterns(&names))
                .filter(|(_, own)| own == pattern.raw())
                .map(|(row, _)| row)
                .collect()
        }
    };
    let subject = |row: &QueueRow| Subject::queue(&row.vhost, &row.name);
    members.order_by_cached_key(|row| {
        Reverse((app.flag(&subject(row)).is_some(), row.figures().messages))
    });
    page.heading(&count(members.len(), "queue"));
    page.some(&members, LISTED, |page, row| {
        let note = if group.0 == Membership::Parked {
            format!("vhost {}", row.vhost)
        } else {
            String::new()
        };
        link(page, Vec::new(), subject(row), &note);
    });
}
