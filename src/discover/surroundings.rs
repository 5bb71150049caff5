//! Owns the first facts discovered about a host: our user, its names, and which programs run in
//! which units or containers.

use crate::model::inventory::Containers;
use crate::model::name::ServiceName;
use std::collections::{BTreeMap, BTreeSet};

/// The programs to look for, as named in `/proc`.
pub(super) const BROKER: &str = "beam.smp";
pub(super) const HAPROXY: &str = "haproxy";
pub(super) const KEEPALIVED: &str = "keepalived";

/// Each program's configuration key, process name and default unit.
const PROGRAMS: [(&str, &str, &str); 3] = [
    ("broker", BROKER, "rabbitmq-server"),
    ("haproxy", HAPROXY, "haproxy"),
    ("keepalived", KEEPALIVED, "keepalived"),
];

/// Our login on a host, and what is installed there.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(super) struct Surroundings {
    pub(super) is_root: bool,
    pub(super) may_sudo: bool,
    /// The host name up to the first dot.
    pub(super) name: String,
    pub(super) fqdn: Option<String>,
    /// The host name in the broker's container.
    pub(super) inside: Option<String>,
    /// Erlang nodes registered in epmd.
    pub(super) runtimes: Vec<String>,
    /// The unit of each program, and whether it runs.
    pub(super) units: BTreeMap<String, (String, bool)>,
    /// The Docker or Podman container of each program that runs in one.
    pub(super) containers: BTreeMap<String, String>,
    /// Programs that run in several units or containers, so the right one is ambiguous.
    pub(super) several: BTreeSet<String>,
}

impl Surroundings {
    /// Parses the output of `Read::Surroundings`.
    pub(super) fn read(text: &str) -> Self {
        let mut found = Self::default();
        for line in text.lines() {
            let words: Vec<&str> = line.split(' ').collect();
            match words.as_slice() {
                ["uid", "0"] => found.is_root = true,
                ["sudo"] => found.may_sudo = true,
                ["name", name] => name
                    .split('.')
                    .next()
                    .unwrap_or(name)
                    .clone_into(&mut found.name),
                ["fqdn", name] if name.contains('.') => found.fqdn = Some((*name).to_owned()),
                ["inside", name] => found.inside = Some((*name).to_owned()),
                ["runtime", name] => found.runtimes.push((*name).to_owned()),
                ["container", program, name] => {
                    let known = found.containers.entry((*program).to_owned());
                    if known.or_insert_with(|| (*name).to_owned()) != name {
                        found.several.insert((*program).to_owned());
                    }
                }
                ["unit", program, unit, state] => {
                    let runs = *state == "runs";
                    let known = found.units.entry((*program).to_owned());
                    let known = known.or_insert_with(|| ((*unit).to_owned(), runs));
                    if runs && !known.1 {
                        *known = ((*unit).to_owned(), true);
                    } else if runs && known.0 != *unit {
                        found.several.insert((*program).to_owned());
                    }
                }
                _ => {}
            }
        }
        found
    }

    /// Whether a program is installed there.
    pub(super) fn has(&self, program: &str) -> bool {
        self.units.contains_key(program) || self.containers.contains_key(program)
    }

    /// Whether the program is running. One that is only installed belongs to the cluster only if
    /// its configuration says so.
    pub(super) fn runs(&self, program: &str) -> bool {
        let in_unit = self.units.get(program).is_some_and(|(_, runs)| *runs);
        in_unit || self.containers.contains_key(program)
    }

    /// Whether HAProxy runs.
    pub(super) fn runs_haproxy(&self) -> bool {
        self.runs(HAPROXY)
    }

    /// The name of a program's unit.
    pub(super) fn unit(&self, program: &str) -> Option<ServiceName> {
        let is_unique = !self.several.contains(program);
        let (unit, _) = self.units.get(program).filter(|_| is_unique)?;
        ServiceName::parse(unit).ok()
    }

    /// The container of a program.
    pub(super) fn container(&self, program: &str) -> Option<ServiceName> {
        let is_unique = !self.several.contains(program);
        let name = self.containers.get(program).filter(|_| is_unique)?;
        ServiceName::parse(name).ok()
    }

    /// The containers of all programs, in the form that commands need.
    pub(super) fn containers(&self) -> Containers {
        Containers {
            broker: self.container(BROKER),
            haproxy: self.container(HAPROXY),
            keepalived: self.container(KEEPALIVED),
        }
    }

    /// The units with non-default names, by configuration key.
    pub(super) fn odd_units(&self) -> Vec<(&'static str, String)> {
        let odd = PROGRAMS.into_iter().filter_map(|(key, program, usual)| {
            let unit = self.unit(program)?.to_string();
            let runs = self.units.get(program).is_some_and(|(_, runs)| *runs);
            // For a program in a container, this is the unit that starts the container.
            let is_named = if self.containers.contains_key(program) {
                runs
            } else {
                unit != usual
            };
            is_named.then_some((key, unit))
        });
        odd.collect()
    }

    /// The containers, by their keys in the configuration.
    pub(super) fn named_containers(&self) -> Vec<(&'static str, String)> {
        let found = PROGRAMS.into_iter().filter_map(|(key, program, _)| {
            let container = self.container(program)?;
            Some((key, container.to_string()))
        });
        found.collect()
    }
}

#[cfg(test)]
mod tests {
    use super::Surroundings;

    #[test]
    fn parses_the_probe_output_of_a_host() {
        let found = Surroundings::read(
            "uid 1000\nsudo\nname mq1.example.org\nfqdn mq1.example.org\nruntime rabbit\n\
             unit beam.smp rabbitmq-server runs\nunit haproxy haproxy installed\nunit haproxy haproxy-mq runs\nend\n",
        );
        assert!(!found.is_root && found.may_sudo);
        assert_eq!(
            (found.name.as_str(), found.fqdn.as_deref()),
            ("mq1", Some("mq1.example.org"))
        );
        assert_eq!(found.units["haproxy"], ("haproxy-mq".to_owned(), true));
        assert_eq!(
            found.units["beam.smp"],
            ("rabbitmq-server".to_owned(), true)
        );
        assert_eq!(found.runtimes, ["rabbit"]);
    }

    #[test]
    fn container_takes_precedence_over_an_installed_unit() {
        let found = Surroundings::read(
            "uid 0\nname mq1\nunit beam.smp rabbitmq-server installed\ninside mq\nruntime rabbit\n\
             container beam.smp mq\ncontainer haproxy one\ncontainer haproxy two\nend\n",
        );
        assert_eq!(found.inside.as_deref(), Some("mq"));
        assert_eq!(found.named_containers(), [("broker", "mq".to_owned())]);
        assert!(found.runs_haproxy() && found.odd_units().is_empty());
    }
}
