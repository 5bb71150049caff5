//! F3: any warning or error that the brokers keep logging. Where a rule knows the entry, `symptoms::explain` leaves it to
//! that rule.

use super::{given_log, log_hints};
use crate::causes::cause::Cause;
use crate::facts::SymptomFact;
use crate::facts::symptoms::QUOTED_IN_TITLE;
use crate::findings::finding::{Finding, Root};
use crate::findings::{Check, Severity};
use crate::rules::broker::admission::{self, denials};
use crate::rules::{Rule, applications, define_check};
use rmqtop_model::logs::reader::entries::cut;
use rmqtop_model::{
    ClientError, ErrorReason, Model, Moment, NodeState, Ongoing, Ordered, Rmqtop, Shown, SourceKind,
};

pub(crate) const CHECK: Check = define_check! {
    look: check,
    reads: &[SourceKind::Admission],
    F3 [Late, Symptom, Note, General] {
        title: "the brokers keep logging the same warning or error",
        impact: "Something keeps failing; the entry shows what",
        more: "An entry that rmqtop does not know is info after half an hour, and while a member is away or has just started.",
        needs: "The brokers' logs: over SSH, or with `check --broker-log`.",
        next: "Read the whole entry in the Logs pane, and look at what changed when it began.",
        origin: "The brokers' logs, grouped by the shape of their entries.",
    }
    F6 [Late, Symptom] {
        title: "errors repeat at the end of the log that was given",
        impact: "The errors may still be occurring",
        needs: "`check --broker-log`.",
        next: "Check again with a current log. If the errors are still there, follow the step in the finding.",
        origin: "A rule of rmqtop: old data never counts as current.",
    }
    A11 [] {
        title: "the given log ends with a broker that does not start",
        impact: "That member serves no clients, unless it has started since",
        needs: "`check --broker-log`.",
        next: "Follow the step in the finding, and start the broker again.",
        origin: "RabbitMQ's log: BOOT FAILED.",
    }
    A10 [Late, Note] {
        title: "how much of the given log was understood",
        impact: "Errors outside these entries are not reported",
        more: "A log without entries proves nothing, so the result is then unknown.",
        needs: "`check --broker-log`.",
        next: "Give the current log, whole and unfiltered.",
        origin: "A rule of rmqtop: missing data never counts as healthy.",
    }
};

/// A site lives with what it has logged for this many seconds.
const OLD: u64 = 1800;
/// A shorter series may belong to one event, such as an application that stops.
const LASTING: u64 = 20;
/// A member logs its recovery for about this many seconds.
const RECOVERY: u64 = 60;

fn check(model: &Model, now: Moment) -> Vec<Finding> {
    let mut errors = model.all_client_errors(now).unwrap_or_default();
    errors.retain(|error| !applications::is_over(model, error));
    let own = model.user.last().map(|user| &user.name);
    errors.retain(|error| {
        !(error.user.as_ref() == own
            && error.latest.words.raw().starts_with("HTTP access denied")
            && !error.latest.words.raw().contains("invalid credentials"))
    });
    // Clients that reconnect after a move of the VIP meet their own old sessions.
    errors.retain(|error| {
        error.reason != ErrorReason::Remark
            || !model.follows_vip_move(error.first)
            || !model.follows_vip_move(error.last)
    });
    // A few entries far apart are separate events.
    errors.retain(|error| {
        error.reason != ErrorReason::Remark || error.recent_spans >= 2 || error.count >= 20
    });
    // A crash comes as several reports, of which the plain ones say most.
    errors.order_by_cached_key(|error| {
        (
            log_hints::for_entry(error.latest.words.raw()).is_none(),
            error.latest.words.raw().starts_with(['*', 'c', 's']),
        )
    });
    let refusals = denials::current(model, now);
    let of_errors = errors
        .iter()
        .filter(|error| {
            error.reason != ErrorReason::AccessRefused
                && !errors.iter().any(|other| is_same_fault(error, other))
        })
        .map(|error| of_error(model, error, now));
    of_errors
        .chain(
            refusals
                .iter()
                .filter_map(|ongoing| of_refusals(model, ongoing, now)),
        )
        .chain(given_log::findings(model, now))
        .collect()
}

/// Whether a remark only repeats what the finding about these errors says.
pub(crate) fn is_same_fault(remark: &ClientError, errors: &ClientError) -> bool {
    let hint = |entry: &ClientError| log_hints::for_entry(entry.latest.words.raw());
    remark.accompanies(errors)
        || ((remark.reason, errors.reason) == (ErrorReason::Remark, ErrorReason::Other)
            && hint(remark).is_some()
            && hint(remark) == hint(errors))
}

