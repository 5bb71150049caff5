//! Owns `rmqtop status`: one snapshot of everything, as a table or as JSON.

mod files;
mod follow_up;
pub(crate) mod json;

use super::kept;
use crate::output::Out;
use clap::{Args, ValueEnum};
use json::StatusReport;
use rmqtop_connections::Cluster;
use rmqtop_console::ClusterLine;
use rmqtop_diagnosis::Finding;
use rmqtop_diagnosis::findings::{self, needs};
use rmqtop_diagnosis::rules::flow::coverage;
use rmqtop_executor::Engine;
use rmqtop_executor::journal::procedure;
use rmqtop_forecast::outage::redundancy;
use rmqtop_model::cluster::node;
use rmqtop_model::cluster::partition::PARTITIONED;
use rmqtop_model::text::format::{age, bytes};
use rmqtop_model::{
    Backend, Counters, Demand, GivenLog, HostName, IntoTree, Model, Moment, NodeState, Observation,
    Rmqtop, ServerRow, SourceId, SourceKey, SourceKind, VipVerdict, clock,
};
use rmqtop_runbooks::record::learn_runs;
use rmqtop_runbooks::record::procedure::learn_procedures;
use std::collections::BTreeSet;
use std::time::Duration;

/// Delay before polling again when members disagree about a node.
const SECOND_LOOK: Duration = Duration::from_secs(2);
/// What the console polls rarely, and a single look must ask for too.
const FOR_FINDINGS: [SourceKind; 4] = [
    SourceKind::User,
    SourceKind::VirtualHosts,
    SourceKind::Links,
    SourceKind::HaproxyCounters,
];

/// Options of `status`.
#[derive(Debug, Args)]
pub struct StatusArgs {
    /// Output format
    #[arg(long, value_enum, default_value_t = StatusFormat::Table)]
    pub format: StatusFormat,
}

/// The output formats.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub enum StatusFormat {
    /// Human-readable text
    #[value(alias = "text")]
    Table,
    /// Machine-readable JSON; fields are only ever added
    Json,
}

/// Queries everything once and prints it.
pub async fn run(cluster: &Cluster, args: &StatusArgs, out: &Out) -> anyhow::Result<u8> {
    let model = survey_with(out.engine(cluster), &[]).await;
    let now = clock::now();
    let (found, _) = kept::review(&cluster.name, &model, now);
    match args.format {
        StatusFormat::Json => out.line(&serde_json::to_string(&StatusReport::new(
            &model,
            found.iter().map(Finding::report).collect(),
            now,
        ))?)?,
        StatusFormat::Table => {
            for line in table(&model, &found, now, out) {
                out.line(&line)?;
            }
        }
    }
    Ok(0)
}

/// A cluster in one line.
pub(super) fn line(model: &Model) -> ClusterLine {
    let now = clock::now();
    let (findings, _) = kept::review(&model.inventory.cluster, model, now);
    ClusterLine::of(model, &findings, now)
}

/// Queries every source once, except those that start an Erlang VM on the hosts: `check` may run
/// every minute.
pub async fn survey(cluster: &Cluster) -> Model {
    survey_with(Engine::open(cluster), &[]).await
}

/// Like `survey`, with the logs that the operator gave.
pub(super) async fn survey_with(engine: Engine, logs: &[GivenLog]) -> Model {
    let mut model = look(&engine).await;
    if !logs.is_empty() {
        model.given_logs = logs.to_vec();
        follow_up::name_applications(&engine, &mut model).await;
    }
    engine.close();
    model
}

/// Adds what the run of another machine explains. The hosts are only asked if a finding could be its
/// doing, and only those that have just answered, so that a dead one delays no alert.
async fn excuse(engine: &Engine, model: &mut Model) {
    let now = clock::now();
    let found = findings::all(model, now);
    if !model.expected.is_empty() || !found.iter().any(Finding::may_be_of_a_run) {
        return;
    }
    let runs = Box::pin(engine.all_runs(model)).await;
    Box::pin(engine.fleet.refresh(model)).await;
    learn_runs(
        model,
        runs.iter().map(|(record, writer)| (record, *writer)),
        clock::now(),
    );
}

/// Like `survey`, over the open connections of `engine`.
pub async fn look(engine: &Engine) -> Model {
    let before = engine.under_way();
    let mut model = poll(engine).await;
    // The answers may be from any step between these two.
    for run in [before, engine.under_way()].into_iter().flatten() {
        let expected = run.expects(&model, clock::now());
        model.expected.add(expected);
    }
    let runs = engine.own_runs();
    learn_runs(
        &mut model,
        runs.iter().map(|(record, writer)| (record, *writer)),
        clock::now(),
    );
    excuse(engine, &mut model).await;
    if let Ok(state) = engine.state.open() {
        learn_procedures(&mut model, &procedure::recent(&state));
    }
    model
}

