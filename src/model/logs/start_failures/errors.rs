//! Owns the causes behind the errors of a program's last attempt: a row for each kind, with the words
//! that give it away, and a judge that asks the host whether the cause is still there. The words are
//! those of RabbitMQ 3.10 and 4.3, HAProxy 2.6 and 3.2, and keepalived 2.2 and 2.3.

use super::damage::{DAMAGE, damaged};
use super::{Diagnosis, Repair, Startup, boot, obstacles};
use crate::haproxy::state::Front;
use crate::hosts::config_check::ConfigVerdict;
use crate::hosts::start_report::{Failure, Flag, Inspection};
use crate::logs::boot_faults::StartFault;
use crate::logs::lines::Program;
use crate::text::Shown;

/// How many characters of an error are shown.
const EXCERPT: usize = 240;

/// A failed attempt, and the error that a row has matched.
#[derive(Clone, Copy)]
pub(super) struct Attempt<'a> {
    pub(super) startup: Startup<'a>,
    pub(super) host: &'a Inspection,
    pub(super) errors: &'a [Shown],
    pub(super) error: &'a str,
}

type Judge = fn(Attempt<'_>) -> Diagnosis;

/// The words are in lower case. The first row that matches wins, because one fault causes others.
#[rustfmt::skip]
const SIGNS: &[(&[&str], Judge)] = &[
    (&["enospc", "no space left"], disk_full),
    (&["emfile", "too many open files", "cannot raise fd limit"], descriptors),
    (&["duplicate_node_name", "already running on", "seems to be in use by another"], name_taken),
    (&["eaddrinuse", "dist_port_already_used", "address already in use", "could not bind to distribution port"], port_taken),
    (&["eaddrnotavail", "cannot assign requested address"], foreign_address),
    (&["nxdomain", "epmd error for host"], unresolved),
    (&["error preparing configuration", "failed_to_prepare_configuration", "_configuration_file", "failed to load advanced"], broker_files),
    (&["parsing [", "config : ", "doesn't exist"], front_files),
    (&["must be accessible by owner only", "too short cookie"], cookie_file),
    (&["eacces", "erofs", "permission denied", "read-only file system"], denied),
    (DAMAGE, damaged),
];

pub(super) fn diagnose(startup: Startup<'_>) -> Option<Diagnosis> {
    let inspection = startup.inspection();
    let failed = inspection.and_then(|it| Some((it, it.failure.as_ref()?)));
    let logged = of_membership(startup);
    let Some((host, failure)) = failed else {
        // A busy host may not answer in time, and an old one has no journal.
        let is_own = logged
            .as_ref()
            .is_some_and(|it| !is_of_membership(it.fault));
        let failure = polled_failure(startup).filter(|_| is_own);
        let host = Inspection::default();
        let recognised = failure.and_then(|it| recognise(startup, &host, &it));
        return recognised.map(Diagnosis::suspected).or(logged);
    };
    let failed = recognise(startup, host, failure).or_else(|| unrecognised(startup, host, failure));
    // After a repair the next attempt may wait for the others, or be turned away by them.
    let is_past = failed
        .as_ref()
        .is_none_or(|it| matches!(it.repair, Repair::Start | Repair::Wait));
    let is_vague = failed.as_ref().is_some_and(|it| !it.is_certain);
    let is_better = |it: &Diagnosis| is_past || (is_vague && !it.fault.waits());
    let logged = logged.filter(|it| is_of_membership(it.fault) && is_better(it));
    logged.or(failed)
}

/// The faults that the host's own state says nothing about.
fn is_of_membership(fault: StartFault) -> bool {
    use StartFault::{Cookie, Deprecated, Forgotten, Protocol, Release};
    fault.waits() || matches!(fault, Forgotten | Cookie | Release | Deprecated | Protocol)
}

/// The lines that every poll of a starting or failed broker brings.
fn polled_failure(startup: Startup<'_>) -> Option<Failure> {
    let report = startup.model.service(&startup.host.name, startup.now)?;
    Some(Failure {
        has_run: false,
        result: Shown::default(),
        errors: report.start_log.clone(),
    })
}

/// The fault in those lines.
fn of_membership(startup: Startup<'_>) -> Option<Diagnosis> {
    let Startup { model, now, .. } = startup;
    let node = startup.host.node.as_ref();
    let node = model.node(node.filter(|_| startup.program == Program::Broker)?, now);
    let (fault, line) = StartFault::read(&node.known.service.as_ref()?.log)?;
    // A node logs on every start that it waits for the others.
    let is_over = fault.waits() && node.known.others_run;
    (!is_over).then(|| by_fault(startup, fault, line.as_str()))
}

pub(super) fn by_fault(startup: Startup<'_>, fault: StartFault, error: &str) -> Diagnosis {
    let repair = match fault {
        StartFault::Other => return quoted(startup, error),
        StartFault::Forgotten => Repair::Rejoin,
        StartFault::Cookie => Repair::AlignCookie,
        StartFault::Tables | StartFault::Leader => Repair::Wait,
        StartFault::DiskFull
        | StartFault::NameTaken
        | StartFault::PortTaken
        | StartFault::Release
        | StartFault::Config
        | StartFault::Protocol
        | StartFault::Deprecated => Repair::Manual(fault.advice().to_owned()),
    };
    Diagnosis {
        fault,
        sentence: fault.words().to_owned(),
        evidence: Some(excerpt(error, "")),
        is_quoted: false,
        repair,
        is_certain: false,
    }
}

pub(super) fn recognise(
    startup: Startup<'_>,
    host: &Inspection,
    failure: &Failure,
) -> Option<Diagnosis> {
    let errors = failure.errors.as_slice();
    if let Some(diagnosis) = boot::recognise(startup, host, failure) {
        return Some(diagnosis);
    }
    SIGNS.iter().find_map(|(signs, judge)| {
        let (error, sign) = errors.iter().find_map(|error| {
            let lower = error.as_str().to_ascii_lowercase();
            Some((
                error.as_str(),
                signs.iter().find(|it| lower.contains(**it))?,
            ))
        })?;
        let attempt = Attempt {
            startup,
            host,
            errors,
            error,
        };
        let (judged, evidence) = (judge(attempt), Some(excerpt(error, sign)));
        // What a running program complained of need not stop its next start.
        Some(
            if failure.is_after_boot() && judged.fault != StartFault::DiskFull {
                ended("it ended after an error", evidence)
            } else {
                Diagnosis { evidence, ..judged }
            },
        )
    })
}

fn unrecognised(startup: Startup<'_>, host: &Inspection, failure: &Failure) -> Option<Diagnosis> {
    let first = failure.errors.first();
    if failure.result.raw() == "oom-kill" {
        let sentence = "the kernel killed it, because memory ran out";
        return Some(ended(sentence, None));
    }
    let error = first?.as_str();
    if failure.is_after_boot() || !matches!(failure.result.raw(), "exit-code" | "dependency") {
        let error = excerpt(error, "");
        return Some(ended("it ended after an error", Some(error)));
    }
    // The log of a member that was stopped since is read only here.
    let own = failure.errors.get(..1).and_then(StartFault::read);
    // Many errors mention Khepri or a leader in passing.
    let is_telling = |fault: StartFault| {
        fault != StartFault::Other && (fault != StartFault::Leader || error.contains("timeout"))
    };
    let diagnosis = match own.filter(|_| startup.program == Program::Broker) {
        Some((fault, _)) if is_telling(fault) => by_fault(startup, fault, error),
        Some(_) | None => {
            boot::culprit(startup, host, failure).unwrap_or_else(|| quoted(startup, error))
        }
    };
    // Whether the others would still turn it away shows only at its next start.
    let is_past = host.has(Flag::Changed) || diagnosis.repair == Repair::AlignCookie;
    Some(if is_past { diagnosis.gone() } else { diagnosis })
}

fn ended(sentence: &str, evidence: Option<Shown>) -> Diagnosis {
    Diagnosis {
        fault: StartFault::Other,
        sentence: sentence.to_owned(),
        evidence,
        is_quoted: false,
        repair: Repair::Start,
        is_certain: false,
    }
}

fn quoted(startup: Startup<'_>, error: &str) -> Diagnosis {
    let mut log = startup.host.services.log_of(startup.service());
    if startup.program == Program::Broker {
        log += " and the end of the node's log";
    }
    let sentence = format!("its start fails with: {}", excerpt(error, ""));
    let step = format!("read {log}, and remove the cause of that error");
    Diagnosis {
        evidence: Some(excerpt(error, "")),
        is_quoted: true,
        ..Diagnosis::manual(StartFault::Other, sentence, step).suspected()
    }
}

/// The start of `error`, or else the part around `sign`.
pub(super) fn excerpt(error: &str, sign: &str) -> Shown {
    let at = error.to_ascii_lowercase().find(sign).unwrap_or_default();
    let before = error.get(..at).unwrap_or_default().chars().count();
    let skipped = (before + 60).saturating_sub(EXCERPT);
    let text: String = error.chars().skip(skipped).take(EXCERPT).collect();
    let mark = |is_cut: bool| if is_cut { "…" } else { "" };
    let is_longer = error.chars().count() > skipped + EXCERPT;
    Shown::new(&format!("{}{text}{}", mark(skipped > 0), mark(is_longer)))
}

impl Attempt<'_> {
    /// For a cause that only a change to a file can end.
    pub(super) fn until_changed(self, diagnosis: Diagnosis) -> Diagnosis {
        if self.host.has(Flag::Changed) {
            diagnosis.gone()
        } else {
            diagnosis
        }
    }

    pub(super) fn unknown(self, fault: StartFault) -> Diagnosis {
        Diagnosis {
            fault,
            ..quoted(self.startup, self.error)
        }
    }

    /// The first file in the broker's data that `errors` name.
    pub(super) fn data_file<'e>(
        self,
        errors: impl IntoIterator<Item = &'e str>,
    ) -> Option<&'e str> {
        let node = self.startup.host.node.as_ref()?.as_str();
        let data = self.host.data.as_ref().map_or(node, Shown::as_str);
        let mut words = errors
            .into_iter()
            .flat_map(|it| it.split(['"', '\\', '`', ' ']));
        words.find(|it| it.starts_with('/') && it.contains(data))
    }
}

