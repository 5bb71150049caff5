//! Owns the lints for haproxy.cfg. The AMQP rules apply to the proxies whose ports show that they
//! lead to brokers. A line may come from the `defaults` that a proxy inherits.

mod brokers;
mod file;
mod proxy;
mod values;

use super::Defect;
use super::document::Document;
use super::rules::{
    self, HTTP_MODE, IDLE_LIMIT, KEEPS_SESSIONS, KNOWN_PASSWORD, LintRule, NO_CHECK, NO_LEGENDS,
    NO_SOCKET, NO_TIMEOUTS, OPEN_STATISTICS, PORT_CHECK, ROUND_ROBIN, TLS_PORT,
};
use crate::findings::Severity;
use proxy::Proxy;
use rmqtop_model::syntax::haproxy::live::certain;
use rmqtop_model::syntax::haproxy::proxy::duration;
use rmqtop_model::{IntoTree, Line, Section, Word};
use std::collections::BTreeMap;
use std::time::Duration;

const AMQP: [u16; 2] = [5671, 5672];
const TLS: u16 = 5671;
const MANAGEMENT: [u16; 2] = [15671, 15672];
/// The thresholds for L8. With a 60-second heartbeat, a frame is sent every 30 seconds.
const TOO_SHORT: Duration = Duration::from_secs(30);
const SHORT: Duration = Duration::from_secs(120);
/// Below [`TOO_SHORT`] connections break between two heartbeats.
const BREAKS: LintRule = LintRule {
    severity: Severity::Critical,
    ..IDLE_LIMIT
};
static BREAKING: LintRule = BREAKS;
/// Passwords that anybody would try, besides the name of the user.
const KNOWN: [&str; 8] = [
    "admin", "admin123", "changeme", "guest", "haproxy", "password", "root", "123456",
];

/// For each server with a health check, by backend and name: how long it may refuse clients before
/// HAProxy marks it DOWN.
pub fn detection(text: &str) -> BTreeMap<(String, String), Duration> {
    certain(text, detection_in).into_iter().into_map()
}

fn detection_in(all: &[Section]) -> Vec<((String, String), Duration)> {
    let mut found = Vec::new();
    for proxy in Proxy::all(all) {
        found.extend(proxy.servers().filter_map(|server| {
            let key = (proxy.own.name()?.to_owned(), server.word(1)?.to_owned());
            Some((key, proxy.detection(server)?))
        }));
    }
    found
}

/// The ports in an address: there may be several with commas, and each may be a range.
fn ports(line: &Line) -> Vec<u16> {
    let place = match line.keyword() {
        "bind" => 1,
        "server" => 2,
        _ => 3,
    };
    let addresses = line.word(place).unwrap_or_default().split(',');
    let ports = addresses.filter_map(|address| Some(address.rsplit_once(':')?.1));
    ports
        .flat_map(|port| port.split('-'))
        .filter_map(|port| port.parse().ok())
        .collect()
}

pub(super) fn lint(source: &Document, given: &[&Document]) -> Vec<Defect> {
    let mut defects = file::unreadable(source);
    defects.extend(certain(&source.text, |all| {
        [reading(source, all), values::lint(source, all, given)].concat()
    }));
    defects
}

fn reading(source: &Document, all: &[Section]) -> Vec<Defect> {
    let proxies = Proxy::all(all);
    let (mut defects, mut leads_to_brokers) = (file::lint(source, all, &proxies), false);
    let globals: Vec<Section> = all
        .iter()
        .filter(|it| it.kind() == "global")
        .cloned()
        .collect();
    let mut senders = senders(&proxies);
    for back in &proxies {
        defects.extend(brokers::per_node(source, back));
        let name = back.own.name().filter(|_| back.own.kind() != "frontend");
        let mut fronts = name
            .and_then(|name| senders.remove(name))
            .unwrap_or_default();
        fronts.extend((back.own.kind() == "listen").then_some(back));
        let behind: Vec<u16> = back.servers().flat_map(ports).collect();
        let mut open = fronts
            .iter()
            .flat_map(|front| front.binds())
            .flat_map(ports);
        let is_amqp = |port: &u16| AMQP.contains(port);
        // The broker's port may differ in a container, but clients still connect to an AMQP port.
        let is_open =
            open.any(|port| is_amqp(&port)) && !behind.iter().any(|port| MANAGEMENT.contains(port));
        if back.servers().next().is_some() && (is_open || behind.iter().any(is_amqp)) {
            leads_to_brokers = true;
            defects.extend(amqp(source, back, &fronts));
            defects.extend(idle(source, back, &fronts, !globals.is_empty()));
            defects.extend(brokers::lint(source, &globals, back, &fronts));
        }
    }
    defects.extend(proxies.iter().flat_map(|proxy| statistics(source, proxy)));
    // A partial configuration file has no `global` section, and that is not a defect.
    let global = all.iter().find(|section| section.kind() == "global");
    if let Some(global) = global.filter(|_| leads_to_brokers) {
        defects.extend(socket(source, global, all));
        if !all.iter().any(|it| it.all("log").next().is_some()) {
            defects.push(source.defect(
                &rules::NO_LOG,
                global.head.number,
                "",
                "nothing is logged: the file has no `log` line",
            ));
        }
    }
    defects
}

