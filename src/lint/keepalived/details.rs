//! Owns the lints for lines of keepalived.conf that keepalived corrects, drops or takes otherwise
//! than they were meant. Most were confirmed with `keepalived -t` of 2.2.7.

use super::at;
use crate::lint::check::{controls_haproxy, name};
use crate::lint::instance::{Instance, last};
use crate::lint::rules::{
    ADDRESS_OWNER, NOTIFY_CONTROLS, PASTED, PEERS_DIFFER, SCRIPT_USER, SCRIPTS_DIFFER, SYNC_GROUP,
    UNKNOWN_STATE, WRONG_QUOTES, WRONG_TARGET,
};
use crate::lint::{CURLY, Defect, Source};
use crate::syntax::haproxy::live::HIDDEN;
use crate::syntax::keepalived::{Config, Statement};

fn all<'a>(body: &'a [Statement], keyword: &'a str) -> impl Iterator<Item = &'a Statement> {
    body.iter().filter(move |it| it.keyword() == keyword)
}

fn is_set(body: &[Statement], keyword: &str) -> bool {
    all(body, "global_defs").any(|global| last(global.inner(), keyword).is_some())
}

/// The words of the command that a `vrrp_script` runs.
fn command(script: &Statement) -> Option<(&Statement, Vec<&str>)> {
    let line = last(script.inner(), "script")?;
    let words = line.words.iter().skip(1);
    Some((line, words.flat_map(|it| it.split_whitespace()).collect()))
}

pub(super) fn of_file(source: &Source, config: &Config) -> Vec<Defect> {
    let body = &config.body;
    let inner = body.iter().flat_map(Statement::inner);
    let notifies = inner.filter(|it| it.keyword().starts_with("notify"));
    let controls = notifies.filter(|it| it.value().is_some_and(controls_haproxy));
    let words = "this starts or stops HAProxy when the VIP moves";
    let mut defects: Vec<Defect> = controls
        .map(|it| at(source, &NOTIFY_CONTROLS, it, words))
        .collect();
    defects.extend(all(body, "vrrp_script").filter_map(|it| of_script(source, it)));
    // Includes, conditions and definitions may add or remove any line.
    let is_special = |line: &str| line.trim_start().starts_with(['@', '$', '~']);
    let is_plain = !source.text.lines().any(is_special);
    if !is_plain || !config.wanted.is_empty() || !config.faults.is_empty() {
        return defects;
    }
    defects.extend(pasted(source, body));
    defects.extend(all(body, "vrrp_sync_group").filter_map(|it| group(source, body, it)));
    if is_set(body, "enable_script_security") && !is_set(body, "script_user") {
        let words = "keepalived drops this check unless the host has the user keepalived_script";
        let nobody = all(body, "vrrp_script").filter(|it| last(it.inner(), "user").is_none());
        defects.extend(nobody.map(|it| at(source, &SCRIPT_USER, it, words)));
    }
    defects
}

fn of_script(source: &Source, script: &Statement) -> Option<Defect> {
    let (line, command) = command(script)?;
    let (program, process) = (*command.first()?, *command.last()?);
    if program.starts_with(CURLY) {
        let words = "keepalived reads typographic quotes as part of the program's name";
        return Some(at(source, &WRONG_QUOTES, line, words));
    }
    let looks = ["killall", "pgrep", "pidof", "pkill"].contains(&name(program));
    let is_other = process.chars().all(|c| c.is_ascii_lowercase())
        && !"haproxy".contains(process)
        && command
            .iter()
            .all(|it| !it.contains("haproxy") && *it != HIDDEN);
    (looks && is_other && command.len() > 1 && script.value()?.contains("haproxy")).then(|| {
        let words = format!("this check is named after HAProxy, but looks for {process}");
        at(source, &WRONG_TARGET, line, words)
    })
}

fn pasted(source: &Source, body: &[Statement]) -> Option<Defect> {
    let instances = || all(body, "vrrp_instance");
    instances().enumerate().find_map(|(count, again)| {
        let first = instances().take(count).find(|it| it.words == again.words)?;
        let words = format!("line {} already defines this instance", first.at.line);
        Some(at(source, &PASTED, again, words))
    })
}