fn disk_full(attempt: Attempt<'_>) -> Diagnosis {
    let general = by_fault(attempt.startup, StartFault::DiskFull, attempt.error);
    let spaces = &attempt.host.spaces;
    match spaces.iter().find(|it| it.is_short()) {
        Some(space) => obstacles::full(space),
        None if spaces.is_empty() => general,
        None => general.gone(),
    }
}

fn descriptors(attempt: Attempt<'_>) -> Diagnosis {
    let limit = attempt.host.descriptors;
    let limit = limit.map_or_else(String::new, |it| format!("; its service's limit is {it}"));
    let step = format!(
        "raise `LimitNOFILE` with `systemctl edit {}`",
        attempt.startup.service()
    );
    let sentence = format!("it cannot get enough file descriptors{limit}");
    attempt.until_changed(Diagnosis::manual(StartFault::Other, sentence, step))
}

fn name_taken(attempt: Attempt<'_>) -> Diagnosis {
    let general = by_fault(attempt.startup, StartFault::NameTaken, attempt.error);
    let Some(listeners) = &attempt.host.listeners else {
        return general;
    };
    let mut runtimes = listeners.iter();
    match runtimes.find(|it| it.program.raw().starts_with("beam")) {
        Some(other) => Diagnosis::manual(
            StartFault::NameTaken,
            format!(
                "an Erlang VM with its name runs outside its service, probably process {}",
                other.process
            ),
            "run `rabbitmqctl shutdown`, which stops that VM cleanly",
        ),
        None => general.gone(),
    }
}

