//! Owns the lints for a whole cluster: the files fetched from its hosts, the hosts themselves, and
//! what its members report.

use super::document::Document;
use super::joined::Joined;
use super::rules::{NOT_OWN_ADDRESS, OWN_CHECK};
use super::{
    Acceptance, ClusterFacts, Defect, DefectPlace, Kind, Source, coverage, host, judged,
    keepalived, kinds_of, members, of, vrrp,
};
use crate::findings::accepted::accepts;
use jiff::tz::TimeZone;
use rmqtop_model::text::words::some;
use rmqtop_model::{
    Access, ConfigFile, ConfigKind, ConfigVerdict, FailureKind, Front, HostEntry, Keepalived,
    Model, Moment, Resource, SourceKind, Subject, System,
};

/// The sources that linting needs, in addition to what members always report.
pub const ASKS: [SourceKind; 3] = [
    SourceKind::ConfigFiles,
    SourceKind::Settings,
    SourceKind::Machine,
];

/// Sources that a stopped program or a login with few rights cannot answer; the files are linted without them.
const OPTIONAL: [SourceKind; 10] = [
    SourceKind::Management,
    SourceKind::MetadataStore,
    SourceKind::Names,
    SourceKind::Vip,
    SourceKind::Policies,
    SourceKind::Queues,
    SourceKind::Deprecated,
    SourceKind::Keepalived,
    SourceKind::Firewall,
    SourceKind::Adverts,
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
    pub fn of_files(mut sources: Vec<Source>) -> Self {
        let joined = Joined::gather(&mut sources);
        let documents = Document::all(&sources);
        let (mut defects, kinds) = (
            judged(&documents, &ClusterFacts::default()),
            kinds_of(&documents),
        );
        let mut unread = coverage::gaps(&documents, &kinds);
        unread.extend(coverage::cap(&mut defects));
        let hints = keepalived::needs_peer(&of(&documents, &kinds, Kind::Keepalived));
        if let Some(files) = joined {
            files.split(&mut sources, &mut defects);
        }
        Self {
            sources,
            defects,
            unread,
            hints,
        }
    }

    /// Checks a cluster from the collected data: its hosts, and what its members report.
    pub fn of(model: &Model, now: Moment) -> Self {
        Self::with_members(model, now).accepting(model, now)
    }

    /// Like `of`, but for a read-only configuration.
    pub fn of_watched(model: &Model, now: Moment) -> Self {
        let mut linted = Self::with_members(model, now);
        linted.defects.extend(members::rights(model));
        if model.user.last().is_none() {
            linted.add_skipped("the user's tags");
        }
        linted.accepting(model, now)
    }

    /// Checks only the hosts and their files.
    pub fn of_hosts(model: &Model, now: Moment) -> Self {
        Self::read(model, now).accepting(model, now)
    }

    fn with_members(model: &Model, now: Moment) -> Self {
        let mut linted = Self::read(model, now);
        linted.defects.extend(members::lint(model, now));
        linted.defects.extend(vrrp::lint(model, now));
        if !model.sees_members() {
            let words = "the rules about members were skipped: the user lacks the tag monitoring";
            linted.hints.push(words.to_owned());
        }
        let flags = model.resources.of(&Subject::Resources(Resource::Flags));
        if flags.and_then(|it| it.last()).is_none() {
            linted.add_skipped("the feature flags");
        }
        linted
    }

    /// Names a missing answer whose failure the model does not keep.
    fn add_skipped(&mut self, what: &str) {
        self.hints.push(format!(
            "the rules that need {what} were skipped: no member reported them"
        ));
    }

    fn read(model: &Model, now: Moment) -> Self {
        let mut linted = Self::default();
        let mut joined = Vec::new();
        for host in &model.inventory.hosts {
            linted.files_of(model, host, &mut joined);
        }
        linted.unread.extend(without_ssh(model));
        let known = ClusterFacts {
            store: model.capability(now).store,
            members: model
                .inventory
                .nodes()
                .map(|(host, node)| (host.name.to_string(), node.host_part().to_owned()))
                .collect(),
        };
        let documents = Document::all(&linted.sources);
        linted.defects = judged(&documents, &known);
        linted.defects.extend(host::lint(model, &documents));
        linted
            .unread
            .extend(coverage::gaps(&documents, &kinds_of(&documents)));
        linted.add_verdicts(model);
        linted.add_failed_sources(model);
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
        let today = now.wall.to_zoned_datetime(TimeZone::UTC).date();
        for defect in self.defects.iter_mut().filter(|it| it.accepted.is_none()) {
            let rule = defect.rule;
            match accepts(accepted, rule.id, defect.place(), rule.severity, today) {
                Ok(reason) => {
                    let place = DefectPlace::Configuration;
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

    /// Names the sources other than files that gave no answer, so that silence does not pass for health.
    fn add_failed_sources(&mut self, model: &Model) {
        for status in model.sources.values() {
            let Some(failure) = status
                .failure
                .as_ref()
                .filter(|_| status.answered_at.is_none())
            else {
                continue;
            };
            let host = model.inventory.host(&status.source.host);
            let is_of_host = status.source.kind.spec().silence != Some(System::Api);
            if is_of_host
                && failure.kind == FailureKind::NotConfigured
                && host.is_some_and(|it| it.access == Access::None)
            {
                continue;
            }
            let line = format!(
                "the rules that need {} were skipped: {failure}",
                status.source
            );
            if status.source.kind == SourceKind::Machine {
                self.unread.push(line);
            } else if OPTIONAL.contains(&status.source.kind) {
                self.hints.push(line);
            }
        }
    }

    /// Adds what HAProxy and keepalived say about their own files, if they were asked.
    fn add_verdicts(&mut self, model: &Model) {
        let balancers = model
            .inventory
            .balancers()
            .map(|(host, _)| (host, Front::Haproxy));
        let hosts = balancers.chain(
            model
                .inventory
                .vrrp_hosts()
                .map(|host| (host, Front::Keepalived)),
        );
        for (HostEntry { name, .. }, program) in
            hosts.filter(|(host, _)| host.access != Access::None)
        {
            let Some(reading) = model.config_checks.get(name) else {
                continue;
            };
            let why = match reading
                .last()
                .map(|it| (it.of(program), it.complaints(program)))
            {
                Some((ConfigVerdict::Refused(said), _) | (ConfigVerdict::Fits, Some(said))) => {
                    self.defects.push(Defect::without_file(
                        &OWN_CHECK,
                        name.as_str(),
                        format!("{program}'s own configuration check fails: {said}"),
                    ));
                    continue;
                }
                Some((ConfigVerdict::Fits, None)) => continue,
                Some((ConfigVerdict::Unchecked, _)) => "this release has no such check".to_owned(),
                Some((ConfigVerdict::Unknown(why), _)) => why,
                None => reading.failure().map_or_default(ToString::to_string),
            };
            self.hints.push(format!(
                "{program} on {name} did not check its own file: {why}"
            ));
        }
    }

    fn add(&mut self, host: &HostEntry, path: &str, lines: &[String]) {
        self.sources.push(source(host, path, lines));
    }
}

/// One line for all hosts that have something to check, and no SSH destination.
fn without_ssh(model: &Model) -> Option<String> {
    let hosts = &model.inventory.hosts;
    let skipped = hosts.iter().filter(|host| {
        let has_front = host.balancer.is_some() || host.keepalived == Keepalived::Expected;
        host.access == Access::None
            && (has_front || model.was_asked(SourceKind::Machine, &host.name))
    });
    let names: Vec<_> = skipped.map(|host| &host.name).collect();
    match names.len() {
        0 => None,
        all if all == hosts.len() => Some("Host checks skipped: no SSH".to_owned()),
        _ => Some(format!("Host checks skipped: no SSH to {}", some(names))),
    }
}

fn source(host: &HostEntry, path: &str, lines: &[String]) -> Source {
    Source {
        name: format!("{}:{path}", host.name),
        text: lines.join("\n") + "\n",
    }
}
