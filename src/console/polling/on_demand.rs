//! Owns the polling that depends on what is on screen: its pace, the sources of a pane, the subject
//! whose details are open, and the other clusters while the palette lists them.

use crate::details::navigation;
use crate::dialogs::Modal;
use crate::dialogs::palette::PaletteEntry;
use crate::fleet::ClusterLine;
use crate::state::App;
use crate::state::effect::Effect;
use rmqtop_diagnosis::Rule;
use rmqtop_diagnosis::findings::background;
use rmqtop_diagnosis::findings::{follow_up, needs};
use rmqtop_model::clients::activity;
use rmqtop_model::clients::connections::FEW;
use rmqtop_model::queues::is_stopped;
use rmqtop_model::{Demand, IntoTree, Moment, Pace, Resource, SourceId, SourceKind, Subject};
use std::collections::BTreeMap;
use std::time::Duration;
use strum::IntoEnumIterator;

/// The minimum time between two polls of another cluster.
const PAUSE: Duration = Duration::from_secs(30);

/// Two rounds of the brokers' statistics.
const SETTLING: Duration = Duration::from_secs(11);

/// The current state of screen-dependent polling.
#[derive(Debug, Clone, Default)]
pub(crate) struct Polled {
    pub(crate) pace: Pace,
    kinds: Vec<SourceKind>,
    /// Those of them that are on screen.
    shown: Vec<SourceKind>,
    thing: Option<Subject>,
    /// The node that is previewed, and since when.
    pub(super) selection: Option<(Subject, Moment)>,
    /// When a run ended whose effects the statistics may not show yet.
    pub(crate) changed_at: Option<Moment>,
    /// When the other clusters were last polled.
    others_at: Option<Moment>,
    /// Their answers since then, by cluster name.
    pub(crate) others: BTreeMap<String, Result<ClusterLine, String>>,
}

impl Polled {
    /// Whether `source` is polled only because it is on screen.
    pub(crate) fn awaits(&self, source: &SourceId) -> bool {
        source.kind.spec().demand == Demand::Looking
            && (source.about.is_some() || self.shown.contains(&source.kind))
    }
}

/// The lists from which the details of `thing` are written.
#[expect(
    clippy::wildcard_enum_match_arm,
    reason = "the others are always polled, or have their own source"
)]
fn asked_for(thing: &Subject) -> &'static [SourceKind] {
    match thing {
        Subject::Application(_) => &[
            SourceKind::Connections,
            SourceKind::Channels,
            SourceKind::Subscriptions,
        ],
        Subject::Connection(_) => &[SourceKind::Connections],
        // A consumer's connection has its name, and its channel its figures.
        Subject::Queue { .. } => &[SourceKind::Connections, SourceKind::Channels],
        _ if thing.is_exchange() => &[SourceKind::Catalog],
        _ => &[],
    }
}

impl App {
    /// Returns the effects that adjust polling to what is now on screen.
    pub(crate) fn ask_for_screen(&mut self, now: Moment) -> Vec<Effect> {
        let mut effects = self.glance_at_others(now);
        effects.extend(self.adjust_pace(now));
        effects.extend(self.look_at_pane(now));
        effects.extend(self.look_into_details(now));
        effects.extend(self.ask_for_samples(now));
        let settled = self
            .asked
            .changed_at
            .take_if(|at| now.since(*at) >= SETTLING);
        effects.extend((settled.is_some() && self.frozen.is_none()).then_some(Effect::PollNow));
        effects
    }

    /// Whether a member or a load balancer has not been heard since a run ended.
    pub(crate) fn awaits_result(&self) -> bool {
        let mut shown = self.model.sources.values().filter(|status| {
            matches!(
                status.source.kind,
                SourceKind::Management | SourceKind::Haproxy
            )
        });
        self.asked.changed_at.is_some_and(|ended| {
            shown.any(|status| status.attempted_at.earlier(status.took) < ended)
        })
    }

    /// Asks again, with the next message, for what was asked before the sources had started.
    pub(crate) fn ask_again(&mut self) {
        self.asked.kinds.clear();
        self.asked.thing = None;
    }

    fn adjust_pace(&mut self, now: Moment) -> Option<Effect> {
        let pace = if self.frozen.is_some() {
            Pace::Paused
        } else if self.are_queues_read(now) {
            Pace::Eager
        } else if self.is_idle(now) {
            Pace::Resting
        } else {
            Pace::Running
        };
        (std::mem::replace(&mut self.asked.pace, pace) != pace).then_some(Effect::SetPace(pace))
    }

    /// The state of another cluster, or why polling it failed; `None` until it answers.
    pub fn other_cluster(&self, name: &str) -> Option<&Result<ClusterLine, String>> {
        self.asked.others.get(name)
    }

    /// Polls the other clusters while one of them is selected in the palette.
    fn glance_at_others(&mut self, now: Moment) -> Vec<Effect> {
        let Some(Modal::Palette(palette)) = self.modals.last() else {
            return Vec::new();
        };
        if self.asked.others_at.is_some_and(|at| now.since(at) < PAUSE) {
            return Vec::new();
        }
        self.asked.others.clear();
        if !matches!(
            palette.matches().get(palette.selected),
            Some(PaletteEntry::Cluster(_))
        ) {
            return Vec::new();
        }
        self.asked.others_at = Some(now);
        self.setup
            .others
            .iter()
            .cloned()
            .map(Effect::Glance)
            .collect()
    }

