//! Owns the lints for a host, apart from its configuration files: services that do not start at
//! boot, access to its Erlang cookie, and what its kernel or `SELinux` will block.

use super::document::Document;
use super::rules::{COOKIE, NOT_AT_BOOT, NOT_OWN_ADDRESS, SELINUX};
use super::{Defect, Kind};
use rmqtop_model::{
    CookieFile, HostEntry, Keepalived, Line, MachineReport, Model, Section, Selinux, SettingsReport,
};
use std::net::{IpAddr, SocketAddr};

pub(super) fn lint(model: &Model, sources: &[Document]) -> Vec<Defect> {
    let hosts = model.inventory.hosts.iter();
    hosts.flat_map(|host| on(model, host, sources)).collect()
}

fn on(model: &Model, host: &HostEntry, sources: &[Document]) -> Vec<Defect> {
    let mut defects = at_boot(model, host);
    let settings = model.settings.get(&host.name).and_then(|it| it.last());
    let Some(settings) = settings else {
        return defects;
    };
    let name = host.name.as_str();
    let cookie = settings.cookie.as_ref().filter(|_| host.node.is_some());
    defects.extend(cookie.and_then(|cookie| of_cookie(name, cookie)));
    if host.balancer.is_some() {
        // If HAProxy gets through while SELinux enforces, a local policy allows that.
        let selinux = settings
            .selinux
            .as_ref()
            .filter(|it| !it.is_enforcing || !model.reaches_a_broker(&host.name));
        defects.extend(selinux.and_then(|selinux| of_selinux(name, selinux)));
        let proxy = sources.iter().filter(|it| it.host() == Some(name));
        let proxy = proxy.filter(|it| it.kind() == Kind::Haproxy);
        let vips = &model.inventory.vips;
        defects.extend(
            proxy.filter_map(|proxy| proxy.in_force(|all| of_vip(proxy, all, vips, settings))),
        );
    }
    defects
}

/// Services that the host needs but that do not start at boot.
fn at_boot(model: &Model, host: &HostEntry) -> Vec<Defect> {
    let names = &host.services;
    let belong = [
        (host.node.is_some(), names.broker.as_str()),
        (host.balancer.is_some(), names.haproxy.as_str()),
        (
            host.keepalived == Keepalived::Expected,
            names.keepalived.as_str(),
        ),
    ];
    let machine = model.machines.get(&host.name).and_then(|it| it.last());
    let off = machine.into_iter().flat_map(MachineReport::not_started);
    let off = off.filter(|unit| belong.contains(&(true, unit.as_str())));
    off.map(|unit| {
        let words = format!("{unit} does not start at boot");
        Defect::without_file(&NOT_AT_BOOT, host.name.as_str(), words)
    })
    .collect()
}

/// The Erlang VM must be able to read its cookie, and rejects one that group or others can access.
fn of_cookie(host: &str, cookie: &CookieFile) -> Option<Defect> {
    let user = cookie.user.as_ref();
    let words = if cookie.mode & 0o077 != 0 {
        format!(
            "the Erlang cookie has mode {:o}: the broker does not start if other users can access \
             it",
            cookie.mode
        )
    } else {
        let user = user.filter(|user| **user != cookie.owner && user.as_str() != "root")?;
        format!(
            "the Erlang cookie belongs to {}: the broker, which runs as {user}, cannot read it",
            cookie.owner
        )
    };
    Some(Defect::without_file(&COOKIE, host, words))
}

fn of_selinux(host: &str, selinux: &Selinux) -> Option<Defect> {
    let is_news = selinux.is_enforcing || selinux.will_enforce == Some(true);
    (is_news && selinux.lets_haproxy_connect == Some(false)).then(|| {
        let words = if selinux.is_enforcing {
"SELinux blocks HAProxy's connections to the brokers unless a local policy allows them, \
             because haproxy_connect_any is off" } else { "SELinux is off only until the host restarts; then it blocks HAProxy's \
                     connections to the brokers, because haproxy_connect_any is off" };
        Defect::without_file(&SELINUX, host, words)
    })
}

/// Unless non-local binding is allowed, HAProxy cannot start with an address that the host does not
/// have. That applies to the VIP on every host but its holder.
fn of_vip(
    proxy: &Document,
    sections: &[Section],
    vips: &[IpAddr],
    settings: &SettingsReport,
) -> Option<Defect> {
    let mut binds = sections.iter().flat_map(|it| it.all("bind"));
    let of_line = |line: &Line| {
        let addresses = line.word(1)?.split(',');
        let mut addresses = addresses.filter_map(|it| Some(it.parse::<SocketAddr>().ok()?.ip()));
        let vip = addresses.find(|address| vips.contains(address))?;
        let is_allowed = if vip.is_ipv4() {
            settings.listens_anywhere
        } else {
            settings.listens_anywhere_v6
        };
        (is_allowed == Some(false) && !line.has("transparent")).then_some(vip)
    };
    binds.find_map(|line| {
        let vip = of_line(line)?;
        let words = format!("HAProxy does not start here while another host holds the VIP {vip}");
        Some(proxy.defect(&NOT_OWN_ADDRESS, line.number, line.word(1)?, words))
    })
}