fn group(source: &Source, body: &[Statement], group: &Statement) -> Option<Defect> {
    let Some(list) = last(group.inner(), "group") else {
        let words = "without a `group` block keepalived drops this sync group";
        return Some(at(source, &SYNC_GROUP, group, words));
    };
    let members: Vec<&String> = list.inner().iter().flat_map(|it| &it.words).collect();
    let names = all(body, "vrrp_instance").filter_map(Statement::value);
    let names: Vec<&str> = names.collect();
    // Of each line in the list, only the beginning leaves a host.
    let is_cut = source.host().is_some();
    let is_known = |member: &str| {
        let mut names = names.iter();
        names.any(|name| *name == member || is_cut && name.starts_with(member))
    };
    let words = if let Some(member) = members.iter().find(|member| !is_known(member)) {
        format!("there is no vrrp_instance {member}: keepalived leaves it out of the group")
    } else if members.len() == 1 && (!is_cut || names.len() == 1) {
        "a group with one instance keeps nothing together".to_owned()
    } else {
        return None;
    };
    Some(at(source, &SYNC_GROUP, list, words))
}

pub(super) fn of_instance(instance: &Instance<'_>) -> Vec<Defect> {
    let (source, mut defects) = (instance.source, Vec::new());
    let is_wrong = |word: &str| {
        word.chars().all(|c| c.is_ascii_alphabetic()) && !["MASTER", "BACKUP"].contains(&word)
    };
    let state = instance.says("state");
    if let Some(state) = state.filter(|it| it.value().is_some_and(is_wrong)) {
        let words =
            "keepalived knows only MASTER and BACKUP, in capitals, and takes this as BACKUP";
        defects.push(at(source, &UNKNOWN_STATE, state, words));
    }
    let checks = instance.checks();
    let lost = if checks.iter().any(|check| check.weight().is_some()) {
        Some("checks with a weight")
    } else {
        instance.says("nopreempt").map(|_| "`nopreempt`")
    };
    let owner = instance
        .says("priority")
        .filter(|_| instance.priority() == 255);
    if let Some((owner, lost)) = owner.zip(lost) {
        let words = format!("255 marks the owner of the address: keepalived then ignores {lost}");
        defects.push(at(source, &ADDRESS_OWNER, owner, words));
    }
    let is_strict = is_set(instance.file, "vrrp_strict") && instance.says("strict_mode").is_none();
    if let Some(peers) = instance.says("unicast_peer").filter(|_| is_strict) {
        let words = "`vrrp_strict` forbids unicast: some releases of keepalived overlook that, but \
                     2.4 refuses these peers";
        defects.push(at(source, &PEERS_DIFFER, peers, words));
    }
    let vips = instance.addresses();
    for (line, command) in checks.iter().filter_map(|it| command(it.script?)) {
        let is_client = |word: &&str| ["curl", "wget", "nc", "ncat"].contains(&name(word));
        let mut parts = command.iter().flat_map(|word| word.split(['/', ':']));
        // With these options curl only names the VIP.
        let is_led = command
            .iter()
            .any(|it| ["--resolve", "--connect-to", "-H"].contains(it));
        if command.first().is_some_and(is_client) && !is_led && parts.any(|it| vips.contains(it)) {
            let words = "this asks the VIP, so it checks the host that holds it, not this one";
            defects.push(at(source, &WRONG_TARGET, line, words));
        }
    }
    defects
}

/// Checks of the same name that two hosts define differently. Arguments may differ, because they
/// often name the host's own address.
pub(super) fn scripts_differ(first: &Instance<'_>, second: &Instance<'_>) -> Vec<Defect> {
    let value = |script: &Statement, key: &str| -> Option<String> {
        if key == "script" {
            let program = *command(script)?.1.first()?;
            return program.starts_with('/').then(|| name(program).to_owned());
        }
        let said = last(script.inner(), key).map_or(Some("1"), Statement::value)?;
        said.parse::<f64>().ok().map(|number| number.to_string())
    };
    let (theirs, ours) = (first.checks(), second.checks());
    let defects = ours.iter().filter_map(|check| {
        let here = check.script?;
        let there = theirs.iter().find(|it| it.name == check.name)?.script?;
        let key = ["script", "interval", "fall", "rise"]
            .into_iter()
            .find(|key| {
                let both = value(here, key).zip(value(there, key));
                both.is_some_and(|(here, there)| here != there)
            })?;
        let words = format!(
            "{} has a different `{key}` in this check",
            first.source.name
        );
        let place = last(here.inner(), key).unwrap_or(here);
        Some(at(second.source, &SCRIPTS_DIFFER, place, words))
    });
    defects.collect()
}
