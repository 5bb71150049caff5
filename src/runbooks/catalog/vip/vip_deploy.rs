//! Owns `vip-deploy`: the VRRP instance of the VIP in keepalived.conf, written and loaded on one host
//! after the other. The settings that hosts must share to accept each other's adverts never change while
//! two of them run; otherwise both would take the VIP.

mod adverts;

use crate::catalog::haproxy::lb_deploy;
use crate::conditions::checks::{FRONT_SERVES, VRRP_AGREED};
use crate::conditions::contained;
use crate::conditions::judge::{canary, front};
use crate::prelude::*;
use crate::steps::deploy::{
    self, FileChange, Files, HOSTS, Theirs, UNDO, forbidden, meant, runs, undoing,
};
use crate::templates::keepalived::Instance;
use crate::templates::keepalived::place::{InstanceObstacle, PlacedInstance, edit};
use adverts::agreed;
use rmqtop_model::hosts::config_files::PASSWORD;
use rmqtop_model::{ConfigKind, FailureKind, FileContent, HostAddress, RunId, VrrpInstance};
use std::net::IpAddr;

pub(crate) static VIP_DEPLOY: RunbookSpec = RunbookSpec {
    name: "vip-deploy",
    known_as: &["keepalived.conf"],
    group: Group::Front,
    words: "write the VIP into keepalived.conf",
    details: "Includes a health check for HAProxy. The rest of the file stays as it is; if \
        anything fails, the old files are restored.",
    args: &[
        Arg {
            help: "by default every host that may hold the VIP",
            ask: Some(candidates),
            ..HOSTS
        },
        Arg {
            key: "adopt",
            takes: Takes::Text(|_| Ok(())),
            value: "INSTANCE",
            label: "adopt",
            help: "take over this instance, which somebody else wrote; its other lines stay",
            ..OPTION
        },
        UNDO,
        ACCEPT_SIDE_EFFECTS,
    ],
    harm: |_| Harm::Disruption,
    forbids: |asked| {
        let inventory = &asked.model.inventory;
        if inventory.vips.is_empty() {
            return Some("the configuration names no VIP".to_owned());
        }
        let none = || "no host with keepalived is configured".to_owned();
        inventory.vrrp_hosts().next().is_none().then(none)
    },
    outside: Some(Outside {
        programs: &[Program::Keepalived],
        why: contained::FILES,
        instead: || {
            advice!(
                "change keepalived.conf where it is kept for the container, then reload it: {}; \
                 restart it if it copies its files only when it starts, as with Kolla",
                Runbook::Service
                    .command()
                    .placeholder("HOST")
                    .word("keepalived")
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
        ],
        tags: &[],
        ..on_hosts(&[Tool::Service])
    },
    ..USUAL
};

/// The virtual router id if the configuration gives none.
const ROUTER_ID: u8 = 51;

fn candidates(asking: &Asking<'_>) -> Prompt {
    let hosts = asking.model.inventory.vrrp_hosts().map(|host| &host.name);
    let choices = hosts.map(|host| Choice::new(host.as_str(), host.as_str()));
    Prompt::Marks(choices.collect(), Marked::All)
}

pub(crate) fn plan(
    asked: Asked<'_>,
    hosts: &[HostName],
    adopt: Option<&Shown>,
    undo: Option<&RunId>,
) -> Result<Draft, Refusal> {
    let (model, now) = (asked.model, asked.now);
    let all: Vec<&HostEntry> = model.inventory.vrrp_hosts().collect();
    let meant = meant(asked, all, hosts, Front::Keepalived)?;
    if let Some(run) = undo {
        return undoing(asked, &meant, Front::Keepalived, run);
    }
    let vips = model.vips(now);
    let held = vips.iter().find_map(|vip| match vip.holders.as_slice() {
        [one] => Some(one),
        _ => None,
    });
    let VrrpFiles {
        files,
        takes,
        agreed,
        is_steady,
    } = files(asked, &meant, adopt, Theirs::Forbids, held)?;
    let mut checks = Checks::new(asked.action);
    checks.found(&VRRP_AGREED, agreed);
    files.note(&mut checks);
    if held.is_none() && !files.wanted.is_empty() {
        checks.found(&FRONT_SERVES, front::awaits(model, takes, now));
    }
    let effects = match held {
        _ if files.wanted.is_empty() => Vec::new(),
        Some(holder) if is_steady => vec![Effect::change(format!(
            "the VIP stays on {holder}, and no connection breaks"
        ))],
        Some(holder) => vec![interruption(holder)],
        None => vec![Effect::change(format!("{} takes the VIP", takes.name))],
    };
    checks.plan(asked, effects, files.steps(asked))
}

/// What clients notice when the holder has to restart a VRRP instance.
pub(crate) fn interruption(holder: &HostName) -> Effect {
    Effect::interruption(format!(
        "{holder} gives the VIP up and takes it back within seconds: no client reaches it meanwhile"
    ))
}

/// The planned changes to the files.
pub(crate) struct VrrpFiles<'a> {
    pub(crate) files: Files<'a>,
    /// The host that has the VIP afterwards.
    pub(crate) takes: &'a HostEntry,
    /// Whether the hosts accept each other's adverts.
    pub(crate) agreed: Judgement,
    /// Whether a host that holds the VIP keeps the same VRRP instance.
    pub(crate) is_steady: bool,
}

/// The file of each host, with the VIP; `held` keeps it.
pub(crate) fn files<'a>(
    asked: Asked<'a>,
    meant: &[&'a HostEntry],
    adopt: Option<&Shown>,
    theirs: Theirs,
    held: Option<&HostName>,
) -> Result<VrrpFiles<'a>, Refusal> {
    let inventory = &asked.model.inventory;
    let all: Vec<&HostEntry> = inventory.vrrp_hosts().collect();
    let (mut speakers, mut files) = (Vec::new(), Files::default());
    for (at, host) in all.iter().enumerate() {
        let instance = instance(asked, at, host, &all)?;
        let file = deploy::file(asked, host, ConfigKind::Keepalived)?;
        let mut is_written = meant.iter().any(|it| it.name == host.name);
        let known = instance.known_as.as_deref();
        // If the host is not being changed, its file is only read for its VRRP settings.
        let name = if is_written {
            adopt.map(Shown::raw)
        } else {
            known
        };
        let mut placed = edit(&file.lines, &instance, name);
        if let Err(why @ (InstanceObstacle::Holds(_) | InstanceObstacle::Elsewhere(_))) = &placed
            && theirs == Theirs::Stays
        {
            files.leave(host, why);
            is_written = false;
            placed = edit(&file.lines, &instance, known);
        }
        match placed {
            Ok(placed) => speakers.push(Speaker::new(host, instance, file, placed, is_written)),
            Err(why) if is_written => {
                return Err(forbidden(asked, obstacle(asked.model, host, &why)));
            }
            Err(_) => {}
        }
    }
    speakers.retain(|it| it.is_written || it.instance.known_as.is_some());
    not_by_hand(asked, held)?;
    let agreed = agreed(asked, &speakers, held);
    speakers.retain(|it| it.is_written);
    let is_steady = speakers.iter().all(|it| {
        let known = live(asked, it.host);
        held != Some(&it.host.name) || known.is_some_and(|known| is_same(&it.instance, known))
    });
    speakers.order_by_key(|it| (turn(asked, it.host, held), 255 - it.instance.priority));
    let first = speakers.first().map(|it| it.host);
    let takes = held.and_then(|held| inventory.host(held)).or(first);
    let Some(takes) = takes.or_else(|| all.first().copied()) else {
        return Err(Checks::new(asked.action).refused("no host may hold the VIP"));
    };
    for speaker in speakers {
        files.add(speaker.wanted(asked, &takes.name));
    }
    files.at_once = held.is_none() && files.wanted.iter().all(|it| !it.runs);
    Ok(VrrpFiles {
        files,
        takes,
        agreed,
        is_steady,
    })
}

