//! Owns what `enter` shows for a queue: its row in the list, and the details that are polled only
//! while this view is open.

use super::{Queues, consumers_and_routes, kind, listed};
use crate::details::Page;
use crate::panes::{queues, say_outdated, unasked};
use crate::state::list::Loaded;
use crate::theme::Role;
use crate::widgets::chart::{self, Chart, Series};
use crate::widgets::list::Listing;
use rmqtop_diagnosis::Why;
use rmqtop_diagnosis::rules::flow::drain::explain as explain_undrained;
use rmqtop_diagnosis::rules::symptoms::vanishing;
use rmqtop_model::model::freshness_limit;
use rmqtop_model::queues::report::SAMPLE;
use rmqtop_model::queues::{is_mirrored, is_stopped, is_unavailable, may_hide_mirrors, trouble};
use rmqtop_model::text::format;
use rmqtop_model::{
    FailureKind, Freshness, QueueReport, QueueRow, QueueSetting, QueueType, Reading, SettingOrigin,
    Shown, SourceKind, Subject,
};

/// Writes the details of one queue.
pub(super) fn detail(page: &mut Page<'_>, thing: &Subject) {
    let app = page.scene.app;
    let found = listed(app)
        .iter()
        .find(|row| Queues::subject(row) == *thing);
    let Some(listed) = found else {
        return match Queues::loaded(app) {
            Loaded::NotYet => page.say(Role::Dim, &unasked(&page.scene)),
            Loaded::Failed(why) => page.say(Role::Warn, &format!("not known: {why}")),
            Loaded::Rows => {
                page.say(Role::Text, "this queue is gone");
                page.changes(thing);
            }
        };
    };
    let reading = app.model.queue.of(thing).filter(|_| !is_stopped(listed));
    let report = reading.and_then(Reading::last).map(|report| &**report);
    // A very long queue list is up to a minute old and has no message counts.
    let limit = freshness_limit(SourceKind::Queue);
    let latest = reading.and_then(|reading| reading.current(page.scene.at, limit));
    let latest = latest.map(|report| report.row(&listed.name));
    let row = latest.as_ref().unwrap_or(listed);
    if let Some(node) = app
        .model
        .outdated_by(row, page.scene.at)
        .filter(|_| latest.is_none())
    {
        say_outdated(page, node);
    }
    trouble_first(page, thing, row);
    page.changes(thing);
    waiting(
        page,
        app.model
            .seen_on_screen(listed, page.scene.at)
            .unwrap_or(listed),
    );
    let charts = charts(row, report.filter(|_| latest.is_some()));
    page.charts(&chart::lengthened(&page.scene, Some(thing), charts));
    page.spread();
    if let Some((reading, report)) = reading.zip(report) {
        age(page, reading);
        consumers_and_routes::write(page, row, report);
    } else {
        say_why(page, listed, reading);
    }
    state(page, row, report);
    replicas(page, row);
    policies(page, row, latest.is_some() || !app.model.counts_apart);
    if let Some(report) = report {
        let settings = app
            .model
            .settings(&row.vhost, row.queue_type.as_ref(), report);
        page.heading("Settings");
        if settings.is_empty() {
            page.say(Role::Dim, "none: the defaults apply");
        }
        for setting in &settings {
            set(page, setting);
        }
    }
}

/// What the charts do not show.
fn waiting(page: &mut Page<'_>, row: &QueueRow) {
    if let Some(delayed) = row.delayed() {
        page.figure(
            "delayed",
            Some(format!("{}, not due yet", format::count(delayed))),
        );
    }
    if let Some(age) = queues::head_age(row, &page.scene) {
        page.figure(
            "head",
            Some(format!(
                "{} old, by its timestamp; with priorities, older messages may wait behind it",
                format::age(age)
            )),
        );
    }
}

/// Only the statistics of a working queue prove that it has no policy of either kind.
fn policies(page: &mut Page<'_>, row: &QueueRow, has_statistics: bool) {
    page.heading("Policy");
    let absent = if has_statistics && !is_unavailable(row) {
        "none"
    } else {
        "not reported"
    };
    for (label, policy) in [
        ("policy", &row.policy),
        ("operator policy", &row.operator_policy),
    ] {
        let name = policy.as_ref().map_or(absent, Shown::as_str);
        page.figure(label, Some(name.to_owned()));
    }
}

