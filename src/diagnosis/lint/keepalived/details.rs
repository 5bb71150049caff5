//! Owns the lints for lines of keepalived.conf that keepalived corrects, drops or takes otherwise
//! than they were meant. Most were confirmed with `keepalived -t` of 2.2.7.

use super::at;
use crate::lint::check::controls_haproxy;
use crate::lint::instance::{Instance, last};
use crate::lint::keepalived_setup::Setup;
use crate::lint::rules::{
    ADDRESS_OWNER, BLANK, DROPPED_VIP, NOTIFY_CONTROLS, PASTED, PEERS_DIFFER, SCRIPT_USER,
    SCRIPTS_DIFFER, SYNC_GROUP, UNKNOWN_STATE, WRONG_QUOTES, WRONG_TARGET,
};
use crate::lint::{CURLY, Defect};
use rmqtop_model::Statement;
use rmqtop_model::syntax::haproxy::live::HIDDEN;
use rmqtop_model::syntax::shell::name;

fn all<'a>(body: &'a [Statement], keyword: &'a str) -> impl Iterator<Item = &'a Statement> {
    body.iter().filter(move |it| it.keyword() == keyword)
}

fn is_set(setup: &Setup<'_>, keyword: &str) -> bool {
    setup
        .blocks("global_defs")
        .any(|global| last(global.inner(), keyword).is_some())
}

/// The words of the command that a `vrrp_script` runs.
pub(super) fn command(script: &Statement) -> Option<(&Statement, Vec<&str>)> {
    let line = last(script.inner(), "script")?;
    let words = line.words.iter().skip(1);
    Some((line, words.flat_map(|it| it.split_whitespace()).collect()))
}

pub(super) fn of_file(setup: &Setup<'_>) -> Vec<Defect> {
    let body = &setup.config.body;
    let inner = body.iter().flat_map(Statement::inner);
    let notifies = inner.filter(|it| it.keyword().starts_with("notify"));
    let controls = notifies.filter(|it| it.value().is_some_and(controls_haproxy));
    let words = "this starts or stops HAProxy when the VIP moves";
    let mut defects: Vec<Defect> = controls
        .map(|it| at(setup, &NOTIFY_CONTROLS, it, words))
        .collect();
    defects.extend(all(body, "vrrp_script").filter_map(|it| of_script(setup, it)));
    if !setup.is_plain() {
        return defects;
    }
    defects.extend(pasted(setup, body));
    // From a host, a quoted value does not arrive.
    if setup.main.host().is_none() {
        defects.extend(all(body, "vrrp_instance").flat_map(|it| empty(setup, it)));
    }
    defects.extend(all(body, "vrrp_sync_group").filter_map(|it| group(setup, body, it)));
    if is_set(setup, "enable_script_security") && !is_set(setup, "script_user") {
        let words = "keepalived drops this check unless the host has the user keepalived_script";
        let nobody = all(body, "vrrp_script").filter(|it| last(it.inner(), "user").is_none());
        defects.extend(nobody.map(|it| at(setup, &SCRIPT_USER, it, words)));
    }
    defects
}

fn of_script(setup: &Setup<'_>, script: &Statement) -> Option<Defect> {
    let (line, command) = command(script)?;
    let (program, process) = (*command.first()?, *command.last()?);
    if program.starts_with(CURLY) {
        let words = "keepalived reads typographic quotes as part of the program's name";
        return Some(at(setup, &WRONG_QUOTES, line, words));
    }
    let looks = ["killall", "pgrep", "pidof", "pkill"].contains(&name(program));
    let is_other = process.chars().all(|c| c.is_ascii_lowercase())
        && !"haproxy".contains(process)
        && command
            .iter()
            .all(|it| !it.contains("haproxy") && *it != HIDDEN);
    (looks && is_other && command.len() > 1 && script.value()?.contains("haproxy")).then(|| {
        let words = format!("this check is named after HAProxy, but looks for {process}");
        at(setup, &WRONG_TARGET, line, words)
    })
}

/// What was left blank in an instance.
fn empty(setup: &Setup<'_>, instance: &Statement) -> Vec<Defect> {
    const NEED_ONE: [&str; 6] = [
        "interface",
        "state",
        "virtual_router_id",
        "priority",
        "advert_int",
        "unicast_src_ip",
    ];
    let lines = instance.inner();
    let blank = lines
        .iter()
        .filter(|it| NEED_ONE.contains(&it.keyword()) && it.value().is_none());
    let words = |it: &Statement| format!("`{}` has no value", it.keyword());
    let mut defects: Vec<Defect> = blank.map(|it| at(setup, &BLANK, it, words(it))).collect();
    // Routes and rules can be moved without an address.
    let moves = |it: &Statement| it.keyword().starts_with("virtual_") && !it.inner().is_empty();
    if let Some(list) = last(lines, "virtual_ipaddress").filter(|_| !lines.iter().any(moves)) {
        let words = "the list is empty: this instance has no VIP";
        defects.push(at(setup, &BLANK, list, words));
    }
    defects
}

fn pasted(setup: &Setup<'_>, body: &[Statement]) -> Option<Defect> {
    all(body, "vrrp_instance").find_map(|again| {
        let first = setup
            .named("vrrp_instance", again.value()?)
            .next()
            .filter(|it| !std::ptr::eq(*it, again))?;
        let (file, line) = (&first.at.file, first.at.line);
        let words = if *file == again.at.file {
            format!("line {line} already defines this instance")
        } else {
            format!("line {line} of {file} already defines this instance")
        };
        Some(at(setup, &PASTED, again, words))
    })
}

