//! Owns the lints for a whole cluster: the files fetched from its hosts, the hosts themselves, and
//! what its members report.

use super::joined::Joined;
use super::rules::NOT_OWN_ADDRESS;
use super::{
    Acceptance, Defect, Kind, Known, Place, Source, host, judged, keepalived, kinds, members, of,
    vrrp,
};
use crate::findings::accepted::accepts;
use crate::model::Model;
use crate::model::inventory::{Access, HostEntry, Keepalived};
use crate::model::moment::Moment;
use crate::model::observation::SourceKind;
use crate::model::source::config_files::{ConfigFile, ConfigKind};
use crate::model::words::some;
use crate::syntax::haproxy::live::readings;
use crate::syntax::rabbitmq::read;
use jiff::tz::TimeZone;

/// The sources that linting needs, in addition to what members always report.
pub const ASKS: [SourceKind; 3] = [
    SourceKind::ConfigFiles,
    SourceKind::Settings,
    SourceKind::Machine,
];

/// The defects, and the parts that could not be checked.
#[derive(Debug, Clone, Default)]
pub struct Linted {
    /// The files.
    pub sources: Vec<Source>,
    /// What is wrong.
    pub defects: Vec<Defect>,
    /// What could not be checked, one sentence each.
    pub unread: Vec<String>,
    /// What another file would let us check, one sentence each. It does not affect the result.
    pub hints: Vec<String>,
}

impl Linted {
    /// Checks files without any knowledge of their cluster.
    pub fn of_files(sources: Vec<Source>) -> Self {
        let defects = super::all(&sources);
        let unread = unknown(&sources);
        let hints = keepalived::needs_peer(&of(&sources, &kinds(&sources), Kind::Keepalived));
        Self {
            sources,
            defects,
            unread,
            hints,
        }
    }

    /// Checks a cluster from the collected data: its hosts, and what its members report.
    pub fn of(model: &Model, now: Moment) -> Self {
        let mut linted = Self::read(model, now);
        linted.defects.extend(members::lint(model, now));
        linted.defects.extend(vrrp::lint(model, now));
        linted.accepting(model, now)
    }

    /// Like `of`, but for a read-only configuration.
    pub fn of_watched(model: &Model, now: Moment) -> Self {
        let mut linted = Self::read(model, now);
        linted.defects.extend(members::lint(model, now));
        linted.defects.extend(vrrp::lint(model, now));
        linted.defects.extend(members::rights(model));
        linted.accepting(model, now)
    }

    /// Checks only the hosts and their files.
    pub fn of_hosts(model: &Model, now: Moment) -> Self {
        Self::read(model, now).accepting(model, now)
    }

    fn read(model: &Model, now: Moment) -> Self {
        let mut linted = Self::default();
        let mut joined = Vec::new();
        for host in &model.inventory.hosts {
            linted.files_of(model, host, &mut joined);
        }
        let known = Known {
            store: model.capability(now).store,
            members: model
                .inventory
                .nodes()
                .map(|(host, node)| (host.name.to_string(), node.host_part().to_owned()))
                .collect(),
        };
        linted.defects = judged(&linted.sources, &known);
        let sources = &linted.sources;
        linted.defects.extend(host::lint(model, sources));
        linted.unread.extend(unknown(&linted.sources));
        for files in joined {
            files.split(&mut linted.sources, &mut linted.defects);
        }
        linted
    }

    /// Whether a defect is in a keepalived file, or prevents HAProxy from taking over.
    pub fn decides_the_holder(&self, defect: &Defect) -> bool {
        let source = self.sources.iter().find(|it| it.name == defect.file);
        let is_of_keepalived = source.is_some_and(|it| it.kind() == Kind::Keepalived);
        is_of_keepalived || *defect.rule == NOT_OWN_ADDRESS
    }

    /// Marks the defects that the configuration accepts, by rule and by host or cluster.
    fn accepting(mut self, model: &Model, now: Moment) -> Self {
        let accepted = &model.inventory.accepted;
        let today = now.wall.to_zoned(TimeZone::UTC).date();
        for defect in self.defects.iter_mut().filter(|it| it.accepted.is_none()) {
            let rule = defect.rule;
            match accepts(accepted, rule.id, defect.place(), rule.severity, today) {
                Ok(reason) => {
                    let place = Place::Configuration;
                    defect.accepted = reason.map(|reason| Acceptance { reason, place });
                }
                Err(counts) => defect.words = format!("{}; {counts}", defect.words),
            }
        }
        self
    }

