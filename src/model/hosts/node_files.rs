//! Owns the report of what a node left on its host's disk: members, who
//! ran last, release, store, and what its log says about its latest start.

use super::services::UnitState;
use crate::cluster::broker::{MetadataStore, Version};
use crate::cluster::releases::Feature;
use crate::cluster::shutdown::{DataDirectory, NodeFiles, Patience};
use crate::name::NodeName;
use crate::readings::source::Payload;
use crate::readings::spec::Script;
use crate::text::Shown;
use rmqtop_scripts::read::NODE_FILES;
use std::time::Duration;

/// The script that prints what the log says about the latest start.
pub const START_LOG: &str = rmqtop_scripts::read::START_LOG;

pub(crate) const SCRIPT: Script = Script {
    text: NODE_FILES,
    read: |text| parse(text).map(Payload::NodeFiles),
};

/// Reads the `key=value` lines; `None` if a list of nodes is malformed.
fn parse(text: &str) -> Option<NodeFiles> {
    let mut files = NodeFiles::default();
    let (mut uptime, mut ended) = (None, None);
    let (mut mnesia, mut khepri) = (false, false);
    let mut releases = Vec::new();
    for line in text.lines() {
        let Some((key, value)) = line.split_once('=') else {
            continue;
        };
        match key {
            "ActiveState" => files.unit = Some(UnitState::parse(value)),
            // Microseconds since the host booted; 0 if it has not been inactive since then.
            "InactiveEnterTimestampMonotonic" => {
                ended = value.parse().ok().filter(|at| *at > 0);
            }
            "uptime" => uptime = value.parse::<f64>().ok(),
            "release" => releases.push(Version::parse(value)),
            "data" => files.data = DataDirectory::Present,
            "nodes_running_at_shutdown" => files.ran = Some(names(value)?.into_iter().next()?),
            "cluster_nodes.config" => {
                let mut lists = names(value)?.into_iter();
                (files.members, files.disc) = (lists.next()?, lists.next()?);
            }
            "mnesia" => mnesia = true,
            "khepri" => khepri = true,
            "force_load" => files.patience = Patience::Forced,
            "log" => files.log.push(Shown::new(value)),
            _ => {}
        }
    }
    // If several releases are unpacked, it is not known which of them starts.
    files.release = releases.pop().filter(|_| releases.is_empty());
    files.ended = age(uptime, ended);
    let only_khepri = files
        .release
        .as_ref()
        .is_some_and(|release| !release.has(Feature::Mnesia));
    let has_data = files.data == DataDirectory::Present;
    files.store = if has_data && (khepri || only_khepri) {
        Some(MetadataStore::Khepri)
    } else if mnesia || !files.members.is_empty() {
        Some(MetadataStore::Mnesia)
    } else {
        None
    };
    if files.store == Some(MetadataStore::Khepri) {
        // Left over from Mnesia: a node that started blank on 4.0 recorded only itself, and then joined
        // a cluster on Khepri, where nothing is recorded.
        (files.members, files.disc, files.ran) = (Vec::new(), Vec::new(), None);
    }
    Some(files)
}

/// How long ago something happened, given its time `at` in microseconds since the boot of a host
/// that has been up for `uptime` seconds.
fn age(uptime: Option<f64>, at: Option<u64>) -> Option<Duration> {
    let uptime = Duration::try_from_secs_f64(uptime?).ok()?;
    uptime.checked_sub(Duration::from_micros(at?))
}

/// The lists in an Erlang term, outermost first: `{['a@b',c@d],['a@b']}.` has two.
fn names(term: &str) -> Option<Vec<Vec<NodeName>>> {
    let mut lists = Vec::new();
    let mut rest = term;
    while let Some((_, after)) = rest.split_once('[') {
        let (inside, after) = after.split_once(']')?;
        let atoms = inside.split(',').map(str::trim);
        let list = atoms
            .filter(|atom| !atom.is_empty())
            .map(|atom| NodeName::parse(atom.trim_matches('\'')).ok())
            .collect::<Option<Vec<NodeName>>>()?;
        lists.push(list);
        rest = after;
    }
    Some(lists)
}

