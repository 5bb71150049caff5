//! What taking messages does besides its purpose: to the messages themselves, to those that stay, and after a kill.

use super::{Batch, Part};
use crate::arguments::consent;
use crate::catalog::messages::amqp_access::conversion;
use crate::catalog::messages::{export_file, scan_limits};
use crate::effects::effect::Kind;
use crate::prelude::*;
use rmqtop_commands::messages::{HELD, window};
use rmqtop_commands::{ExportFile, Outlet};
use rmqtop_forecast::loss::transfer::{FOREIGN_USER_ID, PAST_LIMIT, REPUBLISHING};
use rmqtop_forecast::{Contents, Queue};
use rmqtop_model::text::format::bytes;

impl Batch<'_> {
    /// Every effect but where the messages go.
    pub(crate) fn caveats(&self) -> Vec<Effect> {
        let mut effects = match &self.outlet {
            Outlet::Broker => vec![
                Effect::change(FOREIGN_USER_ID),
                Effect::background(REPUBLISHING),
            ],
            Outlet::File(file) | Outlet::Copy(file) => self.of_file(file),
            Outlet::Nowhere | Outlet::Screen => Vec::new(),
        };
        match (&self.outlet, conversion(self.target)) {
            (Outlet::Broker | Outlet::File(_), Some(risk)) => effects.push(risk),
            // The originals stay as they are.
            (Outlet::Copy(_), Some(risk)) => {
                effects.push(Effect::background(format!("in the file, {risk}")));
            }
            (Outlet::Nowhere | Outlet::Screen, _) | (_, None) => {}
        }
        effects.extend(self.of_own_ttl());
        effects.extend(self.of_withheld());
        let has_limit = |part: &Part<'_>| part.queue.failure_limit().is_some();
        if self.puts_back() && self.parts.iter().any(has_limit) {
            effects.push(Effect::background(PAST_LIMIT));
        }
        if !self.empty.is_empty() {
            let names = self.empty.iter().map(|row| &row.name);
            effects.push(Effect::change("left out, because no message is ready").naming(names));
        }
        effects.extend(self.parts.iter().flat_map(|part| self.of_search(part)));
        let has_more = |part: &Part<'_>| part.queue.row.figures().ready > Some(part.count);
        if !self.is_search() && self.parts.iter().any(has_more) {
            effects.push(Effect::change(
                "it takes the first ones, which may differ from those that you looked at (see --only)",
            ));
        }
        effects.extend(self.of_interruption());
        effects
    }

    fn of_withheld(&self) -> Option<Effect> {
        let rows = self.parts.iter().map(|part| &part.queue.row);
        let mut total = 0;
        let mut names = Vec::new();
        for row in rows.chain(&self.empty) {
            if let Some(withheld @ 1..) = Contents(row.figures()).withheld() {
                total += withheld;
                names.push(&row.name);
            }
        }
        let words = format!(
            "{} will be left out, being delayed or held for dead lettering",
            count(total, "message")
        );
        (total > 0).then(|| Effect::change(words).naming(names))
    }

    /// A delay queue holds messages that are meant to expire, and to be dead-lettered then.
    fn of_own_ttl(&self) -> Option<Effect> {
        let delaying = self.parts.iter().map(|part| part.queue).filter(|queue| {
            queue.settings.dead_letter.is_some() && queue.row.figures().consumers <= Some(0)
        });
        let words = "a message with its own TTL is dropped when that ends, unless the target dead-letters it as these do";
        let effect = Effect::possible_loss(words).naming(delaying.map(Queue::name));
        (matches!(self.outlet, Outlet::Broker) && !effect.objects.is_empty())
            .then_some(effect.transient())
    }

    fn of_file(&self, file: &ExportFile) -> Vec<Effect> {
        let each = self.parts.iter();
        let each = each.map(|part| export_file::size(&part.queue.row, part.count));
        let size = each.sum::<Option<u64>>().map_or_else(
            || "of unknown size".to_owned(),
            |size| {
                let all = if self.is_search() {
                    " if all are of average size"
                } else {
                    ""
                };
                format!("about {}{all}", bytes(size))
            },
        );
        let path = Shown::new(&file.path);
        vec![
            Effect::change(format!("they are saved in {path}, {size}")).of_kind(Kind::Saved),
            Effect::background("in the file, a message loses its BCC keys"),
        ]
    }

    /// What happens to the messages that are fetched and put back.
    fn of_search(
        &self,
        Part {
            queue,
            count,
            holds,
        }: &Part<'_>,
    ) -> Vec<Effect> {
        match holds {
            Some(holds) => {
                scan_limits::effects(self.target.model, queue, *holds, self.wanted(queue, *count))
            }
            None if self.only.is_empty() => Vec::new(),
            None => {
                let search = Effect::change(format!(
                    "only the chosen messages go; to find them, those before them (at most {HELD}) are fetched and requeued, as by queue-look"
                ));
                [vec![search], consent::effects(&queue.requeue(HELD as u64))].concat()
            }
        }
    }

    /// What a stop or a kill leaves.
    fn of_interruption(&self) -> Vec<Effect> {
        let each = self.parts.iter();
        let each = each.map(|part| {
            part.count
                .min(window(self.wanted(part.queue, part.count)) as u64)
        });
        let at_once = each.max().unwrap_or(0);
        let mut notes = Vec::from_iter(match self.outlet {
            Outlet::Screen | Outlet::Nowhere => None,
            Outlet::Copy(_) => Some(
                "the file appears when it is complete; a kill may leave one that ends in .partial"
                    .to_owned(),
            ),
            Outlet::Broker | Outlet::File(_) => Some(format!(
                "ctrl-c stops it cleanly; if it is killed, up to {at_once} may be in both places"
            )),
        });
        if self.only.is_empty() && matches!(self.outlet, Outlet::Broker | Outlet::File(_)) {
            notes.push("it can be resumed; after a kill, that may move more than planned if new messages arrived".to_owned());
        }
        let risk = |words: &str, applies: &dyn Fn(&Part<'_>) -> bool| {
            let parts = self.parts.iter().filter(|part| applies(part));
            let effect = Effect::possible_loss(words).naming(parts.map(|part| part.queue.name()));
            (!effect.objects.is_empty()).then_some(effect)
        };
        let at_limit = risk(
            "if rmqtop is killed, messages at their delivery limit may be dropped",
            &|part| part.queue.settings.delivery_limit.is_some(),
        );
        let lacks_room = risk(
            "a message at its delivery limit that cannot be moved may be dropped, for lack of room for its copy",
            &|part| part.queue.requeue(at_once).losses().next().is_some(),
        );
        let notes = notes.into_iter().map(Effect::background);
        let at_limit = at_limit.map(|effect| effect.of_kind(Kind::AfterKill));
        notes.chain(at_limit).chain(lacks_room).collect()
    }
}