    /// Polls the sources that only the visible lists and the findings need; `None` if they are already polled.
    fn look_at_pane(&mut self, now: Moment) -> Option<Effect> {
        let asked = self.pane().lists();
        let mut asked: Vec<_> = asked.flat_map(|list| list.asks(self)).copied().collect();
        let for_lints = self.asked_for_lints().iter().copied();
        let more: Vec<_> = for_lints.filter(|kind| !asked.contains(kind)).collect();
        asked.extend(more);
        // Host details show whether the nodes' hosts can resolve and reach each other.
        let is_host = self.modals.iter().any(|modal| {
            matches!(
                modal,
                Modal::Detail(
                    Subject::Host(_) | Subject::Balancer(_) | Subject::Proxy { .. },
                    ..
                )
            )
        });
        asked.extend(is_host.then_some(SourceKind::Names));

        let for_details = self.opened().map_or(&[][..], |thing| asked_for(&thing));
        let more: Vec<_> = for_details
            .iter()
            .filter(|kind| !asked.contains(kind))
            .collect();
        asked.extend(more);
        for kind in self.asked_about_clients(&asked) {
            if !asked.contains(&kind) {
                asked.push(kind);
            }
        }
        self.asked.shown.clone_from(&asked);
        let due = needs::due(&self.model, now)
            .into_iter()
            .chain(self.incident_sources())
            .chain(follow_up::sources(&self.model, &self.findings, now))
            .chain(self.due_in_background(now))
            .chain(self.list_due_for_preview(now))
            .chain(self.usage_due_for_preview(now));
        asked.extend(
            due.filter(|kind| !self.asked.shown.contains(kind))
                .into_set(),
        );
        if asked == self.asked.kinds {
            return None;
        }
        self.asked.kinds.clone_from(&asked);
        Some(Effect::LookAt(asked))
    }

    /// Who publishes and reads, for the details that show it, and the addresses of the clients that are `asked` for.
    fn asked_about_clients(&self, asked: &[SourceKind]) -> Vec<SourceKind> {
        let shows_publishers = self.opened().is_some_and(|thing| {
            let is_unroutable = self
                .finding(&thing)
                .is_some_and(|finding| finding.rule == Rule::Q11);
            is_unroutable
                || matches!(
                    thing,
                    Subject::Resource {
                        kind: Resource::Exchanges | Resource::Streams,
                        ..
                    } | Subject::Queue { .. }
                        | Subject::Application(_)
                )
        });
        let mut kinds = if shows_publishers {
            activity::SOURCES.to_vec()
        } else if self.pane().name() == navigation::APPLICATIONS {
            vec![SourceKind::StreamClients]
        } else {
            Vec::new()
        };
        kinds.retain(|kind| *kind != SourceKind::StreamClients || self.has_streams());
        let names_clients = asked.iter().chain(&kinds).any(|kind| kind.names_clients());
        let has_brief_clients = shows_publishers
            && self.model.has_session_tables()
            && self.model.has_closed_publishers();
        kinds.extend(
            (has_brief_clients || names_clients && self.lacks_addresses())
                .then_some(SourceKind::Sessions),
        );
        kinds
    }

    fn lacks_addresses(&self) -> bool {
        self.model.directory.lacks_addresses && self.model.has_session_tables()
    }

    /// What the log of changes and the Overview need now and then, where that costs the broker little.
    fn due_in_background(&self, now: Moment) -> Vec<SourceKind> {
        let model = &self.model;
        let mut wanted = Vec::new();
        if self.pane() == self.panes.home && background::can_list(model) {
            let objects = model.figures(now).objects;
            let names_consumers =
                objects.consumers > Some(0) && background::has_few_clients(model, now);
            wanted.extend(
                (names_consumers && self.lacks_addresses()).then_some(SourceKind::Sessions),
            );
            wanted.extend(self.has_streams().then_some(SourceKind::StreamClients));
            if names_consumers && self.shows_busiest_applications() && objects.channels <= Some(FEW)
            {
                wanted.extend([SourceKind::Connections, SourceKind::Channels]);
            }
        }
        wanted.retain(|kind| background::is_due(model, *kind, now));
        wanted.extend(background::sources(model, now));
        wanted
    }

    /// Polls the subject whose details or list are on screen, even behind a menu; `None` if it is
    /// already polled.
    fn look_into_details(&mut self, now: Moment) -> Option<Effect> {
        let previewed = self.node_due_for_preview(now);
        let is_asked = |thing: &Subject| SourceKind::iter().any(|kind| kind.is_about(thing));
        // The broker does not find a queue that is down, and each attempt costs it a list.
        let is_down = |thing: &Subject| {
            !self.model.queues_are_well && self.model.queue_row(thing).is_some_and(is_stopped)
        };
        let thing = self.opened().filter(|it| is_asked(it) && !is_down(it));
        let routes = self.modals.last().and_then(|modal| {
            if let Modal::Form(form) = modal {
                form.routes_of()
            } else {
                None
            }
        });
        let thing = routes
            .map(Subject::Vhost)
            .or(thing)
            .or(previewed)
            .or_else(|| {
                self.pane()
                    .lists()
                    .filter_map(|list| list.about(self))
                    .last()
            });
        if thing == self.asked.thing {
            return None;
        }
        self.asked.thing.clone_from(&thing);
        Some(Effect::LookInto(thing))
    }
}
