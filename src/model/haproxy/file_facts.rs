//! What the hosts' configuration files mean for clients, where no statistic shows it: who speaks the PROXY
//! protocol, and what keepalived's check scripts do. Findings, redundancy and plans all ask here.

mod pending;

use super::server_mapping::{self, Destination};
use super::stats::{Backend, ServerRow};
use crate::clients::canary::{CanaryPath, Greeting};
use crate::hosts::config_files::{ConfigFile, ConfigKind};
use crate::hosts::settings::SettingsReport;
use crate::model::Model;
use crate::moment::Moment;
use crate::name::HostName;
use crate::syntax::haproxy::Line;
use crate::syntax::haproxy::live::{HIDDEN, certain};
use crate::syntax::haproxy::proxy::{Proxy, duration};
use crate::syntax::{rabbitmq, shell};
use std::collections::BTreeMap;
use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;

#[derive(Debug, Clone, Default)]
pub(crate) struct FileFacts(BTreeMap<HostName, Arc<HostFacts>>);

#[derive(Debug)]
struct HostFacts {
    expects_header: Option<bool>,
    /// Backend, server, and whether it gets a PROXY header.
    sends_header: Vec<(String, String, bool)>,
    /// Backend, server, and the `port` of its health check.
    check_ports: Vec<(String, String, u16)>,
    /// After how long HAProxy closes an idle connection to each server.
    idle_limits: Vec<(String, String, Duration)>,
    /// Backend, server, and where it sends clients.
    destinations: Vec<(String, String, Destination)>,
    script: Option<CheckScript>,
    /// The addresses whose packets keepalived drops, each with the keyword that says so.
    dropped: Vec<(IpAddr, &'static str)>,
}

/// What keepalived's checks do when HAProxy fails.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum CheckScript {
    OnlyReports,
    NotUnderstood,
    StopsKeepalived,
}

/// A server whose broker refuses every client, because only one of the two speaks the PROXY protocol.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, strum::Display)]
pub enum HeaderMismatch {
    #[strum(to_string = "the brokers expect the PROXY protocol, but HAProxy does not send it")]
    Missing,
    #[strum(to_string = "HAProxy sends the PROXY protocol, but the brokers do not expect it")]
    Unexpected,
}

fn expects_header(settings: &SettingsReport) -> Option<bool> {
    let lines = settings.files.iter().flat_map(|(_, lines)| lines);
    let mut expects = false;
    for line in lines {
        match rabbitmq::read(line).settings.first() {
            Some(setting) if setting.key == "proxy_protocol" => expects = setting.value == "true",
            // Erlang terms and included files come without their values.
            None if line.contains("proxy_protocol") || line.starts_with("include") => return None,
            Some(_) | None => {}
        }
    }
    Some(expects)
}

/// What `fact` says about each server line, with its backend and its name.
fn of_servers<T: PartialEq>(
    file: &ConfigFile,
    fact: for<'a> fn(&Proxy<'a>, &'a Line) -> Option<T>,
) -> Option<Vec<(String, String, T)>> {
    let text = file.text()?;
    Some(certain(&text, |sections| {
        let proxies = Proxy::all(sections);
        let servers = proxies
            .iter()
            .flat_map(|proxy| proxy.servers().map(move |line| (proxy, line)));
        servers
            .filter_map(|(proxy, line)| {
                Some((
                    proxy.own.name()?.to_owned(),
                    line.word(1)?.to_owned(),
                    fact(proxy, line)?,
                ))
            })
            .collect()
    }))
}

fn of_line(line: &str) -> CheckScript {
    let commands = shell::commands(line);
    // A hidden word before `(` or a backtick is an assignment.
    let is_hidden = line.split([';', '&', '|']).any(|it| {
        shell::commands(it)
            .first()
            .is_some_and(|words| words.first().is_some_and(|it| it == HIDDEN))
            && !it.contains(['(', '`'])
    });
    if commands
        .iter()
        .any(|words| shell::orders(words, &["stop"], "keepalived"))
    {
        CheckScript::StopsKeepalived
    } else if is_hidden {
        CheckScript::NotUnderstood
    } else {
        CheckScript::OnlyReports
    }
}

fn check_script(file: &ConfigFile) -> Option<CheckScript> {
    let commands = file
        .related
        .commands
        .iter()
        .filter_map(|(_, line)| line.trim_start().strip_prefix("script")?.split('"').nth(1));
    commands
        .filter_map(|command| {
            let program = command.split(' ').next()?;
            let is_probe = [
                "killall",
                "pkill",
                "pgrep",
                "pidof",
                "systemctl",
                "nc",
                "curl",
                "test",
            ]
            .contains(&shell::name(program));
            match file
                .related
                .files
                .iter()
                .find(|(path, _)| path.raw() == program)
            {
                Some((_, lines)) => lines.iter().map(|line| of_line(line)).max(),
                None if is_probe => Some(of_line(command)),
                None => Some(CheckScript::NotUnderstood),
            }
        })
        .max()
}

