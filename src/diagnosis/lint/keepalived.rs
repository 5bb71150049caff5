//! Owns the lints for a host's keepalived.conf, and for mismatches between hosts. Instances with
//! the same router id or the same VIP belong together.

mod details;
mod values;
mod weights;

use super::Defect;
use super::document::Document;
use super::instance::{Instance, Tracked, Tracks, last};
use super::keepalived_setup::Setup;
use super::rules::{
    BAD_CHECK, BROKEN_BLOCK, LONG_PASSWORD, LintRule, NO_SCRIPT, NOT_EXECUTABLE, PEERS_DIFFER,
    PREEMPTS, PREEMPTS_ANYWAY, TEMPLATE_MAIL, UNCHECKED_VIP,
};
use rmqtop_model::Statement;
use rmqtop_model::hosts::config_files::{OTHER_PASSWORD, PASSWORD as UNSAID};
use rmqtop_model::syntax::shell;
use std::collections::BTreeSet;

/// keepalived ignores password characters beyond this length.
const PASSWORD: usize = 8;

/// Whether this is the placeholder for a password that was redacted on its host.
fn is_unsaid(word: &str) -> bool {
    word == UNSAID || word == OTHER_PASSWORD
}

fn instances<'a>(setup: &'a Setup<'a>) -> impl Iterator<Item = Instance<'a>> {
    let file = setup.config.body.as_slice();
    let all = file.iter().filter(|it| it.keyword() == "vrrp_instance");
    all.map(move |own| Instance { setup, file, own })
}

/// The instances that belong together, each group with the highest priority first.
fn groups<'a>(setups: &'a [Setup<'a>]) -> Vec<Vec<Instance<'a>>> {
    let mut groups: Vec<Vec<Instance<'a>>> = Vec::new();
    let mut by_id = std::collections::BTreeMap::new();
    for instance in setups.iter().flat_map(instances) {
        // The same router id may be used once for IPv4 and once for IPv6.
        let id = (instance.router_id(), instance.is_v6());
        let has_vip = |hosts: &Vec<Instance<'_>>| {
            hosts.iter().all(|it| it.place() != instance.place())
                && hosts.iter().any(|it| it.shares_a_vip_with(&instance))
        };
        let found = by_id
            .get(&id)
            .copied()
            .or_else(|| groups.iter().filter(|_| setups.len() > 1).position(has_vip));
        by_id.insert(id, found.unwrap_or(groups.len()));
        if let Some(hosts) = found.and_then(|at| groups.get_mut(at)) {
            let place = hosts.partition_point(|it| it.best_priority() >= instance.best_priority());
            hosts.insert(place, instance);
        } else {
            groups.push(vec![instance]);
        }
    }
    groups
}

pub(super) fn lint(sources: &[&Document]) -> Vec<Defect> {
    let mut setups = Setup::all(sources);
    setups.retain(|it| it.exceeded_limit().is_none());
    let mut defects = Vec::new();
    for setup in &setups {
        defects.extend(mail(setup));
        defects.extend(scripts(setup));
        defects.extend(blocks(setup).or_else(|| values::braces(setup)));
        defects.extend(values::lint(setup));
        defects.extend(details::of_file(setup));
        for instance in instances(setup) {
            defects.extend(alone(&instance));
            defects.extend(unchecked(&instance));
            defects.extend(weights::ignored(&instance));
            defects.extend(details::of_instance(&instance));
        }
    }
    defects.extend(groups(&setups).iter().flat_map(|hosts| together(hosts)));
    defects
}

/// One sentence for each weight that cannot be judged without another host's file.
pub(super) fn needs_peer(sources: &[&Document]) -> Vec<String> {
    let setups = Setup::all(sources);
    let groups = groups(&setups);
    let lonely = groups.iter().filter_map(|hosts| {
        let first = hosts.first()?;
        let is_alone = hosts.iter().all(|it| it.place() == first.place());
        let is_grouped = first.group().is_some();
        let checks = first.tracked();
        let mut defined = checks.iter().filter(|check| check.definition.is_some());
        let (place, weight) = defined.find_map(Tracked::weight)?;
        (is_alone && !is_grouped).then(|| {
            format!(
                "{}:{}: L15 needs the peer's keepalived.conf to tell whether weight {weight} can \
                 move the VIP",
                place.at.file, place.at.line
            )
        })
    });
    lonely.collect()
}