fn state(page: &mut Page<'_>, row: &QueueRow, report: Option<&QueueReport>) {
    page.heading("State");
    page.figure("state", row.state.as_ref().map(ToString::to_string));
    page.figure("type", kind(row).map(ToOwned::to_owned));
    page.figure("total size", row.figures().bytes.map(format::bytes));
    let yes = |fact: bool| if fact { "yes" } else { "no" }.to_owned();
    page.figure("durable", row.durable.map(yes));
    page.figure("exclusive", row.exclusive.map(yes));
    let auto_delete = report.and_then(|report| report.auto_delete);
    page.figure("auto-delete", auto_delete.map(yes));
}

/// Its findings, and why it does not drain. Unlike a finding, that answer does not wait for the state to last.
fn trouble_first(page: &mut Page<'_>, thing: &Subject, row: &QueueRow) {
    let (model, now) = (&page.scene.app.model, page.scene.at);
    let found = model
        .why_undrained(row, now)
        .filter(|_| !is_unavailable(row));
    let answer = found
        .as_ref()
        .map(|found| explain_undrained(model, found, now));
    let causes: Vec<String> = answer
        .iter()
        .flat_map(|it| &it.causes)
        .map(ToString::to_string)
        .collect();
    if let Some(trouble) = trouble(row) {
        page.say(
            if is_unavailable(row) {
                Role::Crit
            } else {
                Role::Warn
            },
            &trouble.words(),
        );
    }
    page.lead_with_findings(thing, &causes);
    if let Some(words) = vanishing::describe(model, thing, now) {
        page.say(Role::Text, &words);
    }
    if let Some(stuck) = model.stuck_letters(row, now) {
        page.say(
            Role::Warn,
            &format!("dead letters that their target queue rejects or cannot receive: {stuck}"),
        );
    }
    let Some(answer) = answer else { return };
    page.heading("Not draining");
    for why in answer.causes.iter().filter_map(|it| it.why.as_ref()) {
        let label = match why {
            Why::Fact(_) => "",
            Why::NotKnown(_) => "cause ",
        };
        page.say(Role::Warn, &format!("{label}{why}"));
    }
    // The first line repeats the figures of the charts.
    let evidence: Vec<String> = answer
        .evidence
        .iter()
        .skip(1)
        .map(ToString::to_string)
        .collect();
    if !evidence.is_empty() {
        page.say(Role::Dim, &evidence.join("; "));
    }
    for application in &answer.also_about {
        page.link_to(application);
    }
    for step in answer.causes.iter().filter_map(|it| it.step.as_ref()) {
        page.say(Role::Text, &format!("next: {}", step.words()));
    }
}

fn replicas(page: &mut Page<'_>, row: &QueueRow) {
    page.heading("Replicas");
    match &row.leader {
        Some(node) => page.link(
            vec![page.scene.span(Role::Dim, "leader      ")],
            Subject::Node(node.clone()),
            node.as_str(),
            Vec::new(),
        ),
        None => page.figure("leader", None),
    }
    // The leader of a classic queue has nothing to be in sync with.
    let is_classic = row.queue_type == Some(QueueType::Classic);
    let is_copy = |it: &&_| !is_classic || row.leader.as_ref() != Some(*it);
    for member in row.members.iter().filter(is_copy) {
        let is_online = row.online.contains(member);
        let role = if is_online { Role::Text } else { Role::Warn };
        let word = match (is_online, &row.queue_type) {
            (true, Some(QueueType::Classic)) => "in sync",
            (false, Some(QueueType::Classic)) => "not in sync",
            (true, _) => "online",
            (false, _) => "not online",
        };
        let label = if is_classic { "mirror" } else { "replica" };
        let (lead, rest) = (
            page.scene.span(Role::Dim, format!("{label:<12}")),
            page.scene.span(role, format!("  {word}")),
        );
        page.link(
            vec![lead],
            Subject::Node(member.clone()),
            member.as_str(),
            vec![rest],
        );
    }
    if is_classic && is_mirrored(row) && row.members.len() < 2 {
        let words = if may_hide_mirrors(row) {
            "its mirrors are not known without statistics"
        } else {
            "its policy sets ha-mode; the broker lists no mirror now"
        };
        page.say(Role::Dim, words);
    }
    if let Some((synced, all)) = row.figures().synced.zip(row.figures().messages) {
        let (synced, all) = (format::count(synced), format::count(all));
        page.figure(
            "synchronising",
            Some(format!("{synced} of {all} messages copied")),
        );
    }
}

