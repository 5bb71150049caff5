//! Owns the state of the screen: panes, lists, modals, runs, messages. `App::update` is the only
//! writer: synchronous, pure, with the time as an argument. No I/O, no drawing, no clock.

pub(crate) mod effect;
pub(crate) mod flags;
pub(crate) mod focus;
pub(crate) mod gauges;
pub(crate) mod history;
pub(crate) mod list;
pub(crate) mod msg;
mod mutes;
pub(crate) mod notice;
pub(crate) mod past;
pub(crate) mod policies;
pub(crate) mod preview;
mod scope;
mod setup;
pub(crate) mod timeline;
pub mod views;
mod wall;

pub use setup::Setup;

use crate::details::lints::Lints;
use crate::details::loss::Loss;
use crate::details::navigation::Links;
use crate::dialogs::Modal;
use crate::dialogs::form::Form;
use crate::dialogs::palette::{DemoScenario, PaletteEntry};
use crate::keys::command::CommandSpec;
use crate::keys::keymap::Keymap;
use crate::keys::text_field::Field;
use crate::panes::overview::ranking::Ranking;
use crate::polling::on_demand::Polled;
use crate::runbooks::message_browser::{FilterTarget, Look};
use crate::runbooks::procedures::Procedures;
use crate::runbooks::refreshing::Refreshing;
use crate::runbooks::run_list::Runs;
use effect::{Effect, Leaving};
use flags::Flags;
use focus::{Pane, Panes, Side, Trail};
use gauges::Gauges;
use history::Earlier;
use list::ListState;
use msg::{Fit, Msg, Planned, Ticket};
use mutes::Mute;
use notice::{Notice, Tone};
use past::Past;
use policies::Basis;
use preview::Counts;
use rmqtop_diagnosis::{Criticals, Edge, Finding, Seen, findings};
use rmqtop_forecast::{KeptKeys, PolicyUse};
use rmqtop_model::VhostName;
use rmqtop_model::{Inventory, Looked, Mode, Model, Moment, Observation, SourceKind};
use rmqtop_runbooks::Action;
use rmqtop_runbooks::record::learn_runs;
use rmqtop_runbooks::record::procedure::learn_procedures;
use std::collections::BTreeMap;
use std::sync::Arc;
use timeline::{Changes, News, RunNote};
use views::Views;
use wall::Wall;

// These keep their paths, whichever folder they are in.

/// Observations kept while the console is paused; the oldest are dropped first.
const HELD: usize = 20_000;