/// For each backend's name, the other proxies that send clients to it.
fn senders<'p, 'a>(proxies: &'p [Proxy<'a>]) -> BTreeMap<&'a str, Vec<&'p Proxy<'a>>> {
    let mut senders: BTreeMap<_, Vec<_>> = BTreeMap::new();
    for front in proxies {
        let lines = front
            .own
            .all("use_backend")
            .chain(front.own.all("default_backend"));
        for name in lines.filter_map(|line| line.word(1)).into_set() {
            senders.entry(name).or_default().push(front);
        }
    }
    senders
}

fn amqp(source: &Document, back: &Proxy<'_>, fronts: &[&Proxy<'_>]) -> Vec<Defect> {
    let mut defects = Vec::new();
    for proxy in fronts.iter().chain([&back]).filter(|it| it.is_http()) {
        let words = "no AMQP client gets through: HAProxy waits for an HTTP request";
        // A line in `defaults` may be right for other proxies, so it is not changed.
        let own = proxy.own.all("mode").last();
        let line = own.unwrap_or(&proxy.own.head);
        let better = match own {
            Some(line) => replaced(source, line, "http", "tcp"),
            None => below(source, line, "mode tcp"),
        };
        defects.push(
            source
                .defect(&HTTP_MODE, line.number, "", words)
                .better(better),
        );
    }
    // A server without a port gets clients on the port that they used, and handles TLS itself.
    let is_plain = |server: &Line| {
        let ports = ports(server);
        server.has("ssl") || !ports.is_empty() && !ports.contains(&TLS)
    };
    for bind in fronts.iter().flat_map(|front| front.binds()) {
        if ports(bind).contains(&TLS) && !bind.has("ssl") && back.servers().all(is_plain) {
            let words = "clients expect TLS on port 5671, but get plain AMQP";
            defects.push(source.defect(
                &TLS_PORT,
                bind.number,
                bind.word(1).unwrap_or_default(),
                words,
            ));
        }
    }
    defects.extend(balance(source, back));
    defects.extend(checks(source, back));

    defects
}

fn balance(source: &Document, back: &Proxy<'_>) -> Option<Defect> {
    let many = back
        .servers()
        .any(|line| line.keyword() == "server-template");
    let takes = back.servers().filter(|server| !back.has(server, "backup"));
    if !many && takes.count() < 2 {
        return None;
    }
    let (line, better) = match back.says(&["balance"]) {
        None => (
            &back.own.head,
            below(source, &back.own.head, "balance leastconn"),
        ),
        Some(line) => {
            let way = line
                .word(1)
                .filter(|way| ["roundrobin", "static-rr"].contains(way))?;
            (line, replaced(source, line, way, "leastconn"))
        }
    };
    let words = "connections are long-lived, so round robin leaves a restarted member nearly idle";
    Some(
        source
            .defect(&ROUND_ROBIN, line.number, "", words)
            .better(better),
    )
}

/// A line, with another one added below it.
fn below(source: &Document, line: &Line, more: &str) -> String {
    format!("{}\n    {more}", bare(source, line))
}

/// A line with one word replaced, without its comment.
fn replaced(source: &Document, line: &Line, old: &str, new: &str) -> String {
    bare(source, line).replacen(old, new, 1)
}

/// A line without its comment.
fn bare(source: &Document, line: &Line) -> String {
    let text = source.line(line.number);
    let end = line.comment.as_ref().map_or(0, ExactSizeIterator::len);
    let end = text.len().saturating_sub(end);
    text.get(..end).unwrap_or(text).trim_end().to_owned()
}