/// Refuses if somebody set the VIP on a host by hand: keepalived on another host would take it too.
fn not_by_hand(asked: Asked<'_>, held: Option<&HostName>) -> Result<(), Refusal> {
    let speaks = |host: &HostName| {
        let entry = asked.model.inventory.host(host);
        let speaks =
            |it: &HostEntry| runs(asked, it, Front::Keepalived) && live(asked, it).is_some();
        entry.is_some_and(speaks)
    };
    let Some(stray) = held.filter(|held| !speaks(held)) else {
        return Ok(());
    };
    let report = asked.model.keepalived(stray, asked.now);
    let config = report.map(|report| &report.config);
    let is_known = match config {
        Some(Ok(config)) => config.gaps.is_empty(),
        Some(Err(failure)) => failure.kind == FailureKind::Absent,
        None => false,
    };
    if !is_known {
        let words = format!("whether {stray} has the VIP from keepalived is not known");
        return Err(forbidden(asked, unknown(words)));
    }
    let words = format!("{stray} has the VIP, but not from keepalived");
    let instead = "remove the address there first, or both hosts would have it";
    Err(forbidden(asked, no(words).instead(instead)))
}

/// A host that takes part in VRRP.
struct Speaker<'a> {
    host: &'a HostEntry,
    /// The instance as it should be on that host.
    instance: Instance,
    file: &'a FileContent,
    placed: PlacedInstance,
    /// Whether its file is written, and not only read.
    is_written: bool,
}

