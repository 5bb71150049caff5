//! Who held the VIP over the last day, each move with its reason, and who would take over. keepalived's logs cover the
//! time before the console was started.

use crate::details::Page;
use crate::screen::scene::Scene;
use crate::theme::Role;
use crate::widgets::glyphs::Glyph;
use crate::widgets::text;
use jiff::{SignedDuration, Timestamp};
use ratatui::text::Span;
use rmqtop_model::changes::change::holder_names as names;
use rmqtop_model::text::format;
use rmqtop_model::{Failing, HostName, Ordered, Shown, Subject, Takeover, VipView};
use rmqtop_model::{IncidentKind, LoggedChange};

const DAY: SignedDuration = SignedDuration::from_hours(24);
const LISTED: usize = 200;

/// A time with the same holders. It begins where the one before it ends.
struct Tenure<'a> {
    until: Timestamp,
    holders: Vec<&'a str>,
}

pub(super) fn preview(page: &mut Page<'_>, thing: &Subject) {
    let Subject::Host(host) = thing else { return };
    let vips = page.scene.app.model.vips(page.scene.at);
    page.set_title("Who held it".to_owned());
    for vip in &vips {
        if vips.len() > 1 {
            page.heading(&vip.address.to_string());
        }
        lanes(page, vip);
        if page.preview_rows() > Some(8) {
            takeover(page, vip, host);
        }
    }
    moves(page);
    page.spread();
    page.vrrp(host);
}

/// What the logs say about the time before this session.
fn logged<'a>(
    scene: &Scene<'a>,
) -> impl DoubleEndedIterator<Item = (Timestamp, &'a LoggedChange)> + use<'a> {
    let changes = scene.app.model.changes.with_earlier();
    changes
        .filter_map(|change| Some((change.at, change.kind.logged()?)))
        .filter(|(_, event)| event.kind.is_of_vip())
}

/// From when on every move is known.
fn known_since(scene: &Scene<'_>) -> Timestamp {
    let app = scene.app;
    let started = app.gauges.started.unwrap_or(scene.at.wall);
    // The logs name VRRP instances, not addresses.
    let chronicle = app
        .earlier
        .chronicle
        .as_ref()
        .filter(|_| app.model.inventory.vips.len() == 1);
    let hosts = app.model.inventory.vrrp_hosts();
    let reaches = hosts.map(|host| {
        chronicle
            .and_then(|chronicle| chronicle.coverage.system_log_since(host.name.as_str()))
            .unwrap_or(started)
    });
    let yesterday = scene.at.wall.checked_sub(DAY).unwrap_or(started);
    let reach = reaches.max().unwrap_or(started).min(started).max(yesterday);
    app.changes.dropped_move.map_or(reach, |at| at.max(reach))
}

/// The oldest first.
fn tenures<'a>(scene: &Scene<'a>, vip: &'a VipView) -> Vec<Tenure<'a>> {
    let mut tenures = Vec::new();
    for (start, event) in logged(scene) {
        let [host, peer] = [&event.host, &event.peer].map(|name| name.as_ref().map(Shown::raw));
        let before = if event.kind == IncidentKind::VipVacant {
            host
        } else {
            peer
        };
        tenures.push(Tenure {
            until: start,
            holders: Vec::from_iter(before),
        });
        let both = host
            .into_iter()
            .chain(peer)
            .filter(|_| event.kind == IncidentKind::VipSplit);
        tenures.extend(event.end.map(|until| Tenure {
            until,
            holders: both.collect(),
        }));
    }
    let tenure = |until, hosts: &'a [HostName]| Tenure {
        until,
        holders: hosts.iter().map(HostName::as_str).collect(),
    };
    let seen = scene
        .app
        .changes
        .moves()
        .filter(|seen| seen.address == vip.address);
    tenures.extend(seen.map(|seen| tenure(seen.at.wall, seen.from)));
    tenures.order_by_key(|tenure| tenure.until);
    tenures.dedup_by_key(|tenure| tenure.until);
    tenures.push(tenure(Timestamp::MAX, &vip.holders));
    tenures
}

