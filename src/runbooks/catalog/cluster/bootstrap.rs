//! Owns `bootstrap`: builds the configured cluster from new hosts: packages, names, management API and its user,
//! one cookie, members, load balancers, VIP. It keeps what already exists, so running it again later adds a
//! broker or a load balancer.

mod boot;
mod broker;
mod entry;
mod firewall;
mod flags;
mod fronts;
mod names;
mod packages;
mod queues;
mod settings;
mod user;

use crate::action::PackageManner;
use crate::conditions::contained;
use crate::conditions::judge::network;
use crate::prelude::*;
use broker::Broker;
use packages::Lack;
use rmqtop_model::hosts::machine::CLOCK_SLACK;

pub(crate) static BOOTSTRAP: RunbookSpec = RunbookSpec {
    name: "bootstrap",
    known_as: &["new cluster"],
    group: Group::Cluster,
    words: "build the configured cluster on new hosts",
    details: "Sets up firewalls, host names, broker settings, plugins, users, cookie, members, load balancers and VIP. What already exists \
        is kept: to add a host, add it to the configuration and run this again. With --install, apt, \
        dnf or yum installs what a host lacks (dnf and yum were tested only in a simulation).",
    args: &[
        Arg {
            key: "install",
            takes: Takes::Flag {
                field: "packages",
                off: "they are installed",
                on: "install what is missing",
            },
            label: "packages",
            help: "install RabbitMQ, HAProxy, socat and keepalived where they are missing",
            ..OPTION
        },
        ACCEPT_SIDE_EFFECTS,
    ],
    harm: |_| Harm::Disruption,
    takes_down: Down::Current,
    outside: Some(Outside {
        programs: &[Program::Broker, Program::Haproxy, Program::Keepalived],
        why: contained::FILES,
        instead: || {
            "configure the containers where they are defined; then join adds each node".into()
        },
    }),
    // A host that was just set up may still be starting its broker.
    patience: Duration::from_secs(40),
    requires: Requirements {
        asks: &[
            Ask::Of(SourceKind::Contents),
            Ask::Of(SourceKind::NodeFiles),
            Ask::Of(SourceKind::Names),
            Ask::Of(SourceKind::Cookie),
            Ask::Of(SourceKind::Machine),
            Ask::Of(SourceKind::Packages),
            Ask::Of(SourceKind::ConfigFiles),
            Ask::Of(SourceKind::ConfigCheck),
            Ask::Of(SourceKind::Firewall),
            Ask::Of(SourceKind::Settings),
            Ask::Of(SourceKind::DirectCanary),
        ],
        ..on_hosts(&[Tool::Ctl, Tool::Service, Tool::Queues])
    },
    ..USUAL
};

/// The deadline for steps that take only seconds.
const SHORT: Duration = Duration::from_secs(60);

pub(crate) fn plan(asked: Asked<'_>, manner: PackageManner) -> Result<Draft, Refusal> {
    let mut checks = Checks::new(asked.action);
    let lacks = packages::lacks(asked, manner)?;
    let brokers = broker::all(asked, &lacks)?;
    checks.found(&INSTALLED, packages::answer(&lacks, &brokers));
    let first = first(&brokers, &mut checks)?;
    let members: BTreeSet<&NodeName> = first.status.members().into_set();
    let new: Vec<&Broker<'_>> = brokers
        .iter()
        .filter(|it| !members.contains(it.node))
        .collect();
    checks.found(&BLANK, broker::blank(&new, first));
    let mut steps: Vec<Step> = lacks.iter().map(Lack::step).collect();
    steps.extend(network(asked, &brokers, &mut checks)?);
    let settings = settings::plan(asked, &brokers, first);
    steps.extend(settings.writes);
    steps.extend(
        first
            .restart()
            .into_iter()
            .filter(|_| settings.restarts_first),
    );
    let users = user::step(asked, first)?;
    let closing = entry::closing(asked, users.as_ref());
    steps.extend(users);
    steps.extend(new.iter().filter_map(|it| it.cookie(asked, first)));
    steps.extend(new.iter().flat_map(|it| it.join(first)));
    let others = brokers.iter().filter(|it| it.node != first.node);
    steps.extend(others.map(Broker::api));
    steps.extend(first.cluster_name(asked));
    steps.extend(flags::step(asked, first));
    steps.extend(settings.proofs);
    let all: Vec<&NodeName> = brokers.iter().map(|it| it.node).collect();
    let mut effects = Vec::new();
    match queues::step(asked, first, all.len()) {
        Ok(step) => steps.extend(step),
        Err(why) => effects.push(Effect::change(why)),
    }
    if !new.is_empty() {
        let names = and(new.iter().map(|it| it.node));
        effects.push(Effect::change(format!(
            "no data is lost on {names}: only blank nodes join"
        )));
    }
    let before = steps.len();
    fronts::add(
        asked,
        &all,
        settings.evidence,
        &mut checks,
        &mut steps,
        &mut effects,
    )?;
    steps.extend(boot::steps(asked, &steps));
    steps.extend(fronts::canary(asked).filter(|_| steps.len() > before));
    let plan = checks.plan(asked, effects, steps)?;
    Ok(plan.closing(closing))
}

