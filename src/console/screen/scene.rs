//! Owns the input for every part of the screen: state, theme, time. Only shorthand for spans of one
//! role; no layout.

use crate::state::App;
use crate::state::msg::PlacedRow;
use crate::theme::{Role, Theme};
use crate::widgets::chart;
use crate::widgets::glyphs::{Glyph, plain};
use crate::widgets::words::{self, Mark};
use ratatui::layout::Rect;
use ratatui::style::{Modifier, Style};
use ratatui::text::Span;
use rmqtop_model::text::format;
use rmqtop_model::{
    BalancerState, HostName, Moment, NodeName, NodeState, NodeView, QueueType, ServerRow, Subject,
};
use std::cell::{Cell, RefCell};
use std::collections::BTreeSet;

/// State, theme and time.
#[derive(Debug, Clone)]
pub struct Scene<'a> {
    /// The state.
    pub app: &'a App,
    /// The roles and symbols.
    pub theme: &'a Theme,
    /// The time for which the data is judged: now, or when the screen was paused.
    pub at: Moment,
    /// The current time, for clocks and timers.
    pub now: Moment,
    /// The members whose state is explained by a current run.
    pub expected: BTreeSet<NodeName>,
    /// The rows drawn so far, with their places on screen.
    pub(crate) rows: RefCell<Vec<(Rect, PlacedRow)>>,
    /// The columns of the list in focus for which there was no room.
    pub(crate) crowded_out: RefCell<Vec<&'static str>>,
    /// Whether the Overview is on screen without the deepest queues.
    pub(crate) lacks_rankings: Cell<bool>,
}

impl<'a> Scene<'a> {
    /// Bundles state, theme and time.
    pub fn new(app: &'a App, theme: &'a Theme, now: Moment) -> Self {
        Self {
            app,
            theme,
            at: app.shown_at(now),
            now,
            expected: app.expects(now).nodes,
            rows: RefCell::default(),
            crowded_out: RefCell::default(),
            lacks_rankings: Cell::default(),
        }
    }

    /// Notes where a row of a list is drawn, so that it can be clicked.
    pub fn place(&self, at: Rect, list: &'static str, place: usize) {
        self.rows.borrow_mut().push((at, PlacedRow { list, place }));
    }

    /// The style of `role`.
    pub fn style(&self, role: Role) -> Style {
        self.theme.style(role)
    }

    /// The bold style of `role`.
    pub fn bold(&self, role: Role) -> Style {
        self.theme.style(role).add_modifier(Modifier::BOLD)
    }

