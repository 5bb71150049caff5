//! Owns `lb-deploy`: the proxy of the brokers in haproxy.cfg, written and loaded on one load balancer after
//! the other.

use super::service::returning;
use crate::conditions::contained;
use crate::conditions::judge::{canary, config, packages};
use crate::prelude::*;
use crate::steps::deploy::{
    self, FileChange, Files, HOSTS, Theirs, UNDO, forbidden, meant, runs, undoing,
};
use crate::steps::rotation::OWN_SOCKET;
use crate::steps::rotation::server::{amqp_port, member};
use crate::templates::haproxy::place::{ProxyObstacle, edit, has_page};
use crate::templates::haproxy::{BackendMember, HealthCheck, Page, Proxy, global};
use crate::templates::keepalived::HaproxyCheck;
use rmqtop_model::hosts::config_files::PASSWORD;
use rmqtop_model::hosts::packages::release;
use rmqtop_model::{ConfigKind, Feature, FileContent, HaproxyName, Package, RunId, SocketPath};
use std::net::IpAddr;

pub(crate) static LB_DEPLOY: RunbookSpec = RunbookSpec {
    name: "lb-deploy",
    known_as: &["haproxy.cfg"],
    group: Group::Front,
    words: "write the brokers' proxy into haproxy.cfg",
    details: "The rest of the file stays as it is. HAProxy checks the new file first and keeps \
        serving; if anything fails, the old files are restored.",
    args: &[
        Arg {
            help: "by default every load balancer",
            ask: Some(balancers),
            ..HOSTS
        },
        Arg {
            key: "adopt",
            takes: Takes::Text(|text| fault(HaproxyName::parse(text))),
            value: "PROXY",
            label: "adopt",
            help: "take over this proxy, which somebody else wrote; its other lines stay",
            ..OPTION
        },
        UNDO,
        ACCEPT_SIDE_EFFECTS,
    ],
    harm: |_| Harm::Disruption,
    forbids: |asked| {
        let none = || "the configuration names no load balancer".to_owned();
        asked
            .model
            .inventory
            .balancers()
            .next()
            .is_none()
            .then(none)
    },
    outside: Some(Outside {
        programs: &[Program::Haproxy],
        why: contained::FILES,
        instead: || {
            advice!(
                "change haproxy.cfg where it is kept for the container, then reload it: {}; restart \
             it if it copies its files only when it starts, as with Kolla",
                Runbook::Service
                    .command()
                    .placeholder("HOST")
                    .word("haproxy")
                    .word("reload")
            )
        },
    }),
    requires: Requirements {
        asks: &[
            Ask::Of(SourceKind::ConfigFiles),
            Ask::Of(SourceKind::ConfigCheck),
            Ask::Of(SourceKind::Canary),
            Ask::Of(SourceKind::Settings),
            Ask::Of(SourceKind::Machine),
        ],
        tags: &[],
        ..on_hosts(&[Tool::Service])
    },
    ..USUAL
};

fn balancers(asking: &Asking<'_>) -> Prompt {
    let hosts = asking
        .model
        .inventory
        .balancers()
        .map(|(host, _)| &host.name);
    let choices = hosts.map(|host| Choice::new(host.as_str(), host.as_str()));
    Prompt::Marks(choices.collect(), Marked::All)
}

pub(crate) fn plan(
    asked: Asked<'_>,
    hosts: &[HostName],
    adopt: Option<&HaproxyName>,
    undo: Option<&RunId>,
) -> Result<Draft, Refusal> {
    let all = asked.model.inventory.balancers().map(|(host, _)| host);
    let hosts = meant(asked, all.collect(), hosts, Front::Haproxy)?;
    let holds = |host: &&HostEntry| asked.model.holds_a_vip(&host.name, asked.now);
    let (holder, mut hosts): (Vec<_>, Vec<_>) = hosts.into_iter().partition(holds);
    hosts.extend(holder);
    if let Some(run) = undo {
        if let Some(host) = hosts.iter().find(|host| is_asked(asked, host)) {
            let reason = format!(
                "keepalived on {} checks HAProxy through the statistics page, which would be \
                 removed",
                host.name
            );
            return Checks::new(asked.action)
                .refuse(reason, advice!("undo {} first", Runbook::VipDeploy.named()));
        }
        return undoing(asked, &hosts, Front::Haproxy, run);
    }
    let files = files(asked, &hosts, adopt, Theirs::Forbids, &[])?;
    let mut checks = Checks::new(asked.action);
    files.note(&mut checks);
    let canaries = files
        .wanted
        .iter()
        .filter_map(|it| first_canary(asked, &it.host.name));
    let steps = files.steps(asked).into_iter().chain(canaries).collect();
    checks.plan(asked, effects(asked, &files), steps)
}

