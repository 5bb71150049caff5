//! Owns the output of the simulated hosts: the text of `ip`, `systemctl`, `epmd`, `rabbitmqctl` and
//! the scripts of `scripts`, for the current state of the cluster. Pure.

mod broker;
mod disc;
mod front;
pub(crate) mod journals;
pub(crate) mod link;
mod logs;

use crate::api::clients;
use crate::api::haproxy_stats::{self, Asked};
use crate::world::{MemberSet, Reply, VIP, World, sealed};
use rmqtop_commands::{Read, Salt, ScriptCall};
use rmqtop_model::SourceKind;
use serde_json::json;
use std::hash::{DefaultHasher, Hash, Hasher};

/// The result of a read.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Said {
    /// This output.
    Reply(Reply),
    /// The read hangs forever.
    Nothing,
}

/// The result of running `read` on host `at`.
pub(crate) fn answer(world: &World, at: usize, read: &Read) -> Said {
    let hangs = world.host(at).is_some_and(|host| host.broker.hangs);
    Said::Reply(match read {
        Read::Addresses => Reply::says(addresses(world, at)),
        // `door` handles these: it streams the address changes and stores the journals.
        Read::WatchAddresses | Read::WatchAdverts(_) | Read::Journals { .. } => {
            return Said::Nothing;
        }
        Read::CaptureAdverts(_) => Reply::says(adverts(world).join("\n") + "\nend\n"),
        Read::UnitStates { .. } => Reply::says(broker::units(world, at)),
        Read::Runtimes => Reply::says(broker::runtimes(world, at)),
        Read::HaproxyStatistics { .. } => {
            front::or_refused(haproxy_stats::page(world, at, Asked::Socket))
        }
        Read::HaproxyLevel { .. } => {
            let runs = world.host(at).and_then(|host| host.front());
            front::or_refused(runs.map(|_| "admin\n\n".to_owned()))
        }
        Read::KeepalivedFiles { of } => Reply::says(front::files(world, at, of)),
        Read::KeepalivedState { .. } => Reply::says(front::state(world, at)),
        Read::ClusterStatus { .. }
        | Read::Contents { .. }
        | Read::Definitions { .. }
        | Read::Publishers(_)
        | Read::Processes(_)
        | Read::Replicas { .. }
            if hangs =>
        {
            return Said::Nothing;
        }
        Read::ClusterStatus { node } => broker::status(world, node),
        Read::Contents { node } => broker::contents(world, node),
        Read::Definitions { node } => broker::definitions(world, node),
        Read::Script(call) => Reply::says(script(world, at, call)),
        Read::StartLog { .. } => Reply::says(disc::log(world, at)),
        Read::Ping { node } => broker::ping(world, at, node),
        Read::Nothing | Read::Programs { .. } => Reply::done(),
        Read::Streams { .. } => Reply::says(streams(world, at)),
        Read::History(_) => Reply::says(logs::history(world, at)),
        Read::Sessions(_) => Reply::says(clients::sessions(world, at)),
        Read::Publishers(_) => Reply::says(clients::activity(world, at).to_string()),
        Read::Processes(_) => Reply::says(clients::processes(world, at).to_string()),
        Read::Replicas { .. } => disc::replicas(world, at),
        Read::Declarations { .. } => world.declarations(),
        Read::NodeRelease { .. } => world.node_release(at),
        // The simulated releases answer health checks in their API.
        Read::Health { .. } => return Said::Nothing,
        Read::Rights { .. } => Reply::says("login 0 root\nend\n"),
        // A simulated cluster is declared, so discovery is never needed.
        Read::Surroundings | Read::HaproxyFiles | Read::Users { .. } | Read::BrokerFacts { .. } => {
            Reply::says("")
        }
        Read::Names { of } => broker::names(world, of),
        Read::Peers { of } => Reply::says(broker::peers(world, at, of)),
        Read::SealedCookie { .. } => {
            Reply::says(sealed(world.host(at).map_or(0, |host| host.cookie)))
        }
        Read::DataSettings { .. } => Reply::says("Environment=\n"),
        Read::DataDirectory { .. } => Reply::says(disc::directory(world, at)),
    })
}

/// The listener of every simulated broker, valid from 2020 to 2120.
const CERTIFICATE: &str = "listener broker management 15671\nfile /etc/rabbitmq/host.pem\n\
    holds 1577836800 4733510400 5E:1F\nserves 1577836800 4733510400 5E:1F\nkey matches\nend\n";

type Script = fn(&World, usize, &ScriptCall) -> String;

