//! What each host reports about itself: the names it resolves, its Erlang cookie, its node's data, its
//! boot.

use super::{Cluster, Life, address, node};
use rmqtop_model::cluster::data_directory::DEFAULT_BASE;
use rmqtop_model::{
    CookieDigest, CookieReport, DataPath, DataReport, DataState, MachineReport, Met, NameReport,
    PortKind, PortTried, Shown,
};
use strum::IntoEnumIterator;

impl Cluster {
    /// Every host resolves every other, and reaches what listens there.
    pub fn names(&self, index: usize) -> NameReport {
        let others = (0..self.lives.len()).filter(|other| *other != index);
        NameReport {
            found: others
                .map(|other| {
                    let name = Shown::new(node(other).host_part());
                    (name, address(other).parse().unwrap())
                })
                .collect(),
            ports: self.ports(index),
        }
    }

    fn ports(&self, index: usize) -> Vec<PortTried> {
        let others = (0..self.lives.len()).filter(|other| *other != index);
        let port = |other: usize, door: PortKind| {
            let (port, listens) = match door {
                PortKind::Epmd => (4369, true),
                PortKind::Erlang => (25672, self.lives[other] != Life::Down),
                PortKind::Amqp => (5672, self.lives[other] == Life::Running),
                PortKind::Api => (15672, self.lives[other] == Life::Running),
            };
            let is_lost =
                self.lives[other] == Life::HostDead || self.cut.contains(&(index, other, door));
            PortTried {
                of: Shown::new(node(other).as_str()),
                door,
                port,
                met: match (is_lost, listens) {
                    (true, _) => Met::Silent,
                    (false, true) => Met::Open,
                    (false, false) => Met::Refused,
                },
            }
        };
        let all = others.flat_map(|other| PortKind::iter().map(move |door| port(other, door)));
        all.collect()
    }

    /// The same cookie for all hosts except those in `odd_cookies`.
    pub fn cookie(&self, index: usize) -> CookieReport {
        let own = if self.odd_cookies.contains(&index) {
            index + 1
        } else {
            0
        };
        CookieReport {
            digest: CookieDigest::parse(&format!("{own:064x}")),
            is_private: true,
            obstacles: Vec::new(),
        }
    }

    /// The boot id, and the services that start at boot.
    pub fn machine(&self, index: usize) -> MachineReport {
        let start = |unit: &'static str| {
            let is_off = self.switched_off.contains(&(index, unit));
            let word = if is_off { "disabled" } else { "enabled" };
            (Shown::new(unit), Shown::new(word))
        };
        MachineReport {
            boot: Some(Shown::new(&format!("boot-{}", self.boots[index]))),
            starts: ["rabbitmq-server", "haproxy", "keepalived"]
                .map(start)
                .to_vec(),
            ..MachineReport::default()
        }
    }

    /// The default path of the packages; empty after it was moved aside, until the node runs again.
    pub fn data(&self, index: usize) -> DataReport {
        let up = !matches!(self.lives[index], Life::Down | Life::HostDead);
        let moved = self.aside.iter().filter(|(on, _)| *on == index);
        let aside: Vec<Shown> = moved.map(|(_, path)| Shown::new(path)).collect();
        let is_empty = self.wiped.contains(&index) || !up && !aside.is_empty();
        let name = node(index);
        DataReport {
            dir: DataPath::parse(DEFAULT_BASE).unwrap(),
            by: Shown::new("the default"),
            state: if is_empty {
                DataState::Empty
            } else {
                DataState::Directory
            },
            holds: if is_empty {
                Vec::new()
            } else {
                vec![
                    Shown::new(name.as_str()),
                    Shown::new(&format!("{name}-feature_flags")),
                ]
            },
            runtimes: usize::from(up),
            aside,
        }
    }
}
