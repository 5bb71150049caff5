//! Judges the members' settings and plugins by what a newer release has removed. No value of a setting is shown.

use super::upgrade_advice::series_of;
use crate::catalog::cluster::rolling_restart;
use crate::conditions::judge::disk::own_word;
use crate::prelude::*;
use rmqtop_model::cluster::removed_settings::{REMOVED_SETTINGS, is_bundled};
use rmqtop_model::{NodeExtensions, NodeRelease, ReleaseSeries, Removal, RemovedSetting, Version};
use std::collections::BTreeMap;

/// The default of `max_message_size` from 4.0 on, and of MQTT's packet size from 4.1 on.
const SIZE_LIMIT: u64 = 16 << 20;
const PACKET_SIZE: &str = "mqtt.max_packet_size_authenticated";

/// The series between which a cluster is upgraded.
#[derive(Debug, Clone, Copy)]
struct UpgradeSpan {
    from: ReleaseSeries,
    to: ReleaseSeries,
}

impl UpgradeSpan {
    fn reaches(self, series: ReleaseSeries) -> bool {
        self.from < series && series <= self.to
    }

    fn rows(self) -> impl Iterator<Item = &'static RemovedSetting> {
        REMOVED_SETTINGS
            .iter()
            .filter(move |it| self.reaches(it.series))
    }
}

/// A line of rabbitmq.conf or conf.d.
#[derive(Debug)]
struct Line<'a> {
    place: String,
    key: &'a str,
    /// `None` if the host keeps it back, or takes it from a variable.
    value: Option<&'a str>,
}

/// What is known of one member.
#[derive(Debug)]
struct MemberFacts<'a> {
    host: String,
    lines: Result<Vec<Line<'a>>, String>,
    release: Result<&'a NodeRelease, String>,
}

impl<'a> MemberFacts<'a> {
    fn of(Target { model, now, .. }: Target<'a>, node: &NodeName) -> Self {
        let host = model.inventory.host_of(node);
        let report = own_word(model, node, &model.settings, SourceKind::Settings, now);
        let releases = &model.node_releases;
        Self {
            host: host.map_or_else(|| node.to_string(), |it| it.name.to_string()),
            lines: report.map(|it| it.files.iter().flat_map(lines_of).collect()),
            release: own_word(model, node, releases, SourceKind::NodeRelease, now),
        }
    }

    fn lines(&self) -> Result<&[Line<'a>], String> {
        let lines = self.lines.as_deref();
        lines.map_err(|why| format!("rabbitmq.conf could not be read: {why}"))
    }

    /// The line that decides a key.
    fn last(&self, key: &str) -> Option<&Line<'a>> {
        self.lines.iter().flatten().rfind(|it| it.key == key)
    }

    fn extensions(&self) -> Result<&'a NodeExtensions, String> {
        let why = "the node could not read them";
        self.release
            .clone()
            .and_then(|it| it.extensions.as_deref().ok_or_else(|| why.to_owned()))
            .map_err(|why| format!("the plugins and advanced.config are not known: {why}"))
    }
}

fn lines_of((file, lines): &(Shown, Vec<String>)) -> impl Iterator<Item = Line<'_>> {
    lines.iter().zip(1_usize..).filter_map(move |(line, at)| {
        let line = line.split('#').next()?.trim();
        let (key, value) = line
            .split_once('=')
            .or_else(|| line.split_once(' ').filter(|it| it.0 == "include"))?;
        let value = value.trim().trim_matches('\'');
        Some(Line {
            place: format!("{file} line {at}"),
            key: key.trim(),
            value: (value != "…" && !value.contains("$(")).then_some(value),
        })
    })
}

/// What speaks against a check on one member, and what is not known there.
#[derive(Debug, Default)]
struct Objections {
    faults: Vec<String>,
    gaps: Vec<String>,
}

