//! Fits a step to this user's access: a runbook if the configuration and the login allow it, and otherwise
//! what does the same by hand. `next` applies it to every finding; checks use it for a runbook inside a sentence.

use crate::causes::cause::NextStep;
use crate::findings::finding::Finding;
use crate::remedies::remedy::Remedy;
use rmqtop_model::{Model, NodeName, ServiceNames};
use rmqtop_runbooks::Runbook;
use rmqtop_runbooks::conditions::rights;

/// Replaces the runbooks of a finding that this user cannot run.
pub(super) fn fit(model: &Model, finding: &mut Finding) {
    for step in finding.causes.iter_mut().filter_map(|it| it.step.as_mut()) {
        if let NextStep::Run(remedy, _) = &*step {
            *step = step_for(model, remedy.clone(), None);
        }
    }
    if let Some(step @ NextStep::Manual(_)) = own_step(model, finding) {
        finding.runbook = None;
        finding.causes.push(step.into());
    }
}

/// The runbook of a finding, or its manual step.
pub(super) fn own_step(model: &Model, finding: &Finding) -> Option<NextStep> {
    let command = finding.command()?;
    let is_of_member = finding.runbook.as_ref().is_some_and(Remedy::takes_subject);
    let node = model.node_of(&finding.subject).filter(|_| is_of_member);
    Some(step_for(model, command, node.as_ref()))
}

/// The step that `runbook` takes on a member.
pub(crate) fn on_member(model: &Model, runbook: Runbook, node: &NodeName) -> NextStep {
    step_for(model, runbook.on(node).into(), Some(node))
}

/// The step that `remedy` takes, which has all its arguments.
pub(crate) fn on_cluster(model: &Model, remedy: impl Into<Remedy>) -> NextStep {
    step_for(model, remedy.into(), None)
}

fn step_for(model: &Model, remedy: Remedy, node: Option<&NodeName>) -> NextStep {
    if may_run(model, remedy.runbook, node) {
        return NextStep::Run(remedy, model.aim.clone());
    }
    let own = remedy.by_hand.clone();
    let step = own.or_else(|| member_by_hand(model, &remedy, node?));
    step.unwrap_or_else(|| by_hand(model, &remedy)).into()
}

/// Whether nothing that is known rules the runbook out.
pub(crate) fn may_run(model: &Model, runbook: Runbook, node: Option<&NodeName>) -> bool {
    let reaches = |node: &NodeName| {
        let host = model.inventory.host_of(node);
        host.is_some_and(|host| model.takes_commands(host))
    };
    // Such a user sees the connections of others, but may close only its own.
    let only_watches = model
        .user
        .last()
        .is_some_and(|user| user.has_any(&["monitoring"]) && !user.has_any(&["administrator"]));
    let is_allowed = if runbook == Runbook::ConnectionClose {
        !only_watches
    } else {
        // The others act on a member that is lost.
        runbook == Runbook::Forget || node.is_none_or(reaches)
    };
    is_allowed && rights::unavailable(runbook.spec(), model).is_none()
}

#[expect(
    clippy::wildcard_enum_match_arm,
    reason = "few runbooks act on one member"
)]
fn member_by_hand(model: &Model, remedy: &Remedy, node: &NodeName) -> Option<String> {
    let (usual, host) = (ServiceNames::default(), model.inventory.host_of(node));
    let services = host.map_or(&usual, |host| &host.services);
    let on = host.map_or_else(|| node.host_part(), |host| host.name.as_str());
    let order = |verb: &str| services.ordering(&services.broker, verb);
    let ctl = |verb: &str| services.tool(&format!("rabbitmqctl {verb}"));
    let command = match remedy.runbook {
        Runbook::StartNode => order("start"),
        Runbook::StopNode if remedy.kills => {
            format!("{}, then {}", order("kill -s KILL"), order("start"))
        }
        Runbook::StopNode => order("stop"),
        Runbook::RestartNode => order("restart"),
        Runbook::StartApp => ctl("start_app"),
        Runbook::RestartApp => format!("{}, then {}", ctl("stop_app"), ctl("start_app")),
        Runbook::Revive => services.tool("rabbitmq-upgrade revive"),
        Runbook::QuorumGrow => format!(
            "{}, and for each stream {}",
            services.tool(&format!("rabbitmq-queues grow {node} all")),
            services.tool(&format!(
                "rabbitmq-streams add_replica --vhost VHOST STREAM {node}"
            ))
        ),
        Runbook::CookieAlign => format!(
            "copy .erlang.cookie from a running member, with its owner and mode, then {}",
            order("start")
        ),
        _ => return None,
    };
    Some(format!("{command} on {on}"))
}

/// Steps that can lose data have no recipe here: their plans make checks that a sentence cannot.
#[expect(
    clippy::wildcard_enum_match_arm,
    reason = "findings offer few runbooks"
)]
fn by_hand(model: &Model, remedy: &Remedy) -> String {
    let usual = ServiceNames::default();
    let first = model.inventory.nodes().next();
    let services = first.map_or(&usual, |(host, _)| &host.services);
    let ctl = |words: &str| services.tool(&format!("rabbitmqctl {words}"));
    match remedy.runbook {
        Runbook::StartCluster => format!(
            "{} on the hosts of all stopped members at once; they wait for each other",
            services.ordering(&services.broker, "start")
        ),
        Runbook::RecoverPartition => "choose the side to keep; on every member of the other side \
            `rabbitmqctl stop_app`, and then on each `rabbitmqctl start_app`: what only that side \
            accepted is lost"
            .to_owned(),
        Runbook::CertificateReload => format!(
            "{} on each broker's host, and reload HAProxy where it serves the certificate",
            ctl("eval 'ssl:clear_pem_cache().'")
        ),
        Runbook::ConnectionClose => "restart that client, or have an administrator close its \
            connections in the management UI"
            .to_owned(),
        Runbook::ConnectionLimit => {
            "have an administrator change it under Admin, Limits in the management UI".to_owned()
        }
        Runbook::LinkRestart => "once its cause is gone, have an administrator restart it under \
            Admin, Shovel Status or Federation Status in the management UI"
            .to_owned(),
        Runbook::ClientsRebalance => {
            "restart some clients; the load balancers then spread them anew".to_owned()
        }
        Runbook::VipMove => {
            "stop keepalived on the holder of the VIP, so that a standby takes it".to_owned()
        }
        runbook if runbook.requirements().runs_commands() => format!(
            "have somebody with root on the hosts run the runbook {remedy} (`rmqtop init root@HOST` \
             sets that up)"
        ),
        _ => format!("have an administrator of the broker run the runbook {remedy}"),
    }
}
