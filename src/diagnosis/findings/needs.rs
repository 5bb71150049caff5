//! Owns which on-demand sources the findings need although no pane shows them. `check`, `watch` and the
//! console share this rule, so that none of them misses what another one reports.

use crate::remedies::next;
use crate::rules::applications;
use crate::rules::broker::admission::{self, denials};
use crate::rules::broker::{near_limits, renamed, rising_memory, slow};
use crate::rules::flow::clients;
use crate::rules::front::balancer::door;
use crate::rules::front::greetings;
use crate::rules::front::vip;
use crate::rules::queues::damage;
use crate::rules::symptoms::{lagging, ports, reconnects, vanishing};
use rmqtop_model::clients::connections::FEW;
use rmqtop_model::{
    Alarm, AlarmResource, Daemon, Model, Moment, NodeName, NodeState, Route, SourceKind, UnitState,
    VipView,
};
use std::collections::BTreeSet;

/// The sources to ask now: those that are needed, and whose last answer is halfway to being stale.
pub fn due(model: &Model, now: Moment) -> Vec<SourceKind> {
    let is_due = |kind: SourceKind| {
        let own = model.sources.values().filter(|it| it.source.kind == kind);
        let age = own.map(|it| now.since(it.attempted_at)).min();
        age.is_none_or(|age| age >= kind.spec().fresh / 2)
    };
    let mut kinds = Vec::new();

    let mut hosts = model.admissions.keys();
    if is_due(SourceKind::Certificates) && hosts.any(|it| model.doubts_certificates(it, now)) {
        kinds.push(SourceKind::Certificates);
    }
    if is_due(SourceKind::Connections) && model.remembering(|| needs_connections(model, now)) {
        kinds.push(SourceKind::Connections);
    }
    if denials::needs_limits(model, now) {
        // Only the consumers tell a connection that waits for work from one that has leaked.
        let lists = [SourceKind::Limits, SourceKind::Subscriptions];
        kinds.extend(lists.into_iter().filter(|kind| is_due(*kind)));
    }
    if is_due(SourceKind::Sessions) && needs_addresses(model, now) {
        kinds.push(SourceKind::Sessions);
    }
    kinds.extend(
        (is_due(SourceKind::Catalog) && needs_catalog(model, now)).then_some(SourceKind::Catalog),
    );
    kinds.extend(for_resources(model, now).filter(|kind| is_due(*kind)));
    if is_due(SourceKind::RunningNodes)
        && model.brokers.values().any(|it| it.failure().is_some())
        && model.nodes(now).iter().any(renamed::is_suspect)
    {
        kinds.push(SourceKind::RunningNodes);
    }
    if is_due(SourceKind::Names) && next::needs_ports(model, now) {
        kinds.push(SourceKind::Names);
    }
    if is_due(SourceKind::NodeFiles) && needs_disks(model, now) {
        kinds.push(SourceKind::NodeFiles);
    }
    if needs_files(model, now) {
        let files = [SourceKind::ConfigFiles, SourceKind::Settings];
        kinds.extend(files.into_iter().filter(|kind| is_due(*kind)));
    }
    kinds.extend(greetings::are_due(model, now).then_some(SourceKind::ServerGreetings));
    if is_due(SourceKind::Replicas) && damage::is_suspected(model, now) {
        kinds.push(SourceKind::Replicas);
    }
    let for_diagnosis = for_diagnosis(model, now).into_iter();
    kinds.extend(for_diagnosis.filter(|kind| is_due(*kind)));
    if ((is_due(SourceKind::Streams) && !are_streams_settled(model, now))
        || predates_run(model, now))
        && needs_streams(model, now)
    {
        kinds.push(SourceKind::Streams);
    }
    kinds
}

fn needs_connections(model: &Model, now: Moment) -> bool {
    needs_routes(model, now)
        || needs_clients(model, now)
        || applications::needs_connections(model, now)
        || (model.connection_count(now) <= Some(FEW) && reconnects::needs_connections(model, now))
}

/// Whether a run has changed the members since the streams were last asked for.
fn predates_run(model: &Model, now: Moment) -> bool {
    let own = model
        .sources
        .values()
        .filter(|status| status.source.kind == SourceKind::Streams);
    own.map(|status| status.attempted_at)
        .max()
        .is_some_and(|at| model.has_changed_since(at, now))
}

/// The tool would wait for a member that hangs, and take CPU from one that is slow.
fn needs_streams(model: &Model, now: Moment) -> bool {
    let members = model
        .inventory
        .nodes()
        .filter(|(host, _)| model.may_be_member(&host.name, now));
    let all_answer = model.member_views(now).count() == members.count();
    all_answer && model.has_streams() && !slow::is_struggling(model, now)
}

/// Whether a configuration file could explain what clients meet.
fn needs_files(model: &Model, now: Moment) -> bool {
    let drops = |vip: &VipView| {
        let mut holders = vip.holders.iter();
        holders.any(|host| model.drops_vip(host, vip.address, now).is_some())
    };
    let mut hosts = model.inventory.vrrp_hosts();
    applications::needs_timeouts(model, now)
        || hosts.any(|host| vip::chain(model, host, now).is_some())
        || !model.header_mismatches(now).is_empty()
        || model.vips(now).iter().any(drops)
}

