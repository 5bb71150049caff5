//! Owns the details of one thing: everything known about it, with the evidence. Covers the pane.

mod canary;
mod changes;
mod finding;
mod links;
mod lint;
pub(crate) mod lints;
pub(crate) mod loss;
pub(crate) mod navigation;
mod node;
mod parts;
mod policy;
pub(crate) mod preview;
mod reach;

pub(crate) use links::links;

use crate::dialogs::Scroll;
use crate::dialogs::view::scrolled;
use crate::panes::{self, policies, queues};
use crate::screen::Drawn;
use crate::screen::scene::Scene;
use crate::state::list::Filter;
use crate::theme::Role;
use crate::widgets::glyphs::Glyph;
use crate::widgets::{paint, text, words};
use parts::{DetailPart, DetailSheet};
use preview::Preview;
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use ratatui::text::Span;
use rmqtop_forecast::outage::redundancy;
use rmqtop_model::text::format;
use rmqtop_model::{
    AddressFlaw, CanaryPath, HostName, MatchBasis, ServerRow, Shown, SourceId, Subject,
};
use std::net::IpAddr;

/// How many items of one list a filter searches; all of them are written for each frame.
const SEARCHED: usize = 5000;

/// Draws the detail.
pub(crate) fn draw(
    buf: &mut Buffer,
    body: Rect,
    scene: &Scene<'_>,
    subject: &Subject,
    scroll: Scroll,
) -> Drawn {
    let sheet = sheet(scene, subject, body.width);
    let inside = paint::frame(
        buf,
        body,
        scene,
        Role::Frame,
        title(scene, subject, !sheet.links.is_empty()),
    );
    let selected = scene.app.selected_link(subject);
    let row = sheet
        .links
        .iter()
        .find(|(thing, _)| Some(thing) == selected);
    // The selected name is always on screen.
    let height = usize::from(inside.height).saturating_sub(2);
    let scroll = row.map_or(scroll, |(_, row)| {
        Scroll(scroll.0.clamp(row.saturating_sub(height), *row))
    });
    Drawn {
        fit: scrolled(buf, inside, scene, sheet.lines, scroll),
        ..Drawn::default()
    }
}

/// The name of the thing, and the keys that work here.
fn title(scene: &Scene<'_>, subject: &Subject, has_links: bool) -> Vec<Span<'static>> {
    let app = scene.app;
    #[expect(
        clippy::wildcard_enum_match_arm,
        reason = "the others have their usual name"
    )]
    let name = match subject {
        Subject::Queue { vhost, name } if vhost.0.raw() == "/" => format!("queue {name}"),
        Subject::Application(name) => format!("application {}", app.model.family_name(name)),
        _ if subject.is_exchange() => format!("exchange {}", links::name(scene, subject)),
        _ => subject.to_string(),
    };
    let is_queue = matches!(subject, Subject::Queue { .. });
    let has_actions = app.model.node_of(subject).is_some()
        || is_queue
        || matches!(subject, Subject::Message(_) | Subject::Application(_))
        || app.pane().runbook.is_some();
    let is_selected = app.selected_link(subject).is_some();
    let keys = [
        (has_links && !is_selected, "<next-list>", " selects"),
        (is_selected, "<details>", " opens"),
        (has_actions, "<actions>", " actions"),
        (is_queue, "<look>", " messages"),
    ];
    let mut title = vec![
        Span::styled(name, scene.bold(Role::Title)),
        scene.span(Role::Dim, "  esc goes back"),
    ];
    for (_, key, does) in keys.into_iter().filter(|(works, ..)| *works) {
        title.extend([
            scene.span(Role::Accent, format!("  {}", app.with_keys(key))),
            scene.span(Role::Dim, does),
        ]);
    }
    title
}

/// The details of `subject` for a frame of this width.
fn sheet(scene: &Scene<'_>, subject: &Subject, width: u16) -> DetailSheet {
    let mut page = Page {
        scene: scene.clone(),
        columns: usize::from(width.saturating_sub(4)),
        parts: Vec::new(),
        preview: None,
    };
    if !panes::shared_detail(&mut page, subject)
        && let Some(spec) = panes::current(scene)
    {
        (spec.detail)(&mut page, subject);
    }
    // A queue lists them further up.
    if !matches!(subject, Subject::Queue { .. }) {
        page.changes(subject);
    }
    let filter = Filter::parse(scene.app.filter_in_force(), &[]).ok();
    let filter = filter.filter(|it| !it.is_empty());
    parts::sheet(
        page.parts,
        filter.as_ref(),
        scene.app.selected_link(subject),
        scene,
    )
}