/// Without VRRP's accept mode, keepalived has the firewall drop all packets for an instance's addresses
/// (keepalived.conf(5)). `None` if the file has lines that might say otherwise.
fn dropped(file: &ConfigFile) -> Option<Vec<(IpAddr, &'static str)>> {
    let text = file.text()?;
    let words: Vec<&str> = text.split_whitespace().collect();
    if words
        .iter()
        .any(|it| it.starts_with(['@', '$', '~']) || it.starts_with("include"))
    {
        return None;
    }
    let is_strict = words.contains(&"vrrp_strict");
    let mut found = Vec::new();
    for instance in words.split(|it| *it == "vrrp_instance").skip(1) {
        let is_owner = instance.windows(2).any(|it| it == ["priority", "255"]);
        let mode = instance
            .iter()
            .rfind(|it| ["accept", "no_accept"].contains(it));
        let is_strict = is_strict && !instance.contains(&"strict_mode");
        // In strict mode keepalived ignores `accept` for VRRP 2, the default for IPv4.
        let is_version_2 = !words.contains(&"vrrp_version")
            && !instance.contains(&"version")
            && instance.iter().all(|it| it.matches(':').count() < 2);
        let keyword = match mode {
            _ if is_owner => continue,
            Some(&"no_accept") => "no_accept",
            _ if is_strict && (mode.is_none() || is_version_2) => "vrrp_strict",
            Some(_) | None => continue,
        };
        let addresses = instance
            .iter()
            .filter_map(|it| it.split('/').next()?.parse().ok());
        found.extend(addresses.map(|address: IpAddr| (address, keyword)));
    }
    Some(found)
}

impl Model {
    pub(crate) fn note_files(&mut self, host: &HostName) {
        let file = |kind: ConfigKind| self.config_files.get(host)?.last()?.get(&kind);
        let in_use = |kind: ConfigKind| file(kind).filter(|file| !file.is_pending());
        let facts = HostFacts {
            expects_header: self
                .settings
                .get(host)
                .and_then(|it| expects_header(it.last()?)),
            sends_header: in_use(ConfigKind::Haproxy)
                .and_then(|it| of_servers(it, |proxy, line| Some(proxy.sends_proxy_header(line))))
                .unwrap_or_default(),
            check_ports: in_use(ConfigKind::Haproxy)
                .and_then(|it| {
                    of_servers(it, |proxy, line| proxy.value(line, "port")?.parse().ok())
                })
                .unwrap_or_default(),
            idle_limits: in_use(ConfigKind::Haproxy)
                .and_then(|it| of_servers(it, |proxy, _| idle_limit(proxy)))
                .unwrap_or_default(),
            destinations: in_use(ConfigKind::Haproxy)
                .and_then(|file| of_servers(file, destination))
                .unwrap_or_default(),
            script: file(ConfigKind::Keepalived).and_then(check_script),
            dropped: in_use(ConfigKind::Keepalived)
                .and_then(dropped)
                .unwrap_or_default(),
        };
        self.file_facts.0.insert(host.clone(), Arc::new(facts));
    }

    /// The port that HAProxy on `on` checks, if that is not the one to which it sends clients.
    pub fn check_port(&self, on: &HostName, backend: &Backend, server: &ServerRow) -> Option<u16> {
        let mut ports = self.file_facts.0.get(on)?.check_ports.iter();
        let (.., port) = ports
            .find(|(proxy, name, _)| proxy == backend.name.raw() && name == server.name.raw())?;
        Some(*port).filter(|it| Some(*it) != server_mapping::port_of(server))
    }

    /// The server lines of haproxy.cfg: backend, server, and destination.
    pub(super) fn destinations(&self, on: &HostName) -> &[(String, String, Destination)] {
        self.file_facts
            .0
            .get(on)
            .map_or(&[], |facts| &facts.destinations)
    }

    pub fn check_script(&self, host: &HostName) -> Option<CheckScript> {
        self.file_facts.0.get(host)?.script
    }