fn checks(source: &Document, back: &Proxy<'_>) -> Vec<Defect> {
    let is_checked = |server: &&Line| {
        let words = ["check", "track", "agent-check"];
        !server.has("no-check") && words.iter().any(|word| back.has(server, word))
    };
    // A variable among the settings may hold any of them.
    let is_known = |server: &&Line| !server.words.iter().skip(3).any(Word::is_unknown);
    let servers = back.servers().filter(is_known);
    let (checked, blind): (Vec<&Line>, Vec<&Line>) = servers.partition(is_checked);
    let more = |count: usize| match count {
        0 | 1 => String::new(),
        count => format!(" (and {} more)", count - 1),
    };
    let mut defects = Vec::new();
    if let Some(first) = blind.first() {
        let words = format!(
            "HAProxy sends clients here whether the broker runs or not{}",
            more(blind.len())
        );
        let better = format!("{} check", bare(source, first));
        defects.push(
            source
                .defect(&NO_CHECK, first.number, "", words)
                .better(better),
        );
    }
    let opens = |server: &&&Line| back.has(server, "check") && !back.has(server, "track");
    let only_opens: Vec<&&Line> = checked.iter().filter(opens).collect();
    if let Some(first) = only_opens.first().filter(|_| !asks(back)) {
        let more = more(only_opens.len());
        let words = format!("this check only opens the port: a broker that hangs stays UP{more}");
        defects.push(source.defect(&PORT_CHECK, first.number, "check", words));
    }
    let stay: Vec<&&Line> = checked
        .iter()
        .filter(|it| !back.has(it, "on-marked-down"))
        .collect();
    if let Some(first) = stay.first() {
        let words = format!(
            "clients stay connected to this server when it goes DOWN{}",
            more(stay.len())
        );
        let better = format!("{} on-marked-down shutdown-sessions", bare(source, first));
        defects.push(
            source
                .defect(&KEEPS_SESSIONS, first.number, "", words)
                .better(better),
        );
    }
    defects
}

/// The line that sets the type of health check: the last one in the nearest section.
fn way<'a>(back: &Proxy<'a>) -> Option<&'a Line> {
    let is_way = |line: &&Line| {
        let way = line.word(1).unwrap_or_default();
        line.keyword() == "option"
            && (way.ends_with("-check") || ["httpchk", "smtpchk"].contains(&way))
    };
    let mut all = std::iter::once(back.own).chain(back.defaults.iter().copied());
    all.find_map(|section| section.lines.iter().rfind(is_way))
}

/// Whether the health check expects an answer.
fn asks(back: &Proxy<'_>) -> bool {
    match way(back).and_then(|line| line.word(1)) {
        None => false,
        Some("tcp-check") => back.says(&["tcp-check", "expect"]).is_some(),
        Some(_) => true,
    }
}

/// Checks the idle timeout: `timeout tunnel` if set, otherwise the shorter of `timeout client` and
/// `timeout server`.
fn idle(
    source: &Document,
    back: &Proxy<'_>,
    fronts: &[&Proxy<'_>],
    is_whole: bool,
) -> Option<Defect> {
    let sides = ["tunnel", "client", "server"];
    let of = |proxy: &Proxy<'_>, side: &str| -> Option<(Duration, usize)> {
        let (line, value) = proxy.timeout(side)?;
        let limit = duration(value)?;
        // 0 means no limit.
        (limit > Duration::ZERO).then_some((limit, line.number))
    };
    let all = || fronts.iter().copied().chain([back]);
    let is_unclear = all().any(|proxy| {
        let mut said = sides.iter().filter_map(|side| proxy.timeout(side));
        // A file with only part of a configuration may inherit `defaults` from the file before it.
        (proxy.defaults.is_empty() && !is_whole) || said.any(|(_, value)| duration(value).is_none())
    });
    let tunnel = back.says(&["timeout", "tunnel"]);
    if fronts.is_empty() || tunnel.is_some_and(|line| line.words.iter().any(Word::is_unknown)) {
        return None;
    }
    let clients = fronts.iter().filter_map(|front| of(front, "client"));
    let shorter = of(back, "server").into_iter().chain(clients).min();
    let Some((limit, line)) = of(back, "tunnel").or(shorter) else {
        let head = &back.own.head;
        let words = "connections stay open forever after their client has vanished";
        let better = below(source, head, "timeout client 3h\n    timeout server 3h");
        let defect = source.defect(&NO_TIMEOUTS, head.number, "", words);
        return (!is_unclear).then(|| defect.better(better));
    };
    let rule = match limit {
        _ if limit <= TOO_SHORT => &BREAKING,
        _ if limit < SHORT => &IDLE_LIMIT,
        _ => return None,
    };
    let words = format!(
        "a connection that is idle for {} s is closed",
        limit.as_secs_f64()
    );
    Some(source.defect(rule, line, "", words))
}

