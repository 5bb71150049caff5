//! The cookie and the data of a node, on its host's disk.

use crate::cluster::{Cluster, Life};
use rmqtop_commands::CookieVerb;
use rmqtop_model::{DataPath, Stamp};

/// Only an encrypted cookie has an effect; it sets the members' cookie.
pub(super) fn cookie(cluster: &mut Cluster, on: usize, verb: &CookieVerb) {
    match verb {
        CookieVerb::Open { running, .. } => {
            let expected = running.as_ref().map_or(Life::Down, |_| Life::Running);
            assert_eq!(cluster.lives[on], expected, "a cookie under an Erlang VM");
            cluster.odd_cookies.retain(|odd| *odd != on);
        }
        CookieVerb::Take { .. } | CookieVerb::Key => {}
    }
}

/// The node's data is gone with its directory.
pub(super) fn set_aside(cluster: &mut Cluster, on: usize, dir: &DataPath, stamp: &Stamp) {
    assert_eq!(cluster.lives[on], Life::Down, "data under an Erlang VM");
    cluster.laden.retain(|laden| *laden != on);
    cluster.stale.retain(|stale| *stale != on);
    cluster.aside.push((on, dir.aside(stamp)));
}
