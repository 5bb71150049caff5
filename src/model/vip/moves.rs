//! Owns what counts as a move of a virtual address. A holder that could not be asked before may
//! have held it all the time, so learning about it is not a move.

use super::VipView;
use crate::name::HostName;
use std::collections::BTreeMap;
use std::net::IpAddr;

/// The last known state of each address.
#[derive(Debug, Clone, Default)]
pub struct VipMoves(BTreeMap<IpAddr, Last>);

#[derive(Debug, Clone, Default)]
struct Last {
    holders: Vec<HostName>,
    /// Hosts whose addresses were unknown at that time.
    unheard: Vec<HostName>,
}

impl VipMoves {
    /// Updates an address; returns its previous holders if it has moved since the last update.
    pub fn look(&mut self, vip: &VipView) -> Option<Vec<HostName>> {
        let is = Last {
            holders: vip.holders.clone(),
            unheard: vip.unknown.clone(),
        };
        let was = self.0.insert(vip.address, is)?;
        let is_new = |host: &&HostName| !was.holders.contains(host);
        let has_kept = was.holders.iter().all(|host| vip.holders.contains(host));
        let mut came = vip.holders.iter().filter(is_new);
        let is_only_heard = has_kept && came.all(|host| was.unheard.contains(host));
        (was.holders != vip.holders && !is_only_heard).then_some(was.holders)
    }

    /// Each address with its last holders.
    pub fn holders(&self) -> impl Iterator<Item = (&IpAddr, &[HostName])> {
        let each = self.0.iter();
        each.map(|(address, last)| (address, last.holders.as_slice()))
    }
}

#[cfg(test)]
mod tests {
    use super::VipMoves;
    use crate::name::HostName;
    use crate::vip::{VipVerdict, VipView};
    use rstest::rstest;

    fn hosts(names: &str) -> Vec<HostName> {
        let names = names.split_whitespace();
        names.map(|name| HostName::parse(name).unwrap()).collect()
    }

    fn seen(holders: &str, unknown: &str) -> VipView {
        VipView {
            address: "192.168.0.200".parse().unwrap(),
            verdict: VipVerdict::Unknown,
            holders: hosts(holders),
            expected: None,
            standbys: Vec::new(),
            unknown: hosts(unknown),
            unusable: Vec::new(),
            evidence: Vec::new(),
        }
    }

    #[rstest]
    #[case::it_stays(("a", ""), ("a", ""), None)]
    #[case::it_moves(("a", ""), ("b", ""), Some("a"))]
    #[case::it_is_lost(("a", ""), ("", ""), Some("a"))]
    #[case::a_second_one_takes_it(("a", ""), ("a b", ""), Some("a"))]
    #[case::one_of_two_lets_go(("a b", ""), ("b", ""), Some("a b"))]
    #[case::a_second_one_is_heard(("a", "b"), ("a b", ""), None)]
    #[case::the_first_one_is_heard(("", "a"), ("a", ""), None)]
    #[case::it_moved_while_the_other_was_silent(("a", "b"), ("b", ""), Some("a"))]
    fn only_a_move_is_reported(
        #[case] was: (&str, &str),
        #[case] is: (&str, &str),
        #[case] moved_from: Option<&str>,
    ) {
        let mut moves = VipMoves::default();
        assert_eq!(moves.look(&seen(was.0, was.1)), None);
        assert_eq!(moves.look(&seen(is.0, is.1)), moved_from.map(hosts));
    }
}
