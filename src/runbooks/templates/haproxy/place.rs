//! Owns the position of our proxy in a haproxy.cfg: between our two marks. Lines of the same proxy
//! below the second mark, and the rest of the file, are left alone.

#[cfg(test)]
mod tests;

use super::server::{LEFT, has_left};
use super::{BackendMember, IDLE_MINUTES, Proxy, socket_lines};
use crate::templates::{Edit, Marks};
use rmqtop_model::syntax::haproxy::proxy::duration;
use rmqtop_model::syntax::haproxy::sections;
use rmqtop_model::{Line, Section, Word};
use std::collections::BTreeSet;

/// Why the proxy cannot be placed in a file.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum ProxyObstacle {
    /// Somebody else wrote a proxy for the brokers.
    #[error("{0} already leads to the brokers, and was not written by rmqtop")]
    Serves(String),
    /// Two proxies would listen on the same port.
    #[error("{0} and {1} would both listen on {2}")]
    Taken(String, String, String),
    /// There is nothing to adopt.
    #[error("it has no proxy {0} with a broker as its server")]
    Missing(String),
    /// We already manage another proxy for this cluster.
    #[error("rmqtop already writes {0} for this cluster")]
    Managed(String),
    /// The client port is not known.
    #[error("your configuration has no `amqp_port`, on which clients connect")]
    NoPort,
    /// HAProxy would refuse the file anyway.
    #[error("a quote is not closed in line {0}")]
    Open(usize),
}

/// The proxy in a file, and the edit that it needs.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PlacedProxy {
    /// The name of the proxy there.
    pub name: String,
    /// `None` if the file is up to date.
    pub edit: Option<Edit>,
}

/// The section that holds the proxy now.
struct Old<'a> {
    /// `None` if the file has none yet.
    section: Option<&'a Section>,
    /// Its lines between our marks, marks included; empty if somebody else wrote it.
    ours: std::ops::Range<usize>,
}

/// The edit that puts the proxy into the file `lines`. With `adopt`, takes over the existing proxy
/// of that name.
///
/// # Errors
///
/// If the proxy cannot be placed there.
pub fn edit(
    lines: &[String],
    proxy: &Proxy,
    adopt: Option<&str>,
) -> Result<PlacedProxy, ProxyObstacle> {
    let text = lines.join("\n");
    let all = sections(&text);
    let open = all.iter().flat_map(|section| &section.lines);
    if let Some(line) = open.into_iter().find(|line| line.is_open) {
        return Err(ProxyObstacle::Open(line.number));
    }
    let old = find(lines, &all, proxy, adopt)?;
    let name = old.section.and_then(Section::name);
    let is_other = |it: &&Section| !old.ours.contains(&it.head.number);
    let mut others = all.iter().filter(is_other);
    let is_taken = others.any(|it| it.name() == Some(&proxy.name));
    let name = match name {
        Some(name) => name.to_owned(),
        None if is_taken => format!("{}_{}", proxy.name, word(&proxy.cluster)),
        None => proxy.name.clone(),
    };
    // keepalived queries the page at this port, so a page at another port does not replace it.
    let page = proxy.page.as_ref().filter(|page| {
        let mut others = all.iter().filter(is_other);
        !others.any(|it| shows(it, page.port))
    });
    let socket = proxy.socket.as_ref().filter(|path| {
        let mut others = all.iter().filter(is_other);
        !others.any(|it| takes_commands(it, path))
    });
    let mut part: Vec<String> = socket.into_iter().flat_map(|it| socket_lines(it)).collect();
    part.extend(page.into_iter().flat_map(|it| proxy.lines_of(&name, it)));
    part.extend(render(&text, lines, &old, proxy, &name, &idle(&all, &old))?);
    let new = Marks::of(&proxy.cluster).around("lb-deploy", part);
    no_double(&all, &old, &new, &name)?;
    let drop = dropped(&old, proxy, &new);
    let edit = Edit::of(lines, drop, new);
    Ok(PlacedProxy { name, edit })
}

/// The cluster name, with characters that HAProxy rejects replaced.
fn word(cluster: &str) -> String {
    let fits = |c: char| c.is_ascii_alphanumeric() || "-_.:".contains(c);
    cluster.replace(|c: char| !fits(c), "_")
}