/// The state of the screen.
#[derive(Debug, Clone)]
pub struct App {
    /// The settings of the console.
    pub setup: Setup,
    /// The cluster model: everything the console knows.
    pub model: Model,
    /// The findings, worst first; computed once per batch.
    pub findings: Vec<Finding>,
    pub(crate) flags: Flags,
    pub(crate) ranking: Ranking,
    /// The findings that are muted, on any cluster.
    mutes: Vec<Mute>,
    pub(crate) links: Links,
    pub(crate) loss: Loss,
    counts: Counts,
    pub(crate) gauges: Gauges,
    pub(crate) lints: Lints,
    /// When each finding was first seen.
    pub(crate) seen: Seen,
    /// Every policy with its use; computed once per answer.
    pub uses: Vec<PolicyUse>,
    /// The observed changes.
    pub changes: Changes,
    /// The modals open above the pane, the topmost last.
    pub modals: Vec<Modal>,
    /// The filter being typed.
    pub filter: Option<Field>,
    /// The messages that a run showed most recently.
    pub looked: Option<Arc<Looked>>,
    /// Whether they are those of a tap.
    pub(crate) is_tapping: bool,
    pub(crate) look: Option<Look>,
    pub(crate) filter_target: FilterTarget,
    pub(crate) refreshing: Refreshing,
    pub(crate) procedures: Procedures,
    /// Every run on this machine.
    pub runs: Runs,
    /// The virtual host to which lists, charts and forms are confined.
    pub scope: Option<VhostName>,
    /// When the screen was paused.
    pub frozen: Option<Moment>,
    uses_basis: Basis,
    /// An alternative to the change of a policy that was planned last.
    kept_keys: Option<KeptKeys>,
    pub(crate) panes: Panes,
    pub(crate) commands: Vec<&'static CommandSpec>,
    /// Recent palette picks and typed filters, the latest first.
    pub(crate) recent: Vec<PaletteEntry>,
    /// What the demo can play; empty on a real cluster.
    pub(crate) scenarios: Vec<DemoScenario>,
    /// The state of each list, by list id.
    pub(crate) lists: BTreeMap<&'static str, ListState>,
    /// What the pollers were last told to read, and how often.
    pub(crate) asked: Polled,
    /// The pane on which the operator asked for message counts of a very long queue list.
    pub(crate) counts_on: Option<&'static str>,
    /// The action of the plan that was closed last.
    pub(crate) aside: Option<Action>,
    criticals: Criticals,
    /// Counts recomputations of findings and other derived data; the generation of lists based on them.
    pub(crate) judged: u64,
    pub(crate) trail: Trail,
    /// The pane that a command has opened with a filter, and that filter.
    pub(crate) led_to: Option<(&'static str, String)>,
    /// Which list has the focus, by pane.
    pub(crate) sides: BTreeMap<&'static str, Side>,
    pub(crate) keymap: Keymap,
    pub(crate) notice: Option<Notice>,
    held: Vec<Observation>,
    past: Past,
    pub(crate) earlier: Earlier,
    /// When polling resumed after a pause; cleared once every source has caught up.
    pub(crate) resumed: Option<Moment>,
    /// Closed forms by runbook, so that typed text is not lost.
    pub(crate) drafts: BTreeMap<&'static str, Form>,
    /// The action whose plan was asked for last.
    pub(crate) last_planned: Option<Action>,
    /// How that plan, or the rest of a run, was asked for.
    pub(crate) last_request: Option<Effect>,
    /// Counts the turns through the suggestions of a refusal.
    pub(crate) alternative: usize,
    /// The plan that the key for a look has asked for.
    pub(crate) quick_look: Option<Ticket>,
    /// The survey that follows a confirmation.
    pub(crate) recheck: Option<Ticket>,
    pub(crate) awaited: Vec<SourceKind>,
    /// Whether runs are shown with their commands and output.
    pub(crate) shows_commands: bool,
    pub(crate) tickets: u64,
    pub(crate) size: (u16, u16),
    pub(crate) fit: Fit,
    pub(crate) news: News,
    /// When the operator last did something, or news last came.
    pub(crate) last_activity: Option<Moment>,
    /// The same without news from the cluster.
    pub(crate) last_input: Option<Moment>,
    /// Set if the console is a wall screen.
    pub(crate) wall: Option<Wall>,
}

impl App {
    /// Creates a console with these panes that knows only the declared inventory.
    #[expect(clippy::too_many_lines, reason = "a line for each field")]
    pub fn new(setup: Setup, inventory: Inventory, panes: Panes) -> Self {
        let own = setup.commands.clone();
        let commands = own.unwrap_or_else(|| panes.commands().collect());
        let views = setup.views.clone();
        let mut app = Self {
            wall: setup.rotate.map(Wall::new),
            setup,
            model: Model::new(inventory),
            findings: Vec::new(),
            flags: Flags::default(),
            ranking: Ranking::default(),
            mutes: Vec::new(),
            links: Links::default(),
            loss: Loss::default(),
            counts: Counts::default(),
            gauges: Gauges::default(),
            lints: Lints::default(),
            seen: Seen::default(),
            uses: Vec::new(),
            uses_basis: Basis::default(),
            kept_keys: None,
            changes: Changes::default(),
            modals: Vec::new(),
            filter: None,
            looked: None,
            is_tapping: false,
            look: None,
            filter_target: FilterTarget::Rows,
            refreshing: Refreshing::default(),
            procedures: Procedures::default(),
            runs: Runs::default(),
            scope: None,
            frozen: None,
            lists: BTreeMap::new(),
            asked: Polled::default(),
            counts_on: None,
            aside: None,
            criticals: Criticals::default(),
            judged: 0,
            trail: Trail::new(panes.home),
            led_to: None,
            sides: BTreeMap::new(),
            keymap: commands.iter().copied().collect(),
            commands,
            recent: Vec::new(),
            scenarios: Vec::new(),
            panes,
            notice: None,
            held: Vec::new(),
            past: Past::default(),
            earlier: Earlier::default(),
            resumed: None,
            drafts: BTreeMap::new(),
            last_planned: None,
            last_request: None,
            alternative: 0,
            quick_look: None,
            recheck: None,
            awaited: Vec::new(),
            shows_commands: false,
            tickets: 0,
            fit: Fit::default(),
            size: (80, 24),
            news: News::None,
            last_activity: None,
            last_input: None,
        };
        app.model.other_clusters.clone_from(&app.setup.others);
        app.begin_with(views);
        app
    }

