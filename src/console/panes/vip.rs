//! Owns the virtual addresses: the verdict with its evidence, the hosts that may hold them, and the
//! moves of the last day.

mod history;

use super::PaneSpec;
use crate::details::preview::draw_with_table;
use crate::keys::command::CommandSpec;
use crate::panes;
use crate::screen::scene::Scene;
use crate::state::App;
use crate::state::focus::Pane;
use crate::state::list::{Health, Value};
use crate::theme::Role;
use crate::widgets::glyphs::Glyph;
use crate::widgets::list::Listing;
use crate::widgets::paint::{self, Focused};
use crate::widgets::table::Column;
use crate::widgets::text;
use crate::widgets::words::{self, Mark};
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use ratatui::text::Span;
use rmqtop_model::text::format;
use rmqtop_model::{
    AddressReport, HostAddress, HostEntry, Model, Moment, ServiceReport, Shown, SourceKind,
    Subject, VipVerdict, VipView, VrrpInstance, VrrpReport, model,
};
use std::borrow::Cow;
use std::time::Duration;

/// The pane.
pub(super) static PANE: PaneSpec = PaneSpec {
    pane: Pane {
        title: "VIP",
        short: "VIP",
        command: CommandSpec::pane(
            "vip",
            &["7"],
            "Who holds the virtual address, who could take over, and its moves.",
        ),
        hint: "",
        list: &VipHosts,
        beside: None,
        runbook: Some("vip-move"),
    },
    draw,
    detail: |page, thing| {
        page.offer("enter lets another host take the VIP");
        page.part(thing);
        history::moves(page);
    },
};

fn draw(buf: &mut Buffer, area: Rect, scene: &Scene<'_>) {
    if scene.app.model.inventory.vips.is_empty() {
        let title = vec![paint::title(scene, "VIP", Focused::Yes)];
        let body = paint::section(buf, area, scene, title, Focused::Yes);
        return panes::say(buf, body, scene, Role::Dim, "your configuration has no VIP");
    }
    let mut rest = area;
    for vip in scene.app.model.vips(scene.at) {
        rest = verdict(buf, rest, scene, &vip);
    }
    let title = vec![paint::title(scene, "Hosts", Focused::Yes)];
    let body = paint::section(buf, rest, scene, title, Focused::Yes);
    if VipHosts::rows(scene.app, scene.at).is_empty() {
        let words = "your configuration names no host with keepalived";
        panes::say(buf, body, scene, Role::Dim, words);
    } else {
        draw_with_table::<VipHosts>(buf, body, scene, history::preview);
    }
}

/// An address, its verdict and the evidence; returns the area below.
fn verdict(buf: &mut Buffer, area: Rect, scene: &Scene<'_>, vip: &VipView) -> Rect {
    let mut title = vec![
        paint::title(scene, &format!("VIP {}", vip.address), Focused::No),
        Span::raw("  "),
    ];
    let mark = words::vip(vip.verdict);
    title.extend(scene.mark(&mark));
    for holder in &vip.holders {
        title.push(Span::raw("  "));
        title.push(scene.sign(Role::Accent, Glyph::Holder));
        title.push(scene.span_raw(Role::Text, format!(" {holder}")));
    }
    let body = paint::section(buf, area, scene, title, Focused::No);
    let role = if vip.verdict == VipVerdict::Ok {
        Role::Dim
    } else {
        Role::Text
    };
    let room = usize::from(body.width.saturating_sub(4));
    let mut used = 0;
    let foretold = scene.app.model.without_haproxy(vip, scene.at);
    let lines = vip.evidence.iter().chain(&foretold);
    let lines = lines.flat_map(|why| text::wrap(why, room));
    for (line, at) in lines.zip(paint::lines(body)) {
        let spans = vec![Span::raw("  "), scene.span_raw(role, line)];
        paint::left(buf, at, spans);
        used += 1;
    }
    paint::below(body, used + 1)
}

