//! Owns the first facts discovered about a host: our user, its names, and which programs run in
//! which units or containers.

use rmqtop_model::{Containers, Installation, IntoTree, ServiceName};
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
    /// The host parts of the node names that are set for its brokers, or by which it was reached.
    pub(super) aliases: BTreeSet<String>,
    /// The process id of each broker outside containers, with its unit.
    pub(super) brokers: BTreeMap<u32, Option<String>>,
    /// Programs with a process that has neither a unit nor a container of its own.
    pub(super) loose: BTreeSet<String>,
    /// Erlang nodes registered in epmd.
    pub(super) runtimes: Vec<String>,
    /// The unit of each program, and whether it runs.
    pub(super) units: BTreeMap<String, (String, bool)>,
    /// The Docker or Podman container of each program that runs in one.
    pub(super) containers: BTreeMap<String, String>,
    /// Programs that run in several units or containers, so the right one is ambiguous.
    pub(super) several: BTreeSet<String>,
    /// The keys of `install`, with the values of all brokers outside packages.
    pub(super) install: BTreeMap<String, Vec<String>>,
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
                ["runtime", name] if !found.runtimes.iter().any(|it| it == name) => {
                    found.runtimes.push((*name).to_owned());
                }
                ["node", name] => {
                    let host = name.split_once('@').map(|(_, host)| host.to_owned());
                    found.aliases.extend(host);
                }
                ["broker", pid, unit @ ..] => {
                    let unit = unit.first().map(|unit| (*unit).to_owned());
                    found
                        .brokers
                        .extend(pid.parse().ok().map(|pid| (pid, unit)));
                }
                ["install", key, value @ ..] => found
                    .install
                    .entry((*key).to_owned())
                    .or_default()
                    .push(value.join(" ")),
                ["process", program] => {
                    found.loose.insert((*program).to_owned());
                }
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
        self.units.contains_key(program) || self.runs(program)
    }

    /// Whether the program is running. One that is only installed belongs to the cluster only if
    /// its configuration says so.
    pub(super) fn runs(&self, program: &str) -> bool {
        self.is_managed(program) || self.loose.contains(program)
    }

    /// The configuration keys of the programs that were started by hand.
    pub(super) fn by_hand(&self) -> Vec<&'static str> {
        let is_by_hand = |program: &str| self.loose.contains(program) && !self.is_managed(program);
        let programs = PROGRAMS
            .into_iter()
            .filter(|(_, program, _)| is_by_hand(program));
        programs.map(|(key, ..)| key).collect()
    }

    /// What may follow the `@` in the name of a node on this host, the likeliest first.
    pub(super) fn host_parts(&self) -> Vec<String> {
        let own = self.inside.iter().chain([&self.name]).chain(&self.fqdn);
        let own = own.filter(|name| !self.aliases.contains(*name));
        let mut names: Vec<String> = self.aliases.iter().chain(own).cloned().collect();
        names.dedup();
        names
    }

    /// Whether the program runs in a unit or a container.
    fn is_managed(&self, program: &str) -> bool {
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
            installation: self.installation(),
        }
    }

    /// What all brokers outside packages have in common.
    pub(super) fn installation(&self) -> Option<Installation> {
        let keys = self
            .install
            .iter()
            .filter_map(|(key, values)| match values.as_slice() {
                [one] if !one.is_empty() => Some((key.clone(), one.clone())),
                _ => None,
            });
        keys.into_map().try_into().ok()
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
    fn a_program_started_by_hand_runs_and_names_no_unit() {
        let found = Surroundings::read(
            "name mq1\nprocess haproxy\nprocess keepalived\nunit keepalived keepalived installed\nend\n",
        );
        assert!(found.has("haproxy") && found.runs("keepalived"));
        assert_eq!(found.by_hand(), ["haproxy", "keepalived"]);
        assert_eq!(found.odd_units(), []);
    }

    #[test]
    fn a_node_name_that_was_set_is_tried_first() {
        let found = Surroundings::read("name vm7\nnode rabbit@mq1\nnode other\nbroker 9 mq\nend\n");
        assert_eq!(found.host_parts(), ["mq1", "vm7"]);
        assert_eq!(found.brokers, [(9, Some("mq".to_owned()))].into());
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