impl<'a> Speaker<'a> {
    fn new(
        host: &'a HostEntry,
        instance: Instance,
        file: &'a FileContent,
        mut placed: PlacedInstance,
        is_written: bool,
    ) -> Self {
        // A file that is not written does not get the configured settings.
        if let Some(had) = placed.had_password.filter(|_| !is_written) {
            placed.language.has_password = had;
        }
        Self {
            host,
            instance,
            file,
            placed,
            is_written,
        }
    }

    /// Whether a line that the edit removes ends with this.
    fn had(&self, end: &str) -> bool {
        let gone = self.placed.edit.iter().flat_map(|edit| &edit.drop);
        let mut gone = gone.filter_map(|number| self.file.lines.get(number - 1));
        gone.any(|line| line.ends_with(end))
    }

    fn wanted(self, asked: Asked<'_>, holder: &HostName) -> FileChange<'a> {
        let vips = asked.model.inventory.vips.iter();
        let served = vips.flat_map(|address| {
            let through = asked.model.inventory.canary_of(*address);
            let canary = through.and_then(|it| canary::as_before(asked.model, &it));
            let held = Question::vip_held_by(*address, holder);
            [held, Question::vip_ready(*address, &self.host.name)]
                .into_iter()
                .chain(canary)
        });
        FileChange {
            host: self.host,
            program: Front::Keepalived,
            file: self.file,
            edit: self.placed.edit,
            runs: runs(asked, self.host, Front::Keepalived),
            served: served.collect(),
        }
    }
}

fn obstacle(model: &Model, host: &HostEntry, why: &InstanceObstacle) -> Judgement {
    let instead = match why {
        InstanceObstacle::Holds(name) => {
            advice!(
                "let rmqtop write it from now on: {}",
                Runbook::VipDeploy.command().option("adopt", name)
            )
        }
        InstanceObstacle::Managed(_) => "leave out --adopt".into(),
        InstanceObstacle::Missing(_) => {
            advice!("see its instances: {}", model.aim.bare(Rmqtop::Status))
        }
        InstanceObstacle::Strict => "remove `vrrp_strict` there first".into(),
        InstanceObstacle::Taken(..) => "remove it if it is the package's example; otherwise give \
             `virtual_router_id` in `[clusters.….blueprint]` of the configuration"
            .into(),
        InstanceObstacle::Lacks(..) => "put all VIPs of the cluster into one instance first".into(),
        InstanceObstacle::Deaf(name) => {
            advice!("add the other hosts to `unicast_peer` of {name} first")
        }
        InstanceObstacle::Elsewhere(_) | InstanceObstacle::Unclear(_) => {
            "change that instance by hand".into()
        }
    };
    no(format!("keepalived.conf of {}: {why}", host.name)).instead(instead)
}

/// The instance that has a VIP there now.
fn live<'a>(asked: Asked<'a>, host: &HostEntry) -> Option<&'a VrrpInstance> {
    let mut vips = asked.model.inventory.vips.iter();
    vips.find_map(|vip| asked.model.instance(&host.name, *vip, asked.now))
}

