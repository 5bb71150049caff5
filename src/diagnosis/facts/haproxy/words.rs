//! The fields of HAProxy's facts that word themselves, and the sentences that are too long for a row.

use rmqtop_model::text::format::age;
use rmqtop_model::text::words::{and, count, some};
use rmqtop_model::{HostName, ServerRow, ServerStatus, Shown, Subject};
use std::collections::BTreeMap;
use std::fmt;
use std::time::Duration;

/// Some of the load balancers: named, or "both" or "all" if these are all there are.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Balancers {
    pub hosts: Vec<HostName>,
    pub total: usize,
}

impl fmt::Display for Balancers {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match (self.hosts.len(), self.hosts.len() == self.total) {
            (2, true) => f.write_str("both load balancers"),
            (n, true) if n > 2 => write!(f, "all {n} load balancers"),
            _ => f.write_str(&and(&self.hosts)),
        }
    }
}

/// When a load balancer without servers turns clients away.
#[derive(Debug, Clone, Copy, PartialEq, Eq, strum::Display)]
pub enum Rejection {
    #[strum(to_string = "clients are turned away")]
    Now,
    #[strum(to_string = "clients would be turned away if it held the VIP")]
    AfterFailover,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, strum::Display)]
pub enum Maxconn {
    #[strum(to_string = "the `maxconn` of its `global` section")]
    Global,
    #[strum(to_string = "its `maxconn`")]
    Frontend,
    #[strum(to_string = "the `maxconn` of its `server` lines")]
    Servers,
}

/// A server to which one load balancer sends no new clients.
#[derive(Debug, Clone, PartialEq)]
pub struct SetAside {
    pub on: HostName,
    pub server: ServerRow,
    pub is_by_run: bool,
}

impl SetAside {
    /// What keeps new clients from it, and who set that: `weight 0, set by a command or in haproxy.cfg`.
    fn way(&self) -> String {
        let server = &self.server;
        if self.is_by_run {
            return format!("{}, by a run", server.state());
        }
        let by = server.kept_out_by().unwrap_or_default();
        let is_up = matches!(server.status, ServerStatus::Up(_) | ServerStatus::NoCheck);
        let state = if is_up {
            "weight 0".to_owned()
        } else {
            server.state()
        };
        let backup = if server.is_backup() { "backup, " } else { "" };
        format!("{backup}{state}, {by}")
    }
}

/// Load balancers that keep the server out in the same way are named together.
pub(super) fn set_aside(
    server: &Subject,
    out: &[SetAside],
    users: &[HostName],
    total: usize,
) -> String {
    let mut ways: Vec<(String, Vec<HostName>)> = Vec::new();
    for aside in out {
        let way = aside.way();
        match ways.iter_mut().find(|(known, _)| *known == way) {
            Some((_, hosts)) => hosts.push(aside.on.clone()),
            None => ways.push((way, vec![aside.on.clone()])),
        }
    }
    let mut clauses = Vec::new();
    for (way, hosts) in ways {
        let on = Balancers { hosts, total };
        clauses.push(if clauses.is_empty() {
            let sends = if on.hosts.len() == 1 { "sends" } else { "send" };
            format!("{on} {sends} {} no new clients ({way})", server.name())
        } else {
            format!(", nor {} {on} ({way})", does(&on.hosts))
        });
    }
    if !users.is_empty() {
        clauses.push(format!("; {} {}", and(users), does(users)));
    }
    clauses.concat()
}

const fn does(hosts: &[HostName]) -> &'static str {
    if hosts.len() == 1 { "does" } else { "do" }
}

/// Its state, its last check, and for how long it has been so.
pub(super) fn checked(server: &ServerRow) -> String {
    let check = match (&server.check_text, &server.check_status) {
        (Some(text), Some(code)) if !text.is_empty() => format!(": {text} ({code})"),
        (_, Some(code)) => format!(": {code}"),
        _ => String::new(),
    };
    // HAProxy counts from the last UP or DOWN, not from an administrator's command.
    let lasted = server.last_change_s.map(Duration::from_secs).map(age);
    let since = match (lasted, &server.status) {
        (None, _) | (_, ServerStatus::Drain(_) | ServerStatus::DrainByAgent) => String::new(),
        _ if server.weight == Some(0) => String::new(),
        (Some(s), _) if server.status.is_set_aside() => format!(", not up for {s}"),
        // In `DOWN 1/2` the latest check has passed, but only just.
        (Some(s), ServerStatus::Down(Some(_)) | ServerStatus::DownByAgent) => {
            format!(", down for {s}")
        }
        (Some(s), _) => format!(", for {s}"),
    };
    format!("{}{check}{since}", server.state())
}

/// Its state, and who keeps clients from it.
pub(super) fn kept_out(server: &ServerRow) -> String {
    let by = server.kept_out_by().map_or_default(|by| format!(", {by}"));
    format!("{}{by}", server.state())
}

/// The same, or else the check that has taken it down.
pub(super) fn kept_out_or_failed(server: &ServerRow) -> String {
    match &server.check_text {
        Some(text) if server.status.is_down() && server.kept_out_by().is_none() => {
            format!("{}, {text}", server.state())
        }
        _ => kept_out(server),
    }
}

/// The end of a sentence that quotes a check, if that reports anything.
pub(super) fn quoting(said: &Shown) -> String {
    if said.as_str().is_empty() {
        String::new()
    } else {
        format!(": {said}")
    }
}

pub(super) fn backend_figures(
    status: &Shown,
    active: Option<u64>,
    backup: Option<u64>,
    weight: Option<u64>,
) -> String {
    let figures = [
        (!status.is_empty()).then(|| format!("BACKEND says {status}")),
        active.map(|n| format!("act {n}")),
        backup.map(|n| format!("bck {n}")),
        weight.map(|n| format!("weight {n}")),
    ];
    Vec::from_iter(figures.into_iter().flatten()).join(", ")
}

pub(super) fn figure(number: Option<u64>) -> String {
    number.map_or_else(|| "?".to_owned(), |number| number.to_string())
}

/// Each server has a name, and perhaps an address.
pub(super) fn strangers(servers: &[(Shown, Option<Shown>)]) -> String {
    let names = servers.iter().map(|(name, address)| match address {
        Some(address) => format!("{name} ({address})"),
        None => name.to_string(),
    });
    let ending = if servers.len() == 1 { "s" } else { "" };
    format!("{} belong{ending} to no configured host", and(names))
}

pub(super) fn clients_are(clients: usize) -> String {
    let verb = if clients == 1 { "is" } else { "are" };
    format!("{} {verb}", count(clients, "client"))
}

pub(super) fn port_list(ports: &[u16]) -> String {
    let word = if ports.len() == 1 { "port" } else { "ports" };
    format!("{word} {}", and(ports))
}

pub(super) fn by_user(connections: &BTreeMap<Option<Shown>, u64>) -> String {
    let mut users: BTreeMap<&str, u64> = BTreeMap::new();
    for (user, number) in connections {
        let user = user.as_ref().map_or("an unknown user", Shown::as_str);
        *users.entry(user).or_default() += number;
    }
    some(users.iter().map(|(user, n)| format!("{user} {n}")))
}