/// Tries a load balancer that did not serve the canary before. A failure is reported and undoes nothing:
/// it may have the same cause as before, such as a firewall in front of this machine.
fn first_canary(asked: Asked<'_>, on: &HostName) -> Option<Step> {
    canary::last(asked.model, on)?.failure()?;
    let title = format!("try the canary through {on}");
    let step = Step::new(
        format!("canary {on}"),
        title,
        on.clone(),
        Duration::from_secs(5),
    );
    Some(step.done_when([Question::canary_served(on)]).going_on())
}

/// Whether keepalived on a host would give up the VIP without the statistics page that we wrote there.
fn is_asked(asked: Asked<'_>, host: &HostEntry) -> bool {
    let has = |kind, text: &str| {
        let file = config::file(asked.model, &host.name, kind, asked.now);
        file.is_ok_and(|file| file.lines.iter().any(|line| line.contains(text)))
    };
    has(ConfigKind::Haproxy, "_statistics") && has(ConfigKind::Keepalived, "vrrp_script rmqtop_")
}

/// The file of each load balancer, with the proxy. `coming` are nodes that the run makes members first.
pub(crate) fn files<'a>(
    asked: Asked<'a>,
    hosts: &[&'a HostEntry],
    adopt: Option<&HaproxyName>,
    theirs: Theirs,
    coming: &[&NodeName],
) -> Result<Files<'a>, Refusal> {
    let mut files = Files::default();
    for host in hosts {
        let file = deploy::file(asked, host, ConfigKind::Haproxy)?;
        let mut proxy = proxy(asked, host, coming)?;
        // A new file has the socket in its own `global` section.
        let socket = proxy.socket.take_if(|_| !file.is_there);
        let placed = edit(&file.lines, &proxy, adopt.map(HaproxyName::as_str));
        let mut placed = match placed {
            Ok(placed) => placed,
            Err(why @ ProxyObstacle::Serves(_)) if theirs == Theirs::Stays => {
                files.leave(host, &why);
                continue;
            }
            Err(why) => return Err(forbidden(asked, obstacle(asked.model, host, &why))),
        };
        require_page_login(asked, host, &proxy, file)?;
        if let Some(edit) = placed.edit.as_mut().filter(|_| !file.is_there) {
            edit.text.splice(0..0, global(socket.as_deref()));
        }
        let own = ports(asked, host);
        let mut new = placed.edit.iter().flat_map(|edit| &edit.text);
        let taken = new.find_map(|line| {
            let place = line.trim().strip_prefix("bind :")?;
            let place = place.trim_start_matches(':');
            let port: u16 = place.split(' ').next()?.parse().ok()?;
            own.contains(&port).then_some(port)
        });
        if let Some(port) = taken {
            let words = format!("RabbitMQ on {} listens on {port} already", host.name);
            let instead = "give clients another port: `amqp_port` in the configuration";
            return Err(forbidden(asked, no(words).instead(instead)));
        }
        files.add(FileChange {
            host,
            program: Front::Haproxy,
            file,
            edit: placed.edit,
            runs: runs(asked, host, Front::Haproxy),
            served: serves(asked, host, file, &placed.name, coming),
        });
    }
    // With the packaged example configuration, HAProxy runs but listens on no port.
    let listens = |line: &String| line.split_whitespace().next() == Some("bind");
    let serves = |it: &FileChange<'_>| it.runs && it.file.lines.iter().any(listens);
    files.at_once = !files.wanted.iter().any(serves);
    Ok(files)
}

/// Refuses to add a statistics page that other machines could read without a login.
fn require_page_login(
    asked: Asked<'_>,
    host: &HostEntry,
    proxy: &Proxy,
    file: &FileContent,
) -> Result<(), Refusal> {
    let Some(page) = &proxy.page else {
        return Ok(());
    };
    let is_local = page
        .host
        .parse::<IpAddr>()
        .is_ok_and(|address| address.is_loopback());
    if page.login.is_some() || is_local || has_page(&file.lines, page.port) {
        return Ok(());
    }
    let words = format!(
        "the new statistics page of {} would have no login, so anybody could see every server",
        host.name
    );
    let instead = "set `stats_username` and `stats_password_env` in the `blueprint` table of your configuration";
    Err(forbidden(asked, no(words).instead(instead)))
}