fn port_taken(attempt: Attempt<'_>) -> Diagnosis {
    let general = by_fault(attempt.startup, StartFault::PortTaken, attempt.error);
    let Some(listeners) = &attempt.host.listeners else {
        return general;
    };
    let numbers = attempt.error.split(|it: char| !it.is_ascii_digit());
    let mut ports: Vec<u16> = numbers.filter_map(|it| it.parse().ok()).collect();
    // HAProxy ends its error with the address. Erlang's has line numbers too, and they are low.
    if attempt.startup.program == Program::Broker {
        ports.retain(|it| *it >= 1024);
    } else {
        ports = Vec::from_iter(ports.pop());
    }
    let holder = |port: &u16| listeners.iter().find(|it| it.port == *port);
    let Some(other) = ports.iter().find_map(holder) else {
        return general.gone();
    };
    let (program, process, port) = (&other.program, other.process, other.port);
    attempt.until_changed(Diagnosis::manual(
        StartFault::PortTaken,
        format!("{program} (process {process}) already listens on its port {port}"),
        format!(
            "stop {program}, or give one of the two another port; `systemctl status {process}` \
             shows its service"
        ),
    ))
}

fn foreign_address(attempt: Attempt<'_>) -> Diagnosis {
    let sentence = "it is set to listen on an address that its host does not have";
    let step = if attempt.startup.program == Program::Broker {
        "correct the address under `listeners` in rabbitmq.conf; `ip -br address` lists the host's"
    } else {
        "run `sysctl -w net.ipv4.ip_nonlocal_bind=1` if that is the VIP, and keep it in \
         /etc/sysctl.d; otherwise correct the `bind` line"
    };
    let diagnosis = Diagnosis::manual(StartFault::Config, sentence, step);
    if attempt.host.has(Flag::Nonlocal) {
        return diagnosis.gone();
    }
    attempt.until_changed(diagnosis)
}