/// Asks the API and the hosts at once. The API is quicker than an SSH login, so if it shows streams, the question about
/// them still goes with the hosts' first commands.
async fn first_wave(engine: &Engine, asked: impl Fn(SourceKind) -> bool + Copy) -> Model {
    let shows_streams = |kind| matches!(kind, SourceKind::Management | SourceKind::Queues);
    let streams_first = async {
        let mut model = engine.survey(shows_streams).await;
        let now = clock::now();
        if needs::due(&model, now).contains(&SourceKind::Streams) {
            let members = model.member_views(now).map(|(host, _)| host);
            let host = members
                .filter(|host| engine.links.contains_key(*host))
                .max()
                .cloned();
            let is_asked = |source: &SourceId| {
                source.kind == SourceKind::Streams && Some(&source.host) == host.as_ref()
            };
            for observation in engine.fleet.survey_of(is_asked).await {
                // After a failure, the second wave asks a host that has answered.
                if observation.outcome.is_ok() {
                    model.apply(observation);
                }
            }
        }
        model
    };
    let others = engine.observe(|kind| asked(kind) && !shows_streams(kind));
    let (mut model, others) = tokio::join!(Box::pin(streams_first), others);
    for observation in others {
        model.apply(observation);
    }
    engine.fleet.refresh(&mut model).await;
    model
}

/// Asks what every look needs, and then what those answers call for. Returns when the first had arrived.
async fn first_answers(
    engine: &Engine,
    asked: impl Fn(SourceKind) -> bool + Copy,
) -> (Model, Moment) {
    let thresholds = &engine.cluster.inventory.thresholds;
    let (mut model, files) = files::beside(engine, first_wave(engine, asked)).await;
    let surveyed = clock::now();
    let suspects = model.suspects(surveyed);
    for observation in engine.fleet.ask_nodes(&suspects).await {
        model.apply(observation);
    }
    let now = clock::now();
    let due = needs::due(&model, now);
    let is_uncounted = model.needs_sweep() && thresholds.queue_messages.is_some();
    // One member reports on the streams of all.
    let stream_host = model
        .member_views(now)
        .map(|(host, _)| host)
        .filter(|host| model.service(host, now).is_some())
        .max()
        .cloned();
    let also = |source: &SourceId| {
        let kind = source.kind;
        // Usage comes last, so that it does not measure the other queries.
        let is_spared = kind == SourceKind::Usage
            || kind == SourceKind::Streams
                && stream_host
                    .as_ref()
                    .is_some_and(|host| *host != source.host);
        (due.contains(&kind) && !is_spared) || (kind == SourceKind::Depths && is_uncounted)
    };
    let (more, closer, files) = tokio::join!(
        engine.fleet.survey_of(also),
        look_closer(engine, &model),
        files.rest(&model, now)
    );
    for observation in more.into_iter().chain(closer).chain(files) {
        model.apply(observation);
    }
    (model, surveyed)
}

async fn poll(engine: &Engine) -> Model {
    let unasked = Model::new(engine.cluster.inventory.clone());
    let due = needs::due(&unasked, clock::now());
    let asked = |kind: SourceKind| {
        kind.spec().demand == Demand::Always || due.contains(&kind) || FOR_FINDINGS.contains(&kind)
    };
    let waves = async {
        let admission = engine.observe(|kind| kind == SourceKind::Admission);
        let ((mut model, surveyed), admitted) =
            tokio::join!(Box::pin(first_answers(engine, asked)), admission);
        follow_up::add_logins(engine, &mut model, admitted).await;
        (model, surveyed)
    };
    // They take several waves of their own, so nothing waits for them.
    let slow = engine.observe(|kind| matches!(kind, SourceKind::Flow | SourceKind::Listeners));
    let ((mut model, surveyed), slow) = tokio::join!(Box::pin(waves), slow);
    let now = clock::now();
    for observation in slow {
        model.apply(observation);
    }
    follow_up::read(engine, &mut model).await;
    // The brokers' tools take seconds on a busy host, and must not leave the first answers stale.
    let waited = clock::now().since(surveyed);
    let is_old =
        |kind: SourceKind| kind.spec().demand == Demand::Always && waited > kind.spec().fresh / 2;
    for observation in engine
        .observe(|kind| is_old(kind) && !kind.is_listing())
        .await
    {
        model.apply(observation);
    }
    if waited > SourceKind::Management.spec().fresh / 2 {
        engine.fleet.refresh(&mut model).await;
    }
    let members = model.members();
    // Members that disagree may have been polled before and after a change. A member whose host is
    // unreachable from here may also still be running; a second poll lets its peers confirm that.
    let is_doubted = |node| {
        let view = model.node(node, now);
        let is_seen = view.state == NodeState::Unreachable && !view.known.up.is_empty();
        is_seen || model.is_disputed(node, now)
    };
    if members.iter().any(is_doubted) {
        tokio::time::sleep(SECOND_LOOK).await;
        // Poll everything again except listings and unresponsive sources, so that all data is as
        // fresh as the answers about the disputed member.
        let silent = silent(&model);
        let again = |source: &SourceId| {
            let is_silent = silent.contains(&source.key());
            asked(source.kind) && !source.kind.is_listing() && !is_silent
        };
        for observation in engine.fleet.survey_of(again).await {
            model.apply(observation);
        }
    }
    model
}