/// What is known about a host that may hold an address.
#[derive(Debug, Clone)]
struct VipHostRow<'a> {
    entry: &'a HostEntry,
    services: Option<&'a ServiceReport>,
    addresses: Option<&'a AddressReport>,
    vrrp: Option<&'a VrrpReport>,
    /// The instance with one of our VIPs; the first if several have one.
    instance: Option<&'a VrrpInstance>,
    several: bool,
    /// The lowest and highest priority that its checks may give it now.
    computed: Option<(i32, i32)>,
    /// The priority that keepalived itself last logged.
    logged: Option<u8>,
    /// The priority in its adverts.
    advertised: Option<u8>,
    /// The VIPs that it holds, each with its interface; `None` if that is not known.
    held: Option<Vec<&'a HostAddress>>,
    age: Option<Duration>,
}

impl<'a> VipHostRow<'a> {
    fn new(model: &'a Model, entry: &'a HostEntry, at: Moment) -> Self {
        let host = &entry.name;
        let last = model.vrrp.get(host).and_then(|reading| reading.last());
        let config = last.and_then(|report| report.config.as_ref().ok());
        let mut ours = config.into_iter().flat_map(|config| {
            let vips = &model.inventory.vips;
            let all = config.instances.iter();
            all.filter(|instance| instance.addresses.iter().any(|ip| vips.contains(ip)))
        });
        let (instance, several) = (ours.next(), ours.next().is_some());
        let runs = model
            .keepalived(host, at)
            .is_some_and(|it| it.daemon.is_up());
        let vip = instance
            .filter(|_| runs && !several)
            .and_then(|it| it.addresses.first().copied());
        Self {
            entry,
            computed: vip.and_then(|vip| model.current_priorities(host, vip, at)),
            logged: vip.and_then(|vip| model.logged(host, vip, at)?.priority),
            advertised: vip.and_then(|vip| model.advertised(host, vip, at)),
            services: model.service(host, at),
            addresses: model.address(host, at),
            vrrp: model.keepalived(host, at),
            instance,
            several,
            held: model.address(host, at).map(|report| {
                let vips = model.inventory.vips.iter();
                vips.filter_map(|vip| report.usable(*vip)).collect()
            }),
            age: model
                .addresses
                .get(host)
                .and_then(|reading| reading.age(at)),
        }
    }

    fn keepalived(&self) -> Mark {
        words::daemon(self.vrrp.map(|report| &report.daemon))
    }

    /// Its HAProxy; `None` if it has none.
    fn haproxy(&self) -> Option<Mark> {
        self.entry.balancer.as_ref()?;
        let services = self.services;
        Some(words::unit(services.and_then(|it| it.haproxy.as_ref())))
    }

    /// The instance with one of our VIPs, if there is exactly one.
    fn only(&self) -> Option<&'a VrrpInstance> {
        self.instance.filter(|_| !self.several)
    }
}

#[derive(Debug)]
struct VipHosts;

#[rustfmt::skip]
impl Listing for VipHosts {
    type Row<'a> = VipHostRow<'a>;

    const ID: &'static str = "vip-hosts";
    const ASKS: &'static [SourceKind] = &[SourceKind::Adverts];
    const COLUMNS: &'static [Column<Self>] = &[
        Column::<Self>::new("host", "HOST", 'H', |it| Value::text(it.entry.name.as_str()), host).names(10, 40),
        Column::<Self>::new("holds", "HOLDS", 'O', |it| held(it).into(), holds).words(10),
        Column::<Self>::new("keepalived", "KEEPALIVED", 'K', |it| Value::text(it.keepalived().words), keepalived).words(14),
        Column::<Self>::new("haproxy", "HAPROXY", 'X', |it| it.haproxy().map(|mark| mark.words).into(), haproxy).words(14).drops(1),
        Column::<Self>::new("initial", "INITIAL", 'I', |it| it.only().and_then(|i| i.initial_state.as_ref()).map(Shown::as_str).into(), state).words(7).drops(3),
        Column::<Self>::new("priority", "PRIO", 'P', |it| it.only().and_then(|i| i.priority).map(u64::from).into(), priority).figures(4).drops(2),
        Column::<Self>::new("computed", "COMPUTED", 'C', |it| it.computed.map_or(Value::Unknown, |(_, high)| Value::Signed(high.into())), computed).figures(8).drops(2),
        Column::<Self>::new("logged", "LOGGED", 'L', |it| it.logged.map(u64::from).into(), |it, scene| scene.count(it.logged.map(u64::from))).figures(6).drops(3),
        Column::<Self>::new("advert", "ADVERT", 'A', |it| it.advertised.map(u64::from).into(), |it, scene| scene.count(it.advertised.map(u64::from))).figures(6).drops(2),
        Column::<Self>::new("watched", "WATCHED", 'W', |it| it.addresses.map(|report| report.via.to_string()).into(), watched).words(7).drops(4),
        Column::<Self>::new("seen", "SEEN", 'S', |it| it.age.into(), seen).figures(5).drops(5),
    ];

    fn rows(app: &App, at: Moment) -> Cow<'_, [VipHostRow<'_>]> {
        let hosts = app.model.inventory.vrrp_hosts();
        hosts.map(|entry| VipHostRow::new(&app.model, entry, at)).collect()
    }

    fn subject(row: &VipHostRow<'_>) -> Subject {
        Subject::Host(row.entry.name.clone())
    }

    fn health(row: &VipHostRow<'_>) -> Health {
        let is_up = row.vrrp.is_some_and(|report| report.daemon.is_up());
        let serves = row.haproxy().is_none_or(|mark| mark.role == Role::Dim);
        Health::of(row.addresses.is_some() && is_up && serves)
    }

    fn text(row: &VipHostRow<'_>, text: &mut String) {
        text.extend([row.entry.name.as_str(), " ", &row.keepalived().words]);
        if let Some(mark) = row.haproxy() {
            text.extend([" ", &mark.words]);
        }
    }
}