fn unresolved(attempt: Attempt<'_>) -> Diagnosis {
    let node = attempt.startup.host.node.as_ref();
    let Some(node) = node.filter(|_| attempt.startup.program == Program::Broker) else {
        return attempt.until_changed(attempt.unknown(StartFault::Other));
    };
    let name = node.host_part();
    let diagnosis = if let Some(stale) = obstacles::stale_name(attempt.startup, attempt.host) {
        Diagnosis {
            is_certain: true,
            ..stale
        }
    } else if !attempt.host.has(Flag::Resolves) {
        Diagnosis::manual(
            StartFault::Other,
            format!("its host cannot resolve {name}, the host in the name of the node"),
            format!("add {name} with its address to /etc/hosts, or repair DNS"),
        )
    } else if attempt.error.contains("nxdomain") {
        attempt.unknown(StartFault::Other)
    } else {
        Diagnosis::manual(
            StartFault::Other,
            format!("it cannot reach epmd on port 4369 of {name}, its own host"),
            format!(
                "let the host reach port 4369 of {name}: see its firewall, `ERL_EPMD_ADDRESS` and \
                 `systemctl cat epmd.socket`"
            ),
        )
    };
    attempt.until_changed(diagnosis)
}

/// If the broker's own parsers name the place, that is an obstacle, and outranks this.
fn broker_files(attempt: Attempt<'_>) -> Diagnosis {
    if attempt.error.contains("eacces") {
        return denied(attempt);
    }
    let is_reason = |it: &&Shown| it.raw().starts_with("- ") || it.raw().contains(" invalid, ");
    let reason = attempt.errors.iter().find(is_reason);
    let mut diagnosis = by_fault(attempt.startup, StartFault::Config, attempt.error);
    if let Some(reason) = reason {
        let reason = excerpt(reason.as_str().trim_start_matches("- "), "");
        diagnosis.sentence = format!("{}: {reason}", diagnosis.sentence);
    }
    // A certificate that was missing is not among the files that are watched for a change.
    let was_invalid = reason.is_some_and(|it| it.raw().contains(" invalid, "));
    if was_invalid && attempt.host.has(Flag::Checked) && attempt.host.rejections.is_empty() {
        return diagnosis.gone();
    }
    attempt.until_changed(diagnosis)
}

fn front_files(attempt: Attempt<'_>) -> Diagnosis {
    let program = match attempt.startup.program {
        Program::Broker => return attempt.until_changed(attempt.unknown(StartFault::Other)),
        Program::Haproxy => Front::Haproxy,
        Program::Keepalived => Front::Keepalived,
    };
    let diagnosis = obstacles::rejected_by_front(program, attempt.error);
    if obstacles::fit(attempt.startup, program) == Some(ConfigVerdict::Fits) {
        return diagnosis.gone();
    }
    attempt.until_changed(diagnosis)
}

/// If the file is still wrong, that is an obstacle, and outranks this.
fn cookie_file(attempt: Attempt<'_>) -> Diagnosis {
    let diagnosis = Diagnosis::manual(
        StartFault::Other,
        "Erlang rejects its cookie file",
        "give .erlang.cookie the cluster's cookie, the broker's user as its owner, and mode 400",
    );
    if attempt.host.cookie.is_some() {
        return diagnosis.gone();
    }
    attempt.until_changed(diagnosis)
}

fn denied(attempt: Attempt<'_>) -> Diagnosis {
    if let Some(diagnosis) = obstacles::unwritable(attempt.host) {
        return Diagnosis {
            is_certain: true,
            ..diagnosis
        };
    }
    let diagnosis =
        boot::denied_path(attempt).unwrap_or_else(|| attempt.unknown(StartFault::Other));
    let was_searched =
        attempt.data_file([attempt.error]).is_some() || attempt.error.contains("/log/");
    if was_searched && attempt.host.account.is_some() {
        return diagnosis.gone();
    }
    attempt.until_changed(diagnosis)
}
