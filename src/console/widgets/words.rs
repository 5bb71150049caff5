//! Owns the only mapping from a state to its symbol, role and text, so that a state looks the same
//! in every pane. Words instead of codes: `refused (L4CON)`.

use super::glyphs::Glyph;
use crate::state::flags::Flag;
use crate::state::timeline::{Event, TimelineEntry};
use crate::theme::Role;
use rmqtop_diagnosis::FindingChange;
use rmqtop_diagnosis::{Finding, Severity};
use rmqtop_forecast::Standing;
use rmqtop_model::ChangeKind;
use rmqtop_model::cluster::node;
use rmqtop_model::cluster::partition::PARTITIONED;
use rmqtop_model::{
    ConnectionRow, Daemon, HostEntry, Keepalived, Level, Model, Moment, NodeState, NodeView,
    ServerRow, ServerStatus, UnitState, VipVerdict,
};
use rmqtop_runbooks::{RunOutcome, StepOutcome, Verdict};

/// The presentation of a state.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Mark {
    /// The symbol.
    pub glyph: Glyph,
    /// The role of the text.
    pub role: Role,
    /// The text.
    pub words: String,
}

impl Mark {
    fn new(glyph: Glyph, role: Role, words: impl Into<String>) -> Self {
        Self {
            glyph,
            role,
            words: words.into(),
        }
    }

    /// Marks this state as caused by our own run.
    #[must_use]
    pub fn expected(self) -> Self {
        Self::new(Glyph::Expected, Role::Expected, self.words)
    }

    /// A healthy state has a plain text; only its symbol has a colour.
    pub fn sign_role(&self) -> Role {
        if self.glyph == Glyph::Well {
            Role::Ok
        } else {
            self.role
        }
    }
}

/// Why a connection cannot publish; `None` if it can.
pub fn held(connection: &ConnectionRow) -> Option<Mark> {
    let state = connection.state.as_ref().filter(|_| connection.is_held())?;
    let (glyph, role) = if connection.is_blocked() {
        (Glyph::Broken, Role::Crit)
    } else {
        (Glyph::Warning, Role::Warn)
    };
    Some(Mark::new(glyph, role, state.as_str()))
}

/// Connections that bypass the load balancers.
pub fn direct(words: impl Into<String>) -> Mark {
    Mark::new(Glyph::Warning, Role::Warn, words)
}

/// A member's state.
pub fn node(view: &NodeView<'_>) -> Mark {
    if view.is_outside() {
        return Mark::new(Glyph::Warning, Role::Warn, node::OUTSIDE);
    }
    if view.state == NodeState::Running && view.draining == Some(true) {
        return Mark::new(Glyph::Resting, Role::Warn, "in maintenance");
    }
    state(view.state)
}

/// The state of a running member on either side of a partition.
pub fn partitioned() -> Mark {
    Mark::new(Glyph::Broken, Role::Crit, PARTITIONED)
}

/// A node's state by itself.
pub fn state(state: NodeState) -> Mark {
    let words = state.words();
    match state {
        NodeState::Running => Mark::new(Glyph::Well, Role::Dim, words),
        NodeState::AppStopped
        | NodeState::Down
        | NodeState::Unreachable
        | NodeState::NotRunning
        | NodeState::Restarting
        | NodeState::Hung => Mark::new(Glyph::Broken, Role::Crit, words),
        NodeState::Starting => Mark::new(Glyph::Warning, Role::Warn, words),
        NodeState::Unknown => Mark::new(Glyph::Unknown, Role::Unknown, words),
    }
}

/// A server's status, short enough for a column; `check` says who disabled it.
pub fn server(server: &ServerRow) -> Mark {
    let is_up = matches!(server.status, ServerStatus::Up(_) | ServerStatus::NoCheck);
    if is_up && server.weight == Some(0) {
        return Mark::new(Glyph::Resting, Role::Warn, "weight 0");
    }
    status(&server.status)
}

/// A server's status by itself.
pub fn status(status: &ServerStatus) -> Mark {
    let word = status.short();
    match status {
        ServerStatus::Up(None) => Mark::new(Glyph::Well, Role::Dim, word),
        ServerStatus::Up(Some(_)) => Mark::new(Glyph::Warning, Role::Warn, status.to_string()),
        ServerStatus::Down(_) => Mark::new(Glyph::Broken, Role::Crit, status.to_string()),
        ServerStatus::DownByAgent => Mark::new(Glyph::Broken, Role::Crit, word),
        ServerStatus::NoLb(_)
        | ServerStatus::Drain(_)
        | ServerStatus::DrainByAgent
        | ServerStatus::Maint
        | ServerStatus::MaintByResolution
        | ServerStatus::MaintVia(_) => Mark::new(Glyph::Resting, Role::Warn, word),
        ServerStatus::NoCheck => Mark::new(Glyph::Warning, Role::Warn, word),
        ServerStatus::Other(_) => Mark::new(Glyph::Unknown, Role::Unknown, word),
    }
}