    fn begin_with(&mut self, views: Result<Views, String>) {
        match views {
            Ok(views) => self.recall(&views),
            Err(fault) => self.say(Tone::Refused, fault, Moment::ORIGIN),
        }
        // Show the configured hosts before the first observation arrives.
        self.refresh_lists(Moment::ORIGIN);
    }

    /// Applies a message and returns the effects to perform.
    pub fn update(&mut self, msg: Msg, now: Moment) -> Vec<Effect> {
        let before = self.pane();
        if !matches!(msg, Msg::Observed(_) | Msg::Gathered(_) | Msg::Ticked) {
            self.last_activity = Some(now);
            self.last_input = Some(now);
        }
        let mut effects = self.fold(msg, now);
        effects.extend(self.serve_procedure(&effects, now));
        effects.extend(self.introduce_pane(before, now));
        self.end_unasked_sweeps(now);
        self.refresh_lists(now);
        self.select_member_of_run(now);
        self.count_loss(now);
        self.collect_policy_queues(now);
        self.lint_again(now);
        effects.extend(self.ask_for_screen(now));
        if self.setup.bell && self.frozen.is_none() {
            let changed = self.criticals.look(&self.findings, now);
            effects.extend(
                changed
                    .iter()
                    .any(|it| it.edge == Edge::Opened)
                    .then_some(Effect::Bell),
            );
        }
        effects
    }

    #[expect(clippy::too_many_lines, reason = "a table: what each message does")]
    pub(crate) fn fold(&mut self, msg: Msg, now: Moment) -> Vec<Effect> {
        match msg {
            Msg::Key(press) if press.chord == policies::KEEP && self.kept_keys().is_some() => {
                return self.plan_kept_keys(now);
            }
            Msg::Key(press) => {
                self.stay_on_pane(now);
                return self.key(press, now);
            }
            Msg::Wheel(turn) => {
                self.stay_on_pane(now);
                return self.wheel(turn, now);
            }
            Msg::Interrupted => return self.interrupt(now),
            Msg::Terminated => return vec![Effect::Quit(Leaving::Terminated)],
            Msg::Paste(text) => self.paste(&text, now),
            Msg::TabClicked(pane) if self.modals.is_empty() => {
                self.stay_on_pane(now);
                self.trail.visit(pane);
            }
            Msg::RowClicked(row) if self.modals.is_empty() => {
                self.stay_on_pane(now);
                self.click(&row, now);
            }
            Msg::TabClicked(_) | Msg::RowClicked(_) => {}
            Msg::Reported(Ok(words)) => self.say(Tone::Plain, words, now),
            Msg::Resized { width, height } => self.resized((width, height)),
            Msg::Observed(batch) => self.observed(batch, now),
            Msg::Planned(Planned { ticket, answer }) => {
                self.find_kept_keys(now);
                return self.planned(ticket, *answer, now);
            }
            Msg::Rechecked(answer) => return self.rechecked(answer, now),
            Msg::Awaited(sources) => self.awaited = sources,
            Msg::CopyFolder(folder) => self.model.copy_folder = folder,
            Msg::Abandoned { run, answer } => match answer {
                Ok(()) => {
                    let words = format!("{run} is closed; the cluster stays as it is");
                    self.say(Tone::Plain, words, now);
                }
                Err(reason) => self.say(Tone::Refused, reason, now),
            },
            Msg::Begun(Ok(record)) => self.begun(*record, now),
            Msg::Begun(Err(reason)) | Msg::Reported(Err(reason)) => {
                self.say(Tone::Refused, reason, now);
            }
            Msg::Glanced { cluster, line } => {
                self.asked.others.insert(cluster, *line);
            }
            Msg::Procedure(news) => self.learn_of_procedures(news, now),
            Msg::Runs(news) => return self.heard(news, now),
            Msg::HostJournals(news) => return self.heard(self.runs.news_of(news), now),
            Msg::Gathered(batch) => {
                self.observed(batch, now);
                self.turn_pane(now);
            }
            Msg::History(chronicle) => self.learn_history(chronicle, now),
            Msg::Sampled(sampled) => self.learn_samples(sampled, now),
            Msg::BodyEdited(edited) => self.body_edited(edited, now),
            Msg::Continued => self.resumed = Some(now),
            Msg::Ticked => {
                self.evaluate_findings(now);
                self.turn_pane(now);
            }
        }
        Vec::new()
    }