fn group(setup: &Setup<'_>, body: &[Statement], group: &Statement) -> Option<Defect> {
    let Some(list) = last(group.inner(), "group") else {
        let words = "without a `group` block keepalived drops this sync group";
        return Some(at(setup, &SYNC_GROUP, group, words));
    };
    let members: Vec<&String> = list.inner().iter().flat_map(|it| &it.words).collect();
    let names = all(body, "vrrp_instance").filter_map(Statement::value);
    let names: Vec<&str> = names.collect();
    // Of each line in the list, only the beginning leaves a host.
    let is_cut = setup.main.host().is_some();
    let is_known = |member: &str| {
        let mut names = names.iter();
        names.any(|name| *name == member || is_cut && name.starts_with(member))
    };
    let words = if let Some(member) = members.iter().find(|member| !is_known(member)) {
        format!("there is no vrrp_instance {member}: keepalived leaves it out of the group")
    } else if members.len() == 1 && (!is_cut || names.len() == 1) {
        "a sync group with one instance has no effect".to_owned()
    } else {
        return None;
    };
    Some(at(setup, &SYNC_GROUP, list, words))
}

pub(super) fn of_instance(instance: &Instance<'_>) -> Vec<Defect> {
    let (setup, mut defects) = (instance.setup, Vec::new());
    let is_wrong = |word: &str| {
        word.chars().all(|c| c.is_ascii_alphabetic()) && !["MASTER", "BACKUP"].contains(&word)
    };
    let state = instance.says("state");
    if let Some(state) = state.filter(|it| it.value().is_some_and(is_wrong)) {
        let words =
            "keepalived knows only MASTER and BACKUP, in capitals, and takes this as BACKUP";
        defects.push(at(setup, &UNKNOWN_STATE, state, words));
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
        defects.push(at(setup, &ADDRESS_OWNER, owner, words));
    }
    let is_strict = is_set(setup, "vrrp_strict") && instance.says("strict_mode").is_none();
    if let Some(peers) = instance.says("unicast_peer").filter(|_| is_strict) {
        let words = "`vrrp_strict` forbids unicast: some releases of keepalived overlook that, but \
                     2.4 refuses these peers";
        defects.push(at(setup, &PEERS_DIFFER, peers, words));
    }
    if setup.is_plain() {
        defects.extend(dropped_vip(instance));
        defects.extend(no_peers(instance));
    }
    let vips = instance.addresses();
    for (line, command) in checks.iter().filter_map(|it| command(it.definition?)) {
        let is_client = |word: &&str| ["curl", "wget", "nc", "ncat"].contains(&name(word));
        let mut parts = command.iter().flat_map(|word| word.split(['/', ':']));
        // With these options curl only names the VIP.
        let is_led = command
            .iter()
            .any(|it| ["--resolve", "--connect-to", "-H"].contains(it));
        if command.first().is_some_and(is_client) && !is_led && parts.any(|it| vips.contains(it)) {
            let words =
                "this connects to the VIP, so it checks the host that holds it, not this one";
            defects.push(at(setup, &WRONG_TARGET, line, words));
        }
    }
    defects
}

/// Without VRRP's accept mode, the holder's firewall drops what is sent to the VIP.
fn dropped_vip(instance: &Instance<'_>) -> Option<Defect> {
    let setup = instance.setup;
    if instance.priority() == 255 || instance.addresses().is_empty() {
        return None;
    }
    let global = |keyword: &str| {
        let mut blocks = setup.blocks("global_defs");
        blocks.find_map(|block| last(block.inner(), keyword))
    };
    let mut lines = instance.own.inner().iter();
    let mode = lines.rfind(|line| ["accept", "no_accept"].contains(&line.keyword()));
    let words = "the holder's firewall then drops every packet for the VIP";
    if let Some(line) = mode
        && line.keyword() == "no_accept"
    {
        return Some(at(setup, &DROPPED_VIP, line, words));
    }
    let strict = match instance.says("strict_mode") {
        // The value does not leave a host.
        Some(_) if setup.main.host().is_some() => return None,
        Some(line) if matches!(line.value(), Some("off" | "false" | "no")) => return None,
        Some(line) => line,
        None => global("vrrp_strict")?,
    };
    let version = instance.says("version").or_else(|| global("vrrp_version"));
    let ignores_accept = !instance.is_v6() && version.is_none_or(|line| line.value() == Some("2"));
    (mode.is_none() || ignores_accept).then(|| at(setup, &DROPPED_VIP, strict, words))
}

fn no_peers(instance: &Instance<'_>) -> Option<Defect> {
    let list = instance.says("unicast_peer")?;
    let words = if instance.says("unicast_fault_no_peer").is_some() {
        "the list is empty: this instance stays in the state FAULT"
    } else {
        "the list is empty: keepalived falls back to multicast"
    };
    let is_empty = list.inner().is_empty() && list.value().is_none();
    is_empty.then(|| at(instance.setup, &BLANK, list, words))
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
        let here = check.definition?;
        let there = theirs.iter().find(|it| it.name == check.name)?.definition?;
        let key = ["script", "interval", "fall", "rise"]
            .into_iter()
            .find(|key| {
                let both = value(here, key).zip(value(there, key));
                both.is_some_and(|(here, there)| here != there)
            })?;
        let words = format!("{} has a different `{key}` in this check", first.place());
        let place = last(here.inner(), key).unwrap_or(here);
        Some(at(second.setup, &SCRIPTS_DIFFER, place, words))
    });
    defects.collect()
}
