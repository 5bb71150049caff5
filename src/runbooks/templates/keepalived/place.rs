//! Owns the position of our VRRP instance in a keepalived.conf: its check and the start of its
//! block lie between our two marks. Lines of the same block below the second mark, such as a
//! password or notify scripts, and the rest of the file are left alone.

#[cfg(test)]
mod tests;

use super::{Instance, OURS};
use crate::templates::{Edit, Marks};
use rmqtop_model::syntax::keepalived::read;
use rmqtop_model::{Files, Statement};
use std::collections::BTreeSet;
use std::net::IpAddr;
use std::ops::Range;

/// Why the instance cannot be placed in a file.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum InstanceObstacle {
    /// Somebody else wrote an instance with the VIP.
    #[error("{0} already has the VIP, and was not written by rmqtop")]
    Holds(String),
    /// There is nothing to adopt.
    #[error("it has no VRRP instance {0} with the VIP")]
    Missing(String),
    /// We already manage another instance for this cluster.
    #[error("rmqtop already writes {0} for this cluster")]
    Managed(String),
    /// The instance with the VIP is in another file.
    #[error("{0} has the VIP, but is not defined in this file")]
    Elsewhere(String),
    /// Another instance uses the same virtual router id.
    #[error("{0} has the virtual router id {1} on the same interface")]
    Taken(String, u8),
    /// The existing address list lacks a VIP.
    #[error("{0} has other addresses, but not {1}")]
    Lacks(String, IpAddr),
    /// The existing `unicast_peer` block does not list every host.
    #[error("{0} does not send to every host of the VIP")]
    Deaf(String),
    /// keepalived would not send to the other hosts.
    #[error("`vrrp_strict` forbids `unicast_peer`, which the hosts of the VIP need")]
    Strict,
    /// The file cannot be edited safely.
    #[error("line {0} cannot be understood without the rest of keepalived.conf")]
    Unclear(usize),
}

/// The instance in a file, and the edit that it needs.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PlacedInstance {
    /// The name of the instance there.
    pub name: String,
    /// `None` if the file is up to date.
    pub edit: Option<Edit>,
    /// The settings that must be the same on all hosts.
    pub language: Language,
    /// Whether the existing instance had a VRRP password; `None` if there was no instance.
    pub had_password: Option<bool>,
}

/// The settings that all hosts of a VIP must share to accept each other's adverts.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Language {
    /// The virtual router id.
    pub router_id: String,
    /// The seconds between two adverts.
    pub interval: String,
    /// Whether adverts carry a password.
    pub has_password: bool,
    /// Whether they go to named peers only.
    pub is_unicast: bool,
}

impl Language {
    /// Describes the settings in which two hosts differ.
    pub fn differences(&self, other: &Self) -> String {
        let password = |it: &Self| {
            if it.has_password {
                "a password"
            } else {
                "none"
            }
        };
        let way = |it: &Self| {
            if it.is_unicast {
                "unicast"
            } else {
                "multicast"
            }
        };
        let (id, other_id) = (self.router_id.as_str(), other.router_id.as_str());
        let rows = [
            ("virtual_router_id", id, other_id),
            ("advert_int", &self.interval, &other.interval),
            ("authentication", password(self), password(other)),
            ("adverts by", way(self), way(other)),
        ];
        let differ = rows.iter().filter(|(_, a, b)| a != b);
        let words = differ.map(|(what, a, b)| format!("{what} {a} and {b}"));
        words.collect::<Vec<_>>().join(", ")
    }
}

/// The edit that puts the instance into the file `lines`. With `adopt`, takes over the existing
/// instance of that name.
///
/// # Errors
///
/// If the instance cannot be placed there.
pub fn edit(
    lines: &[String],
    instance: &Instance,
    adopt: Option<&str>,
) -> Result<PlacedInstance, InstanceObstacle> {
    let main = "keepalived.conf".to_owned();
    let texts = [(main.clone(), lines.join("\n"))].into();
    let file = read(&Files {
        main,
        texts,
        ..Files::default()
    });
    if let Some(fault) = file.faults.first() {
        return Err(InstanceObstacle::Unclear(fault.at.line));
    }
    let ours = Marks::of(&instance.cluster).range(lines);
    let old = find(&file.body, &ours, instance, adopt)?;
    let drop = match old {
        Some(old) if ours.is_empty() => adopted(lines, &file.body, old)?,
        Some(_) | None => ours.clone().collect(),
    };
    let kept = old.map_or(&[][..], Statement::inner).iter();
    let kept: Vec<&Statement> = kept.filter(|it| !drop.contains(&it.at.line)).collect();
    let theirs: BTreeSet<&str> = kept.iter().map(|it| it.keyword()).collect();
    let name = old.and_then(Statement::value).map(str::to_owned);
    let name = name.unwrap_or_else(|| instance.word());
    complete(&kept, instance, &name)?;
    let mut part = instance.script();
    part.push(format!("vrrp_instance {name} {{"));
    let settings = instance.settings(&theirs);
    part.extend(settings.into_iter().map(|line| format!("    {line}")));
    let mut text = Marks::of(&instance.cluster).around("vip-deploy", part);
    let is_strict = |it: &Statement| it.inner().iter().any(|it| it.keyword() == "vrrp_strict");
    let speaks = !instance.peers.is_empty() && !theirs.contains("unicast_peer");
    if speaks && file.body.iter().any(is_strict) {
        return Err(InstanceObstacle::Strict);
    }
    if old.is_none() {
        free(&file.body, instance)?;
        text.push("}".to_owned());
    }
    let value = |key: &str, ours: String| {
        let theirs = kept.iter().find(|it| it.keyword() == key);
        let theirs = theirs.and_then(|it| it.value());
        theirs.map_or(ours, str::to_owned)
    };
    let language = Language {
        router_id: value("virtual_router_id", instance.router_id.to_string()),
        interval: value("advert_int", "1".to_owned()),
        has_password: theirs.contains("authentication") || instance.password.is_some(),
        is_unicast: !instance.peers.is_empty() || theirs.contains("unicast_peer"),
    };
    let is_password = |it: &Statement| it.keyword() == "authentication";
    let had_password = old.map(|old| old.inner().iter().any(is_password));
    let edit = Edit::of(lines, drop, text);
    Ok(PlacedInstance {
        name,
        edit,
        language,
        had_password,
    })
}

