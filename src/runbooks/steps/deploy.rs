//! Owns the steps that write a configuration file on one host after another: the program checks
//! each new file before it replaces the old one, and then loads it. If anything fails, every old
//! file is put back; `--undo` does the same later.

use crate::conditions::checks::{FILE_PLACE, FILE_SO};
use crate::conditions::judge::{config, packages};
use crate::effects::effect::Kind;
use crate::prelude::*;
use crate::templates::{Edit, changes};
use rmqtop_commands::FileVerb;
use rmqtop_model::{ConfigKind, DataPath, Digest, FileContent, Package, RunId, Stamp};
use std::fmt;
use std::time::Duration;

/// The hosts to change; each runbook adds the help text and the choices.
pub(crate) const HOSTS: Arg = Arg {
    key: "hosts",
    place: Place::Words,
    takes: Takes::Text(|text| fault(HostName::parse(text))),
    value: "HOST",
    label: "hosts",
    ..OPTION
};

pub(crate) const UNDO: Arg = Arg {
    key: "undo",
    takes: Takes::Text(|text| match RunId::parse(text) {
        Some(_) => Ok(()),
        None => Err(format!("`{}` is not a run", text.escape_debug())),
    }),
    value: "RUN",
    label: "undo",
    help: "restores the files that this run replaced",
    ask: Some(|_| Prompt::Settled),
    ..OPTION
};

const DEADLINE: Duration = Duration::from_secs(60);
/// A server is known to be down after three checks, one every three seconds.
const LOADED: Duration = Duration::from_secs(30);

/// How a runbook treats existing configuration that rmqtop did not write.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Theirs {
    /// The run is refused, with a hint on how to adopt the section.
    Forbids,
    /// The existing section is left unchanged.
    Stays,
}

/// A file that needs an edit, or that its program has not reloaded yet.
pub(crate) struct FileChange<'a> {
    pub(crate) host: &'a HostEntry,
    pub(crate) program: Front,
    pub(crate) file: &'a FileContent,
    pub(crate) edit: Option<Edit>,
    /// Whether its program runs.
    pub(crate) runs: bool,
    /// The conditions that clients see once the file is loaded and works.
    pub(crate) served: Vec<Question>,
}

/// The files of a plan, with what changes in them.
#[derive(Default)]
pub(crate) struct Files<'a> {
    pub(crate) wanted: Vec<FileChange<'a>>,
    pub(crate) evidence: Vec<String>,
    /// Whether these programs serve nobody yet: then the run starts all of them before it waits for
    /// any.
    pub(crate) at_once: bool,
}

impl<'a> Files<'a> {
    /// Adds a file, unless it is already up to date.
    pub(crate) fn add(&mut self, it: FileChange<'a>) {
        let (path, on, program) = (&it.file.path, &it.host.name, it.program);
        match &it.edit {
            Some(edit) => {
                self.evidence.push(format!("{path} on {on} changes:"));
                self.evidence.extend(changes(&it.file.lines, edit));
            }
            None if it.file.is_read => self.evidence.push(format!("{path} on {on} is as planned")),
            None => self.evidence.push(format!(
                "{path} on {on} is as planned, but {program} has not read it yet"
            )),
        }
        if it.edit.is_some() || !it.file.is_read || !it.runs {
            self.wanted.push(it);
        }
    }

    /// Notes that a file has a section that somebody else wrote.
    pub(crate) fn leave(&mut self, on: &HostEntry, why: &impl fmt::Display) {
        self.evidence
            .push(format!("on {} {why}, and stays as it is", on.name));
    }

    /// Records the file checks, with a warning if any file changes.
    pub(crate) fn note(&self, checks: &mut Checks<'_>) {
        checks.found(&FILE_PLACE, yes("no file prevents it"));
        let evidence = self.evidence.clone();
        let answer = if self.wanted.is_empty() {
            yes(evidence)
        } else {
            outdated(evidence)
        };
        checks.found(&FILE_SO, answer);
    }

