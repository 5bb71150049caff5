//! Owns the lints for proxies in front of brokers that go beyond the usual settings: checks that
//! cannot pass, limits, standby servers, and ports that must not be balanced.

use super::file::logs_in;
use super::proxy::Proxy;
use super::{AMQP, MANAGEMENT, ports, way};
use crate::lint::Defect;
use crate::lint::document::Document;
use crate::lint::rules::{
    FEW_CONNECTIONS, NEVER_PASSES, NOISY_CHECK, PER_NODE, STANDBY, UNEVEN_LIMITS,
};
use rmqtop_model::syntax::haproxy::proxy::duration;
use rmqtop_model::{Line, Section, Word};
use std::time::Duration;

/// The health checks of the management API that need no login.
const PUBLIC: [&str; 3] = [
    "is-in-service",
    "below-node-connection-limit",
    "ready-to-serve-clients",
];
/// The limit in HAProxy's smallest example configuration.
const FEW: u32 = 256;

/// The lints for a backend with AMQP servers.
pub(super) fn lint(
    source: &Document,
    all: &[Section],
    back: &Proxy<'_>,
    fronts: &[&Proxy<'_>],
) -> Vec<Defect> {
    let mut defects = few(source, all, back, fronts);
    defects.extend(never_passes(source, back));
    defects.extend(noisy(source, back));
    defects.extend(uneven(source, back, fronts));
    defects.extend(standby(source, back));
    defects
}

/// The lines that make up the health check, inherited ones included.
fn rules<'a>(back: &Proxy<'a>, keyword: &str) -> Vec<&'a Line> {
    let sections = std::iter::once(back.own).chain(back.defaults.iter().copied());
    let lines = sections.flat_map(|section| &section.lines);
    let rules = lines.filter(|line| line.keyword() == keyword);
    rules.chain(way(back)).collect()
}

fn sends(line: &Line) -> bool {
    line.word(1).is_some_and(|word| word.starts_with("send"))
}

/// The port that is checked, if it is the same for all servers and all are checked.
fn checked_port(back: &Proxy<'_>) -> Option<u16> {
    let mut each = back.servers().map(|server| {
        let is_plain = !server.words.iter().skip(3).any(Word::is_unknown);
        let is_checked = back.has(server, "check") && !back.has(server, "no-check");
        let port = match back.value(server, "port") {
            Some(port) => port.parse().ok(),
            None => ports(server).first().copied(),
        };
        port.filter(|_| is_plain && is_checked && !back.has(server, "addr"))
    });
    let first = each.next()??;
    each.all(|port| port == Some(first)).then_some(first)
}

fn never_passes(source: &Document, back: &Proxy<'_>) -> Option<Defect> {
    let (option, port) = (way(back)?, checked_port(back)?);
    let is_http = option.word(1) == Some("httpchk");
    let rules = rules(back, if is_http { "http-check" } else { "tcp-check" });
    let has = |word| rules.iter().any(|line| line.word(1) == Some(word));
    // Such a rule may lead to another port.
    if has("connect") {
        return None;
    }
    let why = if is_http && AMQP.contains(&port) {
        "this sends HTTP to the AMQP port"
    } else if is_http && MANAGEMENT.contains(&port) && is_refused(&rules) {
        "the management API answers this check with 401 unless it logs in"
    } else if option.word(1) == Some("tcp-check")
        && AMQP.contains(&port)
        && has("expect")
        && !rules.iter().any(|line| sends(line))
    {
        "this check waits for an answer without sending anything, and a broker never speaks first"
    } else {
        return None;
    };
    let words = format!("every server goes DOWN: {why}");
    Some(source.defect(&NEVER_PASSES, option.number, "", words))
}

/// Whether an HTTP check asks the API without a login, and does not expect the 401.
fn is_refused(rules: &[&Line]) -> bool {
    let words = || rules.iter().flat_map(|line| &line.words);
    let mut paths = words().filter_map(|word| word.text.strip_prefix("/api/"));
    let is_private = |path: &str| {
        let known = [
            "health/checks/",
            "healthchecks/",
            "aliveness-test/",
            "overview",
        ];
        known.iter().any(|it| path.starts_with(it)) && !PUBLIC.iter().any(|it| path.contains(it))
    };
    let mut expected = rules.iter().filter(|line| line.word(1) == Some("expect"));
    paths.next().is_some_and(is_private)
        && paths.next().is_none()
        && expected.all(|line| (line.word(2), line.word(3)) == (Some("status"), Some("200")))
        && !words().any(Word::is_unknown)
        && !rules.iter().any(|line| logs_in(line))
}