/// After a missing brace keepalived keeps parsing, and ignores an instance nested in another block.
fn blocks(setup: &Setup<'_>) -> Option<Defect> {
    let heads = ["vrrp_instance", "vrrp_script", "global_defs"];
    let inside = setup.config.body.iter().flat_map(Statement::inner);
    let lost = inside.filter(|it| heads.contains(&it.keyword()) && it.block.is_some());
    let first = lost.min_by_key(|it| it.at.line)?;
    let words =
        "a closing brace is missing above: keepalived reads this as part of the block before it";
    Some(at(setup, &BROKEN_BLOCK, first, words))
}

/// A defect at a statement, in the file that has it.
fn at(
    setup: &Setup<'_>,
    rule: &'static LintRule,
    statement: &Statement,
    words: impl Into<String>,
) -> Defect {
    setup
        .file_of(statement)
        .defect(rule, statement.at.line, "", words)
}

fn indented(setup: &Setup<'_>, statement: &Statement, better: &str) -> String {
    let line = setup.file_of(statement).line(statement.at.line);
    let indent = line.len() - line.trim_start().len();
    format!("{}{better}", " ".repeat(indent))
}

fn mail(setup: &Setup<'_>) -> Option<Defect> {
    let global = last(&setup.config.body, "global_defs")?;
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
    Some(at(setup, &TEMPLATE_MAIL, found.next()?, words))
}

fn scripts(setup: &Setup<'_>) -> Vec<Defect> {
    let all = setup.config.body.iter();
    let scripts = all.filter(|it| it.keyword() == "vrrp_script");
    let defect = |script: &Statement| {
        let (line, words) = details::command(script)?;
        // keepalived gives a command that begins with `<` to sh.
        let is_redirection = words.first()?.starts_with('<');
        let is_for_sh = is_redirection || shell::name(words.first()?) == "sh";
        if is_for_sh && words.iter().any(|word| word.contains("/dev/tcp/")) {
            let why = "only bash knows /dev/tcp: where sh is dash, as on Debian and Ubuntu, this \
                       check always fails; use `bash -c`";
            return Some(at(setup, &BAD_CHECK, line, why));
        }
        let has_shell = is_redirection || words.contains(&"-c");
        let marks = ["|", "||", "&&", ">", "2>&1", ">/dev/null"];
        let why =
            "keepalived runs this without a shell: `|`, `&&` and `>` are passed to the program";
        (!has_shell && words.iter().any(|word| marks.contains(word)))
            .then(|| at(setup, &NOT_EXECUTABLE, line, why))
    };
    scripts.filter_map(defect).collect()
}

/// Defects that do not depend on other hosts.
fn alone(instance: &Instance<'_>) -> Vec<Defect> {
    let (setup, mut defects) = (instance.setup, Vec::new());
    // An included file that is not given may define the scripts.
    let is_whole = setup.config.wanted.is_empty();
    let login = instance.says("authentication").map(Statement::inner);
    let password = last(login.unwrap_or_default(), "auth_pass");
    let password = password.filter(|it| !it.value().is_some_and(is_unsaid));
    if let Some(long) = password.filter(|it| it.value().is_some_and(|it| it.len() > PASSWORD)) {
        let words = "only the first 8 characters count";
        defects.push(at(setup, &LONG_PASSWORD, long, words));
    }
    if let Some(useless) = instance.says("nopreempt").filter(|_| instance.is_master()) {
        let words = "keepalived ignores `nopreempt` if the initial state is MASTER";
        let state = instance.says("state").unwrap_or(useless);
        let better = indented(setup, state, "state BACKUP");
        defects.push(Defect {
            // The owner of an address preempts in any state.
            better: (instance.priority() < 255).then_some(better),
            ..at(setup, &PREEMPTS_ANYWAY, state, words)
        });
    }
    let checks = instance.checks();
    for check in checks
        .iter()
        .filter(|check| is_whole && check.definition.is_none())
    {
        let name = check.name;
        let words = format!(
            "there is no vrrp_script {name} above this instance: keepalived ignores the line"
        );
        defects.push(at(setup, &NO_SCRIPT, check.at, words));
    }
    defects
}