    /// First the changes on every host, then the steps that undo them if one fails.
    pub(crate) fn steps(&self, asked: Asked<'_>) -> Vec<Step> {
        let stamp = Stamp::new(asked.now.wall);
        let (mut steps, mut back, mut serve) = (Vec::new(), Vec::new(), Vec::new());
        let mut served = Vec::new();
        for (at, it) in self.wanted.iter().enumerate() {
            let (on, program) = (&it.host.name, it.program);
            let mut before = vec![Question::config_fits(on, program)];
            let (mut restored, mut own) = (Vec::new(), Vec::new());
            if let Some(edit) = &it.edit {
                let (path, digest) = (&it.file.path, &it.file.digest);
                let old = restore(on, kind(program), path, &stamp, digest);
                restored.clone_from(&old.after);
                own.push(old.taking_back(steps.len()));
                let write = write(on, kind(program), it.file, edit, &stamp);
                before.extend(write.after.clone());
                // The hosts changed earlier must be serving by now.
                steps.push(write.only_if(serve.clone()));
            }
            let (forth, undo) = if it.runs {
                (ServiceVerb::Reload, ServiceVerb::Reload)
            } else {
                (ServiceVerb::Start, ServiceVerb::Stop)
            };
            // A file that could not be put back may be half-finished work of somebody else.
            let undo = load(it.host, program, undo).only_if(restored);
            let undo = undo.taking_back(steps.len());
            own.push(Step {
                id: id(program, "back", on),
                ..undo
            });
            back.push(own);
            let load = load(it.host, program, forth).only_if(before);
            served.extend(it.served.clone());
            let is_awaited = !self.at_once || at + 1 == self.wanted.len();
            steps.push(if is_awaited {
                let load = load.steady_for(settled(program));
                load.and_until(std::mem::take(&mut served))
            } else {
                load
            });
            if !self.at_once {
                serve.extend(it.served.clone());
            }
        }
        // Undo the last host first: it is the one that failed.
        steps.extend(back.into_iter().rev().flatten());
        steps
    }
}

/// A reload only sends a signal, so HAProxy's old process serves for a moment. A host that receives no adverts takes the
/// VIP after four seconds; a check takes as long to fail.
pub(crate) fn settled(program: Front) -> Duration {
    match program {
        Front::Haproxy => Duration::from_secs(2),
        Front::Keepalived => Duration::from_secs(6),
    }
}

pub(crate) fn kind(program: Front) -> ConfigKind {
    match program {
        Front::Haproxy => ConfigKind::Haproxy,
        Front::Keepalived => ConfigKind::Keepalived,
    }
}

fn id(program: Front, verb: &str, on: &HostName) -> String {
    let program: &str = program.into();
    format!("{verb}-{program} {on}")
}

/// The file of a program on a host.
///
/// # Errors
///
/// A refusal if commands cannot reach the host, or rmqtop cannot edit what the program reads there.
pub(crate) fn file<'a>(
    asked: Asked<'a>,
    host: &HostEntry,
    kind: ConfigKind,
) -> Result<&'a FileContent, Refusal> {
    asked.reached(host)?;
    let file = config::file(asked.model, &host.name, kind, asked.now);
    file.map_err(|why| forbidden(asked, unknown(why)))
}

/// The refusal for an answer about the place in a file.
pub(crate) fn forbidden(asked: Asked<'_>, answer: Judgement) -> Refusal {
    Checks::refusal(asked.action, &FILE_PLACE, answer)
}