fn host(row: &VipHostRow<'_>, scene: &Scene<'_>) -> Vec<Span<'static>> {
    vec![scene.span_raw(Role::Text, row.entry.name.as_str())]
}

/// The interface with the VIP, or else how many VIPs the host holds.
fn held(row: &VipHostRow<'_>) -> Option<String> {
    Some(match row.held.as_deref()? {
        [] => "no".to_owned(),
        [one] => one.interface.to_string(),
        several => several.len().to_string(),
    })
}

fn holds(row: &VipHostRow<'_>, scene: &Scene<'_>) -> Vec<Span<'static>> {
    match held(row) {
        None => vec![
            scene.sign(Role::Unknown, Glyph::Unknown),
            scene.span(Role::Unknown, " unknown"),
        ],
        Some(no) if row.held.as_ref().is_some_and(Vec::is_empty) => vec![scene.span(Role::Dim, no)],
        Some(words) => vec![
            scene.sign(Role::Accent, Glyph::Holder),
            scene.span_raw(Role::Text, format!(" {words}")),
        ],
    }
}

fn keepalived(row: &VipHostRow<'_>, scene: &Scene<'_>) -> Vec<Span<'static>> {
    scene.mark(&row.keepalived())
}

fn haproxy(row: &VipHostRow<'_>, scene: &Scene<'_>) -> Vec<Span<'static>> {
    scene.service(row.haproxy().as_ref())
}

fn state(row: &VipHostRow<'_>, scene: &Scene<'_>) -> Vec<Span<'static>> {
    if row.several {
        return vec![scene.span(Role::Dim, "each")];
    }
    let state = row.instance.and_then(|i| i.initial_state.as_ref());
    vec![match state {
        Some(word) => scene.span_raw(Role::Dim, word.as_str()),
        None => scene.figure(None),
    }]
}

fn priority(row: &VipHostRow<'_>, scene: &Scene<'_>) -> Vec<Span<'static>> {
    let priority = row.only().and_then(|instance| instance.priority);
    vec![scene.figure(priority.map(|priority| priority.to_string()))]
}

fn computed(row: &VipHostRow<'_>, scene: &Scene<'_>) -> Vec<Span<'static>> {
    let words = row.computed.map(|(low, high)| {
        if low == high {
            low.to_string()
        } else {
            format!("{low}-{high}")
        }
    });
    vec![scene.figure(words)]
}

fn watched(row: &VipHostRow<'_>, scene: &Scene<'_>) -> Vec<Span<'static>> {
    vec![match row.addresses {
        Some(report) => scene.span(Role::Dim, report.via.to_string()),
        None => scene.figure(None),
    }]
}

fn seen(row: &VipHostRow<'_>, scene: &Scene<'_>) -> Vec<Span<'static>> {
    let Some(age) = row.age else {
        return vec![scene.figure(None)];
    };
    let limit = model::freshness_limit(SourceKind::Vip);
    let role = if age > limit { Role::Warn } else { Role::Dim };
    vec![scene.span(role, format::short_age(age))]
}
