//! Lints /etc/hosts. Members find each other by host name, so all files must agree on each member's address.

use super::document::Document;
use super::rules::NAMES_DIFFER;
use super::{ClusterFacts, Defect};
use std::collections::BTreeMap;
use std::net::IpAddr;

/// Names that resolve differently on every host.
const LOCAL_NAMES: [&str; 4] = ["localhost", "gateway", "_gateway", "host.docker.internal"];

/// A name with its address in a file.
#[derive(Clone, Copy)]
struct Entry<'a> {
    source: &'a Document,
    line: usize,
    name: &'a str,
    address: IpAddr,
}

/// The entries of one name, grouped by file in the order of the files.
type EntriesByFile<'a> = BTreeMap<usize, Vec<Entry<'a>>>;

/// Whether every line maps an address to names.
pub(super) fn is_hosts_file(text: &str) -> bool {
    let mut has_entry = false;
    for line in text.lines() {
        let mut words = without_comment(line).split_whitespace();
        let Some(address) = words.next() else {
            continue;
        };
        if address.parse::<IpAddr>().is_err() || words.next().is_none() {
            return false;
        }
        has_entry = true;
    }
    has_entry
}

fn without_comment(line: &str) -> &str {
    line.split('#').next().unwrap_or_default()
}

fn entries(source: &Document) -> Vec<Entry<'_>> {
    let mut entries = Vec::new();
    for (line, text) in (1..).zip(source.text.lines()) {
        let mut words = without_comment(text).split_whitespace();
        let Some(Ok(address)) = words.next().map(str::parse::<IpAddr>) else {
            continue;
        };
        for name in words {
            entries.push(Entry {
                source,
                line,
                name,
                address,
            });
        }
    }
    entries
}

/// Compares the files with each other and with the known members.
pub(super) fn lint(sources: &[&Document], known: &ClusterFacts) -> Vec<Defect> {
    // One file alone has nothing to be compared with.
    if sources.len() <= 1 && known.members.is_empty() {
        return Vec::new();
    }
    let mut by_name: BTreeMap<&str, EntriesByFile<'_>> = BTreeMap::new();
    for (file_index, source) in sources.iter().enumerate() {
        for entry in entries(source) {
            if known.may_be_member(entry.name) {
                let files = by_name.entry(entry.name).or_default();
                files.entry(file_index).or_default().push(entry);
            }
        }
    }
    let mut defects = Vec::new();
    for files in by_name.values() {
        for file in files.values() {
            for entry in file {
                let fault = if entry.address.is_loopback() {
                    peer_on_loopback(entry, known)
                } else {
                    disagreement(entry, file, files)
                };
                if let Some(words) = fault {
                    defects.push(
                        entry
                            .source
                            .defect(&NAMES_DIFFER, entry.line, entry.name, words),
                    );
                }
            }
        }
    }
    defects
}

/// The fault, if another member's name resolves to this host.
fn peer_on_loopback(entry: &Entry<'_>, known: &ClusterFacts) -> Option<String> {
    let name = entry.name;
    if known.name_on(entry.source.host()?)? == name {
        return None;
    }
    Some(format!(
        "on this host {name} resolves to the host itself, so its broker cannot reach the one on {name}"
    ))
}

/// The fault, if `own_file` lacks the address that most files give for the name, within the same address family. On a
/// tie, the first file wins.
fn disagreement(
    entry: &Entry<'_>,
    own_file: &[Entry<'_>],
    files: &EntriesByFile<'_>,
) -> Option<String> {
    let lists =
        |file: &[Entry<'_>], address: IpAddr| file.iter().any(|other| other.address == address);
    let mut usual = entry;
    let mut most_votes = 0;
    for candidate in files.values().flatten() {
        let address = candidate.address;
        if address.is_loopback() || address.is_ipv4() != entry.address.is_ipv4() {
            continue;
        }
        let votes = files.values().filter(|file| lists(file, address)).count();
        if votes > most_votes {
            usual = candidate;
            most_votes = votes;
        }
    }
    if lists(own_file, usual.address) {
        return None;
    }
    Some(format!(
        "{} is {} in {}",
        entry.name, usual.address, usual.source.name
    ))
}

impl ClusterFacts {
    /// Whether a name could belong to a member's host; true for any name if no member is known.
    fn may_be_member(&self, name: &str) -> bool {
        let mut names = self.members.iter().map(|(_, name)| name);
        let is_own = LOCAL_NAMES.contains(&name) || name.starts_with("ip6-");
        !is_own && (self.members.is_empty() || names.any(|known| known == name))
    }

    /// The name by which the members know a host.
    fn name_on(&self, host: &str) -> Option<&str> {
        let found = self.members.iter().find(|(on, _)| on == host);
        found.map(|(_, name)| name.as_str())
    }
}