/// The first host to start takes an unclaimed VIP. A host that is not running keepalived comes last:
/// unless the holder already sends it adverts, it receives none and takes the VIP too.
fn turn(asked: Asked<'_>, host: &HostEntry, held: Option<&HostName>) -> u8 {
    if held == Some(&host.name) {
        1
    } else if runs(asked, host, Front::Keepalived) {
        0
    } else {
        2
    }
}

/// Whether a holder keeps the VIP when it switches to `wanted`.
fn is_same(wanted: &Instance, known: &VrrpInstance) -> bool {
    let interface = known.interface.as_ref().map(Shown::raw);
    known.router_id == Some(wanted.router_id) && interface == Some(wanted.interface.as_str())
}

/// The desired instance on one host. Settings that the hosts already share are kept.
fn instance(
    asked: Asked<'_>,
    at: usize,
    host: &HostEntry,
    all: &[&HostEntry],
) -> Result<Instance, Refusal> {
    let inventory = &asked.model.inventory;
    let wanted = &inventory.blueprint;
    let (interface, own) = place(asked, host)?;
    let own_live = live(asked, host);
    let lives = || all.iter().filter_map(|host| live(asked, host));
    let is_multicast = lives().any(|instance| instance.peers.is_none());
    let mut peers = Vec::new();
    if !is_multicast {
        for other in all.iter().filter(|other| other.name != host.name) {
            peers.push(place(asked, other)?.1);
        }
        let known = own_live.and_then(|it| it.peers.as_deref());
        let more = known.unwrap_or_default().iter().copied();
        peers.extend(more.filter(|peer| *peer != own));
        peers.sort_unstable();
        peers.dedup();
    }
    let usual = u8::try_from(at).unwrap_or(9).min(9);
    let priority = wanted.priorities.get(at).copied();
    let priority = priority.or_else(|| own_live?.priority);
    // Adverts between IPv6 addresses cannot have a password (RFC 5798).
    let has_password =
        wanted.has_vrrp_password && inventory.vips.first().is_some_and(IpAddr::is_ipv4);
    Ok(Instance {
        cluster: inventory.cluster.clone(),
        known_as: own_live.map(|it| it.name.raw().to_owned()),
        interface,
        router_id: wanted
            .router_id
            .or_else(|| lives().find_map(|it| it.router_id))
            .unwrap_or(ROUTER_ID),
        priority: priority.unwrap_or(100 - 10 * usual),
        own,
        peers,
        addresses: inventory.vips.clone(),
        password: has_password.then(|| PASSWORD.to_owned()),
        check: lb_deploy::check(host),
    })
}

/// The interface on which a host sends adverts to the others, with its address there.
fn place(asked: Asked<'_>, host: &HostEntry) -> Result<(String, IpAddr), Refusal> {
    let (model, inventory) = (asked.model, &asked.model.inventory);
    let report = model.address(&host.name, asked.now);
    let Some(report) = report else {
        let words = format!("the addresses of {} are not known", host.name);
        return Err(forbidden(asked, unknown(words)));
    };
    let is_v4 = inventory.vips.first().is_some_and(IpAddr::is_ipv4);
    let own = |it: &&HostAddress| {
        let is_vip = inventory.vips.contains(&it.address);
        !is_vip && it.flaw().is_none() && it.address.is_ipv4() == is_v4
    };
    let all: Vec<&HostAddress> = report.addresses.iter().filter(own).collect();
    let named = inventory.blueprint.interface.as_deref();
    let found = match named {
        Some(name) => all.iter().find(|it| it.interface.raw() == name),
        // Clients find the VIP where its network is; the hosts may be administered in another one.
        None => all
            .iter()
            .find(|it| inventory.vips.iter().any(|vip| it.is_near(*vip)))
            .or_else(|| all.iter().find(|it| host.addresses.contains(&it.address))),
    };
    if let Some(it) = found {
        return Ok((it.interface.raw().to_owned(), it.address));
    }
    let answer = no(match named {
        Some(name) => format!("{} has no address on {name}", host.name),
        None => format!("no interface of {} is in the network of the VIP", host.name),
    });
    let instead = "give `interface` in `[clusters.….blueprint]` of the configuration";
    Err(forbidden(asked, answer.instead(instead)))
}