/// Only an HTTP proxy can show the statistics page.
fn statistics(source: &Document, proxy: &Proxy<'_>) -> Vec<Defect> {
    let mut defects = Vec::new();
    let page = proxy
        .says(&["stats", "enable"])
        .or_else(|| proxy.says(&["stats", "uri"]));
    let Some(page) = page.filter(|_| proxy.is_http()) else {
        return defects;
    };
    let is_here = |bind: &Line| {
        let address = bind.word(1).unwrap_or_default();
        ["127.", "localhost:", "[::1]", "/"]
            .iter()
            .any(|here| address.starts_with(here))
    };
    let is_open =
        proxy.binds().next().is_some() && !proxy.binds().all(is_here) && !is_guarded(proxy);
    let all = std::iter::once(&proxy.own).chain(&proxy.defaults);
    let logins = all
        .flat_map(|section| section.all("stats"))
        .filter(|line| line.word(1) == Some("auth"));
    let logins: Vec<&Line> = logins.collect();
    let is_known = |line: &&&Line| {
        line.word(2)
            .and_then(|login| login.split_once(':'))
            .is_some_and(|(user, word)| user == word || KNOWN.contains(&word))
    };
    let known = logins.iter().find(is_known).copied();
    // A condition may restrict admin access to a few people.
    let admin = proxy
        .says(&["stats", "admin"])
        .filter(|line| line.words.len() == 4 && line.has("if") && line.has("TRUE"));
    let who = match known {
        Some(_) => "anyone who tries a common password",
        None => "anyone who reaches this port",
    };
    if is_open && (logins.is_empty() || known.is_some()) {
        let (rule, line, words) = if let Some(admin) = admin {
            (&KNOWN_PASSWORD, admin, "can disable every server")
        } else {
            (&OPEN_STATISTICS, known.unwrap_or(page), "sees every server")
        };
        defects.push(source.defect(rule, line.number, "", format!("{who} {words}")));
    }
    if proxy.says(&["stats", "show-legends"]).is_none() {
        let words = "the page does not show the addresses of servers";
        let better = below(source, page, "stats show-legends");
        defects.push(
            source
                .defect(&NO_LEGENDS, page.number, "", words)
                .better(better),
        );
    }
    defects
}

/// Whether a rule restricts access.
fn is_guarded(proxy: &Proxy<'_>) -> bool {
    let refuses = |line: &Line| {
        ["deny", "reject", "auth", "tarpit", "silent-drop"]
            .iter()
            .any(|it| line.has(it))
    };
    let is_rule = |line: &Line| match line.keyword() {
        "http-request" | "tcp-request" => true,
        "stats" => line.word(1) == Some("http-request"),
        _ => false,
    };
    proxy
        .own
        .lines
        .iter()
        .any(|line| is_rule(line) && refuses(line))
}

fn socket(source: &Document, global: &Section, all: &[Section]) -> Option<Defect> {
    let globals = all.iter().filter(|section| section.kind() == "global");
    let sockets = globals.flat_map(|section| section.all("stats"));
    let sockets: Vec<&Line> = sockets
        .filter(|line| line.word(1) == Some("socket"))
        .collect();
    let Some(first) = sockets.first() else {
        let words = "no server can be drained before its broker stops";
        let socket = "stats socket /run/haproxy/admin.sock mode 660 level admin";
        let better = below(source, &global.head, socket);
        return Some(
            source
                .defect(&NO_SOCKET, global.head.number, "", words)
                .better(better),
        );
    };
    let may_be_admin = |line: &&Line| {
        line.value_of("level") == Some("admin") || line.words.iter().skip(3).any(Word::is_unknown)
    };
    if sockets.iter().any(may_be_admin) {
        return None;
    }
    let words = "this socket does not allow the commands that drain a server";
    let better = match first.value_of("level") {
        Some(level) => replaced(source, first, &format!("level {level}"), "level admin"),
        None => format!("{} level admin", bare(source, first)),
    };
    Some(
        source
            .defect(&NO_SOCKET, first.number, "", words)
            .better(better),
    )
}
