//! Plays a recording to the console, a second at a time.

use rmqtop_console::{App, Msg};
use rmqtop_diagnosis::Chronicle;
use rmqtop_executor::Entry;
use rmqtop_model::Moment;
use rmqtop_testkit::recording::{Access, config, console, entries};
use std::sync::Arc;
use std::time::Duration;

pub(crate) enum Frame<'a> {
    Console(&'a App, Moment),
    History(&'a Chronicle),
}

/// `step` is the time between two frames of the console.
pub(crate) fn replay(name: &str, access: Access, step: Duration, mut show: impl FnMut(Frame<'_>)) {
    let config = config(access);
    let cluster = config.choose(None).unwrap();
    let mut app = console(cluster, None);
    let (mut batch, mut due, mut has_history) = (Vec::new(), None::<Moment>, false);
    for entry in entries(name, access) {
        match entry {
            Entry::Observed(observation) => {
                let mut now = due.unwrap_or(observation.at);
                while now < observation.at {
                    app.update(Msg::Observed(std::mem::take(&mut batch)), now);
                    show(Frame::Console(&app, now));
                    now = now.later(step);
                }
                due = Some(now);
                batch.push(observation);
            }
            Entry::History(gathered) => {
                let chronicle = Arc::new(Chronicle::from_gathered(
                    gathered,
                    &cluster.inventory,
                    Vec::new(),
                ));
                show(Frame::History(&chronicle));
                // The first is the console's own.
                if !std::mem::replace(&mut has_history, true) {
                    app.update(Msg::History(chronicle), due.unwrap());
                }
            }
        }
    }
}