/// Where the broker of a host listens, with TLS or without.
fn ports(asked: Asked<'_>, host: &HostEntry) -> Vec<u16> {
    let Some(node) = &host.node else {
        return Vec::new();
    };
    let listed = asked.model.listeners.get(node).into_iter().flatten();
    let plain = amqp_port(asked, node).unwrap_or(5672);
    listed.map(|it| it.port).chain([plain]).collect()
}

fn obstacle(model: &Model, host: &HostEntry, why: &ProxyObstacle) -> Judgement {
    let instead = match why {
        ProxyObstacle::Serves(proxy) => {
            advice!(
                "let rmqtop write it from now on: {}",
                Runbook::LbDeploy.command().option("adopt", proxy)
            )
        }
        ProxyObstacle::Managed(_) => "leave out --adopt".into(),
        ProxyObstacle::Taken(..) => "remove one of the two `bind` lines".into(),
        ProxyObstacle::Missing(_) => advice!("see its proxies: {}", model.aim.bare(Rmqtop::Status)),
        ProxyObstacle::NoPort => "add `amqp_port` to the configuration of the cluster".into(),
        ProxyObstacle::Open(_) => "correct that line first".into(),
    };
    no(format!("haproxy.cfg of {}: {why}", host.name)).instead(instead)
}

/// The proxy as it should be on this load balancer.
fn proxy(asked: Asked<'_>, on: &HostEntry, coming: &[&NodeName]) -> Result<Proxy, Refusal> {
    let (model, now) = (asked.model, asked.now);
    let inventory = &model.inventory;
    let installed = || {
        let releases = inventory.nodes().map(|(host, _)| {
            let comes = || {
                let packages = packages::report(model, &host.name, now)?;
                packages
                    .candidates
                    .get(&Package::RabbitmqServer)
                    .map(release)
            };
            let files = model.files_of(&host.name, now);
            files.and_then(|it| it.release.clone()).or_else(comes)
        });
        releases.min().flatten()
    };
    let version = model.capability(now).version.or_else(installed);
    let tells = version.is_some_and(|version| version.has(Feature::ReadinessCheck));
    let has_one_port = inventory.nodes().all(|(host, _)| host.port.is_none());
    let check = if tells
        && inventory.api.scheme == "http"
        && has_one_port
        && !lacks_http_check_send(asked, on)
    {
        HealthCheck::Api {
            port: inventory.api.port,
            path: format!("{}/api/", inventory.api.path_prefix),
        }
    } else {
        HealthCheck::Amqp
    };
    let members = inventory.nodes().map(|(host, node)| {
        let member = member(asked, on, host, node)?;
        let is_out = member.is_out && !coming.contains(&node);
        Ok::<_, Refusal>(BackendMember { is_out, ..member })
    });
    let balancer = on.balancer.as_ref();
    let name = balancer.and_then(|it| it.backend.as_deref());
    let name = name.filter(|name| HaproxyName::parse(name).is_ok());
    Ok(Proxy {
        cluster: inventory.cluster.clone(),
        name: name.unwrap_or("rabbitmq").to_owned(),
        port: inventory.amqp_port,
        has_ipv6: inventory
            .vips
            .iter()
            .chain(&on.addresses)
            .any(IpAddr::is_ipv6),
        certificate: inventory.blueprint.certificate.clone(),
        check,
        members: members.collect::<Result<_, _>>()?,
        page: page(on),
        socket: balancer
            .map(|it| it.socket.clone().unwrap_or_else(|| OWN_SOCKET.to_owned()))
            .filter(|path| SocketPath::parse(path).is_ok()),
    })
}

/// Whether the HAProxy that the host has, or would install, is older than 2.2.
fn lacks_http_check_send(Asked { model, now, .. }: Asked<'_>, on: &HostEntry) -> bool {
    let mut versions = model
        .machine(&on.name, now)
        .into_iter()
        .flat_map(|it| &it.versions);
    let running = versions
        .find(|(program, _)| program.raw() == "haproxy")
        .map(|(_, it)| it);
    let comes = || {
        packages::report(model, &on.name, now)?
            .candidates
            .get(&Package::Haproxy)
    };
    running
        .or_else(comes)
        .is_some_and(|it| release(it).series() < (2, 2))
}

