//! The second round of readings of `status` and `check`. The console reads a costly source once a finding calls for it;
//! a command has only this one chance to do so. If the first round shows nothing suspicious, it asks no host again.

use rmqtop_diagnosis::findings::needs;
use rmqtop_diagnosis::rules::flow::unroutable;
use rmqtop_executor::Engine;
use rmqtop_model::{Model, Moment, Observation, SourceId, SourceKind, clock};
use std::time::Duration;

/// Fewer refused logins than this are never suspicious.
const MANY: u64 = 20;
const HOUR_MS: u64 = 3_600_000;
/// Between the two counts of refused logins.
const PAUSE: Duration = Duration::from_secs(3);

/// Adds the hosts' reports on whether they turn clients away, and the brokers' own counts where those lack a log.
pub(super) async fn add_logins(
    engine: &Engine,
    model: &mut Model,
    admission_reports: Vec<Observation>,
) {
    for observation in admission_reports {
        model.apply(observation);
    }
    for observation in count_logins(engine, model, clock::now()).await {
        model.apply(observation);
    }
}

/// Reads what the findings so far call for.
pub(super) async fn read(engine: &Engine, model: &mut Model) {
    let now = clock::now();
    let mut due = needs::due(model, now);
    due.retain(|kind| {
        matches!(
            kind,
            SourceKind::Certificates
                | SourceKind::Connections
                | SourceKind::Limits
                | SourceKind::Subscriptions
                | SourceKind::Catalog
                | SourceKind::Sessions
                | SourceKind::ConfigFiles
                | SourceKind::Usage
                | SourceKind::ServerGreetings
        )
    });
    due.extend(unroutable::needs_publishers(model, now).then_some(SourceKind::Publishers));
    let is_due = |source: &SourceId| {
        if source.kind == SourceKind::Certificates && !model.doubts_certificates(&source.host, now)
        {
            return false;
        }
        due.contains(&source.kind)
    };
    for observation in engine.fleet.survey_of(is_due).await {
        model.apply(observation);
    }
    // The uptimes show which members have just started.
    model.follow_changes(clock::now());
}

/// Lists the connections if a given log leaves an application unnamed.
pub(super) async fn name_applications(engine: &Engine, model: &mut Model) {
    let due = needs::due(model, clock::now());
    let is_due = |kind| kind == SourceKind::Connections && due.contains(&kind);
    for observation in engine.observe(is_due).await {
        model.apply(observation);
    }
}

/// The counters of the members whose logs cannot be read. It waits for a second count only if a member has
/// refused many logins since its start.
async fn count_logins(engine: &Engine, model: &Model, now: Moment) -> Vec<Observation> {
    let is_asked = |source: &SourceId| {
        source.kind == SourceKind::Logins
            && model.sees_members()
            && model.broker(&source.host, now).is_some()
            && model
                .admission(&source.host, now)
                .is_none_or(|report| report.log.is_none())
    };
    let mut seen = engine.fleet.survey_of(is_asked).await;
    if seen
        .iter()
        .any(|observation| has_many_refusals(model, observation, now) == Some(true))
    {
        tokio::time::sleep(PAUSE).await;
        seen.extend(engine.fleet.survey_of(is_asked).await);
    }
    seen
}

/// Mistyped passwords add up over months, but not to one in every hour.
fn has_many_refusals(model: &Model, seen: &Observation, now: Moment) -> Option<bool> {
    let counts = seen.outcome.as_ref().ok()?.try_as_logins_ref()?.iter();
    let of_clients = counts.filter(|(protocol, _)| protocol.raw() != "http");
    let refused: u64 = of_clients.map(|(_, count)| count).sum();
    let node = model.inventory.host(&seen.source.host)?.node.as_ref()?;
    let uptime = model
        .node(node, now)
        .stats
        .and_then(|stats| stats.uptime_ms);
    Some(refused >= MANY.max(uptime.unwrap_or(0) / HOUR_MS))
}
