//! Owns what a host prints about its broker's data: the members, which ones ran last, and the log.

use super::broker::{lines, monotonic, unit, uptime};
use crate::world::{Host, Life, MEMORY_LIMIT, MemberSet, Reply, StartTrouble, World};
use base64::Engine;
use base64::engine::general_purpose::STANDARD;

/// Where the packages put the data.
const BASE: &str = "/var/lib/rabbitmq/mnesia";

/// The broker's on-disk state, as `key=value` lines.
pub(super) fn files(world: &World, at: usize) -> String {
    let Some(host) = world.host(at) else {
        return String::new();
    };
    let (broker, data) = (&host.broker, &host.broker.data);
    let (active, ..) = unit(broker);
    let ended = broker.ended.map_or(0, monotonic);
    let mut all = vec![
        format!("InactiveEnterTimestampMonotonic={ended}\nActiveState={active}\n"),
        uptime(world),
        format!("release={}\n", world.release().version()),
    ];
    if data.is_there {
        all.push(format!("data={BASE}/{}\n", host.node));
    }
    if data.is_there && world.release().is_khepri() {
        all.push("khepri=yes\n".to_owned());
    } else if data.is_there {
        let ran = atoms(world, data.last_running);
        let members = atoms(world, data.known_members);
        let disc = atoms(world, data.known_members.without(data.ram));
        all.push(format!("nodes_running_at_shutdown={ran}. \n"));
        all.push(format!(
            "cluster_nodes.config={{{members},{disc}}}. \nmnesia=yes\n"
        ));
        all.extend(data.forced.then(|| "force_load=yes\n".to_owned()));
    }
    all.push(said(host));
    all.concat()
}

/// The log lines from the broker's latest start.
pub(super) fn log(world: &World, at: usize) -> String {
    world.host(at).map_or_else(String::new, said)
}

/// How the broker last failed, and what would stop it now.
pub(super) fn start_report(world: &World, at: usize) -> String {
    let Some(host) = world.host(at) else {
        return String::new();
    };
    let (broker, data) = (&host.broker, format!("{BASE}/{}", host.node));
    let mut all = vec!["of broker".to_owned()];
    let is_own = |line: &&String| {
        ["enospc", "configuration", "WAL"]
            .iter()
            .any(|it| line.contains(it))
    };
    let error = broker.log.iter().find(is_own);
    if let Some(error) = error.filter(|_| broker.life != Life::Running) {
        all.push(format!("failed start exit-code\nsaid {error}"));
        all.extend(broker.trouble.is_none().then(|| "changed".to_owned()));
    }
    let mut free = broker.disk_free;
    match broker.trouble {
        Some(StartTrouble::DiskFull) => free = 0,
        Some(StartTrouble::Config) => {
            all.push("refused key\t/etc/rabbitmq/rabbitmq.conf\t7\tconsumer_timout".to_owned());
        }
        Some(StartTrouble::Wal) | None => {}
    }
    all.push(format!(
        "data {data}\nspace {free} 1 1 1 {data}\nchecked\nend\n"
    ));
    all.join("\n")
}

/// What the broker applies when it starts.
pub(super) fn boot(world: &World, at: usize) -> String {
    const PATH: &str = "/etc/rabbitmq/definitions.json";
    let file = world
        .host(at)
        .and_then(|host| host.broker.definitions.as_ref());
    let import = file.map_or_default(|json| {
        format!(
            "import {PATH}\nfile {PATH}\ncontent {}\n",
            STANDARD.encode(json)
        )
    });
    format!("set vm_memory_high_watermark.absolute {MEMORY_LIMIT}\n{import}end\n")
}

fn said(host: &Host) -> String {
    lines("log", &host.broker.log)
}

/// An Erlang list of node names.
fn atoms(world: &World, members: MemberSet) -> String {
    let names: Vec<String> = members
        .iter()
        .filter_map(|at| Some(format!("'{}'", world.host(at)?.node)))
        .collect();
    format!("[{}]", names.join(","))
}

/// The contents of the data directory.
pub(super) fn directory(world: &World, at: usize) -> String {
    let Some(host) = world.host(at) else {
        return String::new();
    };
    let node = &host.node;
    let mut lines = vec!["directory".to_owned()];
    if host.broker.data.is_there {
        let parts = ["", "-feature_flags", "-plugins-expand"];
        lines.extend(parts.map(|part| format!("holds {node}{part}")));
    }
    lines.extend(host.aside.iter().map(|path| format!("aside {path}")));
    lines.push(format!(
        "runtimes {}\n",
        u8::from(host.broker.has_runtime())
    ));
    lines.join("\n")
}

/// The folder of the broker's replicas.
pub(super) fn replica_folder(world: &World, at: usize) -> String {
    let Some(host) = world.host(at) else {
        return String::new();
    };
    let mut lines = vec![format!("dir {BASE}/{0}/quorum/{0}", host.node)];
    lines.extend(host.broker.data.is_there.then(|| "data\nfilled".to_owned()));
    lines.extend(host.aside.iter().map(|path| format!("aside {path}")));
    lines.join("\n") + "\nend\n"
}

/// The states of all replicas, as the broker on `at` learns them.
pub(super) fn replicas(world: &World, at: usize) -> Reply {
    if !world.works().has(at) {
        return Reply::fails(
            69,
            "Error: this command requires the 'rabbit' app to be running\n",
        );
    }
    Reply::says(serde_json::to_string(&world.replica_report(at)).unwrap_or_default())
}

/// A host's system information. The clock is omitted because it equals this machine's.
pub(super) fn machine(world: &World, at: usize) -> String {
    let Some(host) = world.host(at) else {
        return String::new();
    };
    let has_front = host.front().is_some();
    let front = if has_front { "enabled" } else { "" };
    let since = |boot| world.now().saturating_sub(boot).as_secs();
    let mut lines = vec![
        format!("boot {}", host.booted.unwrap_or_default().as_millis()),
        format!("uptime {}", host.booted.map_or(1_209_600, since)),
        "load 0.42 4".to_owned(),
        "memory 8146412 5203948".to_owned(),
        "disk 41152736 18443212 /".to_owned(),
        "start rabbitmq-server enabled".to_owned(),
        format!("start haproxy {front}"),
        format!("start keepalived {front}"),
        "version system Debian GNU/Linux 12 (bookworm)".to_owned(),
    ];
    if has_front {
        lines.push("version haproxy 2.6.12-1+deb12u2".to_owned());
        lines.push("version keepalived v2.2.7".to_owned());
    }
    lines.push("end\n".to_owned());
    lines.join("\n")
}