/// 4.3 logs this beside each refusal.
pub(super) fn is_refused_login(error: &ClientError) -> bool {
    error.reason == ErrorReason::Remark
        && error
            .latest
            .words
            .raw()
            .contains("' failed to authenticate")
}

fn draft(model: &Model, severity: Severity, words: &Shown, times: u64) -> Finding {
    let title = SymptomFact::RepeatedEntry {
        times,
        entry: words.clone(),
    };
    let is_cut = cut(words.as_str(), QUOTED_IN_TITLE) != words.as_str();
    Finding::new(Rule::F3, severity, model.subject(), title)
        .evidence(is_cut.then(|| SymptomFact::WholeEntry {
            entry: words.clone(),
        }))
        .causes([cause(model, words)])
}

pub(super) fn cause(model: &Model, words: &Shown) -> Cause {
    log_hints::meaning(words.raw()).unwrap_or_else(|| {
        let log = if model.given_logs.is_empty() {
            model.aim.quoted(Rmqtop::LogFaults)
        } else {
            "the log".to_owned()
        };
        Cause::not_known(format!("read the entries around it in {log}"))
    })
}

fn is_recovering(model: &Model, now: Moment) -> bool {
    model.given_logs.is_empty()
        && model.nodes(now).iter().any(|node| {
            let uptime = node
                .stats
                .and_then(|stats| stats.uptime_ms)
                .map(|millis| millis / 1000);
            let back = model
                .is_back_for(&node.name, now)
                .map(|span| span.as_secs());
            // The uptime does not show a restart of the app.
            let servers = admission::servers(model, &node.name, now);
            let changes = servers
                .iter()
                .filter_map(|known| known.server.last_change_s);
            node.state != NodeState::Running
                || uptime
                    .into_iter()
                    .chain(back)
                    .chain(changes)
                    .any(|seconds| seconds < RECOVERY)
        })
}

fn of_error(model: &Model, error: &ClientError, now: Moment) -> Finding {
    let [began, ended] = [error.first, error.last]
        .map(|time| now.wall.duration_since(time).as_secs().unsigned_abs());
    let words = &error.latest.words;
    let is_unknown = error.reason == ErrorReason::Remark;
    let is_lasting =
        began >= ended + LASTING || (!model.given_logs.is_empty() && error.count >= 10);
    // A request that fails in the management API may be rmqtop's own, and touches no message.
    let is_of_api = ["cowboy_stream_h", "had its request process"]
        .iter()
        .any(|sign| words.raw().contains(sign));
    // A broker that still lacks descriptors or its peers logs that all the time.
    let is_relieved =
        ended > LASTING && (error.latest.lacks_descriptors() || error.latest.misses_peers());
    let is_alarming = || {
        log_hints::for_entry(words.raw()).is_some()
            || (began < OLD
                && error.recent_spans >= 2
                && began <= error.count * 30
                && !is_of_api
                && !is_recovering(model, now))
    };
    let severity =
        if error.is_harmful || (is_unknown && is_lasting && !is_relieved && is_alarming()) {
            Severity::Warning
        } else {
            Severity::Info
        };
    let series = SymptomFact::EntrySeries {
        times: error.count,
        began,
        ended,
        hosts: error.hosts.clone(),
    };
    let client = error.user.is_some().then(|| SymptomFact::EntryClient {
        error: Box::new(error.clone()),
    });
    draft(model, severity, words, error.count)
        .evidence([series])
        .evidence(client)
        .follows(known_as(model, error))
        .spanning(error)
}

fn of_refusals(model: &Model, ongoing: &Ongoing<'_>, now: Moment) -> Option<Finding> {
    let denial = &ongoing.denial;
    let finding = draft(model, Severity::Warning, &denial.line, denial.count)
        .evidence([denials::evidence(ongoing)])
        .follows(Root::new(denials::rule(&denial.reason)?, model.subject()))
        .in_vhosts(denial.reason.vhost());
    Some(Finding {
        span: ongoing.span(now),
        ..finding
    })
}

/// The finding of the rule that knows this entry.
fn known_as(model: &Model, error: &ClientError) -> Option<Root> {
    let is_link = ["Shovel '", "rabbit_shovel", "ederation"]
        .iter()
        .any(|sign| error.latest.words.raw().contains(sign));
    if is_refused_login(error) {
        Some(Root::new(Rule::S10, model.subject()))
    } else if error.reason == ErrorReason::Remark {
        is_link.then(|| Root::new(Rule::Q15, model.subject()))
    } else {
        Some(applications::root(error))
    }
}
