//! Owns which series of RabbitMQ can be upgraded to which, and what each needs. Sources:
//! rabbitmq.com/docs/upgrade, rabbitmq.com/docs/which-erlang, and the release notes of 3.12.0, 4.2.0, 4.3.0
//! and 4.4.0.

use serde::{Deserialize, Serialize};
use std::fmt;
use std::str::FromStr;

/// A release series, by its major and minor number.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub struct ReleaseSeries(pub u16, pub u16);

/// The newest series that rmqtop knows.
pub const NEWEST: ReleaseSeries = ReleaseSeries(4, 4);

/// An upgrade to a series.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Upgrade {
    /// The series that runs afterwards.
    pub to: ReleaseSeries,
    /// The series from which it is supported, each with the lowest patch release.
    from: &'static [(ReleaseSeries, u16)],
    /// The Erlang releases that it supports.
    pub erlang: &'static str,
    /// What must be done before it, also by an upgrade that skips it; empty: only what every upgrade needs.
    pub first: &'static str,
}

/// The upgrades up to 3.10.
static EARLIER: [Upgrade; 2] = [
    Upgrade {
        to: ReleaseSeries(3, 9),
        from: &[(ReleaseSeries(3, 8), 0)],
        erlang: "24",
        first: "",
    },
    Upgrade {
        to: ReleaseSeries(3, 10),
        from: &[(ReleaseSeries(3, 9), 0)],
        erlang: "24 or 25",
        first: "",
    },
];

/// Every upgrade from 3.10 on.
pub static ALL_UPGRADES: &[Upgrade] = &[
    Upgrade {
        to: ReleaseSeries(3, 11),
        from: &[(ReleaseSeries(3, 10), 0)],
        erlang: "25",
        first: "",
    },
    Upgrade {
        to: ReleaseSeries(3, 12),
        from: &[(ReleaseSeries(3, 11), 18)],
        erlang: "25 or 26",
        first: "",
    },
    Upgrade {
        to: ReleaseSeries(3, 13),
        from: &[(ReleaseSeries(3, 12), 0)],
        erlang: "26",
        first: "",
    },
    Upgrade {
        to: ReleaseSeries(4, 0),
        from: &[(ReleaseSeries(3, 13), 0)],
        erlang: "26.2 or 27",
        first: "",
    },
    Upgrade {
        to: ReleaseSeries(4, 1),
        from: &[(ReleaseSeries(4, 0), 0), (ReleaseSeries(3, 13), 0)],
        erlang: "26.2 or 27",
        first: "",
    },
    Upgrade {
        to: ReleaseSeries(4, 2),
        from: &[
            (ReleaseSeries(4, 1), 0),
            (ReleaseSeries(4, 0), 0),
            (ReleaseSeries(3, 13), 0),
        ],
        erlang: "27",
        first: "",
    },
    Upgrade {
        to: ReleaseSeries(4, 3),
        from: &[(ReleaseSeries(4, 2), 0)],
        erlang: "27",
        first: "Mnesia is gone, so enable the feature flag khepri_db on 4.2; remove transient queues that are not \
                exclusive, or permit them (deprecated_features.permit.transient_nonexcl_queues)",
    },
    Upgrade {
        to: ReleaseSeries(4, 4),
        from: &[(ReleaseSeries(4, 3), 0), (ReleaseSeries(4, 2), 0)],
        erlang: "27 to 29",
        first: "",
    },
];

impl Upgrade {
    /// The lowest release of `series` from which it is supported; `None` if it is not.
    pub fn lowest(&self, series: ReleaseSeries) -> Option<u16> {
        let from = self.from.iter().find(|(from, _)| *from == series);
        from.map(|(_, patch)| *patch)
    }
}

/// The fewest upgrades from one series to another, in order; `None` if there is no upgrade path.
pub fn way(from: ReleaseSeries, to: ReleaseSeries) -> Option<Vec<&'static Upgrade>> {
    if from == to {
        return Some(Vec::new());
    }
    let last = EARLIER
        .iter()
        .chain(ALL_UPGRADES)
        .find(|upgrade| upgrade.to == to)?;
    let ways = last
        .from
        .iter()
        .filter_map(|(before, _)| way(from, *before));
    let mut way = ways.min_by_key(Vec::len)?;
    way.push(last);
    Some(way)
}

impl fmt::Display for ReleaseSeries {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self(major, minor) = self;
        write!(f, "{major}.{minor}")
    }
}

impl FromStr for ReleaseSeries {
    type Err = String;

    /// Reads `4.2`, and `4.2.9` as the same.
    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let mut numbers = text.trim().split('.').map(str::parse);
        match (numbers.next(), numbers.next()) {
            (Some(Ok(major)), Some(Ok(minor))) if numbers.all(|it| it.is_ok()) => {
                Ok(Self(major, minor))
            }
            _ => Err(format!(
                "`{}` is not a release such as {NEWEST}",
                text.escape_debug()
            )),
        }
    }
}

impl TryFrom<String> for ReleaseSeries {
    type Error = String;

    fn try_from(text: String) -> Result<Self, Self::Error> {
        text.parse()
    }
}

impl From<ReleaseSeries> for String {
    fn from(series: ReleaseSeries) -> Self {
        series.to_string()
    }
}

/// The feature flag that migrates the metadata to Khepri.
pub const KHEPRI_FLAG: &str = "khepri_db";

#[cfg(test)]
mod tests {
    use super::{ALL_UPGRADES, ReleaseSeries, way};
    use rstest::rstest;

    #[rstest]
    #[case("3.10", "4.3", Some("3.11 3.12 3.13 4.2 4.3"))]
    #[case("4.0.5", "4.3", Some("4.2 4.3"))]
    #[case("3.10", "4.4", Some("3.11 3.12 3.13 4.2 4.4"))]
    #[case("4.1", "4.4", Some("4.2 4.4"))]
    #[case("4.3", "4.4", Some("4.4"))]
    #[case("3.13", "4.1", Some("4.1"))]
    #[case("4.3", "4.3", Some(""))]
    #[case("4.3", "4.2", None)]
    #[case("3.8", "3.11", Some("3.9 3.10 3.11"))]
    #[case("3.7", "3.11", None)]
    fn finds_the_shortest_upgrade_path(
        #[case] from: &str,
        #[case] to: &str,
        #[case] expected: Option<&str>,
    ) {
        let read = |text: &str| text.parse::<ReleaseSeries>().unwrap();
        let found = way(read(from), read(to)).map(|way| {
            let names: Vec<String> = way.iter().map(|it| it.to.to_string()).collect();
            names.join(" ")
        });
        assert_eq!(found.as_deref(), expected);
    }

    #[test]
    fn rejects_text_that_is_not_a_release_number() {
        for text in ["", "4", "four", "4.x", "4.2.x", "-4.2"] {
            assert!(text.parse::<ReleaseSeries>().is_err(), "{text}");
        }
        assert_eq!(ALL_UPGRADES[1].lowest(ReleaseSeries(3, 11)), Some(18));
    }
}