    /// One of our own texts in one role.
    pub fn span(&self, role: Role, words: impl AsRef<str>) -> Span<'static> {
        Span::styled(
            plain(words.as_ref(), self.theme.charset()),
            self.style(role),
        )
    }

    /// Text that is already in the right character set, in one role.
    pub fn span_raw(&self, role: Role, text: impl Into<String>) -> Span<'static> {
        Span::styled(text.into(), self.style(role))
    }

    /// A symbol in one role.
    pub fn sign(&self, role: Role, glyph: Glyph) -> Span<'static> {
        Span::styled(self.theme.sign(glyph), self.style(role))
    }

    /// The symbol and text of a state.
    pub fn mark(&self, mark: &Mark) -> Vec<Span<'static>> {
        vec![
            self.sign(mark.sign_role(), mark.glyph),
            Span::raw(" "),
            self.span(mark.role, &mark.words),
        ]
    }

    /// The mark and the word of the worst finding about `thing`.
    pub(crate) fn flag(&self, thing: &Subject) -> Option<Vec<Span<'static>>> {
        Some(self.mark(&words::flag(self.app.flag(thing)?)))
    }

    /// How the ready messages of a queue changed in the last ten minutes, as bars; `None` if the brokers' samples lack it.
    pub(crate) fn trend(&self, thing: &Subject) -> Option<Span<'static>> {
        let Subject::Queue { vhost, name } = thing else {
            return None;
        };
        let mut queues = self.app.model.sampled_queues(self.at).iter();
        let samples = queues
            .find(|it| it.name == *name && it.vhost == *vhost)
            .filter(|queue| queue.queue_type != Some(QueueType::Stream))?
            .minutes
            .ready
            .tail(9);
        let (least, most) = (*samples.iter().min()?, *samples.iter().max()?);
        let is_steady = most - least <= (most / 10).max(5);
        let style = match self.app.flag(thing) {
            _ if is_steady => self.style(Role::Faint),
            Some(flag) => self.style(words::flag(flag).role),
            None => self.theme.series(chart::LENGTHS.0),
        };
        let rises: Vec<u64> = samples
            .iter()
            .map(|ready| if is_steady { 0 } else { ready - least })
            .collect();
        let bars = format!("{:>10}", self.theme.charset().low_bars(&rises));
        samples
            .iter()
            .any(|ready| *ready > 0)
            .then(|| Span::styled(bars, style))
    }

    /// A bar of this width that is filled to `share`, from 0 to 1.
    pub(crate) fn bar(&self, role: Role, share: f64, width: u16) -> Vec<Span<'static>> {
        #[expect(
            clippy::cast_possible_truncation,
            clippy::cast_sign_loss,
            reason = "it is within the width"
        )]
        let filled = (share.clamp(0.0, 1.0) * f64::from(width)).round() as usize;
        let rest = self
            .theme
            .sign(Glyph::Rule)
            .repeat(usize::from(width) - filled);
        vec![
            self.span(role, "━".repeat(filled)),
            Span::styled(rest, self.style(Role::Faint)),
        ]
    }

    /// The state of a service on a host, or that the configuration names none there.
    pub fn service(&self, mark: Option<&Mark>) -> Vec<Span<'static>> {
        match mark {
            Some(mark) => self.mark(mark),
            None => vec![self.span(Role::Dim, "not used")],
        }
    }

    /// A member's state, marked if our own run causes it.
    pub fn node_mark(&self, view: &NodeView<'_>) -> Mark {
        if view.state == NodeState::Running
            && self.app.model.partitioned(self.at).contains(&view.name)
        {
            return words::partitioned();
        }
        let mark = words::node(view);
        if view.state != NodeState::Running && self.expected.contains(&view.name) {
            mark.expected()
        } else {
            mark
        }
    }

    /// A server's status, marked if our own run causes it.
    pub fn server_mark(&self, on: &HostName, server: &ServerRow) -> Mark {
        let mark = words::server(server);
        let Some((node, _)) = self.app.model.member_behind(on, server) else {
            return mark;
        };
        let is_out = matches!(mark.glyph, Glyph::Broken | Glyph::Resting);
        if is_out && self.expected.contains(node) {
            return mark.expected();
        }
        mark
    }

    /// Why the HAProxy of `host` serves nobody, if that is known.
    pub fn balancer_fault(&self, host: &HostName) -> Option<Mark> {
        let model = &self.app.model;
        let words = match model.balancer_state(model.inventory.host(host)?, self.at) {
            BalancerState::Down => "down",
            BalancerState::Unreachable => "no answer",
            BalancerState::Unknown if model.balancer_hangs(host, self.at) => "hangs",
            BalancerState::Up | BalancerState::Unknown => return None,
        };
        Some(Mark {
            glyph: Glyph::Broken,
            role: Role::Crit,
            words: words.to_owned(),
        })
    }

    /// The sessions of a server. They ended with a HAProxy that is down, whatever it last reported.
    pub fn sessions(&self, on: &HostName, server: &ServerRow) -> Span<'static> {
        let may_run = self.app.model.haproxy_runs(on, self.at) != Some(false);
        self.figure(server.sessions.filter(|_| may_run).map(format::count))
    }

    /// A number, or the placeholder for a missing value.
    pub fn figure(&self, text: Option<String>) -> Span<'static> {
        match text {
            Some(text) => {
                let zero = text.starts_with('0') && !text.contains('.');
                self.span(if zero { Role::Dim } else { Role::Text }, text)
            }
            None => self.sign(Role::Dim, Glyph::NoValue),
        }
    }

    /// A count as a cell, or the placeholder for a missing value.
    pub fn count(&self, count: Option<u64>) -> Vec<Span<'static>> {
        vec![self.figure(count.map(format::count))]
    }

    /// A rate per second as a cell, or the placeholder for a missing value.
    pub fn rate(&self, rate: Option<f64>) -> Vec<Span<'static>> {
        vec![self.figure(rate.map(format::rate))]
    }

    /// External text as a cell, or the placeholder for a missing value.
    pub fn word(&self, role: Role, word: Option<impl Into<String>>) -> Vec<Span<'static>> {
        vec![match word {
            Some(word) => self.span_raw(role, word),
            None => self.figure(None),
        }]
    }

    /// A node's name without the parts that all nodes share. Never used in plans and confirmations.
    pub fn short<'n>(&self, node: &'n NodeName) -> &'n str {
        let members = self.app.model.members();
        let Some(first) = members.first() else {
            return node.as_str();
        };
        let (host, domain) = node.host_and_domain();
        if members.iter().any(|it| it.name_part() != first.name_part()) {
            node.as_str()
        } else if members.iter().all(|it| it.host_and_domain().1 == domain) {
            host
        } else {
            node.host_part()
        }
    }
}