/// Whether a file has a statistics page at this port.
pub fn has_page(lines: &[String], port: u16) -> bool {
    let text = lines.join("\n");
    sections(&text).iter().any(|section| shows(section, port))
}

/// Whether a section has a statistics page at this port.
fn shows(section: &Section, port: u16) -> bool {
    let mut settings = section.all("stats");
    let is_page = settings.any(|line| matches!(line.word(1), Some("uri" | "enable")));
    is_page && binds(section).iter().any(|bind| bind.ports.contains(&port))
}

/// Whether a section has an admin-level runtime socket, or any socket that may be at `path`.
fn takes_commands(section: &Section, path: &str) -> bool {
    let file = path.rsplit('/').next();
    let mut sockets = section
        .all("stats")
        .filter(|line| line.word(1) == Some("socket"));
    sockets
        .any(|line| line.has("admin") || line.word(2).and_then(|it| it.rsplit('/').next()) == file)
}

/// The sides that get our idle timeout. An adopted proxy keeps a longer timeout, because its
/// clients may send no heartbeats. A backend cannot set the client timeout.
fn idle(all: &[Section], old: &Old<'_>) -> Vec<&'static str> {
    let proxies = rmqtop_model::Proxy::all(all);
    let head = old.section.map(|it| it.head.number);
    let Some(proxy) = proxies.iter().find(|it| Some(it.own.head.number) == head) else {
        return vec!["client", "server"];
    };
    // Once our part sets a timeout, only a line below it can override that.
    let is_longer = |side| {
        let set = proxy.timeout(side).and_then(|(_, value)| duration(value));
        set.is_some_and(|set| set.is_zero() || set.as_secs() > IDLE_MINUTES * 60)
    };
    let mut sides = vec!["client", "server"];
    sides.retain(|side| !is_longer(*side) && (*side == "server" || proxy.own.kind() != "backend"));
    sides
}

fn find<'a>(
    lines: &[String],
    all: &'a [Section],
    proxy: &Proxy,
    adopt: Option<&str>,
) -> Result<Old<'a>, ProxyObstacle> {
    let ours = Marks::of(&proxy.cluster).range(lines);
    if !ours.is_empty() {
        // The statistics page comes before it.
        let mut within = all.iter().filter(|it| ours.contains(&it.head.number));
        let section = within.next_back();
        let name = section.and_then(Section::name).unwrap_or_default();
        if adopt.is_some_and(|wanted| wanted != name) {
            return Err(ProxyObstacle::Managed(name.to_owned()));
        }
        return Ok(Old { section, ours });
    }
    let is_ours = |line: &Line| proxy.members.iter().any(|it| is_behind(it, line));
    let leads = |it: &&Section| it.all("server").any(is_ours);
    let mut proxies = all.iter().filter(leads);
    let found = match adopt {
        None => proxies.next(),
        Some(wanted) => proxies.find(|it| it.name() == Some(wanted)),
    };
    match (found, adopt) {
        (Some(found), None) => {
            let name = found.name().unwrap_or("a proxy");
            Err(ProxyObstacle::Serves(name.to_owned()))
        }
        (None, Some(wanted)) => Err(ProxyObstacle::Missing(wanted.to_owned())),
        (section, _) => Ok(Old {
            section,
            ours: 0..0,
        }),
    }
}

/// The servers that lead to this node, each with the name of its proxy first.
pub fn servers_of(lines: &[String], member: &BackendMember) -> Vec<(String, String)> {
    let mut found = Vec::new();
    for section in sections(&lines.join("\n")) {
        let own = section.all("server").filter(|line| is_behind(member, line));
        let names = own.filter_map(|line| section.name().zip(line.word(1)));
        found.extend(names.map(|(proxy, server)| (proxy.to_owned(), server.to_owned())));
    }
    found
}

/// Whether a `server` line points at this node's AMQP port.
fn is_behind(member: &BackendMember, line: &Line) -> bool {
    let Some((name, place)) = line.word(1).zip(line.word(2)) else {
        return false;
    };
    let (host, port) = place.rsplit_once(':').unwrap_or((place, ""));
    let host = host.trim_start_matches('[').trim_end_matches(']');
    let is_known = || member.known_as.iter().any(|known| known == name);
    let fits = port.is_empty() || port.parse() == Ok(member.port);
    fits && (is_known() || member.hosts.iter().any(|it| it == host))
}

