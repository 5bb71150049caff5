//! Owns the lints for a host's keepalived.conf, and for mismatches between hosts. Instances with
//! the same router id or the same VIP belong together.

mod details;

use super::instance::{Instance, Tracked, last};
use super::rules::{
    BROKEN_BLOCK, LONG_PASSWORD, NO_SCRIPT, NOT_EXECUTABLE, PEERS_DIFFER, PREEMPTS,
    PREEMPTS_ANYWAY, Rule, TEMPLATE_MAIL, UNCHECKED_VIP, WEIGHT_TOO_SMALL,
};
use super::{Defect, Source};
use crate::model::source::config_files::{OTHER_PASSWORD, PASSWORD as UNSAID};
use crate::syntax::keepalived::{Config, Files, Statement, read};
use std::collections::{BTreeMap, BTreeSet};

/// keepalived ignores password characters beyond this length.
const PASSWORD: usize = 8;

/// Whether this is the placeholder for a password that was redacted on its host.
fn is_unsaid(word: &str) -> bool {
    word == UNSAID || word == OTHER_PASSWORD
}

fn configs<'a>(sources: &[&'a Source]) -> Vec<(&'a Source, Config)> {
    let texts = sources.iter().map(|it| (it.name.clone(), it.text.clone()));
    let texts: BTreeMap<String, String> = texts.collect();
    let configs = sources.iter().map(|source| {
        let files = Files {
            main: source.name.clone(),
            texts: texts.clone(),
            ..Files::default()
        };
        (*source, read(&files))
    });
    configs.collect()
}

fn instances<'a>(source: &'a Source, config: &'a Config) -> impl Iterator<Item = Instance<'a>> {
    let file = config.body.as_slice();
    let all = file.iter().filter(|it| it.keyword() == "vrrp_instance");
    all.map(move |own| Instance { source, file, own })
}

/// The instances that belong together, each group with the highest priority first.
fn groups<'a>(configs: &'a [(&'a Source, Config)]) -> Vec<Vec<Instance<'a>>> {
    let mut groups: Vec<Vec<Instance<'a>>> = Vec::new();
    for instance in configs
        .iter()
        .flat_map(|(source, config)| instances(source, config))
    {
        // The same router id may be used once for IPv4 and once for IPv6.
        let has_id = |it: &Instance<'_>| {
            it.router_id() == instance.router_id() && it.is_v6() == instance.is_v6()
        };
        let has_vip = |hosts: &Vec<Instance<'_>>| {
            hosts
                .iter()
                .all(|it| it.source.name != instance.source.name)
                && hosts.iter().any(|it| it.shares_a_vip_with(&instance))
        };
        let by_id = groups.iter().position(|hosts| hosts.iter().any(has_id));
        let found = by_id.or_else(|| groups.iter().position(has_vip));
        if let Some(hosts) = found.and_then(|at| groups.get_mut(at)) {
            let place = hosts.partition_point(|it| it.priority() >= instance.priority());
            hosts.insert(place, instance);
        } else {
            groups.push(vec![instance]);
        }
    }
    groups
}

pub(super) fn lint(sources: &[&Source]) -> Vec<Defect> {
    let configs = configs(sources);
    let mut defects = Vec::new();
    for (source, config) in &configs {
        defects.extend(mail(source, &config.body));
        defects.extend(scripts(source, &config.body));
        defects.extend(blocks(source, config));
        defects.extend(details::of_file(source, config));
        for instance in instances(source, config) {
            defects.extend(alone(&instance, config.wanted.is_empty()));
            defects.extend(details::of_instance(&instance));
        }
    }
    defects.extend(groups(&configs).iter().flat_map(|hosts| together(hosts)));
    defects
}

/// One sentence for each weight that cannot be judged without another host's file.
pub(super) fn needs_peer(sources: &[&Source]) -> Vec<String> {
    let configs = configs(sources);
    let groups = groups(&configs);
    let lonely = groups.iter().filter_map(|hosts| {
        let first = hosts.first()?;
        let is_alone = hosts.iter().all(|it| it.source.name == first.source.name);
        let is_grouped = last(first.file, "vrrp_sync_group").is_some();
        let checks = first.checks();
        let mut defined = checks.iter().filter(|check| check.script.is_some());
        let (place, weight) = defined.find_map(Tracked::weight)?;
        (is_alone && !is_grouped).then(|| {
            format!(
                "{}:{}: L15 needs the peer's keepalived.conf to tell whether weight {weight} can \
                 move the VIP",
                first.source.name, place.at.line
            )
        })
    });
    lonely.collect()
}

/// After a missing brace keepalived keeps parsing, and ignores an instance nested in another block.
fn blocks(source: &Source, config: &Config) -> Option<Defect> {
    let heads = ["vrrp_instance", "vrrp_script", "global_defs"];
    let inside = config.body.iter().flat_map(Statement::inner);
    let lost = inside.filter(|it| heads.contains(&it.keyword()) && it.block.is_some());
    let first = lost.min_by_key(|it| it.at.line)?;
    let words =
        "a closing brace is missing above: keepalived reads this as part of the block before it";
    Some(at(source, &BROKEN_BLOCK, first, words))
}

