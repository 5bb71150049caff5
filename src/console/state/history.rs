//! The time before the console was started: its incidents, and the brokers' samples for charts of an hour or a day.

use super::App;
use super::effect::Effect;
use super::notice::Tone;
use rmqtop_diagnosis::Chronicle;
use rmqtop_model::text::words::count;
use rmqtop_model::{ChartSeries, SampleQuery};
use rmqtop_model::{Moment, SourceFailure, Subject};
use std::sync::Arc;
use std::time::Duration;

/// How often the samples of a long chart are read.
const REFRESH: Duration = Duration::from_secs(60);

/// In minutes.
const SHORT_SPAN: u32 = 15;

/// The answer to `Effect::Samples`.
#[derive(Debug, Clone)]
pub struct Sampled {
    pub query: SampleQuery,
    pub answer: Result<ChartSeries, SourceFailure>,
}

#[derive(Debug, Clone, Default)]
pub(crate) struct Earlier {
    pub(crate) chronicle: Option<Arc<Chronicle>>,
    pub(crate) is_searching: bool,
    /// The span of the charts, if it is longer than what the console keeps itself.
    pub(crate) minutes: Option<u32>,
    asked: Option<(SampleQuery, Moment)>,
    sampled: Option<Arc<Sampled>>,
}

impl Earlier {
    /// The long samples of this queue or the cluster, once they have come.
    pub(crate) fn samples(&self, queue: Option<&Subject>) -> Option<&ChartSeries> {
        self.sampled
            .as_ref()
            .filter(|sampled| sampled.query.queue.as_ref() == queue)?
            .answer
            .as_ref()
            .ok()
    }
}

impl App {
    pub(super) fn learn_history(&mut self, chronicle: Arc<Chronicle>, now: Moment) {
        let cluster = self.model.subject();
        self.changes_now().prepend(&chronicle.incidents, &cluster);
        self.model_now().changes.learn_earlier(&chronicle.changes);
        let faults = chronicle
            .incidents
            .iter()
            .filter(|incident| {
                !incident.is_routine()
                    && incident
                        .end
                        .is_some_and(|end| now.wall.duration_since(end).as_secs() > 600)
            })
            .count();
        if faults > 0
            && self
                .notice(now)
                .is_none_or(|notice| notice.tone == Tone::Plain)
            && self.modals.is_empty()
            && self.pane() == self.panes.home
        {
            let words = self.with_keys(&format!(
                "{} in the last 24 hours; <timeline> opens the Timeline",
                count(faults, "earlier incident")
            ));
            self.say(Tone::Plain, words, now);
        }
        self.earlier.chronicle = Some(chronicle);
        self.earlier.is_searching = false;
        self.evaluate_findings(now);
    }

    pub(super) fn learn_samples(&mut self, sampled: Arc<Sampled>, now: Moment) {
        if self
            .earlier
            .asked
            .as_ref()
            .is_some_and(|(query, _)| *query == sampled.query)
        {
            if let Err(failure) = &sampled.answer {
                self.say(
                    Tone::Refused,
                    format!("cannot read the samples: {failure}"),
                    now,
                );
            }
            self.earlier.sampled = Some(sampled);
        }
    }

    pub(crate) fn switch_chart_span(&mut self, now: Moment) {
        let (minutes, words) = match self.earlier.minutes {
            None => (Some(60), "charts show the last hour"),
            Some(60) => (
                Some(24 * 60),
                "charts show the last day; of a queue, brokers keep only an hour",
            ),
            Some(_) => (None, "charts show the last 15 minutes"),
        };
        self.earlier.minutes = minutes;
        self.say(Tone::Plain, words, now);
    }

    /// The span for which the charts of `thing` need the brokers' samples. The console keeps none of a virtual host.
    pub(crate) fn chart_minutes(&self, thing: Option<&Subject>) -> Option<u32> {
        self.earlier
            .minutes
            .or(matches!(thing, Some(Subject::Vhost(_))).then_some(SHORT_SPAN))
    }

    /// Asks for the samples of the long chart that is on screen.
    pub(crate) fn ask_for_samples(&mut self, now: Moment) -> Option<Effect> {
        let queue = self
            .opened()
            .filter(|thing| matches!(thing, Subject::Queue { .. }));
        let is_for_overview = queue.is_none();
        let thing = queue.or_else(|| self.scope.clone().map(Subject::Vhost));
        let minutes = self
            .chart_minutes(thing.as_ref())
            .filter(|_| self.frozen.is_none())?;
        let query = SampleQuery {
            queue: thing,
            minutes,
        };
        // These are the only figures of a virtual host's short chart.
        let pause = if minutes == SHORT_SPAN {
            REFRESH / 3
        } else {
            REFRESH
        };
        let is_fresh = self
            .earlier
            .asked
            .as_ref()
            .is_some_and(|(asked, at)| *asked == query && now.since(*at) < pause);
        if is_fresh || (is_for_overview && self.pane() != self.panes.home) {
            return None;
        }
        self.earlier.asked = Some((query.clone(), now));
        Some(Effect::Samples(query))
    }
}