/// Our lines of the proxy. `idle` are the sides that get our timeout.
fn render(
    text: &str,
    lines: &[String],
    old: &Old<'_>,
    proxy: &Proxy,
    name: &str,
    idle: &[&str],
) -> Result<Vec<String>, ProxyObstacle> {
    let head = old.section.and_then(|it| lines.get(it.head.number - 1));
    let head = head.cloned().unwrap_or_else(|| format!("listen {name}"));
    let own: Vec<&Line> = old.section.into_iter().flat_map(|it| &it.lines).collect();
    let is_marked = !old.ours.is_empty();
    // Lines below our part stay where they are.
    let is_rewritten = |line: &Line| !is_marked || old.ours.contains(&line.number);
    let has_bind = old.section.is_some_and(|it| {
        let mut binds = it.all("bind");
        it.kind() == "backend" || binds.any(|line| !old.ours.contains(&line.number))
    });
    let defaults = own.iter().filter(|line| line.keyword() == "default-server");
    let defaults = defaults.filter(|line| is_rewritten(line));
    let also: String = defaults
        .map(|line| others(text, line, 1, &["check"]))
        .collect();
    let mut body = Vec::new();
    if !has_bind {
        let port = proxy.port.ok_or(ProxyObstacle::NoPort)?;
        body.push(proxy.bind(port));
    }
    body.extend(proxy.settings(&also, idle));
    if old.section.is_some_and(|it| it.kind() == "backend") {
        // HAProxy warns that only a frontend logs.
        body.retain(|line| line != "option tcplog");
    }
    let servers: Vec<&&Line> = own
        .iter()
        .filter(|line| line.keyword() == "server")
        .collect();
    for member in &proxy.members {
        let mut same = servers
            .iter()
            .filter(|line| is_behind(member, line))
            .peekable();
        let out = if member.is_out { LEFT } else { "" };
        if same.peek().is_none() {
            body.push(member.line() + out);
        }
        let same = same.filter(|line| is_rewritten(line));
        body.extend(same.filter_map(|line| {
            let place = text.get(line.words.get(1)?.at.start..line.words.get(2)?.at.end)?;
            let also = others(text, line, 3, &["check", "disabled"]);
            // HAProxy rejects `check` on a server that tracks another one.
            let check = if line.has("track") { "" } else { " check" };
            // A server that an operator disabled stays disabled.
            let is_theirs = line.has("disabled") && !has_left(lines.get(line.number - 1)?);
            let out = if is_theirs { " disabled" } else { out };
            Some(format!("server {place}{check}{also}{out}"))
        }));
    }
    let body = body.into_iter().map(|line| format!("    {line}"));
    Ok(std::iter::once(head).chain(body).collect())
}

/// The server parameters that we do not set, as written, each preceded by a space. `ours` lists the
/// valueless parameters that we set.
fn others(text: &str, line: &Line, from: usize, ours: &[&str]) -> String {
    const PAIRS: [&str; 10] = [
        "port",
        "inter",
        "fastinter",
        "downinter",
        "rise",
        "fall",
        "on-marked-down",
        "observe",
        "error-limit",
        "on-error",
    ];
    let mut rest = line.words.iter().skip(from);
    let mut kept = String::new();
    while let Some(Word { text: word, at, .. }) = rest.next() {
        if PAIRS.contains(&word.as_str()) {
            rest.next();
        } else if !ours.contains(&word.as_str()) {
            kept.push(' ');
            kept.push_str(text.get(at.clone()).unwrap_or_default());
        }
    }
    kept
}

/// The setting of a line, if a later line in the same section would override it.
fn sets(line: &Line) -> Option<String> {
    const CHECKS: [&str; 9] = [
        "httpchk",
        "tcp-check",
        "ssl-hello-chk",
        "smtpchk",
        "ldap-check",
        "mysql-check",
        "pgsql-check",
        "redis-check",
        "external-check",
    ];
    match (line.keyword(), line.word(1)) {
        (word @ ("mode" | "balance" | "default-server"), _) => Some(word.to_owned()),
        ("timeout", Some(what)) => Some(format!("timeout {what}")),
        ("option", Some(what)) if CHECKS.contains(&what) => Some("check".to_owned()),
        ("option", Some(what)) => Some(format!("option {what}")),
        ("http-check" | "tcp-check", _) => Some("check".to_owned()),
        _ => None,
    }
}