    fn resized(&mut self, size: (u16, u16)) {
        let was_low = self.is_low();
        self.size = size;
        if self.is_low() && !was_low {
            self.sides.insert(self.panes.home.name(), Side::Beside);
        }
    }

    fn observed(&mut self, batch: Vec<Observation>, now: Moment) {
        if self.frozen.is_some() {
            self.held.extend(batch);
            let excess = self.held.len().saturating_sub(HELD);
            self.held.drain(..excess);
            return;
        }
        // The operator has just opened a pane or a detail view and is waiting for this data.
        let is_awaited = batch.iter().any(|seen| self.asked.awaits(&seen.source));
        for observation in batch {
            self.model.apply(observation);
        }
        let was_paused = self.resumed.is_some();
        if self.catches_up(now) {
            // Values that are outdated only because of the pause are not changes.
            return self.evaluate_findings(now);
        }
        let logged = self.model.follow_changes(now);
        self.evaluate_findings(now);
        let run = self
            .under_way()
            .map(|run| RunNote::from_action(&run.record.plan.action));
        let (model, findings) = (&self.model, &self.findings);
        let news = model.remembering(|| {
            self.changes
                .look(model, &logged, findings, run.as_ref(), now)
        });
        if was_paused {
            self.changes.follow_pause(now);
        }
        self.news = if is_awaited { News::Some } else { news };
        if self.news == News::Some {
            self.last_activity = Some(now);
        }
        let moved = self.changes.moves().next().filter(|last| last.at == now);
        if let Some(words) = moved.map(|last| last.words()) {
            self.say(Tone::News, words, now);
        }
        self.record_gauges(now);
        self.keep_moment(now);
    }

    /// Derives everything that depends on the model.
    pub(crate) fn evaluate_findings(&mut self, now: Moment) {
        self.judged += 1;
        if self.frozen.is_none() {
            self.model.expected = self.expects(now);
            learn_runs(&mut self.model, self.runs.on(&self.setup.cluster), now);
            learn_procedures(&mut self.model, self.procedures.records.values());
            let mut found = findings::review(&self.model, &mut self.seen, now);
            self.apply_mutes(&mut found, now);
            let worst = findings::worst(&self.findings);
            self.replace_findings(found);
            self.select_worse_finding(worst);
            self.read_policies(now);
        }
        self.renew_offers(now);
    }

    /// Returns those that were shown before.
    fn replace_findings(&mut self, found: Vec<Finding>) -> Vec<Finding> {
        self.flags.set(&found);
        std::mem::replace(&mut self.findings, found)
    }

    /// The pane on screen.
    pub fn pane(&self) -> &'static Pane {
        self.pane_above_run().unwrap_or(self.trail.current())
    }

    /// Every command, in the order of the help: those that open a pane first.
    pub fn commands(&self) -> &[&'static CommandSpec] {
        &self.commands
    }

    /// Changes whenever states, findings, policies or runs may have changed.
    pub fn generation(&self) -> u64 {
        self.judged
    }

    /// The time that the screen shows: now, or when it was paused.
    pub fn shown_at(&self, now: Moment) -> Moment {
        self.frozen.unwrap_or(now)
    }

    /// The message in the footer, if there is one.
    pub fn notice(&self, now: Moment) -> Option<&Notice> {
        self.notice.as_ref().filter(|notice| notice.is_shown(now))
    }

    /// Whether the console may change the cluster.
    pub fn may_change(&self) -> bool {
        self.setup.mode == Mode::Operate
    }

    pub(crate) fn say(&mut self, tone: Tone, words: impl Into<String>, now: Moment) {
        self.notice = Some(Notice::new(tone, words, now));
    }

    pub(crate) fn next_ticket(&mut self) -> Ticket {
        self.tickets += 1;
        Ticket(self.tickets)
    }

    /// Columns and rows of the terminal.
    pub fn size(&self) -> (u16, u16) {
        self.size
    }

    /// Whether the screen is so low that the Overview opens on its findings.
    pub fn is_low(&self) -> bool {
        self.size.1 < 22
    }

    /// The number of lines on a page.
    pub(crate) fn page(&self) -> usize {
        let shares = 1 + usize::from(self.has_preview() && self.modals.is_empty());
        (usize::from(self.size.1.saturating_sub(8)) / shares).max(1)
    }
}