/// A defect at a statement of this file.
fn at(
    source: &Source,
    rule: &'static Rule,
    statement: &Statement,
    words: impl Into<String>,
) -> Defect {
    source.defect(rule, statement.at.line, "", words)
}

fn indented(source: &Source, statement: &Statement, better: &str) -> String {
    let line = source.line(statement.at.line);
    let indent = line.len() - line.trim_start().len();
    format!("{}{better}", " ".repeat(indent))
}

fn mail(source: &Source, body: &[Statement]) -> Option<Defect> {
    let global = last(body, "global_defs")?;
    let places = global
        .inner()
        .iter()
        .flat_map(|it| std::iter::once(it).chain(it.inner()));
    let is_template = |it: &&Statement| {
        let mut words = it.words.iter();
        words.any(|word| word.ends_with("@firewall.loc") || word == "192.168.200.1")
    };
    let mut found = places.filter(is_template);
    let words = "these are the template's addresses: the emails reach nobody";
    Some(at(source, &TEMPLATE_MAIL, found.next()?, words))
}

fn scripts(source: &Source, body: &[Statement]) -> Vec<Defect> {
    let scripts = body.iter().filter(|it| it.keyword() == "vrrp_script");
    let commands = scripts.filter_map(|it| last(it.inner(), "script"));
    let needs_shell = |it: &&Statement| {
        let words = it
            .words
            .iter()
            .skip(1)
            .flat_map(|word| word.split_whitespace());
        let words: Vec<&str> = words.collect();
        let has_shell = words.contains(&"-c");
        let marks = ["|", "||", "&&", ">", "2>&1", ">/dev/null"];
        !has_shell && words.iter().any(|word| marks.contains(word))
    };
    commands
        .filter(needs_shell)
        .map(|it| {
            let words =
                "keepalived runs this without a shell: `|`, `&&` and `>` are passed to the program";
            at(source, &NOT_EXECUTABLE, it, words)
        })
        .collect()
}

/// Defects that do not depend on other hosts. If the file includes others, these may define the
/// scripts.
fn alone(instance: &Instance<'_>, is_whole: bool) -> Vec<Defect> {
    let (source, mut defects) = (instance.source, Vec::new());
    let login = instance.says("authentication").map(Statement::inner);
    let password = last(login.unwrap_or_default(), "auth_pass");
    let password = password.filter(|it| !it.value().is_some_and(is_unsaid));
    if let Some(long) = password.filter(|it| it.value().is_some_and(|it| it.len() > PASSWORD)) {
        let words = "only the first 8 characters count";
        defects.push(at(source, &LONG_PASSWORD, long, words));
    }
    if let Some(useless) = instance.says("nopreempt").filter(|_| instance.is_master()) {
        let words = "keepalived ignores `nopreempt` if the initial state is MASTER";
        let state = instance.says("state").unwrap_or(useless);
        let better = indented(source, state, "state BACKUP");
        defects.push(at(source, &PREEMPTS_ANYWAY, state, words).better(better));
    }
    let checks = instance.checks();
    for check in checks
        .iter()
        .filter(|check| is_whole && check.script.is_none())
    {
        let name = check.name;
        let words = format!(
            "there is no vrrp_script {name} above this instance: keepalived ignores the line"
        );
        defects.push(at(source, &NO_SCRIPT, check.at, words));
    }
    let follows = ["track_process", "track_file"];
    let follows = follows.iter().any(|word| instance.says(word).is_some());
    let others = ["virtual_server", "vrrp_sync_group"];
    let is_other = others
        .iter()
        .any(|word| last(instance.file, word).is_some());
    if is_whole && checks.is_empty() && !follows && !is_other && !instance.addresses().is_empty() {
        let words = "nothing checks whether HAProxy works: if it fails, the VIP stays here";
        defects.push(at(source, &UNCHECKED_VIP, instance.own, words));
    }
    defects
}

