//! Owns the settings that blank brokers get. A broker reads its files again when its app starts, so a
//! node that joins needs no extra restart. A broker in use, and a setting that its own files have, are
//! left alone.

use super::broker::Broker;
use super::firewall;
use crate::conditions::judge::config;
use crate::prelude::*;
use crate::steps::deploy;
use crate::templates::rabbitmq::{self, Settings};
use crate::templates::{Edit, changes};
use rmqtop_model::{ConfigKind, Feature, FileContent, Keepalived, Stamp};
use std::net::SocketAddr;

/// A reserve of 1 GB must leave most of the free space to messages.
const ROOMY: u64 = 8_000_000_000;
/// A listener that is not there by now is not coming.
const LISTENS: Duration = Duration::from_secs(5);

/// The settings of all blank brokers.
#[derive(Default)]
pub(super) struct Planned {
    /// The steps that write the files.
    pub(super) writes: Vec<Step>,
    /// The steps that look at the listeners once every broker has restarted its app.
    pub(super) proofs: Vec<Step>,
    /// The changed lines.
    pub(super) evidence: Vec<String>,
    /// Whether the first broker must restart its app to read its file.
    pub(super) restarts_first: bool,
}

pub(super) fn plan(asked: Asked<'_>, brokers: &[Broker<'_>], first: &Broker<'_>) -> Planned {
    let mut planned = Planned::default();
    // A cluster of one that answers its API may have clients, however blank it is.
    let is_new = first.is_blank() && asked.model.broker(&first.host.name, asked.now).is_none();
    // All members need the same partition handling; Khepri, the default since 4.2, has none.
    let pauses = if is_new {
        let is_set = |it| says(asked, it, "cluster_partition_handling") != Some(false);
        !first.release.has(Feature::KhepriByDefault)
            && brokers.len() > 2
            && !brokers.iter().any(is_set)
    } else {
        let mut lines = lines(asked, first).into_iter().flatten();
        lines.any(|(_, line)| line.contains("pause_minority"))
    };
    let blank = brokers
        .iter()
        .filter(|it| it.is_blank() && (is_new || it.node != first.node));
    for broker in blank {
        let on = &broker.host.name;
        let file = |kind| config::file(asked.model, on, kind, asked.now).ok();
        let Some(own) = file(ConfigKind::Broker) else {
            continue;
        };
        let lacks = |key| says(asked, broker, key) == Some(false);
        let disk = asked
            .model
            .machine(on, asked.now)
            .and_then(|it| it.disks.iter().map(|(_, disk)| disk.free).min());
        let settings = Settings {
            listener: listener(asked, broker).filter(|_| lacks("listeners")),
            pauses_minority: pauses && lacks("cluster_partition_handling"),
            keeps_disk_reserve: disk >= Some(ROOMY) && lacks("disk_free_limit"),
        };
        planned.restarts_first |= broker.node == first.node && settings != Settings::default();
        planned.write(
            asked,
            on,
            ConfigKind::Broker,
            own,
            rabbitmq::edit(&own.lines, settings),
        );
        let Some(at) = settings.listener else {
            continue;
        };
        if let Some(sysctl) = file(ConfigKind::Sysctl) {
            planned.write(
                asked,
                on,
                ConfigKind::Sysctl,
                sysctl,
                rabbitmq::sysctl(&sysctl.lines, at),
            );
        }
        let title = format!("check that {} does not listen on the VIP", broker.node);
        let step = broker.step("listener", title, LISTENS);
        planned.proofs.push(
            step.proved_by([Question::listens_only_at(on, at)])
                .going_on(),
        );
    }
    planned
}

impl Planned {
    fn write(
        &mut self,
        asked: Asked<'_>,
        on: &HostName,
        kind: ConfigKind,
        file: &FileContent,
        edit: Option<Edit>,
    ) {
        let Some(edit) = edit else {
            return;
        };
        self.evidence
            .push(format!("{} on {on} changes:", file.path));
        self.evidence.extend(changes(&file.lines, &edit));
        let stamp = Stamp::new(asked.now.wall);
        self.writes
            .push(deploy::write(on, kind, file, &edit, &stamp));
    }
}

/// The lines of a broker's files, each with its path; `None` if they are not known.
fn lines<'a>(
    asked: Asked<'a>,
    broker: &Broker<'_>,
) -> Option<impl Iterator<Item = (&'a Shown, &'a String)> + use<'a>> {
    let settings = Model::current(
        &asked.model.settings,
        &broker.host.name,
        SourceKind::Settings,
        asked.now,
    )?;
    let files = settings.files.iter();
    Some(files.flat_map(|(path, lines)| lines.iter().map(move |line| (path, line))))
}

/// Whether a file that somebody else wrote mentions this key.
fn says(asked: Asked<'_>, broker: &Broker<'_>, key: &str) -> Option<bool> {
    let ours = ConfigKind::Broker.to_string();
    Some(lines(asked, broker)?.any(|(path, line)| path.raw() != ours && line.contains(key)))
}

/// The address of a broker whose host may hold a VIP. It must be on the host itself: behind NAT, or
/// with a name, HAProxy may connect to another one.
fn listener(asked: Asked<'_>, broker: &Broker<'_>) -> Option<SocketAddr> {
    let (model, host) = (asked.model, broker.host);
    let may_hold = host.keepalived == Keepalived::Expected && !model.inventory.vips.is_empty();
    let mut nodes = model.inventory.nodes();
    // Two nodes of one machine read the same folder, and cannot share a port.
    let is_alone = !nodes.any(|(it, node)| it.machine == host.machine && node != broker.node);
    let address = host.address.parse().ok().filter(|_| may_hold && is_alone)?;
    model.address(&host.name, asked.now)?.usable(address)?;
    let port = firewall::amqp_port(asked, broker.node);
    Some(SocketAddr::new(address, port))
}