/// Lines being written.
#[derive(Debug)]
pub struct Page<'a> {
    /// The state from which the text is written.
    pub scene: Scene<'a>,
    columns: usize,
    parts: Vec<DetailPart>,
    preview: Option<Preview>,
}

impl Page<'_> {
    /// Everything that is known about a part of the cluster, or about a finding.
    #[expect(
        clippy::wildcard_enum_match_arm,
        reason = "the pane that lists other things also describes them"
    )]
    pub(crate) fn part(&mut self, subject: &Subject) {
        match subject {
            Subject::Node(node) => self.node(node),
            Subject::Server { .. } => self.server(subject),
            Subject::Vip(address) => self.vip(*address),
            Subject::Balancer(host)
            | Subject::Host(host)
            | Subject::Proxy { balancer: host, .. } => self.host(host),
            Subject::Finding { .. } => self.finding(subject),
            Subject::Clients => self.clients(),
            Subject::Policy { .. } => (policies::PANE.detail)(self, subject),
            Subject::Queue { .. } => (queues::PANE.detail)(self, subject),
            _ => {}
        }
    }

    /// Starts a section.
    pub fn heading(&mut self, words: &str) {
        self.parts.push(DetailPart::Heading(words.to_owned()));
    }

    /// Writes a sentence.
    pub fn say(&mut self, role: Role, words: &str) {
        let rows = self.wrapped(role, words);
        self.parts.push(DetailPart::Wrapped(words.to_owned(), rows));
    }

    /// Writes a sentence on what is missing from the details. No filter hides it.
    pub fn caveat(&mut self, role: Role, words: &str) {
        self.parts
            .push(DetailPart::Caveat(self.wrapped(role, words)));
    }

    /// Writes a line as it is; one that is too long continues on the next row.
    pub fn verbatim(&mut self, line: &Shown) {
        let rows = text::folded(line.as_str(), self.columns.saturating_sub(2));
        let rows = self.indented(Role::Text, rows);
        self.parts
            .push(DetailPart::Wrapped(line.as_str().to_owned(), rows));
    }

    fn wrapped(&self, role: Role, words: &str) -> Vec<Vec<Span<'static>>> {
        self.indented(role, text::wrap(words, self.columns.saturating_sub(2)))
    }

    fn indented(&self, role: Role, rows: Vec<String>) -> Vec<Vec<Span<'static>>> {
        let row = |row| vec![Span::raw("  "), self.scene.span_raw(role, row)];
        rows.into_iter().map(row).collect()
    }

    /// Writes the first `most` items, and how many more there are. A filter searches far more.
    pub fn some<T>(&mut self, items: &[T], most: usize, mut write: impl FnMut(&mut Self, &T)) {
        let (most, rest) = if self.preview.is_some() || self.scene.app.filter_in_force().is_empty()
        {
            (most, "")
        } else {
            (SEARCHED, ", which the filter does not search")
        };
        items.iter().take(most).for_each(|item| write(self, item));
        if items.len() > most {
            self.caveat(Role::Dim, &format!("and {} more{rest}", items.len() - most));
        }
    }

    pub(crate) fn line(&mut self, spans: Vec<Span<'static>>) {
        self.parts.push(DetailPart::Line(spans));
    }

    /// Writes a labelled value.
    pub fn fact(&mut self, label: &str, value: Vec<Span<'static>>) {
        let mut spans = vec![self.scene.span(Role::Dim, format!("  {label:<26}"))];
        spans.extend(value);
        self.line(spans);
    }

    /// Writes a labelled number or word, or a placeholder if it is missing.
    pub fn figure(&mut self, label: &str, value: Option<String>) {
        let value = vec![self.scene.figure(value)];
        self.fact(label, value);
    }

    fn server_line(&mut self, host: &HostName, server: &ServerRow) {
        let is_outdated = self.scene.app.model.balancer(host, self.scene.at).is_none();
        let mut mark = self.scene.server_mark(host, server);
        if is_outdated {
            (mark.glyph, mark.role) = (Glyph::Unknown, Role::Unknown);
        }
        let mut spans = self.scene.mark(&mark);
        if let Some(check) = words::check(server, usize::MAX) {
            spans.push(self.scene.span_raw(Role::Dim, format!("  {check}")));
        }
        if is_outdated {
            spans.push(
                self.scene
                    .span(Role::Unknown, "  outdated: the last answer is too old"),
            );
        }
        self.fact(&format!("{} on {host}", server.name), spans);
    }

    fn server(&mut self, subject: &Subject) {
        let model = &self.scene.app.model;
        let hosts: Vec<HostName> = model
            .inventory
            .balancers()
            .map(|(h, _)| h.name.clone())
            .collect();
        for host in hosts {
            self.heading(&format!("On {host}"));
            let known = self.scene.app.model.known_server(&host, subject);
            let known = known.map(|known| (known.backend.name.to_string(), known.server.clone()));
            let Some((backend, server)) = known else {
                self.say(Role::Dim, "not known there");
                continue;
            };
            self.server_line(&host, &server);
            self.figure("status", Some(server.state()));
            if let Some(by) = server.kept_out_by() {
                self.figure("out of rotation", Some(by));
            }
            self.figure("backend", Some(backend));
            self.figure("address", server.address.as_ref().map(ToString::to_string));
            let matched = self.scene.app.model.member_behind(&host, &server);
            self.linked_fact("node", matched.map(|(node, _)| Subject::Node(node.clone())));
            if let Some((_, MatchBasis::Name)) = matched {
                self.say(
                    Role::Dim,
                    "matched by its name only: its address is not known",
                );
            }
            self.fact("sessions", vec![self.scene.sessions(&host, &server)]);
            self.figure("weight", server.weight.map(format::count));
            self.figure(
                "check says",
                server.check_text.as_ref().map(ToString::to_string),
            );
            let reading = self.scene.app.model.balancers.get(&host);
            let age = reading
                .and_then(|it| it.age(self.scene.at))
                .unwrap_or_default();
            let since = server.last_change_s.map(std::time::Duration::from_secs);
            let since = since.map(|since| format!("{} ago", format::age(since + age)));
            self.figure("last up or down", since);
        }
        self.findings_about(|it| it.subject.is_about(subject));
        self.without(subject);
    }

    fn vip(&mut self, address: IpAddr) {
        let view = self.scene.app.model.vip(address, self.scene.at);
        self.heading("Verdict");
        let mark = self.scene.mark(&words::vip(view.verdict));
        self.fact("verdict", mark);
        for why in &view.evidence {
            self.say(Role::Text, why);
        }
        self.heading("Hosts");
        let names = |hosts: &[HostName]| {
            let names: Vec<&str> = hosts.iter().map(HostName::as_str).collect();
            (!names.is_empty()).then(|| names.join(", "))
        };
        self.figure("held by", names(&view.holders));
        self.figure("expected on", view.expected.map(|host| host.to_string()));
        self.figure("could take over", names(&view.standbys));
        self.figure("not known", names(&view.unknown));
        for (host, why) in &view.unusable {
            self.say(
                Role::Warn,
                &format!("listed on {host}, not usable: it is {why}"),
            );
        }
        self.canary(&[("through the VIP", CanaryPath::Vip(address))]);
        self.findings_about(|it| it.subject == Subject::Vip(address));
        self.lints_about(&Subject::Vip(address));
        self.without(&Subject::Vip(address));
    }

    pub(crate) fn services(&mut self, host: &HostName) {
        let model = &self.scene.app.model;
        self.heading("Services");
        if let Some(entry) = model.inventory.host(host) {
            let names = &entry.services;
            let names = [&names.broker, &names.haproxy, &names.keepalived];
            let marks = words::services(model, entry, self.scene.at);
            for (name, mark) in names.into_iter().zip(&marks) {
                self.fact(name.as_str(), self.scene.service(mark.as_ref()));
            }
        }
    }

    fn host(&mut self, host: &HostName) {
        let model = &self.scene.app.model;
        self.services(host);
        self.heading("Addresses");
        let addresses = model.address(host, self.scene.at);
        match addresses {
            None => self.say(Role::Unknown, "not known now"),
            Some(report) => {
                for held in &report.addresses {
                    let mut words = format!("{}  {}/{}", held.interface, held.address, held.prefix);
                    if let Some(flaw) = held.flaw().filter(|flaw| *flaw != AddressFlaw::Loopback) {
                        words = format!("{words}  {}", flaw.words());
                    }
                    self.say(Role::Text, &words);
                }
            }
        }
        self.reach(host);
        self.vrrp(host);
        self.canary(&[
            ("through HAProxy", CanaryPath::Balancer(host.clone())),
            ("with the broker itself", CanaryPath::Broker(host.clone())),
        ]);
        self.findings_about(|it| {
            matches!(
                &it.subject,
                Subject::Host(on) | Subject::Balancer(on) | Subject::Proxy { balancer: on, .. }
                    if on == host
            )
        });
        let host_itself = Subject::Host(host.clone());
        self.lints_about(&host_itself);
        self.without(&host_itself);
        self.sources(host);
    }

    pub(crate) fn vrrp(&mut self, host: &HostName) {
        let model = &self.scene.app.model;
        let report = model.vrrp.get(host).and_then(|reading| reading.last());
        let Some(report) = report else {
            return;
        };
        let config = match &report.config {
            Ok(config) => config,
            Err(failure) => {
                self.heading("keepalived.conf");
                return self.say(Role::Unknown, failure.message.as_str());
            }
        };
        for instance in &config.instances {
            self.heading(&format!("VRRP instance {}", instance.name));
            let state = instance.initial_state.as_ref();
            self.figure("initial state", state.map(ToString::to_string));
            let priority = instance.priority.map(|p| match instance.priorities() {
                Some((low, high)) if low != high => format!("{p} ({low} to {high} by its checks)"),
                _ => p.to_string(),
            });
            self.figure("priority", priority);
            self.figure("router id", instance.router_id.map(|p| p.to_string()));
            let interface = instance.interface.as_ref();
            self.figure("interface", interface.map(ToString::to_string));
            let addresses: Vec<String> =
                instance.addresses.iter().map(ToString::to_string).collect();
            self.figure("addresses", Some(addresses.join(", ")));
            let preempts = if instance.nopreempt { "yes" } else { "no" };
            self.figure("nopreempt", Some(preempts.to_owned()));
            let group = instance.group.as_ref();
            self.figure("sync group", group.map(ToString::to_string));
        }
        for gap in &config.gaps {
            self.say(Role::Warn, gap.as_str());
        }
    }

    /// Says what a key would change, unless the console is read-only.
    pub(crate) fn offer(&mut self, words: &str) {
        if self.scene.app.may_change() && self.preview.is_none() {
            self.say(Role::Dim, words);
        }
    }

    fn clients(&mut self) {
        let model = &self.scene.app.model;
        self.heading("Totals");
        let at = self.scene.at;
        let objects = model.figures(at).objects;
        let (connections, queues) = (model.connection_count(at), model.queue_count(at));
        self.figure("connections", connections.map(format::count));
        self.figure("channels", objects.channels.map(format::count));
        self.figure("consumers", objects.consumers.map(format::count));
        self.figure("queues", queues.map(format::count));
        if redundancy::is_single_broker(model) {
            return;
        }
        self.heading("Redundancy");
        for it in self.scene.app.redundancy() {
            let role = match it.spare {
                None => Role::Unknown,
                Some(0) => Role::Warn,
                Some(_) => Role::Text,
            };
            self.say(role, &format!("{}: {}", it.layer.words(), it.words));
        }
    }

    /// The state of every source of a host.
    fn sources(&mut self, host: &HostName) {
        self.heading("Sources");
        let sources: Vec<(SourceId, Option<String>, Option<String>)> = self
            .scene
            .app
            .model
            .sources
            .values()
            .filter(|status| status.source.host == *host)
            .map(|status| {
                let age = status
                    .answered_at
                    .map(|at| format::age(self.scene.at.since(at)));
                (
                    status.source.clone(),
                    age,
                    status.failure.as_ref().map(ToString::to_string),
                )
            })
            .collect();
        for (source, age, failure) in sources {
            let age = age.map_or_else(|| "never answered".to_owned(), |age| format!("{age} ago"));
            let mut spans = vec![self.scene.span_raw(Role::Text, age)];
            if let Some(failure) = failure {
                spans.push(self.scene.span_raw(Role::Warn, format!("  {failure}")));
            }
            let label = source.kind.to_string().replace('_', " ");
            self.fact(&label, spans);
        }
    }
}
