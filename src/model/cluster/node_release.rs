//! What a node itself says about its release, and the room for a copy of its data.

use super::node::NodeState;
use crate::model::Model;
use crate::moment::Moment;
use crate::name::NodeName;
use crate::text::Shown;
use serde::{Deserialize, Serialize};

/// A node's release, and its settings that an upgrade or a migration depends on.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct NodeRelease {
    pub version: Shown,
    pub members: Vec<NodeName>,
    /// Whether a quorum queue may be declared again as a classic one.
    pub is_relaxed: bool,
    pub max_message_size: Option<u64>,
    /// The deprecated features that its configuration permits.
    pub permitted: Vec<String>,
    /// The users of connections whose frames are smaller than 4.1 accepts.
    pub small_frames: Vec<Shown>,
    /// `None` if the node could not read them.
    #[serde(default)]
    pub extensions: Option<Box<NodeExtensions>>,
}

/// What a node runs beside the settings of rabbitmq.conf.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct NodeExtensions {
    /// The major release of its Erlang.
    pub erlang: u16,
    /// The plugins that run, without libraries.
    pub plugins: Vec<Shown>,
    /// Each file of Erlang terms with each `application.name` that it sets.
    pub terms: Vec<(Shown, Shown)>,
    /// The shovels and federation upstreams that use TLS and do not say whether to verify the server.
    pub unverified_links: Vec<Shown>,
    /// The same for its LDAP client.
    pub is_ldap_unverified: bool,
}

/// The size of a node's data and the free space beside it, in bytes.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct DataSpace {
    pub(crate) used: u64,
    pub free: u64,
    #[serde(default)]
    device: u64,
    /// The folders to which settings have moved quorum queues or streams.
    #[serde(default)]
    others: Vec<DataFolder>,
    /// The settings that name such a folder, but not as a plain path.
    #[serde(default)]
    pub unclear: Vec<Shown>,
    /// The largest other files on that file system that changed within a week, unless it is mostly free.
    #[serde(default)]
    pub large_files: Vec<(Shown, u64)>,
}

/// A folder with data outside the data directory, its size, and the free space beside it.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct DataFolder {
    pub dir: Shown,
    used: u64,
    pub free: u64,
    device: u64,
}

impl DataSpace {
    pub(crate) fn parse(text: &str) -> Option<Self> {
        let size = |word: Option<&str>| word?.parse::<u64>().ok()?.checked_mul(1024);
        let mut lines = text.lines();
        let mut words = lines.next()?.split_whitespace();
        let mut space = Self {
            used: size(words.next())?,
            free: size(words.next())?,
            device: words.next().and_then(|it| it.parse().ok()).unwrap_or(0),
            others: Vec::new(),
            unclear: Vec::new(),
            large_files: Vec::new(),
        };
        for line in lines {
            if let Some((kilobytes, path)) =
                line.strip_prefix("+ ").and_then(|it| it.split_once(' '))
            {
                space
                    .large_files
                    .push((Shown::new(path), size(Some(kilobytes))?));
                continue;
            }
            if let Some(setting) = line.strip_prefix("? ") {
                space.unclear.push(Shown::new(setting));
                continue;
            }
            let mut words = line.splitn(4, ' ');
            space.others.push(DataFolder {
                used: size(words.next())?,
                free: size(words.next())?,
                device: words.next()?.parse().ok()?,
                dir: Shown::new(words.next()?),
            });
        }
        Some(space)
    }

    pub fn other_folders(&self) -> Vec<Shown> {
        self.others.iter().map(|it| it.dir.clone()).collect()
    }

    /// What a copy of all data takes on the file system of the data directory.
    pub fn needed(&self) -> u64 {
        self.used.saturating_add(self.others_on(self.device))
    }

    /// A folder on another file system that has no room for the copies, and what those take.
    pub fn cramped(&self) -> Option<(&DataFolder, u64)> {
        let apart = self.others.iter().filter(|it| it.device != self.device);
        apart
            .map(|folder| (folder, self.others_on(folder.device)))
            .find(|(folder, needed)| *needed >= folder.free)
    }

    fn others_on(&self, device: u64) -> u64 {
        let there = self.others.iter().filter(|it| it.device == device);
        there.fold(0, |sum, folder| sum.saturating_add(folder.used))
    }
}

impl Model {
    /// The answer of every running member; `None` if one is missing.
    pub fn releases_of_nodes(&self, now: Moment) -> Option<Vec<&NodeRelease>> {
        let running = self
            .nodes(now)
            .into_iter()
            .filter(|it| it.state == NodeState::Running && it.member != Some(false));
        running
            .map(|it| {
                self.node_releases
                    .get(&self.inventory.host_of(&it.name)?.name)?
                    .last()
            })
            .collect()
    }
}

impl Model {
    /// The lowest `max_message_size` of the members.
    pub fn max_message_size(&self) -> Option<u64> {
        let answers = self.node_releases.values().filter_map(|it| it.last());
        answers.filter_map(|it| it.max_message_size).min()
    }
}

#[cfg(test)]
mod tests {
    use super::DataSpace;

    #[test]
    fn folders_on_one_file_system_share_its_room() {
        let text = "10 100 1 /data\n20 100 1 /raft/rabbit@a\n30 50 2 /v/wal\n30 50 2 /v/streams\n";
        let space = DataSpace::parse(text).unwrap();
        assert_eq!(space.needed(), 30 * 1024);
        let (folder, needed) = space.cramped().unwrap();
        assert_eq!((folder.dir.raw(), needed), ("/v/wal", 60 * 1024));
    }
}