/// A lane for each host, filled where it held the VIP, however briefly.
fn lanes(page: &mut Page<'_>, vip: &VipView) {
    let scene = page.scene.clone();
    let inventory = &scene.app.model.inventory;
    let hosts = || inventory.vrrp_hosts().map(|host| &host.name);
    let label = hosts()
        .map(|host| text::width(host.as_str()))
        .max()
        .unwrap_or(0)
        .min(24);
    let width = page.width().saturating_sub(label + 6);
    let cells = i32::try_from(width).unwrap_or(1).max(1);
    let since = known_since(&scene);
    let span = scene.at.wall.duration_since(since);
    let tenures = tenures(&scene, vip);
    let tenure_at = |cell: i32| {
        tenures.partition_point(|tenure| tenure.until.duration_since(since) <= span * cell / cells)
    };
    for host in hosts() {
        let name = text::cut_middle(host.as_str(), label, scene.theme.sign(Glyph::Ellipsis));
        let mut line = vec![scene.span_raw(Role::Text, format!("  {name:<label$}  "))];
        line.extend((0..cells).map(|cell| {
            let within = tenures
                .get(tenure_at(cell)..=tenure_at(cell + 1))
                .unwrap_or_default();
            let own = within
                .iter()
                .filter(|tenure| tenure.holders.contains(&host.as_str()));
            match own.map(|tenure| tenure.holders.len()).max() {
                None if vip.unknown.contains(host) => Span::raw(" "),
                None => scene.sign(Role::Faint, Glyph::Rule),
                Some(1) => scene.span(Role::Accent, "━"),
                Some(_) => scene.span(Role::Crit, "━"),
            }
        }));
        line.extend(
            vip.holders
                .contains(host)
                .then(|| scene.sign(Role::Accent, Glyph::Holder)),
        );
        line.extend(
            vip.unknown
                .contains(host)
                .then(|| scene.sign(Role::Unknown, Glyph::Unknown)),
        );
        page.line(line);
    }
    let caveat = match span {
        _ if span >= DAY => "",
        _ if scene.app.earlier.is_searching => "; searching the logs",
        _ => "; not known before",
    };
    let from = format!("{} ago{caveat}", format::age(span.unsigned_abs()));
    let room = width.saturating_sub(2);
    page.line(vec![
        scene.span(Role::Dim, format!("  {:label$}  {from:<room$}now", "")),
    ]);
}

/// The latest first.
pub(super) fn moves(page: &mut Page<'_>) {
    let scene = page.scene.clone();
    let has_several = scene.app.model.inventory.vips.len() > 1;
    let arrow = scene.theme.sign(Glyph::Arrow);
    let seen = scene.app.changes.entries().filter_map(|entry| {
        let seen = entry.vip_move()?;
        let address = if has_several {
            format!("{}: ", seen.address)
        } else {
            String::new()
        };
        let words = format!(
            "{address}{} {arrow} {}{}{}",
            names(seen.from),
            names(seen.to),
            entry.duration(),
            seen.caveat
        );
        Some((seen.at.wall, words, seen.cause))
    });
    // Every move begins with a short vacancy.
    let is_handover = |start: Timestamp, event: &LoggedChange| {
        event.kind == IncidentKind::VipVacant
            && event
                .end
                .is_some_and(|end| end.duration_since(start).as_secs() <= 5)
    };
    let earlier = logged(&scene)
        .rev()
        .filter(|(start, event)| !is_handover(*start, event))
        .map(|(start, event)| {
            let words = match (&event.peer, &event.host) {
                (Some(from), Some(to))
                    if event.kind == IncidentKind::VipMove && from != to && !has_several =>
                {
                    format!("{from} {arrow} {to}")
                }
                _ => event.title.clone(),
            };
            (start, words, event.cause.as_deref())
        });
    let moves: Vec<_> = seen.chain(earlier).collect();
    page.heading("Moves");
    if moves.is_empty() {
        page.say(
            Role::Dim,
            &format!("none since {}", page.clock(known_since(&scene))),
        );
    }
    page.some(&moves, LISTED, |page, (at, words, cause)| {
        let cause = cause.unwrap_or("the reason is not known");
        page.item(
            &format!("{}  ", page.clock(*at)),
            Role::Text,
            &format!("{words}: {cause}"),
        );
    });
}

fn takeover(page: &mut Page<'_>, vip: &VipView, selected: &HostName) {
    let model = &page.scene.app.model;
    let [holder] = vip.holders.as_slice() else {
        return;
    };
    let is_roomy = page.preview_rows() > Some(12);
    let mut failures = vec![(Failing::Host, format!("if {holder} died"))];
    if is_roomy {
        page.heading("Who would take over");
        failures.push((Failing::Keepalived, "if its keepalived stopped".to_owned()));
    }
    for (failing, event) in failures {
        let (role, words) = match model.takeover(holder, vip.address, failing, page.scene.at) {
            takeover @ Takeover::By(..) => (Role::Text, takeover.to_string()),
            Takeover::Never(reason) => (Role::Warn, reason),
            Takeover::Unknown(reason) => (Role::Unknown, reason),
        };
        page.say(role, &format!("{event}: {words}"));
    }
    if let Some(standby) = model
        .inventory
        .host(selected)
        .filter(|_| is_roomy && selected != holder)
    {
        page.say(
            Role::Dim,
            &model.outlook(standby, vip.address, page.scene.at).1,
        );
    }
}