/// The hosts to change: those that were named, or all that run `program`.
pub(crate) fn meant<'a>(
    asked: Asked<'_>,
    mut all: Vec<&'a HostEntry>,
    hosts: &[HostName],
    program: impl fmt::Display,
) -> Result<Vec<&'a HostEntry>, Refusal> {
    let is_known = |host: &HostName| all.iter().any(|it| it.name == *host);
    if let Some(other) = hosts.iter().find(|host| !is_known(host)) {
        let reason = format!("the configuration names no {program} on {other}");
        let names = and(all.iter().map(|host| &host.name));
        return Checks::new(asked.action).refuse(reason, format!("name {names}"));
    }
    all.retain(|host| hosts.is_empty() || hosts.contains(&host.name));
    Ok(all)
}

/// Makes a program load its current file.
fn load(host: &HostEntry, program: Front, verb: ServiceVerb) -> Step {
    let on = host.name.clone();
    let title = match verb {
        ServiceVerb::Reload if program == Front::Haproxy => {
            format!("reload HAProxy on {on}, without closing a session")
        }
        ServiceVerb::Reload | ServiceVerb::ReloadProcess => format!("reload {program} on {on}"),
        ServiceVerb::Stop => format!("stop {program} on {on}"),
        ServiceVerb::Start
        | ServiceVerb::StartAnew
        | ServiceVerb::StartNoBlock
        | ServiceVerb::Restart
        | ServiceVerb::RestartByForce
        | ServiceVerb::Enable
        | ServiceVerb::ResetFailed
        | ServiceVerb::Kill => format!("start {program} on {on}"),
    };
    let name = host.services.of(program).clone();
    let step = Step::new(id(program, "load", &on), title, on.clone(), LOADED);
    let after = if verb == ServiceVerb::Stop {
        Question::front_stopped(&on, program)
    } else {
        Question::front_runs(&on, program)
    };
    step.sends(Change::Service { name, verb })
        .done_when([after])
}

pub(crate) fn write(
    on: &HostName,
    kind: ConfigKind,
    file: &FileContent,
    edit: &Edit,
    stamp: &Stamp,
) -> Step {
    let path = &file.path;
    let title = format!("change {path} on {on}, and keep the old file");
    let verb = FileVerb::Edit {
        kind,
        digest: file.digest.clone(),
        at: Some(edit.at),
        drop: edit.drop.clone(),
        text: edit.text.clone(),
    };
    let written = Question::written(on, kind, &edit.text);
    let id = format!("write-{} {on}", kind.word());
    Step::new(id, title, on.clone(), DEADLINE)
        .sends(change(path, stamp, verb))
        .proved_by([written])
}

/// Replaces single lines of haproxy.cfg, each given with its number, in order.
pub(super) fn replace_lines(
    on: &HostName,
    file: &FileContent,
    lines: Vec<(usize, String)>,
    stamp: &Stamp,
    title: String,
) -> Step {
    let (kind, digest) = (ConfigKind::Haproxy, file.digest.clone());
    let (drop, text): (Vec<usize>, Vec<String>) = lines.into_iter().unzip();
    let written = |line: &String| Question::written(on, kind, vec![line.clone()]);
    let written: Vec<Question> = text.iter().map(written).collect();
    let verb = FileVerb::Edit {
        kind,
        digest,
        at: None,
        drop,
        text,
    };
    Step::new(format!("write-haproxy {on}"), title, on.clone(), DEADLINE)
        .sends(change(&file.path, stamp, verb))
        .done_when(written)
}

fn change(path: &DataPath, stamp: &Stamp, verb: FileVerb) -> Change {
    Change::File {
        path: path.clone(),
        stamp: stamp.clone(),
        verb,
    }
}

pub(crate) fn restore(
    on: &HostName,
    kind: ConfigKind,
    path: &DataPath,
    stamp: &Stamp,
    digest: &Digest,
) -> Step {
    let title = format!("put the old {path} back on {on}");
    let is_old = Question::file_is(on, kind, digest);
    let id = format!("restore-{} {on}", kind.word());
    Step::new(id, title, on.clone(), DEADLINE)
        .sends(change(path, stamp, FileVerb::Restore))
        .proved_by([is_old])
}