/// Defects between the hosts that share a VIP; `hosts` is sorted by descending priority.
fn together(hosts: &[Instance<'_>]) -> Vec<Defect> {
    let Some((first, others)) = hosts.split_first() else {
        return Vec::new();
    };
    // Instances on the same host are not peers.
    let others = others
        .iter()
        .filter(|it| it.source.name != first.source.name);
    let others: Vec<&Instance<'_>> = others.collect();
    let mut defects: Vec<Defect> = others.iter().flat_map(|it| differ(first, it)).collect();
    defects.extend(others.iter().filter_map(|it| other_id(first, it)));
    defects.extend(
        others
            .iter()
            .flat_map(|it| details::scripts_differ(first, it)),
    );
    let preempts = first.is_master() || others.iter().any(|it| it.priority() < first.priority());
    if preempts && first.says("nopreempt").is_none() {
        let words = "when this host returns it takes the VIP back, and every client loses its \
                     connection again";
        let state = first.says("state");
        let defect = at(first.source, &PREEMPTS, state.unwrap_or(first.own), words);
        // Between hosts that do not preempt, a check with a weight cannot move the VIP.
        let has_weight = first.checks().iter().any(|check| check.weight().is_some());
        defects.push(match state.filter(|_| !has_weight) {
            Some(state) => {
                let line = |word| indented(first.source, state, word);
                defect.better(format!("{}\n{}", line("state BACKUP"), line("nopreempt")))
            }
            None => defect,
        });
    }
    let grouped = last(first.file, "vrrp_sync_group").is_some();
    if let Some(second) = others.first().filter(|_| !grouped) {
        defects.extend(too_light(first, second));
    }
    defects
}

/// By the rules of VRRP the other host needs a higher priority, not an equal one. With `nopreempt`
/// it also waits until this host gives up the VIP, which happens only if the check has no weight.
fn too_light(first: &Instance<'_>, second: &Instance<'_>) -> Vec<Defect> {
    let gains = |instance: &Instance<'_>, without: &str| {
        let checks = instance.checks();
        let others = checks.iter().filter(|check| check.name != without);
        let weights = others.filter_map(|check| Some(check.weight()?.1.max(0)));
        instance.priority() + weights.sum::<i64>()
    };
    let waits = second.says("nopreempt").is_some() && !second.is_master();
    let mut defects = Vec::new();
    for check in first.checks() {
        let Some((place, weight)) = check.weight().filter(|_| check.script.is_some()) else {
            continue;
        };
        let there = second.checks();
        let there = there.iter().find(|it| it.name == check.name);
        let there = there.and_then(|it| Some(it.weight()?.1.max(0)));
        let left = (gains(first, check.name) + weight.min(0)).clamp(1, 254);
        let other = (gains(second, check.name) + there.unwrap_or_default()).clamp(1, 254);
        let why = if other <= left && first.priority() < 255 {
            format!("the host whose check fails keeps priority {left}, and the other has {other}")
        } else if waits {
            "with nopreempt the other host waits until this one gives it up".to_owned()
        } else {
            continue;
        };
        let words = format!("weight {weight} cannot move the VIP: {why}");
        let here = std::ptr::eq(place, check.at);
        let better = if here {
            format!("{} weight 0", check.name)
        } else {
            "weight 0".to_owned()
        };
        let better = indented(first.source, place, &better);
        defects.push(at(first.source, &WEIGHT_TOO_SMALL, place, words).better(better));
    }
    defects
}

fn other_id(first: &Instance<'_>, second: &Instance<'_>) -> Option<Defect> {
    let id = |instance: &Instance<'_>| instance.router_id()?.parse::<u8>().ok();
    let (theirs, place) = (id(first)?, second.says("virtual_router_id")?);
    (theirs != id(second)?).then(|| {
        let other = &first.source.name;
        let words =
            format!("{other} has virtual_router_id {theirs} for this VIP: both hosts take it");
        at(second.source, &PEERS_DIFFER, place, words)
    })
}

/// Mismatched settings that make one host ignore the other.
fn differ(first: &Instance<'_>, second: &Instance<'_>) -> Vec<Defect> {
    let source = second.source;
    let other = &first.source.name;
    let value = |instance: &Instance<'_>, word| {
        let said = instance.says(word).and_then(Statement::value);
        said.unwrap_or("1").to_owned()
    };
    let password = |instance: &Instance<'_>| {
        let login = instance.says("authentication").map(Statement::inner);
        let word = last(login.unwrap_or_default(), "auth_pass").and_then(Statement::value);
        let word = word.filter(|word| !is_unsaid(word));
        word.map(|word| word.chars().take(PASSWORD).collect::<String>())
    };
    let mut defects = Vec::new();
    let mut say = |place: Option<&Statement>, words: String| {
        defects.push(at(
            source,
            &PEERS_DIFFER,
            place.unwrap_or(second.own),
            words,
        ));
    };
    if value(first, "advert_int") != value(second, "advert_int") {
        say(
            second.says("advert_int"),
            format!("{other} has a different advert_int"),
        );
    }
    if password(first) != password(second) {
        say(
            second.says("authentication"),
            format!("{other} has a different password"),
        );
    }
    if first.addresses() != second.addresses() {
        say(
            second.says("virtual_ipaddress"),
            format!("{other} has different addresses"),
        );
    }
    let lists = |instance: &Instance<'_>| instance.says("unicast_peer").is_some();
    if lists(first) != lists(second) {
        let words =
            format!("{other} and this file do not both use unicast: neither host hears the other");
        say(second.says("unicast_peer"), words);
    }
    for (from, to) in [(first, second), (second, first)] {
        let own = from.says("unicast_src_ip").and_then(Statement::value);
        let hears: BTreeSet<&str> = to.listed("unicast_peer");
        if let Some(own) = own.filter(|own| !hears.is_empty() && !hears.contains(own)) {
            let (from, to) = (&from.source.name, &to.source.name);
            let words = format!(
                "{own} of {from} is missing from the peers of {to}, which sends it nothing"
            );
            say(second.says("unicast_peer"), words);
        }
    }
    defects
}