/// The SSH script sources that the demo supports.
const SCRIPTS: &[(SourceKind, Script)] = &[
    (SourceKind::Admission, |world, at, _| {
        logs::recent(world, at)
    }),
    (SourceKind::Boot, |world, at, _| disc::boot(world, at)),
    (SourceKind::Certificates, |_, _, _| CERTIFICATE.to_owned()),
    (SourceKind::DataSpace, |_, _, _| {
        "81200 18443212\n".to_owned()
    }),
    (SourceKind::Firewall, |_, _, _| "end\n".to_owned()),
    (SourceKind::ReplicaFolder, |world, at, _| {
        disc::replica_folder(world, at)
    }),
    (SourceKind::NodeFiles, |world, at, _| disc::files(world, at)),
    (SourceKind::StartFailure, |world, at, _| {
        disc::start_report(world, at)
    }),
    (SourceKind::StartCheck, |world, at, _| {
        disc::start_report(world, at)
    }),
    (SourceKind::Cookie, |world, at, call| {
        digest(world, at, &call.salt)
    }),
    (SourceKind::Machine, |world, at, _| disc::machine(world, at)),
    (SourceKind::ConfigCheck, |_, _, _| {
        "checked haproxy 0\nchecked keepalived 0\nend\n".to_owned()
    }),
    (SourceKind::ConfigFiles, |world, at, _| {
        front::config_files(world, at)
    }),
    // Simulated brokers and kernels use their default settings.
    (SourceKind::RunningNodes, |_, _, _| "end\n".to_owned()),
    (SourceKind::Listeners, |world, at, _| {
        front::binds(world, at)
    }),
    (SourceKind::Load, |_, _, _| "end\n".to_owned()),
    (SourceKind::Settings, |_, _, _| "end\n".to_owned()),
    (SourceKind::Logs, |world, at, call| {
        logs::since(world, at, &call.place)
    }),
];

fn script(world: &World, at: usize, call: &ScriptCall) -> String {
    let known = SCRIPTS.iter().find(|(kind, _)| *kind == call.of);
    known.map_or_else(String::new, |(_, answer)| answer(world, at, call))
}

fn addresses(world: &World, at: usize) -> String {
    let own = world
        .host(at)
        .map_or_else(String::new, |host| host.address.to_string());
    let mut text = format!(
        "1: lo    inet 127.0.0.1/8 scope host lo\\       valid_lft forever preferred_lft forever\n\
         2: eth0    inet {own}/24 brd 192.168.0.255 scope global eth0\\       valid_lft forever preferred_lft forever\n"
    );
    if world.holders().any(|holder| holder == at) {
        text += &vip_line();
        text += "\n";
    }
    text
}

/// One advert of each holder, as tcpdump prints it.
pub(crate) fn adverts(world: &World) -> Vec<String> {
    let advert = |at| {
        let host = world.host(at).filter(|_| world.is_on(at))?;
        let (from, priority) = (host.address, host.keepalived.as_ref()?.priority());
        Some(format!(
            "eth0 In IP {from} > 224.0.0.18: VRRPv2, Advertisement, vrid 51, prio {priority}, length 20"
        ))
    };
    world.holders().filter_map(advert).collect()
}

/// The line of the VIP, as `ip` prints it.
pub(crate) fn vip_line() -> String {
    format!(
        "2: eth0    inet {VIP}/32 scope global proto keepalived eth0\\       valid_lft forever preferred_lft forever"
    )
}

/// A cookie digest: the same cookie and salt give the same result.
fn digest(world: &World, at: usize, salt: &Salt) -> String {
    let cookie = world.host(at).map_or(0, |host| host.cookie);
    let words = (0..4_u8).map(|part| {
        let mut hasher = DefaultHasher::new();
        (salt, cookie, part).hash(&mut hasher);
        format!("{:016x}", hasher.finish())
    });
    format!(
        "openssl\nfile rabbitmq 400 regular file\ndigest {}\n",
        words.collect::<String>()
    )
}

/// The coordinator runs wherever a stream has a replica.
fn streams(world: &World, at: usize) -> String {
    let all = || world.queues().iter().filter(|queue| queue.is_stream);
    let nodes = |members: MemberSet| -> Vec<_> {
        members
            .iter()
            .filter_map(|seat| Some(&world.host(seat)?.node))
            .collect()
    };
    let holders: MemberSet = all().flat_map(|stream| stream.replicas.iter()).collect();
    let voters = holders.without(world.unseated);
    let running = world.seen_by(at);
    let streams: Vec<_> = all()
        .map(|stream| {
            json!({
                "name": stream.name, "vhost": "/", "replicas": nodes(stream.replicas),
                "known": true, "writer": stream.replicas.is_majority(running),
            })
        })
        .collect();
    let groups = if streams.is_empty() {
        json!({})
    } else {
        json!({ "rabbit_stream_coordinator": { "voters": nodes(voters) } })
    };
    json!({
        "members": nodes(holders), "coordinating": nodes(voters.and(running)), "absent": [],
        "listed": nodes(voters), "groups": groups, "streams": streams,
    })
    .to_string()
}