/// Restores the files that an earlier run replaced.
pub(crate) fn undoing(
    asked: Asked<'_>,
    hosts: &[&HostEntry],
    program: Front,
    run: &RunId,
) -> Result<Draft, Refusal> {
    let mut checks = Checks::new(asked.action);
    let (mut steps, mut names, mut effects) = (Vec::new(), Vec::new(), Vec::new());
    let mut stopped: Vec<&HostName> = Vec::new();
    let (model, kind) = (asked.model, kind(program));
    for kept in model.replaced.iter().filter(|kept| kept.kind == kind) {
        let Some(host) = hosts.iter().find(|host| host.name == kept.host) else {
            continue;
        };
        asked.reached(host)?;
        let restore = restore(&kept.host, kind, &kept.path, &kept.stamp, &kept.digest);
        // Without a file the program would keep running, but without a VIP.
        let had_none = kept.digest.is_of_nothing();
        let verb = if had_none {
            ServiceVerb::Stop
        } else {
            ServiceVerb::Reload
        };
        let load = load(host, program, verb).only_if(restore.after.clone());
        if had_none {
            stopped.push(&kept.host);
            effects.push(Effect::interruption(format!(
                "{program} stops on {}, which had no {kind}",
                host.name
            )));
        }
        steps.push(restore);
        steps.extend(runs(asked, host, program).then_some(load));
        names.push(&kept.host);
    }
    if steps.is_empty() {
        let reason =
            format!("the journal on this machine has no record that {run} replaced a {kind} there");
        return checks.refuse(reason, "list the runs: rmqtop runs");
    }
    let speaks = |host: &HostEntry| !stopped.contains(&&host.name);
    if program == Front::Keepalived
        && !stopped.is_empty()
        && !model.inventory.vrrp_hosts().any(speaks)
    {
        effects.push(Effect::interruption(
            "no host has the VIP any more, and no client reaches the brokers through it",
        ));
    }
    if program == Front::Haproxy {
        let words = format!(
            "if {run} added the proxy for AMQP, its port closes, and no client connects there"
        );
        effects.push(Effect::interruption(words).of_kind(Kind::Outage));
    }
    checks.found(
        &FILE_PLACE,
        yes("the run kept each old file next to the new one"),
    );
    effects.push(
        Effect::change(format!(
            "{kind} of {} is back to its state before {run}",
            and(names)
        ))
        .leading(),
    );
    checks.plan(asked, effects, steps)
}

/// Whether a program is not known to be stopped, or missing.
pub(crate) fn runs(asked: Asked<'_>, host: &HostEntry, program: Front) -> bool {
    let (model, now) = (asked.model, asked.now);
    let package = match program {
        Front::Haproxy => Package::Haproxy,
        Front::Keepalived => Package::Keepalived,
    };
    // A program that is about to be installed stays stopped until it is configured.
    let packages = packages::report(model, &host.name, now);
    let machine = model
        .machines
        .get(&host.name)
        .and_then(|reading| reading.last());
    // Not every program comes from a package.
    let is_there = machine.is_some_and(|it| {
        let mut names = it.versions.iter().map(|(name, _)| name.raw());
        names.any(|name| name == package.to_string())
    });
    if !is_there && packages.is_some_and(|it| !it.installed.contains_key(&package)) {
        return false;
    }
    match program {
        Front::Haproxy => model.haproxy_is_started(&host.name, now) != Some(false),
        Front::Keepalived => {
            let report = model.keepalived(&host.name, now);
            report.is_none_or(|report| !report.daemon.is_down())
        }
    }
}

/// The warning that the run has work to do on files; `evidence` says which.
pub(crate) fn outdated(mut evidence: Vec<String>) -> Judgement {
    let line = "some files are not up to date, or not in use yet";
    evidence.insert(0, line.to_owned());
    warning(evidence)
}
