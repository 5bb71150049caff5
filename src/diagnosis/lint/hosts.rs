//! Owns the lints for hosts(5) files. Members find each other by host name.

use super::document::Document;
use super::rules::NAMES_DIFFER;
use super::{ClusterFacts, Defect};
use std::collections::BTreeMap;
use std::net::IpAddr;

/// Names that resolve differently on every host.
const OWN: [&str; 4] = ["localhost", "gateway", "_gateway", "host.docker.internal"];

/// A name with its address in a file.
#[derive(Clone, Copy)]
struct Entry<'a> {
    source: &'a Document,
    line: usize,
    name: &'a str,
    address: IpAddr,
}

/// Whether every line maps an address to names.
pub(super) fn is_one(text: &str) -> bool {
    let lines = text.lines().map(bare);
    let mut lines = lines.filter(|line| !line.is_empty()).peekable();
    lines.peek().is_some()
        && lines.all(|line| {
            let mut words = line.split_whitespace();
            let address = words.next().map(str::parse::<IpAddr>);
            matches!(address, Some(Ok(_))) && words.next().is_some()
        })
}

fn bare(line: &str) -> &str {
    line.split('#').next().unwrap_or_default().trim()
}

fn entries(source: &Document) -> Vec<Entry<'_>> {
    let lines = (1..).zip(source.text.lines());
    let entries = lines.flat_map(|(line, text)| {
        let mut words = bare(text).split_whitespace();
        let address = words.next().and_then(|word| word.parse::<IpAddr>().ok());
        let of = move |address| {
            words.map(move |name| Entry {
                source,
                line,
                name,
                address,
            })
        };
        address.map(of).into_iter().flatten()
    });
    entries.collect()
}

/// Compares the files with each other and with the known members.
pub(super) fn lint(sources: &[&Document], known: &ClusterFacts) -> Vec<Defect> {
    let files: Vec<Vec<Entry<'_>>> = sources.iter().map(|source| entries(source)).collect();
    let mut by_name: BTreeMap<&str, Vec<Vec<Entry<'_>>>> = BTreeMap::new();
    for (at, file) in files
        .into_iter()
        .enumerate()
        .filter(|_| sources.len() > 1 || !known.members.is_empty())
    {
        for entry in file {
            let files = by_name.entry(entry.name).or_default();
            files.resize_with(at + 1, Vec::new);
            if let Some(file) = files.last_mut() {
                file.push(entry);
            }
        }
    }
    let entries = by_name
        .values()
        .flatten()
        .flat_map(|file| file.iter().map(move |it| (file, it)));
    let entries = entries.filter(|(_, entry)| known.may_be_member(entry.name));
    let defects = entries.filter_map(|(file, entry)| {
        let words = if entry.address.is_loopback() {
            loops(entry, known)
        } else {
            differs(entry, file, by_name.get(entry.name)?)
        };
        let source = entry.source;
        words.map(|words| source.defect(&NAMES_DIFFER, entry.line, entry.name, words))
    });
    defects.collect()
}

/// Detects that another member's name resolves to this host.
fn loops(entry: &Entry<'_>, known: &ClusterFacts) -> Option<String> {
    let own = known.name_on(entry.source.host()?)?;
    let name = entry.name;
    (own != name).then(|| {
        format!(
            "on this host {name} resolves to the host itself, so its broker cannot reach the one \
             on {name}"
        )
    })
}

/// Detects that this file lacks the address that most files give for the name, within the same
/// address family. On a tie, the first file wins.
fn differs(entry: &Entry<'_>, file: &[Entry<'_>], files: &[Vec<Entry<'_>>]) -> Option<String> {
    let is_alike = |it: &&Entry<'_>| {
        it.name == entry.name
            && !it.address.is_loopback()
            && it.address.is_ipv4() == entry.address.is_ipv4()
    };
    let has = |file: &[Entry<'_>], address: IpAddr| {
        let mut alike = file.iter().filter(is_alike);
        alike.any(|it| it.address == address)
    };
    let all = files.iter().flatten().filter(is_alike);
    let agree = |it: &&Entry<'_>| files.iter().filter(|file| has(file, it.address)).count();
    // Reversed, because `max_by_key` picks the last item on a tie.
    let usual = all.rev().max_by_key(agree)?;
    (!has(file, usual.address)).then(|| {
        let (name, address, other) = (entry.name, usual.address, &usual.source.name);
        format!("{name} is {address} in {other}")
    })
}

impl ClusterFacts {
    /// Whether a name could belong to a member's host; true for any name if no member is known.
    fn may_be_member(&self, name: &str) -> bool {
        let mut names = self.members.iter().map(|(_, name)| name);
        let is_own = OWN.contains(&name) || name.starts_with("ip6-");
        !is_own && (self.members.is_empty() || names.any(|known| known == name))
    }

    /// The name by which the members know a host.
    fn name_on(&self, host: &str) -> Option<&str> {
        let found = self.members.iter().find(|(on, _)| on == host);
        found.map(|(_, name)| name.as_str())
    }
}
