//! The causes behind the errors of a program's last attempt. The catalogue recognises an error, and a judge asks the
//! host whether its cause is still there.

use super::damage::damaged;
use super::{Diagnosis, Repair, Startup, boot, obstacles};
use crate::haproxy::state::Front;
use crate::hosts::config_check::ConfigVerdict;
use crate::hosts::start_report::{Failure, Flag, Inspection};
use crate::logs::boot_faults::StartFault;
use crate::logs::catalogue::{FoundText, LogScope, LogText};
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
        return recognised.map(Diagnosis::uncertain).or(logged);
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
    let log = &node.known.service.as_ref()?.log;
    let Some(found) = LogText::of_start(log) else {
        return Some(quoted(startup, log.last()?.as_str()));
    };
    // A node logs on every start that it waits for the others.
    let is_over = found.text.fault().waits() && node.known.others_run;
    (!is_over).then(|| in_general(found.text, found.line.as_str()))
}

/// What the text says without a look at the host.
pub(super) fn in_general(text: LogText, error: &str) -> Diagnosis {
    let fault = text.fault();
    let repair = match fault {
        StartFault::Forgotten => Repair::Rejoin,
        StartFault::Cookie => Repair::AlignCookie,
        StartFault::Tables | StartFault::Leader => Repair::Wait,
        StartFault::DiskFull
        | StartFault::NameTaken
        | StartFault::PortTaken
        | StartFault::Release
        | StartFault::Config
        | StartFault::Protocol
        | StartFault::Deprecated
        | StartFault::Other => Repair::Manual(text.remedy().to_owned()),
    };
    Diagnosis {
        fault,
        sentence: text.meaning().to_owned(),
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
    let all = LogText::all_in(errors, &[LogScope::Start, LogScope::Boot]);
    // Any step of a boot can fail on a file that it may not use, and that is then the cause.
    let is_own_boot_error = startup.program == Program::Broker
        && !failure.is_after_boot()
        && all.iter().all(|found| found.text != LogText::FileDenied);
    for found in all {
        if found.text.has_scope(LogScope::Boot) && !is_own_boot_error {
            continue;
        }
        let attempt = Attempt {
            startup,
            host,
            errors,
            error: found.line.as_str(),
        };
        let Some(judged) = judge(found, attempt) else {
            continue;
        };
        let evidence = Some(excerpt(attempt.error, found.sign));
        // What a running program complained of need not stop its next start.
        if failure.is_after_boot() && found.text != LogText::DiskFull {
            return Some(ended("it ended after an error", evidence));
        }
        return Some(Diagnosis { evidence, ..judged });
    }
    None
}

/// `None` if the host shows that the text has another meaning here.
#[expect(
    clippy::wildcard_enum_match_arm,
    reason = "the others are errors of a broker's boot"
)]
fn judge(found: FoundText<'_>, attempt: Attempt<'_>) -> Option<Diagnosis> {
    Some(match found.text {
        LogText::DiskFull => disk_full(attempt),
        LogText::NoDescriptors => descriptors(attempt),
        LogText::NameTaken => name_taken(attempt),
        LogText::PortTaken => port_taken(attempt),
        LogText::ForeignAddress => foreign_address(attempt),
        LogText::OwnEpmdFails => unresolved(attempt),
        LogText::BrokerFiles => broker_files(attempt),
        LogText::FrontFiles => front_files(attempt),
        LogText::CookieFile => cookie_file(attempt),
        LogText::FileDenied | LogText::AccessDenied => denied(attempt),
        LogText::FileDamaged => damaged(attempt),
        // A plugin can fail in the same words, and then `last_resort` names it.
        LogText::OtherErlang if attempt.host.blamed.is_some() => return None,
        // That service may answer the next time.
        LogText::KubernetesForbids | LogText::KubernetesFails => {
            in_general(found.text, attempt.error)
        }
        _ => attempt.until_changed(boot::diagnose(found, attempt.host)),
    })
}

/// For a broker's error that several faults share, or that has no words of its own.
pub(super) fn last_resort(
    startup: Startup<'_>,
    host: &Inspection,
    failure: &Failure,
) -> Option<Diagnosis> {
    if startup.program != Program::Broker {
        return None;
    }
    let Some(found) = LogText::all_in(&failure.errors, &[LogScope::LastResort])
        .into_iter()
        .next()
    else {
        return boot::culprit(host, failure);
    };
    let error = found.line.as_str();
    Some(Diagnosis {
        evidence: Some(excerpt(error, found.sign)),
        ..in_general(found.text, error)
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
    let own = failure.errors.get(..1).and_then(LogText::of_start);
    // Many errors mention Khepri or a leader in passing.
    let is_telling = |text: LogText| {
        startup.program == Program::Broker
            && (text != LogText::AwaitsLeader || error.contains("timeout"))
    };
    let diagnosis = match own {
        Some(found) if is_telling(found.text) => in_general(found.text, error),
        Some(_) | None => {
            last_resort(startup, host, failure).unwrap_or_else(|| quoted(startup, error))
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
        ..Diagnosis::manual(StartFault::Other, sentence, step).uncertain()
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
    let general = in_general(LogText::DiskFull, attempt.error);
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
    let sentence = format!("{}{limit}", LogText::NoDescriptors.meaning());
    attempt.until_changed(Diagnosis::manual(StartFault::Other, sentence, step))
}

fn name_taken(attempt: Attempt<'_>) -> Diagnosis {
    let general = in_general(LogText::NameTaken, attempt.error);
    let Some(listeners) = &attempt.host.listeners else {
        return general;
    };
    let mut runtimes = listeners.iter();
    match runtimes.find(|it| it.program.raw().starts_with("beam")) {
        Some(other) => Diagnosis::manual(
            StartFault::NameTaken,
            format!(
                "an Erlang VM with its name runs outside its service; process {} is such a VM",
                other.process
            ),
            "run `rabbitmqctl shutdown`, which stops that VM cleanly",
        ),
        None => general.gone(),
    }
}

fn port_taken(attempt: Attempt<'_>) -> Diagnosis {
    let general = in_general(LogText::PortTaken, attempt.error);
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
    let sentence = LogText::ForeignAddress.meaning();
    let step = if attempt.startup.program == Program::Broker {
        LogText::ForeignAddress.remedy()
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
    let mut diagnosis = in_general(LogText::BrokerFiles, attempt.error);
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
        LogText::CookieFile.meaning(),
        LogText::CookieFile.remedy(),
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