    /// Adds a host's files, without secrets or content that no rule needs.
    fn files_of(&mut self, model: &Model, host: &HostEntry, joined: &mut Vec<Joined>) {
        let name = &host.name;
        if host.access == Access::None {
            // A host that is reached only through the API has no files to read.
            if host.balancer.is_none() && host.keepalived != Keepalived::Expected {
                return;
            }
            let why = "your configuration names no SSH destination for it";
            self.unread
                .push(format!("the files of {name} could not be read: {why}"));
            return;
        }
        let files = model.config_files.get(name).and_then(|it| it.last());
        let speaks = model.inventory.vrrp_hosts().any(|it| it.name == *name);
        let kinds = [
            (host.balancer.is_some(), ConfigKind::Haproxy),
            (speaks, ConfigKind::Keepalived),
            (host.node.is_some(), ConfigKind::Hosts),
        ];
        for (_, kind) in kinds.into_iter().filter(|(is_wanted, _)| *is_wanted) {
            let file = files.and_then(|files| files.get(&kind));
            if let Some(parts) = file.and_then(ConfigFile::parts) {
                let parts = parts
                    .iter()
                    .map(|(path, it)| source(host, path.as_str(), it));
                let parts = Joined(parts.collect());
                self.sources.push(parts.whole());
                joined.push(parts);
                continue;
            }
            let found = file.and_then(|file| Some((file.content.as_ref()?, &file.related)));
            match found.filter(|(content, _)| content.is_there) {
                Some((content, related)) => {
                    let lines = related.completed(&content.lines);
                    self.add(host, content.path.as_str(), &lines);
                    for (path, lines) in &related.files {
                        self.add(host, path.as_str(), lines);
                    }
                }
                None => self.unread.push(match file.map(|it| it.given.as_slice()) {
                    Some(several @ [_, _, ..]) => format!(
                        "{kind} of {name} was not checked: rmqtop could not read all of it, and \
                         there it consists of {}",
                        some(several)
                    ),
                    _ => format!("{kind} of {name} could not be read"),
                }),
            }
        }
        let settings = model.settings.get(name).and_then(|it| it.last());
        match settings {
            Some(settings) if host.node.is_some() => {
                for (path, lines) in &settings.files {
                    self.add(host, path.as_str(), lines);
                }
            }
            Some(_) => {}
            None => self
                .unread
                .push(format!("the settings of {name} could not be read")),
        }
    }

    fn add(&mut self, host: &HostEntry, path: &str, lines: &[String]) {
        self.sources.push(source(host, path, lines));
    }
}

fn source(host: &HostEntry, path: &str, lines: &[String]) -> Source {
    Source {
        name: format!("{}:{path}", host.name),
        text: lines.join("\n") + "\n",
    }
}

/// What the rules cannot judge in these files.
fn unknown(sources: &[Source]) -> Vec<String> {
    let kinds = kinds(sources);
    let mut unknown = without_rules(sources, &kinds);
    unknown.extend(keepalived::unread(&of(sources, &kinds, Kind::Keepalived)));
    let proxies = of(sources, &kinds, Kind::Haproxy);
    let unclear = proxies.iter().filter(|it| readings(&it.text).is_none());
    let why = "has too many conditions that depend on its host, and was not checked";
    unknown.extend(unclear.map(|source| format!("{} {why}", source.name)));
    unknown
}

/// The files to which no rule applies. A file from a host may contain only comments or plugin
/// settings.
fn without_rules(sources: &[Source], kinds: &[Kind]) -> Vec<String> {
    let unknown = sources.iter().zip(kinds).filter(|(source, kind)| {
        let has_settings = source.host().is_some() && read(&source.text).refused.is_empty();
        matches!(kind, Kind::Template | Kind::Other) && !has_settings
    });
    unknown
        .map(|(source, kind)| format!("{} is {kind}, and was not checked", source.name))
        .collect()
}