/// Where the configuration expects the statistics, if they can be there without TLS.
pub(crate) fn page(on: &HostEntry) -> Option<Page> {
    let balancer = on.balancer.as_ref()?;
    let is_plain = |c: char| c.is_ascii_alphanumeric() || "._-@".contains(c);
    let mut user = balancer.login.iter().flat_map(|user| user.chars());
    if !user.all(is_plain) {
        return None;
    }
    let (place, path) = balancer
        .stats_url
        .as_deref()?
        .strip_prefix("http://")?
        .split_once('/')?;
    let (host, port) = place.rsplit_once(':')?;
    let address = host.trim_start_matches('[').trim_end_matches(']');
    let is_address = address.parse::<IpAddr>().is_ok();
    Some(Page {
        host: if is_address {
            address.to_owned()
        } else {
            String::new()
        },
        port: port.parse().ok()?,
        path: format!("/{path}"),
        login: balancer
            .login
            .as_ref()
            .map(|user| format!("{user}:{PASSWORD}")),
    })
}

/// How keepalived checks HAProxy on its host.
pub(crate) fn check(entry: &HostEntry) -> Option<HaproxyCheck> {
    let balancer = entry.balancer.as_ref()?;
    let page = balancer.stats_url.as_deref();
    let page = page.and_then(|url| url.strip_prefix("http://")?.split('/').next());
    let place = page.and_then(|place| {
        let (host, port) = place.rsplit_once(':')?;
        let host = host.trim_start_matches('[').trim_end_matches(']');
        let is_plain = |c: char| c.is_ascii_alphanumeric() || ".:-".contains(c);
        let port = port.parse().ok()?;
        // A name would have to be resolved every two seconds, and without DNS every host would give
        // the VIP up.
        let is_name = host.parse::<IpAddr>().is_err();
        let own = entry.addresses.first().filter(|_| is_name);
        let host = own.map_or_else(|| host.to_owned(), IpAddr::to_string);
        host.chars()
            .all(is_plain)
            .then_some(HaproxyCheck::Answers { host, port })
    });
    Some(place.unwrap_or(HaproxyCheck::Exists))
}

/// Every running member must get clients there, unless its server already got none before.
fn serves(
    asked: Asked<'_>,
    host: &HostEntry,
    file: &FileContent,
    proxy: &str,
    coming: &[&NodeName],
) -> Vec<Question> {
    let (model, now, on) = (asked.model, asked.now, &host.name);
    // If HAProxy restores the states of its servers after a reload, their age proves nothing.
    let keeps = |line: &String| line.contains("load-server-state-from-file");
    let since = (!file.lines.iter().any(keeps)).then_some(now.wall);
    let known = model.known_servers(on);
    let was_idle = |node: &NodeName| {
        let mut own = known.iter().filter(|known| {
            let found = model.member_behind(known.on, known.server);
            known.backend.name.raw() == proxy && found.is_some_and(|(found, _)| found == node)
        });
        own.next().is_some_and(|first| {
            !first.server.takes_clients() && !own.any(|other| other.server.takes_clients())
        })
    };
    let nodes = model.nodes(now).into_iter();
    let served = nodes.filter(|view| {
        let serves = view.state == NodeState::Running && view.draining != Some(true);
        let is_member = model.is_member(&view.name, now) != Some(false);
        coming.contains(&&view.name) || (serves && is_member && !was_idle(&view.name))
    });
    let question =
        |view: NodeView<'_>| Question::proxy_serves(view.name, on, proxy.to_owned(), since);
    let canary = canary::as_before(model, on);
    served.map(question).chain(canary).collect()
}

/// What clients notice, in sentences.
fn effects(asked: Asked<'_>, files: &Files<'_>) -> Vec<Effect> {
    let running = files.wanted.iter().filter(|it| it.runs);
    let words = running.flat_map(|it| {
        let on = &it.host.name;
        let limit = it
            .file
            .lines
            .iter()
            .find_map(|line| line.trim().strip_prefix("hard-stop-after "));
        let limit = limit.map_or_else(String::new, |limit| {
            format!(", but for no more than {limit}")
        });
        let goes_on = Effect::change(format!(
            "sessions through {on} continue in the old process until their clients leave{limit}"
        ));
        std::iter::once(goes_on).chain(returning(asked, on))
    });
    words.collect()
}