/// Judges every member. What is the same on several hosts is said once.
fn on_each(
    members: &[MemberFacts<'_>],
    holds: impl Into<String>,
    judge: impl Fn(&MemberFacts<'_>, &mut Objections) -> Result<(), String>,
) -> Judgement {
    if members.is_empty() {
        return unknown("the members are not known");
    }
    let mut hosts: BTreeMap<(bool, String), BTreeSet<&str>> = BTreeMap::new();
    for member in members {
        let mut found = Objections::default();
        let gap = judge(member, &mut found).err();
        let faults = found.faults.into_iter().map(|it| (false, it));
        let gaps = found.gaps.into_iter().chain(gap).map(|it| (true, it));
        for line in faults.chain(gaps) {
            hosts.entry(line).or_default().insert(&member.host);
        }
    }
    let lines: Vec<String> = hosts
        .iter()
        .map(|((_, line), hosts)| format!("on {}, {line}", and(hosts)))
        .collect();
    match hosts.keys().next() {
        None => yes(holds.into()),
        Some((true, _)) => unknown(lines),
        Some((false, _)) => no(lines),
    }
}

/// Adds the checks of settings and plugins.
pub(super) fn check(
    checks: &mut Checks<'_>,
    target: Target<'_>,
    from: &Version,
    to: ReleaseSeries,
) {
    let from = series_of(from);
    let span = UpgradeSpan { from, to };
    let nodes = rolling_restart::order(target.model, &[], target.now);
    let members: Vec<_> = nodes.iter().map(|it| MemberFacts::of(target, it)).collect();
    let is_advice = target.action.spec().is_advice;
    let mut found = |check: Check, answer| {
        checks.found(&if is_advice { check.advising() } else { check }, answer);
    };
    if from < to {
        found(SETTINGS_ACCEPTED, accepted(&members, span));
        found(SETTINGS_EFFECTIVE, effective(&members, span));
    }
    found(PLUGINS_BUNDLED, plugins(&members, span));
    // 3.12 may come with Erlang 26, and 3.13 must.
    if span.reaches(ReleaseSeries(3, 13)) {
        found(PEERS_VERIFIED, peers(&members));
    } else if span.reaches(ReleaseSeries(3, 12)) {
        found(PEERS_VERIFIED.advising(), peers(&members));
    }
}

fn accepted(members: &[MemberFacts<'_>], span: UpgradeSpan) -> Judgement {
    let to = span.to;
    if !span.rows().any(RemovedSetting::is_fatal) {
        return yes(format!("the latest {to} has removed no setting"));
    }
    let holds = format!("rabbitmq.conf and conf.d have nothing that the latest {to} has removed");
    let answer = on_each(members, holds, |member, found| {
        for line in member.lines()? {
            reject(member, line, span, found);
        }
        if span.reaches(ReleaseSeries(4, 1)) {
            found.faults.extend(oversized_packets(member)?);
        }
        Ok(())
    });
    if answer.verdict == Verdict::Failed {
        answer.instead("edit these lines on the hosts; no restart is needed")
    } else {
        answer
    }
}

fn reject(member: &MemberFacts<'_>, line: &Line<'_>, span: UpgradeSpan, found: &mut Objections) {
    let (place, key) = (&line.place, Shown::new(line.key));
    if line.key == "include" {
        found.gaps.push(format!(
            "{place} includes files that rmqtop does not read; move them to conf.d"
        ));
    }
    let decides = || member.last(line.key).is_some_and(|it| it.place == *place);
    for row in span.rows().filter(|it| it.matches(line.key)) {
        let (series, remedy) = (row.series, row.remedy);
        match (row.removal, line.value) {
            (Removal::Key, _) => found.faults.push(format!(
                "{place} sets {key}, with which {series} and later do not boot: {remedy}"
            )),
            (Removal::Value(is_bad), Some(value)) if is_bad(value) && decides() => {
                found.faults.push(format!(
                    "{place} gives {key} a value that {series} and later reject: {remedy}"
                ));
            }
            (Removal::Value(_), None) if decides() => found.gaps.push(hidden(line)),
            (Removal::Value(_) | Removal::Ignored | Removal::Term, _) => {}
        }
    }
}

fn hidden(line: &Line<'_>) -> String {
    format!(
        "the value of {} in {} is not known; write it out if it is a variable",
        Shown::new(line.key),
        line.place
    )
}

/// From 4.1 on, the MQTT plugin does not start if its packets may be larger than a message.
fn oversized_packets(member: &MemberFacts<'_>) -> Result<Option<String>, String> {
    let NodeExtensions { plugins, terms, .. } = member.extensions()?;
    if !plugins.iter().any(|it| it.raw() == "rabbitmq_mqtt") {
        return Ok(None);
    }
    let file_of = |name: &str| terms.iter().find(|it| it.1.raw() == name).map(|it| &it.0);
    if let Some(file) = file_of(&format!("rabbitmq_{PACKET_SIZE}")) {
        return Err(format!(
            "whether {PACKET_SIZE} in {file} exceeds max_message_size is not known; move it to rabbitmq.conf"
        ));
    }
    let limit = |key| {
        let line = member.last(key)?;
        let size = line.value.and_then(|it| it.parse::<u64>().ok());
        Some(
            size.map(|it| (it, line.place.clone()))
                .ok_or_else(|| hidden(line)),
        )
    };
    // Erlang terms override rabbitmq.conf.
    let in_force = member.release.clone()?.max_message_size;
    let message = match in_force.zip(file_of("rabbit.max_message_size")) {
        Some((size, file)) => Some((size, file.to_string())),
        None => limit("max_message_size").transpose()?,
    };
    let packet = limit(PACKET_SIZE).transpose()?;
    let [largest, allowed] =
        [&packet, &message].map(|it| it.as_ref().map_or(SIZE_LIMIT, |it| it.0));
    Ok(packet.or(message).filter(|_| largest > allowed).map(|(_, place)| {
        format!(
            "{place} leaves {PACKET_SIZE} above max_message_size (both 16 MiB by default), with which 4.1 and \
             later do not boot: set it no higher than max_message_size"
        )
    }))
}

fn effective(members: &[MemberFacts<'_>], span: UpgradeSpan) -> Judgement {
    let holds = format!("none is known that {} ignores", span.to);
    if span.rows().all(RemovedSetting::is_fatal) {
        return yes(holds);
    }
    let ignored = |place: &str, key: &str, row: &RemovedSetting| {
        let (key, series, remedy) = (Shown::new(key), row.series, row.remedy);
        format!("{place} sets {key}, which {series} and later ignore: {remedy}")
    };
    on_each(members, holds, |member, found| {
        for line in member.lines()? {
            let rows = span.rows().filter(|it| it.matches(line.key));
            let rows = rows.filter(|it| matches!(it.removal, Removal::Ignored));
            let lines = rows.map(|it| ignored(&line.place, line.key, it));
            found.faults.extend(lines);
        }
        for (file, name) in &member.extensions()?.terms {
            let rows = span.rows().filter(|it| it.matches(name.raw()));
            let rows = rows.filter(|it| matches!(it.removal, Removal::Term));
            let lines = rows.map(|it| ignored(file.as_str(), name.raw(), it));
            found.faults.extend(lines);
        }
        Ok(())
    })
}

/// Only a warning, because the install command may bring a fitting build.
fn plugins(members: &[MemberFacts<'_>], span: UpgradeSpan) -> Judgement {
    let to = span.to;
    let store = if span.reaches(ReleaseSeries(4, 3)) {
        " that needs no Mnesia"
    } else {
        ""
    };
    on_each(members, "all come with RabbitMQ", |member, found| {
        let plugins = member.extensions()?.plugins.iter();
        let foreign = plugins.filter(|it| !is_bundled(it.raw()));
        found.faults.extend(foreign.map(|it| {
            format!(
                "{it} does not come with RabbitMQ: have the install command add a build for {to}{store}, or \
                 its exchanges, logins and the messages that it holds are gone"
            )
        }));
        Ok(())
    })
}

/// Erlang 26 verifies a TLS server unless it is told not to, and connects to none without authorities.
fn peers(members: &[MemberFacts<'_>]) -> Judgement {
    const CHANGE: &str = "Erlang 26 verifies TLS servers by default";
    let holds = "no LDAP client, shovel or federation link depends on the default of Erlang 25";
    on_each(members, holds, |member, found| {
        let extensions = member
            .extensions()
            .map_err(|why| format!("{why}; {CHANGE}, also for LDAP, shovels and federation"))?;
        if extensions.erlang >= 26 {
            return Ok(());
        }
        if !extensions.unverified_links.is_empty() {
            found.faults.push(format!(
                "{} would stop, because {CHANGE}: add verify=verify_peer and cacertfile, or \
                 verify=verify_none, to each amqps URI",
                some(&extensions.unverified_links)
            ));
        }
        if extensions.is_ldap_unverified {
            let key = "auth_ldap.ssl_options.verify";
            if !member.lines()?.iter().any(|it| it.key == key) {
                found.faults.push(format!(
                    "logins through LDAP would fail, because {CHANGE}: set {key} to verify_peer, with a \
                     cacertfile, or to verify_none"
                ));
            }
        }
        Ok(())
    })
}