/// The last check of a server as text, followed by HAProxy's code if both fit in `room` columns.
/// Codes: HAProxy management guide 9.1, `check_status`.
pub fn check(server: &ServerRow, room: usize) -> Option<String> {
    let status = &server.status;
    if let ServerStatus::MaintVia(tracked) = status {
        return Some(format!("via {tracked}"));
    }
    if *status == ServerStatus::MaintByResolution {
        return Some("unresolved (DNS)".to_owned());
    }
    if matches!(
        status,
        ServerStatus::DownByAgent | ServerStatus::DrainByAgent
    ) {
        return Some("its agent (agent)".to_owned());
    }
    let code = server.check_status.as_ref()?;
    // The code of a running check has a leading star.
    let bare = code
        .as_str()
        .trim_start_matches("* ")
        .trim_start_matches('*');
    let words = match bare {
        "" => return None,
        "L4OK" | "L6OK" | "L7OK" | "PROCOK" => "ok",
        "L4CON" => connect_words(server),
        "L4TOUT" | "L6TOUT" | "L7TOUT" | "PROCTOUT" => "no answer",
        "L6RSP" | "L7RSP" => "bad answer",
        "L7OKC" => "ok, conditionally",
        "L7STS" => "wrong status",
        "PROCERR" => "check failed",
        "SOCKERR" => "socket error",
        "INI" => "not checked yet",
        "UNK" => "unknown",
        other => return Some(other.to_owned()),
    };
    let both = format!("{words} ({bare})");
    Some(if both.len() <= room {
        both
    } else {
        words.to_owned()
    })
}

/// `L4CON` covers every failed connection; only the text gives the reason.
fn connect_words(server: &ServerRow) -> &'static str {
    let text = server
        .check_text
        .as_ref()
        .map(|t| t.as_str().to_lowercase());
    match text {
        Some(text) if text.contains("route") || text.contains("unreachable") => "no route",
        Some(text) if text.contains("refused") => "refused",
        _ => "no connection",
    }
}

/// A virtual address's verdict.
pub fn vip(verdict: VipVerdict) -> Mark {
    match verdict {
        VipVerdict::Ok => Mark::new(Glyph::Well, Role::Dim, "ok"),
        VipVerdict::None => Mark::new(Glyph::Broken, Role::Crit, "nobody holds it"),
        VipVerdict::Split => Mark::new(Glyph::Broken, Role::Crit, "held twice"),
        VipVerdict::WrongHolder => Mark::new(Glyph::Warning, Role::Warn, "wrong holder"),
        VipVerdict::NoStandby => Mark::new(Glyph::Warning, Role::Warn, "no standby"),
        VipVerdict::Unknown => Mark::new(Glyph::Unknown, Role::Unknown, "unknown"),
    }
}

/// A change in the timeline: good news is muted.
pub fn change(entry: &TimelineEntry) -> Mark {
    let words = entry.words();
    let of = match &entry.what {
        Event::Cluster(change) => cluster_change(change),
        Event::Finding(change) => finding_change(change),
        Event::Run {
            outcome: Some(outcome),
            ..
        } => run(outcome),
        Event::Incident(incident) if !incident.is_routine() => {
            Mark::new(Glyph::Warning, Role::Warn, "")
        }
        Event::Group(_) | Event::Incident(_) => Mark::new(Glyph::Info, Role::Text, ""),
        Event::Run { outcome: None, .. } => Mark::new(Glyph::Info, Role::Accent, ""),
    };
    Mark { words, ..of }
}

#[expect(
    clippy::wildcard_enum_match_arm,
    reason = "the others are neither good nor bad"
)]
fn cluster_change(change: &ChangeKind) -> Mark {
    match change {
        ChangeKind::Vip { to, .. } => vip(to.verdict),
        ChangeKind::Node { to, .. } => state(*to),
        ChangeKind::Server { to, .. } => status(to),
        ChangeKind::Source { error: Some(_), .. } => Mark::new(Glyph::Unknown, Role::Unknown, ""),
        ChangeKind::Source { error: None, .. } => Mark::new(Glyph::Well, Role::Dim, ""),
        _ => Mark::new(Glyph::Info, Role::Text, ""),
    }
}

