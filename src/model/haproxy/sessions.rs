//! HAProxy's table of sessions, which tells the client behind each of its connections to a broker.

use crate::clients::connections::{Ends, parse_address};
use crate::collections::Ordered;
use crate::model::Model;
use crate::moment::Moment;
use crate::readings::observation::Observation;
use crate::readings::slots::Readings;
use crate::readings::source::{Payload, SourceKind};
use crate::readings::spec::{Cost, Demand, Scope, SourceSpec};
use crate::readings::usual::{SSH, secs};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::net::{IpAddr, SocketAddr};

#[rustfmt::skip]
pub(crate) const ROW: SourceSpec = SourceSpec {
    kind: SourceKind::Sessions, scope: Scope::Balancer, demand: Demand::Looking, cost: Cost::Little,
    interval: secs(10), resting: Some(secs(60)), limit: secs(20), fresh: secs(120), silence: None,
    keep,
    ..SSH
};

/// The seconds of HAProxy's log that the script counts.
const LOGGED: f64 = 30.0;

/// The sessions of one load balancer.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Sessions {
    /// Sorted.
    rows: Vec<Session>,
    /// How many sessions of each machine lately ended at once.
    brief: Vec<(IpAddr, u32)>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
struct Session {
    /// HAProxy's end and the broker's.
    ends: (SocketAddr, SocketAddr),
    client: SocketAddr,
    /// When it was listed, in seconds by the host's clock.
    clock: u64,
}

/// A list may lack sessions that are still open: those of an old worker, or all that a busy host did not print in time.
fn keep(known: &mut Readings, mut seen: Observation) {
    let earlier = known
        .sessions
        .get(&seen.source.host)
        .and_then(|table| table.last());
    if let (Ok(Payload::Sessions(table)), Some(earlier)) = (&mut seen.outcome, earlier) {
        let listed = known
            .connections
            .last()
            .into_iter()
            .flat_map(|page| &page.rows);
        let named = known
            .subscriptions
            .last()
            .into_iter()
            .flat_map(|all| all.clients.keys());
        let open = listed.map(|row| &row.name).chain(named);
        table.complete(earlier, open.filter_map(|name| Ends::from_name(name.raw())));
    }
    seen.keep(&mut known.sessions, Payload::try_as_sessions);
}

impl Sessions {
    /// Parses the output of `scripts/read/sessions.sh`.
    pub fn parse(text: &str) -> Option<Self> {
        let clock = text
            .lines()
            .next_back()?
            .strip_prefix("end ")?
            .parse()
            .ok()?;
        let row = |line: &str| {
            let mut addresses = line.split(' ').map(parse_address);
            let client = addresses.next()??;
            let ends = (addresses.next()??, addresses.next()??);
            Some(Session {
                ends,
                client,
                clock,
            })
        };
        let brief = |line: &str| {
            let (address, count) = line.strip_prefix("brief ")?.split_once(' ')?;
            Some((
                address.parse::<IpAddr>().ok()?.to_canonical(),
                count.parse().ok()?,
            ))
        };
        let mut rows: Vec<_> = text.lines().filter_map(row).collect();
        rows.sort_unstable();
        Some(Self {
            rows,
            brief: text.lines().filter_map(brief).collect(),
        })
    }

    pub(crate) fn len(&self) -> usize {
        self.rows.len()
    }

    fn find(&self, ends: Ends) -> Option<Session> {
        let place = self
            .rows
            .binary_search_by_key(&(ends.client, ends.broker), |row| row.ends);
        self.rows.get(place.ok()?).copied()
    }

    fn complete(&mut self, earlier: &Self, open: impl Iterator<Item = Ends>) {
        let missing = open.filter(|ends| self.find(*ends).is_none());
        let missing: Vec<Session> = missing.filter_map(|ends| earlier.find(ends)).collect();
        self.rows.extend(missing);
        self.rows.sort_unstable();
        self.rows.dedup();
    }

    /// The client behind a broker's connection. One that began after the table was read (`connected_at`, in
    /// milliseconds) only has the port of an earlier session.
    pub(crate) fn client_of(&self, ends: Ends, connected_at: Option<u64>) -> Option<SocketAddr> {
        let session = self.find(ends)?;
        connected_at
            .is_none_or(|millis| millis / 1000 <= session.clock.saturating_add(1))
            .then_some(session.client)
    }
}

impl Model {
    /// The machines that keep connecting for a moment, each with its connections per second; the busiest first.
    pub fn brief_clients(&self, now: Moment) -> Vec<(IpAddr, f64)> {
        let tables = self
            .sessions
            .values()
            .filter_map(|table| table.known(SourceKind::Sessions, now).ok());
        let mut rates: BTreeMap<IpAddr, f64> = BTreeMap::new();
        for (address, count) in tables.flat_map(|table| &table.brief) {
            *rates.entry(*address).or_default() += f64::from(*count) / LOGGED;
        }
        let mut rates = Vec::from_iter(rates);
        rates.order_by(|one, other| other.1.total_cmp(&one.1));
        rates
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_open_connection_keeps_its_client_when_a_list_lacks_it() {
        let earlier = Sessions::parse(
            "10.0.0.5:7 10.0.0.1:40 10.0.0.2:5672\n10.0.0.6:7 10.0.0.1:41 10.0.0.2:5672\nend 100\n",
        )
        .unwrap();
        let mut table = Sessions::parse("brief ::ffff:10.0.0.9 60\nend 200\n").unwrap();
        let ends = Ends::from_name("10.0.0.1:40 -> 10.0.0.2:5672").unwrap();
        table.complete(&earlier, [ends].into_iter());
        assert_eq!(table.len(), 1);
        assert_eq!(
            table.client_of(ends, Some(99_000)),
            "10.0.0.5:7".parse().ok()
        );
        assert_eq!(table.client_of(ends, Some(150_000)), None);
        assert_eq!(table.brief, [("10.0.0.9".parse().unwrap(), 60)]);
    }

    #[test]
    fn a_port_that_was_used_again_has_no_known_client() {
        let table =
            Sessions::parse("unix:1 a b\n::ffff:10.0.0.5:7 fd00::1:40 fd00::2:5672\nend 100\n")
                .unwrap();
        let ends = Ends::from_name("[FD00::1]:40 -> [FD00::2]:5672").unwrap();
        assert_eq!(
            table.client_of(ends, Some(99_000)),
            "10.0.0.5:7".parse().ok()
        );
        assert_eq!(table.client_of(ends, Some(130_000)), None);
        assert_eq!(
            Sessions::parse("10.0.0.5:7 10.0.0.1:40 10.0.0.2:5672\n"),
            None
        );
    }
}
