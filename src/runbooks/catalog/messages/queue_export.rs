//! `queue-export`: writes messages to a file. They stay in their queue, or leave it once they are on disk.

use super::amqp_access;
use super::export_file::{FILE, export_file, way_back};
use super::message_choice::{LIMIT, MATCH, ONLY, selection};
use super::move_steps::{Batch, MoveRequest};
use super::queue_names::{self, QUEUE};
use crate::action::Selection;
use crate::arguments::consent::{ACCEPT_LOSS, Consent};
use crate::catalog::policy::VHOST_OF_CHOICE;
use crate::prelude::*;
use rmqtop_commands::Outlet;
use rmqtop_forecast::routing::topology;

pub(crate) static EXPORT: RunbookSpec = RunbookSpec {
    name: "queue-export",
    known_as: &["dump"],
    group: Group::Queues,
    words: "save a queue's messages in a file",
    details: "The file is JSON Lines of mode 600, which queue-import reads. The messages stay in their queue; \
        with --remove, each leaves it after it is on disk.",
    args: &[
        QUEUE,
        VHOST_OF_CHOICE,
        Arg {
            key: "output",
            place: Place::Needed,
            help: "a new file",
            ..FILE
        },
        MATCH,
        LIMIT,
        ONLY,
        Arg {
            key: "remove",
            takes: Takes::Flag {
                field: "remove",
                off: "stay in the queue",
                on: "are removed",
            },
            label: "originals",
            help: "remove each message from the queue after it is on disk",
            ..OPTION
        },
        ACCEPT_LOSS,
    ],
    make: Some(|given| {
        if !given.has("output") {
            return Err(Fault::new("output", "name the file"));
        }
        let optional = |key: &str| given.has(key).then(|| given.shown(key));
        Ok(Action::QueueExport {
            vhost: VhostName(given.shown("vhost")),
            queue: QueueName(given.shown("queue")),
            output: given.shown("output"),
            filter: optional(MATCH.key),
            which: selection(given)?,
            remove: optional("remove"),
        })
    }),
    harm: |action| {
        if matches!(action, Action::QueueExport { remove: None, .. }) {
            Harm::None
        } else {
            Harm::Disruption
        }
    },
    forbids: no_member_runs,
    patience: amqp_access::COUNTED_WITHIN,
    requires: Requirements {
        asks: amqp_access::ASKS,
        looks_into: queue_names::looked_up,
        follow_ups: |asked| {
            let Action::QueueExport { output, .. } = asked.action else {
                return Vec::new();
            };
            vec![Fact::NewFile(output.raw().to_owned())]
        },
        uses_amqp: true,
        permissions: &[Permission::Read],
        ..API_ONLY
    },
    ..USUAL
};

pub(crate) fn plan(
    target: Target<'_>,
    (vhost, queue): (&VhostName, &QueueName),
    (filter, which): (Option<&Shown>, &Selection),
    (remove, consent): (Option<&Shown>, Consent),
) -> Result<Draft, Refusal> {
    let file = export_file(target, &mut Checks::new(target.action))?;
    let outlet = match remove {
        Some(_) => Outlet::File(file.clone()),
        None => Outlet::Copy(file.clone()),
    };
    let topology = topology::of_vhost(target.model, vhost, [queue], target.now);
    let request = MoveRequest {
        vhost,
        queues: std::slice::from_ref(queue),
        which,
        filter: filter.map(Shown::raw),
        outlet,
    };
    let (mut checks, batch) = Batch::of(target, &topology, request, consent)?;
    let steps = batch.own_steps(&mut checks, "export")?;
    let fate = remove.map_or("copied, and stay there", |_| "saved, and then removed");
    let first = format!(
        "{} of {queue} (vhost {vhost}) will be {fate}",
        batch.messages()
    );
    let effects = [vec![Effect::change(first).leading()], batch.caveats()].concat();
    let way_back = remove.map(|_| way_back(target.model, &file, vhost, &[queue], ""));
    Ok(checks
        .plan(target, effects, steps)?
        .closing(way_back.unwrap_or_default()))
}
