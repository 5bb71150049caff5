//! Says how to go on by hand after a migration or an upgrade that did not finish. Used when a step fails, and
//! when a run is abandoned.

use crate::broker::release::{ReleaseChange, ReleaseVerb};
use crate::messages::migration::Migration;
use crate::shell::argv::quoted;
use rmqtop_model::{Aim, IntoTree, Pause, QueueMigration, Rmqtop, RunId, Shown};
use std::collections::BTreeSet;

impl Migration {
    /// How to end a redeclaration without its run.
    fn by_hand(&self, aim: &Aim, run: &RunId, queue: &QueueMigration) -> Vec<String> {
        let [vhost, name, holding] =
            [&self.vhost.0, &queue.name.0, &queue.holding().0].map(|it| quoted(it.as_str()));
        let admit = self.pause.map(|Pause { limit }| {
            let limit = limit.map_or_else(|| "none".to_owned(), |it| it.to_string());
            format!(
                "{}, to let clients back in",
                aim.bare(Rmqtop::run(format!(
                    "connection-limit {limit} --vhost {vhost}"
                )))
            )
        });
        let steps = [
            format!(
                "{}, for a missing queue, binding or permission",
                aim.bare(Rmqtop::run(format!("definitions-restore {run}")))
            ),
            format!(
                "{}, if that queue has messages",
                aim.bare(Rmqtop::run(format!(
                    "queue-move {holding} --to {name} --vhost {vhost}"
                )))
            ),
            format!(
                "{}, and likewise the queue rmqtop.migration.{run}…",
                aim.bare(Rmqtop::run(format!(
                    "queue-delete {holding} --vhost {vhost} --if-empty"
                )))
            ),
        ];
        admit
            .into_iter()
            .chain(steps)
            .map(|it| format!("then: {it}"))
            .collect()
    }

    /// Where the messages are after this output, and how to go on without resuming.
    pub fn remains(&self, aim: &Aim, run: &RunId, output: &[Shown]) -> Vec<String> {
        let said: BTreeSet<&str> = output.iter().map(Shown::raw).into_set();
        let is_done = |it: &&QueueMigration| said.contains(self.finished(&it.name).as_str());
        let open: Vec<&QueueMigration> = self.queues.iter().filter(|it| !is_done(it)).collect();
        let fullest = open.iter().rev().max_by_key(|it| it.messages);
        let mut lines = vec![match fullest {
            None => "every queue was migrated, and has its messages".to_owned(),
            Some(it) => format!(
                "the messages of {0} are in {0}, in {1}, or divided between them; delete neither, nor any \
                 other queue named like the second",
                it.name,
                it.holding()
            ),
        }];
        let options = self.options();
        let options: Vec<String> = options
            .iter()
            .map(|it| quoted(Shown::new(it).as_str()))
            .collect();
        if let Some(it) = fullest.copied().or(self.queues.first()) {
            if self.redeclares {
                return [lines, self.by_hand(aim, run, it)].concat();
            }
            lines.push(format!(
                "to finish what was begun: {}",
                aim.bare(Rmqtop::run(format!(
                    "quorum-migrate {} {}",
                    quoted(it.name.0.as_str()),
                    options.join(" ")
                )))
            ));
        }
        lines.extend(self.pause.map(|Pause { limit }| {
            let limit = limit.map_or_else(|| "none".to_owned(), |it| it.to_string());
            format!(
                "that also lets clients back in. By hand: {}, for missing queues, bindings and \
                 permissions; then {}",
                aim.bare(Rmqtop::run(format!("definitions-restore {run}"))),
                aim.bare(Rmqtop::run(format!(
                    "connection-limit {limit} --vhost {}",
                    quoted(self.vhost.0.as_str())
                )))
            )
        }));
        lines
    }
}

impl ReleaseChange {
    /// How to return to the old release if this command fails. Even a failed boot spoils the data for it.
    pub fn way_back(&self, aim: &Aim) -> String {
        let Self {
            node,
            from,
            service,
            ..
        } = self;
        let start = aim.run(format!("start-node {node}"));
        if self.verb == ReleaseVerb::CopyData {
            return format!("To undo it: abandon this run, and {start}");
        }
        let [dir, copy, failed] =
            [self.dir.as_str(), &self.copy(), &(self.copy() + ".failed")].map(quoted);
        let others = self.other_dirs.iter().map(|other| {
            let aside = self.stamp.copy_of(other);
            let [dir, copy, failed] = [other.raw(), &aside, &format!("{aside}.failed")].map(quoted);
            // It may be empty, or a mount point.
            format!(" && mkdir {failed} && find {dir} -mindepth 1 -maxdepth 1 -exec mv -t {failed} {{}} + && cp -a {copy}/. {dir}")
        });
        let others: String = others.collect();
        format!(
            "To undo it: abandon this run; on the host of {node}, as root, install RabbitMQ {from} and its \
             Erlang again, and run `systemctl stop {service} && mkdir {failed} && mv {dir}/* {failed} && \
             cp -a {copy}/. {dir}{others}`; then {start}"
        )
    }
}