/// The sources that were polled and did not respond.
fn silent(model: &Model) -> BTreeSet<SourceKey> {
    let failed = model.sources.iter().filter(|(_, status)| {
        let failure = status.failure.as_ref();
        let kind = failure.map(|failure| failure.kind);
        kind.is_some_and(|kind| kind.is_silence() || kind.suggests_host_dead())
    });
    failed.map(|(source, _)| source.clone()).into_set()
}

fn table(model: &Model, found: &[Finding], now: Moment, out: &Out) -> Vec<String> {
    let mut lines = vec![headline(model, now, out)];
    lines.extend(nodes(model, now, out));
    lines.extend(balancers(model, now, out));
    lines.extend(vips(model, now, out));
    lines.extend(redundancy(model, now, out));
    lines.push(String::new());
    if found.iter().all(Finding::is_note) {
        lines.push(
            coverage::growing_backlog(model, now)
                .unwrap_or_else(|| format!("nothing is wrong{}", coverage::unseen(model, now))),
        );
    }
    lines.extend(found.iter().flat_map(|finding| describe(finding, out)));
    lines
}

fn redundancy(model: &Model, now: Moment, out: &Out) -> Vec<String> {
    if redundancy::is_single_broker(model) {
        return Vec::new();
    }
    let layers = redundancy::assess(model, now).into_iter();
    let layers = layers.map(|it| format!("  {:14}  {}", it.layer.words(), it.words));
    let title = [String::new(), out.bold("Redundancy")];
    title.into_iter().chain(layers).collect()
}

fn headline(model: &Model, now: Moment, out: &Out) -> String {
    let name = match model.cluster_name() {
        Some(name) if name.as_str() == model.inventory.cluster => String::new(),
        Some(name) => format!("  {name}"),
        None => "  –".to_owned(),
    };
    format!(
        "{}{name}  {}  {}",
        out.bold(&model.inventory.cluster),
        model.capability(now).words(),
        out.dim(json::whole_seconds(now.wall))
    )
}

fn nodes(model: &Model, now: Moment, out: &Out) -> Vec<String> {
    let views = model.nodes(now);
    let width = views
        .iter()
        .map(|view| view.name.as_str().len())
        .max()
        .unwrap_or(4)
        .max(4);
    let head = format!(
        "{:width$}  {:12} {:5} {:>9} {:>9} {:>9} {:>8}  version",
        "node", "state", "type", "memory", "limit", "disk free", "uptime"
    );
    let mut lines = vec![String::new(), out.dim(head)];
    let partitioned = model.partitioned(now);
    for view in views {
        let figure = |value: Option<u64>| value.map_or_else(|| "–".to_owned(), bytes);
        let state = match (view.state, view.draining) {
            (NodeState::Running, _) if partitioned.contains(&view.name) => PARTITIONED,
            _ if view.is_outside() => node::OUTSIDE,
            (NodeState::Running, Some(true)) => "drained",
            (state, _) => state.words(),
        };
        let uptime = view.stats.and_then(|stats| stats.uptime_ms);
        lines.push(format!(
            "{:width$}  {:12} {:5} {:>9} {:>9} {:>9} {:>8}  {}",
            view.name,
            state,
            view.node_type
                .map_or_else(|| "–".to_owned(), |kind| kind.to_string()),
            figure(view.stats.and_then(|stats| stats.memory_used)),
            figure(view.stats.and_then(|stats| stats.memory_limit)),
            figure(view.stats.and_then(|stats| stats.disk_free)),
            uptime.map_or_else(|| "–".to_owned(), |ms| age(Duration::from_millis(ms))),
            view.version
                .map_or_else(|| "–".to_owned(), ToString::to_string),
        ));
    }
    lines
}