fn instances(body: &[Statement]) -> impl Iterator<Item = &Statement> {
    body.iter().filter(|it| it.keyword() == "vrrp_instance")
}

/// The instance with the VIP, if the file has one.
fn find<'a>(
    body: &'a [Statement],
    ours: &Range<usize>,
    instance: &Instance,
    adopt: Option<&str>,
) -> Result<Option<&'a Statement>, InstanceObstacle> {
    if let Some(own) = instances(body).find(|it| ours.contains(&it.at.line)) {
        let name = own.value().unwrap_or_default();
        if adopt.is_some_and(|wanted| wanted != name) {
            return Err(InstanceObstacle::Managed(name.to_owned()));
        }
        return Ok(Some(own));
    }
    let known = instance.known_as.as_deref();
    let found = known.and_then(|name| instances(body).find(|it| it.value() == Some(name)));
    match (known, found, adopt) {
        (Some(name), None, _) => Err(InstanceObstacle::Elsewhere(name.to_owned())),
        (Some(name), Some(_), None) => Err(InstanceObstacle::Holds(name.to_owned())),
        (known, found, Some(wanted)) if known == Some(wanted) => Ok(found),
        (_, _, Some(wanted)) => Err(InstanceObstacle::Missing(wanted.to_owned())),
        (None, _, None) => Ok(None),
    }
}

/// The lines that we replace in an adopted instance.
fn adopted(
    lines: &[String],
    body: &[Statement],
    old: &Statement,
) -> Result<Vec<usize>, InstanceObstacle> {
    let place = |at: usize| lines.get(at - 1).map_or("", |line| line.trim());
    let opens = (old.at.line..=old.end).find(|at| place(*at).contains('{'));
    let head = old.at.line..=opens.unwrap_or(old.at.line);
    let foreign = |at: &usize| place(*at).starts_with(['@', '$', '~']);
    if let Some(at) = (old.at.line..=old.end).find(foreign) {
        return Err(InstanceObstacle::Unclear(at));
    }
    let asks_haproxy = |name: &str| {
        let defined = |it: &&Statement| it.keyword() == "vrrp_script" && it.value() == Some(name);
        let of = body.iter().find(defined).map_or(&[][..], Statement::inner);
        let mut words = of.iter().flat_map(|it| &it.words);
        name.contains("haproxy") || words.any(|word| word == "haproxy")
    };
    let mut drop: Vec<usize> = head.collect();
    for statement in old.inner() {
        let whole = statement.at.line..=statement.end;
        if OURS.contains(&statement.keyword()) {
            drop.extend(whole);
        } else if statement.keyword() == "track_script" {
            let (gone, stay): (Vec<&Statement>, Vec<&Statement>) = statement
                .inner()
                .iter()
                .partition(|it| asks_haproxy(it.keyword()));
            if stay.is_empty() {
                drop.extend(whole);
            } else {
                drop.extend(gone.iter().map(|it| it.at.line));
            }
        }
    }
    Ok(drop)
}

/// Checks that the remaining blocks list every VIP and every other host.
fn complete(kept: &[&Statement], instance: &Instance, name: &str) -> Result<(), InstanceObstacle> {
    let blocks = kept
        .iter()
        .filter(|it| it.keyword().starts_with("virtual_ipaddress"));
    let words = blocks.flat_map(|it| it.inner()).flat_map(|it| &it.words);
    let listed: Vec<IpAddr> = words
        .filter_map(|word| word.split('/').next()?.parse().ok())
        .collect();
    let lacks = |address: &&IpAddr| !listed.is_empty() && !listed.contains(address);
    match instance.addresses.iter().find(lacks) {
        Some(address) => Err(InstanceObstacle::Lacks(name.to_owned(), *address)),
        None => Ok(()),
    }?;
    let peers = kept.iter().find(|it| it.keyword() == "unicast_peer");
    match peers {
        Some(peers) if peers.inner().len() < instance.peers.len() => {
            Err(InstanceObstacle::Deaf(name.to_owned()))
        }
        Some(_) | None => Ok(()),
    }
}

/// Checks that no other instance in the file uses the virtual router id of the new instance.
fn free(body: &[Statement], instance: &Instance) -> Result<(), InstanceObstacle> {
    let says = |it: &Statement, key: &str, value: &str| {
        let mut inner = it.inner().iter();
        inner.any(|it| it.keyword() == key && it.value() == Some(value))
    };
    let id = instance.router_id.to_string();
    let clashes = |it: &&Statement| {
        says(it, "interface", &instance.interface) && says(it, "virtual_router_id", &id)
    };
    match instances(body).find(clashes) {
        Some(other) => {
            let name = other.value().unwrap_or("another instance").to_owned();
            Err(InstanceObstacle::Taken(name, instance.router_id))
        }
        None => Ok(()),
    }
}