#[cfg(test)]
mod tests {
    use super::{names, parse};
    use crate::cluster::broker::MetadataStore;
    use crate::cluster::shutdown::{DataDirectory, Patience};
    use crate::name::NodeName;
    use std::time::Duration;

    /// The files of a stopped 3.10.8 node, with a RAM member.
    const MNESIA: &str = "InactiveEnterTimestampMonotonic=5000000\nActiveState=inactive\n\
        uptime=65.25\nrelease=3.10.8\ndata=/var/lib/rabbitmq/mnesia/rabbit@a-1\n\
        nodes_running_at_shutdown=['rabbit@a-1',rabbit@b]. \n\
        cluster_nodes.config={['rabbit@a-1',rabbit@b,rabbit@c],['rabbit@a-1',rabbit@b]}. \n\
        mnesia=yes\nforce_load=yes\nlog=Waiting for Mnesia tables for 30000 ms, 2 retries left\n";

    fn all(texts: &[&str]) -> Vec<NodeName> {
        texts.iter().map(|t| NodeName::parse(t).unwrap()).collect()
    }

    #[test]
    fn parses_mnesia_files() {
        let files = parse(MNESIA).unwrap();
        assert_eq!(files.release.clone().unwrap().numbers, (3, 10, 8));
        assert_eq!(files.store, Some(MetadataStore::Mnesia));
        assert_eq!(files.members, all(&["rabbit@a-1", "rabbit@b", "rabbit@c"]));
        assert_eq!(files.ran, Some(all(&["rabbit@a-1", "rabbit@b"])));
        assert_eq!(files.is_ram(&all(&["rabbit@c"])[0]), Some(true));
        assert_eq!(files.is_ram(&all(&["rabbit@b"])[0]), Some(false));
        assert_eq!(files.patience, Patience::Forced);
        assert_eq!(files.ended, Some(Duration::from_millis(60_250)));
        assert!(files.complaint().unwrap().contains("2 retries left"));
    }

    #[test]
    fn khepri_files_list_no_members() {
        let text = "release=4.0.5\ndata=/var/lib/rabbitmq/mnesia/rabbit@a\nkhepri=yes\n";
        let files = parse(text).unwrap();
        assert_eq!(files.store, Some(MetadataStore::Khepri));
        assert_eq!((files.ran, files.members), (None, Vec::new()));
        let blank = parse("release=4.3.6\n").unwrap();
        assert_eq!((blank.store, blank.data), (None, DataDirectory::Absent));
        let young = parse("release=4.3.6\ndata=/d\n").unwrap();
        assert_eq!(young.store, Some(MetadataStore::Khepri));
    }

    #[test]
    fn files_left_by_mnesia_are_ignored_on_khepri() {
        // Seen on 4.0.5: a node left its cluster, started blank, and joined it again on Khepri.
        let text = "release=4.0.5\ndata=/var/lib/rabbitmq/mnesia/rabbit@c\n\
            nodes_running_at_shutdown=[]. \n\
            cluster_nodes.config={['rabbit@c'],['rabbit@c']}. \nkhepri=yes\n";
        let files = parse(text).unwrap();
        assert_eq!(files.store, Some(MetadataStore::Khepri));
        assert_eq!((files.members, files.disc), (Vec::new(), Vec::new()));
        assert_eq!(files.ran, None);
    }

    #[test]
    fn a_truncated_or_invalid_list_is_ignored_completely() {
        assert_eq!(names("['rabbit@a','rabbit@"), None);
        assert_eq!(names("['rabbit@a','$(id)']."), None);
        assert_eq!(names("[]."), Some(vec![Vec::new()]));
        assert_eq!(parse("nodes_running_at_shutdown=rubbish\n"), None);
    }
}