/// The lines that our part replaces.
fn dropped(old: &Old<'_>, proxy: &Proxy, new: &[String]) -> Vec<usize> {
    let Some(section) = old.section else {
        return old.ours.clone().collect();
    };
    if !old.ours.is_empty() {
        return old.ours.clone().collect();
    }
    let ours = sections(&new.join("\n"));
    // The statistics page comes first, and its settings replace nothing.
    let ours = ours.last().into_iter().flat_map(|section| &section.lines);
    let set: BTreeSet<String> = ours.filter_map(sets).collect();
    let goes = |line: &&Line| {
        let is_ours = || proxy.members.iter().any(|it| is_behind(it, line));
        let is_server = line.keyword() == "server" && is_ours();
        is_server || sets(line).is_some_and(|it| set.contains(&it))
    };
    let lines = section.lines.iter().filter(goes);
    std::iter::once(&section.head)
        .chain(lines)
        .map(|line| line.number)
        .collect()
}

/// Refuses a port on which another proxy already listens: HAProxy would send clients to either
/// proxy.
fn no_double(
    all: &[Section],
    old: &Old<'_>,
    new: &[String],
    name: &str,
) -> Result<(), ProxyObstacle> {
    let ours = sections(&new.join("\n"));
    let mut own: Vec<Bind<'_>> = ours.iter().flat_map(binds).collect();
    own.extend(old.section.into_iter().flat_map(binds));
    let head = old.section.map(|section| section.head.number);
    let is_own = |at: usize| Some(at) == head || old.ours.contains(&at);
    for other in all.iter().filter(|it| !is_own(it.head.number)) {
        let mut places = binds(other).into_iter();
        if let Some(place) = places.find(|bind| own.iter().any(|own| own.meets(bind))) {
            let other = other.name().unwrap_or("another proxy").to_owned();
            return Err(ProxyObstacle::Taken(
                other,
                name.to_owned(),
                place.text.to_owned(),
            ));
        }
    }
    Ok(())
}

/// The client port of the proxy with this name, or else of the first proxy that has servers.
pub fn client_port(lines: &[String], proxy: Option<&str>) -> Option<u16> {
    let all = sections(&lines.join("\n"));
    let serves = |section: &&Section| match proxy {
        Some(name) => section.name() == Some(name),
        None => section.all("server").next().is_some(),
    };
    let back = all.iter().find(serves)?;
    let leads = |section: &&Section| {
        let mut defaults = section.all("default_backend");
        defaults.any(|line| line.word(1) == back.name())
    };
    let front = all.iter().find(leads).unwrap_or(back);
    binds(front).first().map(|bind| *bind.ports.start())
}

/// Where a proxy listens: one address or all, and a port range.
struct Bind<'a> {
    text: &'a str,
    host: Option<&'a str>,
    ports: std::ops::RangeInclusive<u16>,
}

impl Bind<'_> {
    fn meets(&self, other: &Self) -> bool {
        let same_host = self.host.is_none() || other.host.is_none() || self.host == other.host;
        let (a, b) = (&self.ports, &other.ports);
        same_host && a.start() <= b.end() && b.start() <= a.end()
    }
}

/// The addresses on which a proxy listens, if their ports are numbers.
fn binds(section: &Section) -> Vec<Bind<'_>> {
    let words = section.all("bind").filter_map(|line| line.word(1));
    let places = words.flat_map(|word| word.split(','));
    let bind = |text| {
        let (host, ports): (&str, &str) = str::rsplit_once(text, ':')?;
        let (from, to) = ports.split_once('-').unwrap_or((ports, ports));
        let is_any = matches!(host, "" | "*" | "0.0.0.0" | "::" | "[::]");
        Some(Bind {
            text,
            host: (!is_any).then_some(host),
            ports: from.parse().ok()?..=to.parse().ok()?,
        })
    };
    places.filter_map(bind).collect()
}