fn noisy(source: &Document, back: &Proxy<'_>) -> Option<Defect> {
    way(back).filter(|line| line.word(1) == Some("tcp-check"))?;
    checked_port(back).filter(|port| AMQP.contains(port))?;
    let rules = rules(back, "tcp-check");
    let is_more = |line: &&Line| line.word(1) == Some("expect") || line.has("port");
    let send = rules.iter().find(|line| sends(line))?;
    let words = "no answer is expected, so sending this proves nothing";
    (!rules.iter().any(is_more)).then(|| source.defect(&NOISY_CHECK, send.number, "", words))
}

fn uneven(source: &Document, back: &Proxy<'_>, fronts: &[&Proxy<'_>]) -> Option<Defect> {
    if back.says(&["timeout", "tunnel"]).is_some() {
        return None;
    }
    let of = |proxy: &Proxy<'_>, side: &str| {
        let (line, value) = proxy.timeout(side)?;
        let limit = duration(value).filter(|it| *it > Duration::ZERO)?;
        Some((limit, line.number))
    };
    let (server, _) = of(back, "server")?;
    let limits = || fronts.iter().filter_map(|front| of(front, "client"));
    let ((short, line), (long, _)) = (limits().min()?, limits().max()?);
    let long = long.min(server);
    (short < long).then(|| {
        let (short, long) = (short.as_secs_f64(), long.as_secs_f64());
        let words = format!(
            "clients may be idle for {short} s here, but for {long} s on another path to the same \
             brokers"
        );
        source.defect(&UNEVEN_LIMITS, line, "", words)
    })
}

fn standby(source: &Document, back: &Proxy<'_>) -> Option<Defect> {
    let is_backup = |server: &&Line| back.has(server, "backup") && !server.has("no-backup");
    let first = back.servers().find(is_backup)?;
    let returns = back.servers().any(|it| back.has(it, "on-marked-up"));
    let words = "once the primary server is back, new clients go there while old ones stay here";
    (!returns).then(|| source.defect(&STANDBY, first.number, "backup", words))
}

fn few(source: &Document, all: &[Section], back: &Proxy<'_>, fronts: &[&Proxy<'_>]) -> Vec<Defect> {
    let globals = all.iter().filter(|section| section.kind() == "global");
    let global = globals.flat_map(|section| section.all("maxconn")).last();
    let fronts = fronts.iter().filter_map(|front| front.says(&["maxconn"]));
    let server = back.servers().find(|server| server.has("maxconn"));
    let lines = global.into_iter().chain(fronts).chain(server);
    lines
        .filter_map(|line| {
            let limit: u32 = line.value_of("maxconn")?.parse().ok()?;
            let words =
                format!("with {limit} clients connected, the next one waits until one leaves");
            let defect = source.defect(&FEW_CONNECTIONS, line.number, "maxconn", words);
            // 0 means no limit.
            (1..FEW).contains(&limit).then_some(defect)
        })
        .collect()
}

/// Detects a proxy that balances a port on which each node speaks only for itself.
pub(super) fn per_node(source: &Document, back: &Proxy<'_>) -> Option<Defect> {
    // Such a rule picks the node.
    if back.says(&["use-server"]).is_some() {
        return None;
    }
    let rows = [
        (4369, "epmd knows only the nodes of its own host"),
        (
            25672,
            "members and rabbitmqctl must reach one particular node",
        ),
        (15692, "each node reports only its own metrics"),
    ];
    rows.into_iter().find_map(|(port, why)| {
        let mut servers = back.servers().filter(|it| ports(it).contains(&port));
        let first = servers.next()?;
        servers.next()?;
        let words = format!("port {port} cannot be balanced: {why}");
        Some(source.defect(&PER_NODE, first.number, first.word(2)?, words))
    })
}