fn finding_change(change: &FindingChange) -> Mark {
    match change {
        FindingChange::Opened { finding } => headline(
            &finding.title,
            finding.severity,
            finding.expected,
            finding.accepted.is_some(),
        ),
        FindingChange::Closed { now: Some(now), .. } => {
            let (glyph, role) = severity(Some(*now));
            Mark::new(glyph, role, "")
        }
        FindingChange::Closed {
            is_out_of_sight: true,
            ..
        } => Mark::new(Glyph::Unknown, Role::Unknown, ""),
        FindingChange::Closed { .. } => Mark::new(Glyph::Well, Role::Dim, ""),
    }
}

/// The symbol and the role of a severity; `None` means that nothing is wrong.
pub fn severity(severity: Option<Severity>) -> (Glyph, Role) {
    match severity {
        None => (Glyph::Well, Role::Ok),
        Some(Severity::Critical) => (Glyph::Broken, Role::Crit),
        Some(Severity::Warning) => (Glyph::Warning, Role::Warn),
        Some(Severity::Unknown) => (Glyph::Unknown, Role::Unknown),
        Some(Severity::Info) => (Glyph::Info, Role::Info),
    }
}

/// The title of a finding, with the sign of its severity.
pub fn finding(finding: &Finding) -> Mark {
    headline(
        &finding.title.to_string(),
        finding.severity,
        finding.expected,
        finding.accepted.is_some(),
    )
}

fn headline(title: &str, level: Severity, is_expected: bool, is_accepted: bool) -> Mark {
    if is_expected {
        return Mark::new(Glyph::Expected, Role::Expected, title);
    }
    if is_accepted {
        return Mark::new(Glyph::Resting, Role::Dim, title);
    }
    let (glyph, role) = severity(Some(level));
    Mark::new(glyph, role, title)
}

/// What a row says about its finding.
pub(crate) fn flag(flag: Flag) -> Mark {
    let (glyph, role) = severity(Some(flag.severity));
    let mark = Mark::new(glyph, role, flag.word);
    if flag.is_expected {
        mark.expected()
    } else {
        mark
    }
}

/// A service, by systemd's state.
pub fn unit(unit: Option<&UnitState>) -> Mark {
    match unit {
        None => Mark::new(Glyph::Unknown, Role::Unknown, "unknown"),
        Some(unit @ (UnitState::Active | UnitState::Reloading)) => {
            Mark::new(Glyph::Well, Role::Dim, unit.word())
        }
        Some(unit @ (UnitState::Activating | UnitState::Deactivating)) => {
            Mark::new(Glyph::Warning, Role::Warn, unit.word())
        }
        Some(unit @ (UnitState::Inactive | UnitState::Failed)) => {
            Mark::new(Glyph::Broken, Role::Crit, unit.word())
        }
        Some(unit @ UnitState::Other(_)) => Mark::new(Glyph::Unknown, Role::Unknown, unit.word()),
    }
}

/// The broker, HAProxy and keepalived of a host. `None` where the configuration expects none there,
/// and none is known to run.
pub fn services(model: &Model, entry: &HostEntry, at: Moment) -> [Option<Mark>; 3] {
    let units = model.service(&entry.name, at);
    let of = |is_expected: bool, state: Option<&UnitState>| {
        (is_expected || state.is_some_and(UnitState::is_up)).then(|| unit(state))
    };
    let report = model.keepalived(&entry.name, at);
    let state = report.map(|report| &report.daemon);
    let is_expected = entry.keepalived == Keepalived::Expected;
    [
        of(
            entry.node.is_some(),
            units.and_then(|it| it.rabbitmq.as_ref()),
        ),
        of(
            entry.balancer.is_some(),
            units.and_then(|it| it.haproxy.as_ref()),
        ),
        (is_expected || state.is_some_and(Daemon::is_up)).then(|| daemon(state)),
    ]
}

/// keepalived on a host.
pub fn daemon(daemon: Option<&Daemon>) -> Mark {
    let Some(daemon) = daemon else {
        return Mark::new(Glyph::Unknown, Role::Unknown, "unknown");
    };
    let (glyph, role) = match daemon {
        Daemon::Active => (Glyph::Well, Role::Dim),
        Daemon::ByHand | Daemon::Starting | Daemon::Stopping => (Glyph::Warning, Role::Warn),
        Daemon::Frozen | Daemon::Inactive | Daemon::Failed => (Glyph::Broken, Role::Crit),
        Daemon::NotFound | Daemon::Other(_) => (Glyph::Unknown, Role::Unknown),
    };
    Mark::new(glyph, role, daemon.word())
}