/// The broker that the others join: the one that knows the most members or, on a tie, is in use.
fn first<'b, 'a>(
    brokers: &'b [Broker<'a>],
    checks: &mut Checks<'_>,
) -> Result<&'b Broker<'a>, Refusal> {
    let worth = |it: &&Broker<'_>| (it.status.members().count(), it.is_used());
    let first = brokers.iter().rev().max_by_key(worth);
    let Some(first) = first else {
        return Err(checks.refused("the configuration names no broker"));
    };
    let members: BTreeSet<&NodeName> = first.status.members().into_set();
    let is_lost =
        |it: &&Broker<'_>| it.node != first.node && members.contains(it.node) && it.is_alone();
    if let Some(lost) = brokers.iter().find(is_lost) {
        let reason = format!(
            "{} lists {} as a member, but that node is new or has lost its data",
            first.node, lost.node
        );
        let instead = advice!(
            "let the cluster forget it first: {}",
            Runbook::Forget.on(lost.node)
        );
        return checks.refuse(reason, instead);
    }
    Ok(first)
}

/// The steps after which the hosts find and reach each other.
fn network(
    asked: Asked<'_>,
    brokers: &[Broker<'_>],
    checks: &mut Checks<'_>,
) -> Result<Vec<Step>, Refusal> {
    let (mut steps, opened) = firewall::plan(asked, brokers);
    let nodes: Vec<NodeName> = brokers.iter().map(|it| it.node.clone()).collect();
    let mut met = network::met(asked.model, &nodes, asked.now);
    // The ports are tested again once the firewalls are open, before anything else changes.
    let again = steps
        .first()
        .filter(|_| met.verdict == Verdict::Failed)
        .map(|step| {
            let title = "check that the hosts reach each other";
            let step = Step::new("ports", title, step.host.clone(), Duration::from_secs(20));
            step.proved_by([Question::ports_open(nodes)])
        });
    if again.is_some() {
        met = warning("firewalls block some ports; the run opens them, and tests again");
    }
    checks.found(&FIREWALLS, opened);
    checks.found(&PORTS, met);
    checks.found(&CLOCKS, clocks(asked));
    checks.verdict()?;
    steps.extend(names::steps(asked, brokers)?);
    steps.extend(again);
    Ok(steps)
}

/// Compares the hosts with each other: the clock of this machine may be the wrong one.
fn clocks(asked: Asked<'_>) -> Judgement {
    let mut clocks = Vec::new();
    for host in asked.model.inventory.hosts.iter().map(|host| &host.name) {
        match asked.model.clock_ahead(host, asked.now) {
            Some(ahead) => clocks.push((ahead, host)),
            None => return unknown(format!("the clock of {host} could not be read")),
        }
    }
    match (clocks.iter().min(), clocks.iter().max()) {
        (Some((least, late)), Some((most, early))) if most.abs_diff(*least) > CLOCK_SLACK => {
            no(format!(
                "{early} is {} s ahead of {late}: logs and rates will not line up; set up NTP",
                most - least
            ))
        }
        _ => yes(format!("they differ by at most {CLOCK_SLACK} s")),
    }
}