fn balancers(model: &Model, now: Moment, out: &Out) -> Vec<String> {
    let mut lines = Vec::new();
    for (host, _) in model.inventory.balancers() {
        lines.push(String::new());
        let title = out.bold(format!("HAProxy {}", host.name));
        let state = model.balancer_state(host, now);
        let Some(report) = model.balancer(&host.name, now) else {
            lines.push(format!("{title}  {state}"));
            continue;
        };
        let backends = model.broker_backends(host, report);
        if backends.is_empty() {
            lines.push(format!("{title}  {state}, no backend for the brokers"));
            continue;
        }
        let several = backends.len() > 1;
        for backend in backends {
            lines.push(if several {
                format!("{title}  {}", backend.name)
            } else {
                title.clone()
            });
            lines.extend(servers(model, &host.name, backend));
        }
    }
    lines
}

fn servers(model: &Model, on: &HostName, backend: &Backend) -> Vec<String> {
    let all = &backend.servers;
    let widest = |cell: fn(&ServerRow) -> String, least: usize| {
        let widths = all.iter().map(|server| cell(server).chars().count());
        widths.fold(least, usize::max)
    };
    let name = widest(|server| server.name.to_string(), 12);
    let state = widest(|server| server.state().clone(), 8);
    let line = |server| server_line(model, on, server, name, state);
    all.iter().map(line).collect()
}

fn server_line(
    model: &Model,
    on: &HostName,
    server: &ServerRow,
    name: usize,
    state: usize,
) -> String {
    let node = model.member_behind(on, server).map_or_else(
        || "no declared node".to_owned(),
        |(node, basis)| format!("{node} (by {basis})"),
    );
    let sessions = server
        .sessions
        .map_or_else(|| "–".to_owned(), |n| n.to_string());
    let unit = if sessions == "1" {
        "session"
    } else {
        "sessions"
    };
    format!(
        "  {:name$} {:state$} {sessions:>6} {unit:8}  {node}",
        server.name,
        server.state()
    )
}

fn vips(model: &Model, now: Moment, out: &Out) -> Vec<String> {
    let mut lines = Vec::new();
    for vip in model.vips(now) {
        let holders: Vec<&str> = vip.holders.iter().map(HostName::as_str).collect();
        let holders = if holders.is_empty() {
            "–".to_owned()
        } else {
            holders.join(", ")
        };
        lines.push(String::new());
        let verdict = vip.verdict.to_string().replace('_', " ");
        lines.push(format!(
            "{}  {verdict}  on {holders}",
            out.bold(format!("VIP {}", vip.address))
        ));
        if vip.verdict != VipVerdict::Ok {
            lines.extend(
                vip.evidence
                    .iter()
                    .map(|line| format!("  {}", out.dim(line))),
            );
        }
    }
    lines
}

pub(super) fn describe(finding: &Finding, out: &Out) -> Vec<String> {
    if finding.is_in_family {
        return Vec::new();
    }
    if finding.consequence_of.is_some() {
        let line = format!("         so: {}  {}", finding.title, finding.id());
        return vec![out.dim(line)];
    }
    if let Some(reason) = &finding.accepted {
        let line = format!("accepted {}  {}  {reason}", finding.title, finding.id());
        return vec![out.dim(line)];
    }
    if finding.expected {
        return vec![out.dim(format!("expected {}  {}", finding.title, finding.id()))];
    }
    let label = out.severity(
        finding.severity,
        format!("{:8}", finding.severity.to_string()),
    );
    let mut lines = vec![format!(
        "{label} {}  {}",
        finding.title,
        out.dim(finding.id())
    )];
    lines.extend(finding.impact.iter().map(|line| format!("         {line}")));
    lines.extend(
        finding
            .evidence
            .iter()
            .map(|line| format!("         {}", out.dim(line))),
    );
    for cause in &finding.causes {
        lines.push(format!("         {cause}"));
    }
    let changes = finding.changed.iter();
    lines.extend(changes.map(|change| format!("         changed {change}")));
    if let Some(answer) = finding.command() {
        let plan = out.aim().bare(Rmqtop::plan(answer));
        lines.push(format!("         answer: {plan}"));
    }
    lines
}

/// HAProxy's counters once more, if their rates may matter.
async fn look_closer(engine: &Engine, model: &Model) -> Vec<Observation> {
    let may_rise = |host: &HostName| {
        model
            .counters
            .get(host)
            .and_then(|it| it.last())
            .is_some_and(Counters::may_rise_fast)
    };
    if model.counters.keys().any(may_rise) {
        tokio::time::sleep(Duration::from_secs(1)).await;
    }
    let is_rising =
        |source: &SourceId| source.kind == SourceKind::HaproxyCounters && may_rise(&source.host);
    engine.fleet.survey_of(is_rising).await
}