/// The rates and the length, by the broker's samples and with the present as the last point.
fn charts(row: &QueueRow, report: Option<&QueueReport>) -> [Chart; 2] {
    let (figures, step) = (row.figures(), SAMPLE.as_secs_f64());
    let points = |samples: Option<&Vec<u64>>, per: f64, now: Option<f64>| {
        let past = samples.into_iter().flatten().rev().zip(0_u32..);
        let mut points: Vec<_> = past
            .map(|(it, back)| ((f64::from(back) + 0.5) * step, Some(*it as f64 / per)))
            .collect();
        points.reverse();
        points.extend(now.map(|now| (0.0, Some(now))));
        points
    };
    let rate = |name, now: Option<f64>, samples| Series {
        name,
        figure: now.map(format::rate),
        points: points(samples, step, now),
    };
    let named = |name, count: Option<u64>| Series {
        name,
        figure: count.map(format::count),
        points: Vec::new(),
    };
    let mut depths = report.map(|it| it.depths.clone());
    // The last sample of a length is the present.
    depths.as_mut().and_then(Vec::pop);
    let rates = vec![
        rate("in", figures.published, report.map(|it| &it.published)),
        rate("out", figures.delivered, report.map(|it| &it.delivered)),
        rate("ack", report.and_then(|it| it.acknowledged), None),
    ];
    let ready = Series {
        points: points(depths.as_ref(), 1.0, figures.messages.map(|it| it as f64)),
        ..named(
            if row.is_stream() { "kept" } else { "ready" },
            figures.ready,
        )
    };
    [
        Chart {
            series: rates,
            hues: chart::RATES,
            minutes: None,
        },
        Chart {
            series: vec![
                ready,
                named(
                    "unacked",
                    figures.unacknowledged.filter(|_| !row.is_stream()),
                ),
            ],
            hues: chart::LENGTHS,
            minutes: None,
        },
    ]
}

/// Says why the remaining sections are missing.
fn say_why(page: &mut Page<'_>, row: &QueueRow, reading: Option<&Reading<Box<QueueReport>>>) {
    page.heading("Consumers, settings and bindings");
    match reading.and_then(Reading::failure) {
        None if is_stopped(row) => page.say(
            Role::Text,
            "the broker does not show them while the queue does not run",
        ),
        None => page.say(Role::Dim, &unasked(&page.scene)),
        Some(failure) if failure.kind == FailureKind::Absent => page.say(
            Role::Text,
            "the broker does not show them: the queue was just deleted, or this user has no \
             permission in its vhost",
        ),
        Some(failure) => page.say(Role::Warn, &format!("not known: {failure}")),
    }
}

/// Adds a note if the data below is stale.
fn age(page: &mut Page<'_>, reading: &Reading<Box<QueueReport>>) {
    let at = page.scene.at;
    let is_stale = reading.freshness(at, freshness_limit(SourceKind::Queue)) == Freshness::Stale;
    if let Some(age) = reading.age(at).filter(|_| is_stale) {
        let (age, why) = (format::age(age), reading.absence(at));
        page.heading(&format!("As of {age} ago"));
        page.say(Role::Unknown, &why);
    }
}

fn set(page: &mut Page<'_>, setting: &QueueSetting) {
    let origin = match &setting.origin {
        SettingOrigin::Argument => "argument".to_owned(),
        SettingOrigin::Policy(name) => format!("policy {name}"),
        SettingOrigin::OperatorPolicy(name) => format!("operator policy {name}"),
        SettingOrigin::Policies => "a policy".to_owned(),
    };
    let (role, before, after) = match setting.counts {
        Some(true) => (Role::Text, "", ""),
        Some(false) => (Role::Dim, "overridden: ", ""),
        None => (
            Role::Text,
            "",
            ", set twice: which one applies is not known",
        ),
    };
    let value = page
        .scene
        .span_raw(role, format!("{before}{}", setting.value.as_str()));
    let origin = page.scene.span_raw(Role::Dim, format!("  {origin}{after}"));
    page.fact(setting.key.as_str(), vec![value, origin]);
}