    /// The keyword with which keepalived on `host` drops the packets for a VIP. Any sign that clients get
    /// through overrules the file: keepalived may lack the means to filter.
    pub fn drops_vip(&self, host: &HostName, vip: IpAddr, now: Moment) -> Option<&'static str> {
        let keyword = self.would_drop_vip(host, vip)?;
        let backends = self.broker_backends(self.inventory.host(host)?, self.balancer(host, now)?);
        let mut servers = backends.into_iter().flat_map(|it| &it.servers);
        // Sessions stay open after their packets have stopped, so only traffic overrules a failed attempt.
        let figures = self.figures(now);
        let is_moving = self.vip_is_open(now).is_none()
            || figures.publish_rate > Some(0.0)
            || figures.ack_rate > Some(0.0);
        let is_served = (is_moving && servers.any(|it| it.sessions > Some(0)))
            || self.vip_served_at(vip, now).is_some()
            || self.vip_is_open(now) == Some(true);
        (!is_served).then_some(keyword)
    }

    /// The keyword in the host's keepalived.conf that makes it drop packets for `vip` while it holds that.
    pub fn would_drop_vip(&self, host: &HostName, vip: IpAddr) -> Option<&'static str> {
        let mut dropped = self.file_facts.0.get(host)?.dropped.iter();
        let (_, keyword) = dropped.find(|(address, _)| *address == vip)?;
        Some(keyword)
    }

    pub fn expects_proxy_header(&self, host: &HostName) -> Option<bool> {
        self.file_facts.0.get(host)?.expects_header
    }

    /// A file may have changed since its program read it, so any sign that clients get through overrules it.
    pub(crate) fn header_mismatch(
        &self,
        on: &HostName,
        backend: &Backend,
        server: &ServerRow,
        now: Moment,
    ) -> Option<HeaderMismatch> {
        let mut servers = self.file_facts.0.get(on)?.sends_header.iter();
        let (.., sends) = servers
            .find(|(proxy, name, _)| proxy == backend.name.raw() && name == server.name.raw())?;
        let (node, _) = self.member_behind(on, server)?;
        let host = &self.inventory.host_of(node)?.name;
        if self.expects_proxy_header(host)? == *sends || backend.is_http() {
            return None;
        }
        let port = server_mapping::port_of(server);
        let is_amqp = port
            .zip(self.amqp_ports(node))
            .is_none_or(|(port, ports)| ports.contains(&port));
        let has_clients = server.sessions > Some(0) && self.connections_of(node, now) > Some(0);
        let proof = if *sends {
            CanaryPath::Balancer(on.clone())
        } else {
            CanaryPath::Broker(host.clone())
        };
        let is_served = has_clients
            || self
                .greeting(&proof, now)
                .is_some_and(Greeting::is_answered);
        (is_amqp && !is_served).then_some(if *sends {
            HeaderMismatch::Unexpected
        } else {
            HeaderMismatch::Missing
        })
    }

    /// Every server in use that has a mismatch, with its load balancer.
    pub fn header_mismatches(&self, now: Moment) -> Vec<(&HostName, &ServerRow, HeaderMismatch)> {
        let mut found = Vec::new();
        for (host, _) in self.inventory.balancers() {
            let backends = self
                .balancer(&host.name, now)
                .map(|report| self.broker_backends(host, report));
            for backend in backends.into_iter().flatten() {
                let used = backend.servers.iter().filter(|it| it.takes_clients());
                found.extend(used.filter_map(|it| {
                    Some((
                        &host.name,
                        it,
                        self.header_mismatch(&host.name, backend, it, now)?,
                    ))
                }));
            }
        }
        found
    }
}

/// A server without a port gets its clients on the port to which they connected.
fn destination<'a>(proxy: &Proxy<'a>, server: &'a Line) -> Option<Destination> {
    // An address may begin with its family, as in `ipv4@mq1:1883`.
    let address = server.word(2)?.rsplit('@').next()?;
    let bound = || Some((address, proxy.binds().next()?.word(1)?.rsplit_once(':')?.1));
    let (host, port) = address.rsplit_once(':').or_else(bound)?;
    let is_literal = server.keyword() == "server" && !host.contains('$') && !port.starts_with('+');
    Some(Destination {
        host: host.trim_matches(['[', ']']).to_owned(),
        port: port.parse().ok().filter(|_| is_literal)?,
    })
}

/// `timeout tunnel`, or else the shorter of the others. 0 means no limit.
fn idle_limit(proxy: &Proxy<'_>) -> Option<Duration> {
    let of = |side| duration(proxy.timeout(side)?.1).filter(|limit| !limit.is_zero());
    of("tunnel").or_else(|| of("client").into_iter().chain(of("server")).min())
}

impl Model {
    /// The shortest idle timeout on each load balancer whose file is known.
    pub fn idle_limits(&self) -> impl Iterator<Item = (&HostName, Duration)> {
        let hosts = self.file_facts.0.iter();
        hosts.filter_map(|(host, facts)| {
            Some((
                host,
                facts.idle_limits.iter().map(|(.., limit)| *limit).min()?,
            ))
        })
    }
}
#[cfg(test)]
mod tests {
    use super::*;

    #[rstest::rstest]
    #[case("  systemctl stop keepalived", CheckScript::StopsKeepalived)]
    #[case("pidof haproxy || killall keepalived", CheckScript::StopsKeepalived)]
    #[case("…(ps -C haproxy --no-header | wc -l)", CheckScript::OnlyReports)]
    #[case("pidof haproxy || … …", CheckScript::NotUnderstood)]
    fn a_line_of_a_check_is_classified(#[case] line: &str, #[case] does: CheckScript) {
        assert_eq!(of_line(line), does);
    }
}