/// A VIP that stays whatever happens to HAProxy. A sync group is reported once.
fn unchecked(instance: &Instance<'_>) -> Option<Defect> {
    let (setup, group) = (instance.setup, instance.group());
    let has = |keyword| setup.blocks(keyword).next().is_some();
    // Of each line in the list of a sync group, only the first name leaves a host.
    let is_unclear = !setup.config.wanted.is_empty()
        || setup.main.host().is_some() && group.is_none() && has("vrrp_sync_group");
    let tracked = instance.tracked_in_group();
    let is_checked = tracked.iter().any(|it| it.tracks != Tracks::Interface);
    let words = "nothing checks whether HAProxy works: if it fails, the VIP stays here";
    (!is_unclear && !is_checked && !has("virtual_server") && !instance.addresses().is_empty())
        .then(|| at(setup, &UNCHECKED_VIP, group.unwrap_or(instance.own), words))
}

/// Defects between the hosts that share a VIP; `hosts` is sorted by descending priority.
fn together(hosts: &[Instance<'_>]) -> Vec<Defect> {
    let Some((first, others)) = hosts.split_first() else {
        return Vec::new();
    };
    // Instances on the same host are not peers.
    let others = others.iter().filter(|it| it.place() != first.place());
    let others: Vec<&Instance<'_>> = others.collect();
    let mut defects: Vec<Defect> = others.iter().flat_map(|it| differ(first, it)).collect();
    defects.extend(others.iter().filter_map(|it| other_id(first, it)));
    defects.extend(
        others
            .iter()
            .flat_map(|it| details::scripts_differ(first, it)),
    );
    let preempts = first.is_master()
        || others
            .iter()
            .any(|it| it.best_priority() < first.best_priority());
    if preempts && first.says("nopreempt").is_none() {
        defects.push(takes_back(first));
    }
    // Each host must be able to hand the VIP on when those above it are gone.
    let mut rest = if others.is_empty() { &[] } else { hosts };
    while let Some((holder, below)) = rest.split_first() {
        let peers = below.iter().filter(|it| it.place() != holder.place());
        defects.extend(weights::too_light(holder, &peers.collect::<Vec<_>>()));
        rest = below;
    }
    defects
}

/// The defect of a host that preempts, with a correction only where that helps and does no harm.
fn takes_back(instance: &Instance<'_>) -> Defect {
    let setup = instance.setup;
    let words =
        "when this host returns it takes the VIP back, and every client loses its connection again";
    if let Some(owner) = instance
        .says("priority")
        .filter(|_| instance.priority() == 255)
    {
        let words = format!("{words}; lower the priority first: with 255 `nopreempt` is ignored");
        return at(setup, &PREEMPTS, owner, words);
    }
    let state = instance.says("state");
    let defect = at(setup, &PREEMPTS, state.unwrap_or(instance.own), words);
    // Between hosts that do not preempt, a check with a weight cannot move the VIP.
    let has_weight = instance.tracked_in_group().iter().any(Tracked::has_weight);
    match state.filter(|_| !has_weight) {
        Some(state) => {
            let line = |word| indented(setup, state, word);
            defect.better(format!("{}\n{}", line("state BACKUP"), line("nopreempt")))
        }
        None => defect,
    }
}

fn other_id(first: &Instance<'_>, second: &Instance<'_>) -> Option<Defect> {
    let id = |instance: &Instance<'_>| instance.router_id()?.parse::<u8>().ok();
    let (theirs, place) = (id(first)?, second.says("virtual_router_id")?);
    (theirs != id(second)?).then(|| {
        let other = first.place();
        let words =
            format!("{other} has virtual_router_id {theirs} for this VIP: both hosts take it");
        at(second.setup, &PEERS_DIFFER, place, words)
    })
}

/// Mismatched settings that make one host ignore the other.
fn differ(first: &Instance<'_>, second: &Instance<'_>) -> Vec<Defect> {
    let setup = second.setup;
    let other = first.place();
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
        defects.push(at(setup, &PEERS_DIFFER, place.unwrap_or(second.own), words));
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
            let (from, to) = (from.place(), to.place());
            let words = format!(
                "{own} of {from} is missing from the peers of {to}, which sends it nothing"
            );
            say(second.says("unicast_peer"), words);
        }
    }
    defects
}