/// How serious a log entry is.
pub fn level(level: Level) -> Mark {
    let words = level.to_string();
    match level {
        Level::Debug | Level::Info | Level::Notice => Mark::new(Glyph::Info, Role::Dim, words),
        Level::Warning => Mark::new(Glyph::Warning, Role::Warn, words),
        Level::Error | Level::Critical => Mark::new(Glyph::Broken, Role::Crit, words),
    }
}

/// The result of a preflight check.
pub fn verdict(verdict: Verdict) -> Mark {
    match verdict {
        Verdict::Passed => Mark::new(Glyph::Well, Role::Dim, "passed"),
        Verdict::Failed => Mark::new(Glyph::Broken, Role::Crit, "failed"),
        Verdict::CannotTell => Mark::new(Glyph::Unknown, Role::Unknown, "cannot tell"),
        Verdict::NotApplicable => Mark::new(Glyph::Resting, Role::Dim, "does not apply"),
        Verdict::Warning => Mark::new(Glyph::Warning, Role::Warn, "warning"),
    }
}

/// How a run ended, in one word.
pub fn run(outcome: &RunOutcome) -> Mark {
    match outcome {
        RunOutcome::Done => Mark::new(Glyph::Well, Role::Dim, "done"),
        RunOutcome::Partial(_) => Mark::new(Glyph::Warning, Role::Warn, "done in part"),
        RunOutcome::Failed { .. } => Mark::new(Glyph::Broken, Role::Crit, "failed"),
        RunOutcome::Unknown { .. } => Mark::new(Glyph::Unknown, Role::Unknown, "unknown"),
        RunOutcome::Interrupted { .. } => Mark::new(Glyph::Warning, Role::Warn, "stopped"),
        RunOutcome::Refused { .. } => Mark::new(Glyph::Resting, Role::Dim, "refused"),
    }
}

/// A policy's notable status.
pub fn standing(standing: &Standing) -> Mark {
    let words = standing.words();
    match standing {
        Standing::Well => Mark::new(Glyph::Well, Role::Dim, words),
        Standing::Chance(_) | Standing::NoEffect(_) => Mark::new(Glyph::Warning, Role::Warn, words),
        Standing::Beaten(_) => Mark::new(Glyph::Resting, Role::Warn, words),
        Standing::Idle => Mark::new(Glyph::Info, Role::Dim, words),
    }
}

/// How a step ended.
pub fn outcome(outcome: &StepOutcome) -> Mark {
    match outcome {
        StepOutcome::Done { .. } => Mark::new(Glyph::Well, Role::Ok, "done"),
        StepOutcome::AlreadySo { .. } => Mark::new(Glyph::Well, Role::Dim, "nothing to do"),
        StepOutcome::Failed { .. } => Mark::new(Glyph::Broken, Role::Crit, "failed"),
        StepOutcome::Stopped { .. } => Mark::new(Glyph::Resting, Role::Warn, "stopped"),
        StepOutcome::Unknown { .. } => Mark::new(Glyph::Unknown, Role::Unknown, "unknown"),
        StepOutcome::NotRun { .. } => Mark::new(Glyph::Resting, Role::Dim, "not run"),
    }
}

#[cfg(test)]
mod tests {
    use super::check;
    use rmqtop_model::{ServerRow, ServerStatus};

    #[test]
    fn a_check_is_shown_as_text_followed_by_its_code() {
        let row = |code: &str, text: &str| ServerRow {
            check_status: Some(code.into()),
            check_text: Some(text.into()),
            ..ServerRow::default()
        };
        let cases = [
            ("L4OK", "", "ok (L4OK)"),
            ("* L4OK", "", "ok (L4OK)"),
            ("L4CON", "Connection refused", "refused (L4CON)"),
            ("L4CON", "No route to host", "no route (L4CON)"),
            ("L4TOUT", "", "no answer (L4TOUT)"),
            ("NEWCODE", "", "NEWCODE"),
        ];
        for (code, text, words) in cases {
            assert_eq!(
                check(&row(code, text), 40).as_deref(),
                Some(words),
                "{code}"
            );
        }
        assert_eq!(check(&ServerRow::default(), 40), None);
        assert_eq!(check(&row("L4CON", ""), 17).unwrap(), "no connection");
        let kept_out = [
            ("MAINT (resolution)", "unresolved (DNS)"),
            ("MAINT (via px/a)", "via px/a"),
            ("DOWN (agent)", "its agent (agent)"),
        ];
        for (status, words) in kept_out {
            let server = ServerRow {
                status: ServerStatus::parse(status),
                ..row("L4OK", "")
            };
            assert_eq!(check(&server, 40).as_deref(), Some(words));
        }
    }
}