/// The sources that say what fills a member. A host's memory tells whether a higher watermark would end an alarm.
fn for_resources(model: &Model, now: Moment) -> impl Iterator<Item = SourceKind> {
    let alarms = model.alarms(now);
    let needs_machine =
        model.inventory.thresholds.disk_free_percent.is_some() || !alarms.is_empty();
    let lacks_disk = alarms
        .iter()
        .any(|alarm: &Alarm| alarm.resource == AlarmResource::Disk);
    let machine = needs_machine.then_some(SourceKind::Machine);
    let lacks_memory = alarms
        .iter()
        .any(|alarm| alarm.resource == AlarmResource::Memory)
        || rising_memory::is_rising(model, now);
    let needs_usage = (lacks_memory || slow::needs_usage(model, now)) && model.is_usage_cheap(now);
    machine
        .into_iter()
        .chain(needs_usage.then_some(SourceKind::Usage))
        .chain(slow::is_suspected(model, now).then_some(SourceKind::Load))
        .chain(lacks_disk.then_some(SourceKind::DataSpace))
}

/// The sources that say why a program is down, or a VIP split. Only the units are asked first, because this runs often.
fn for_diagnosis(model: &Model, now: Moment) -> BTreeSet<SourceKind> {
    let is_off = |unit: &Option<UnitState>| {
        matches!(
            unit,
            Some(UnitState::Inactive | UnitState::Failed | UnitState::Activating)
        )
    };
    let mut kinds = BTreeSet::new();
    if vip::is_split(model, now) {
        kinds.insert(SourceKind::Adverts);
    }
    for host in &model.inventory.hosts {
        let Some(units) = model.service(&host.name, now) else {
            continue;
        };
        let is_down = |node: &NodeName| {
            let state = model.node(node, now).state;
            matches!(state, NodeState::Down | NodeState::Restarting)
        };
        if is_off(&units.rabbitmq) && host.node.as_ref().is_some_and(is_down) {
            kinds.extend([SourceKind::StartFailure, SourceKind::Settings]);
        }
        let lacks_haproxy = is_off(&units.haproxy)
            && host.balancer.is_some()
            && model.haproxy_runs(&host.name, now) == Some(false);
        let daemon = model.keepalived(&host.name, now).map(|it| &it.daemon);
        if lacks_haproxy || matches!(daemon, Some(Daemon::Inactive | Daemon::Failed)) {
            kinds.insert(SourceKind::StartFailure);
            // To check its files, a stopped container would have to be started.
            let containers = &host.services.containers;
            if containers.haproxy.is_none() && containers.keepalived.is_none() {
                kinds.insert(SourceKind::ConfigCheck);
            }
        }
    }
    kinds
}

/// Whether a list of connections could open or clear D14, or show that its source works again.
fn needs_routes(model: &Model, now: Moment) -> bool {
    let rows = model.connections.last().map_or(&[][..], |page| &page.rows);
    let was_bypassed = || rows.iter().any(|row| row.route == Some(Route::Direct));
    let shows_routes = model
        .connection_count(now)
        .is_some_and(|count| count <= FEW);
    let has_failed = model.connections.failure().is_some();
    shows_routes
        && !slow::is_struggling(model, now)
        && (has_failed || model.may_be_bypassed(now) || was_bypassed())
}

/// With every broker down and a host silent, only the disks show the metadata store, and who stopped last.
fn needs_disks(model: &Model, now: Moment) -> bool {
    let is_silent = |node: &NodeName| model.node(node, now).state == NodeState::Unreachable;
    model.views(now).next().is_none() && model.members().iter().any(is_silent)
}

fn needs_addresses(model: &Model, now: Moment) -> bool {
    model.has_session_tables()
        && (clients::needs_addresses(model, now)
            || denials::needs_limits(model, now)
            || model
                .client_errors(now)
                .is_ok_and(|errors| !errors.is_empty()))
}

/// Whether the connections would name who holds a resource or falls behind, or would overrule a failed probe.
fn needs_clients(model: &Model, now: Moment) -> bool {
    model
        .inventory
        .nodes()
        .any(|(_, node)| admission::is_crowded(model, node, now))
        || denials::needs_limits(model, now)
        || near_limits::needs_connections(model, now)
        || door::closed(model, now).is_some()
        || (model.connection_count(now) <= Some(FEW)
            && (lagging::needs_connections(model, now) || ports::needs_connections(model, now)))
}

/// Whether a finding depends on bindings or permissions.
fn needs_catalog(model: &Model, now: Moment) -> bool {
    vanishing::needs_routes(model, now)
        || model.ongoing_denials(now).iter().any(|ongoing| {
            ongoing.denial.line.raw().contains(".declare caused")
                || (ongoing.denial.reason.vhost().is_none()
                    && model
                        .current_flow(now)
                        .is_some_and(|flow| !flow.stops.is_empty()))
        })
}

/// Whether the last report on streams was sound, and no member has come or gone since. Asking starts an Erlang VM.
fn are_streams_settled(model: &Model, now: Moment) -> bool {
    let newest = model
        .stream_readings(now)
        .max_by_key(|reading| reading.seen_at());
    let Some((report, age)) = newest.and_then(|reading| reading.last().zip(reading.age(now)))
    else {
        return false;
    };
    let members = model.members();
    // A voter may have left since.
    let mut voters = report.listed.iter().flatten();
    age.as_secs() < 900
        && voters.all(|node| model.is_member(node, now) != Some(false))
        && report.strangers().is_empty()
        && report.orphans().is_empty()
        && report
            .streams
            .iter()
            .all(|stream| stream.replicas.len() >= members.len().min(3))
        && members.iter().all(|node| {
            !report.has_lost(node) && model.is_back_for(node, now).is_none_or(|back| back > age)
        })
}
