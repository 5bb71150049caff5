//! `run-undo`. The engine turns it into the way back that a journal has; the planner here serves the ways back that are
//! lists of edits, and that therefore need no more rights than their run did.

use super::{VhostSite, WITH_ROUTES, binding, creation, queue_declare, rerouting};
use crate::advice::undo::{UndoArguments, changed_since};
use crate::arguments::consent::Consent;
use crate::prelude::*;
use crate::steps::deploy::UNDO;
use rmqtop_forecast::routing::route_change::edit;
use rmqtop_forecast::{Edit, QueueDeclaration};
use rmqtop_model::{Bound, ExchangeRow, Feature, VhostReport};

pub(crate) static RUN_UNDO: RunbookSpec = RunbookSpec {
    name: "run-undo",
    group: Group::Definitions,
    words: "take back what one run changed",
    details: "It needs the rights that the run needed, and is refused if it would overwrite a later change.",
    args: &[
        Arg {
            key: "run",
            place: Place::Word,
            label: "run",
            help: "its id in the journal",
            ask: None,
            ..UNDO
        },
        ACCEPT_SIDE_EFFECTS,
    ],
    harm: |_| Harm::None,
    forbids: no_member_runs,
    requires: Requirements {
        follow_ups,
        optional_tag: Some((POLICYMAKER, creation::BRIDGING)),
        ..WITH_ROUTES
    },
    ..USUAL
};

fn follow_ups(asked: Asked<'_>) -> Vec<Fact> {
    let edits = UndoArguments::from_action(asked.action)
        .unwrap_or_default()
        .edits;
    let mut facts = rerouting::traffic(asked);
    for edit in edits {
        if let (Edit::Unbind(added), Some(vhost)) = (&edit, asked.action.vhost()) {
            facts.push(Fact::Details(binding::listed(
                vhost,
                &added.source,
                &added.to,
            )));
        } else if matches!(edit, Edit::DeclareExchange(_)) {
            facts.push(Fact::Source(SourceKind::Admission));
        }
    }
    facts
}

/// The name of a queue or an exchange that somebody has declared otherwise since.
fn conflict(report: &VhostReport, edit: &Edit) -> Option<Shown> {
    if let Edit::DeclareExchange(old) = edit {
        let present = ExchangeRow {
            policy: old.policy.clone(),
            ..report.exchange(&old.name)?.clone()
        };
        return (present != *old).then(|| Shown::new(&old.name));
    }
    let Edit::DeclareQueue(old) = edit else {
        return None;
    };
    let (name, present) = report.queues.iter().find(|(name, _)| *name == old.name)?;
    let traits = |queue: &QueueDeclaration| {
        (
            queue.queue_type(),
            queue_declare::without_type(&queue.arguments),
            queue.is_transient,
            queue.is_auto_delete,
        )
    };
    (traits(&QueueDeclaration::from_report(name, present)) != traits(old)).then(|| name.0.clone())
}

/// Removes the edits that the broker would refuse, and returns the names that are gone for good.
fn drop_orphans(report: &VhostReport, edits: &mut Vec<Edit>) -> BTreeSet<Shown> {
    let mut gone = BTreeSet::new();
    let mut after = report.clone();
    edits.retain(|edit| {
        let missing = match edit {
            Edit::DeclareQueue(queue) if queue.name.0.raw().starts_with("amq.") => {
                Some(queue.name.0.clone())
            }
            Edit::Bind(binding) => [Bound::Exchange(binding.source.clone()), binding.to.clone()]
                .iter()
                .find(|end| !after.has(end))
                .map(Bound::name),
            Edit::Unbind(binding) if !after.bindings.contains(binding) => return false,
            Edit::DeclareQueue(_)
            | Edit::DeclareExchange(_)
            | Edit::Unbind(_)
            | Edit::DeleteExchange(_)
            | Edit::DeleteQueue(_) => None,
        };
        if let Some(name) = missing {
            gone.insert(name);
            return false;
        }
        edit::apply(&mut after, std::slice::from_ref(edit));
        true
    });
    gone
}

/// A classic queue must not get the default type of its virtual host, nor wait for a member that is away.
fn fit_to_cluster(Target { model, now, .. }: Target<'_>, queue: &mut QueueDeclaration) {
    if model
        .capability(now)
        .version
        .is_none_or(|version| version.has(Feature::ImportsDefaultType))
    {
        queue
            .arguments
            .entry(queue_declare::TYPE.to_owned())
            .or_insert_with(|| "classic".into());
    }
    queue
        .node
        .take_if(|node| model.sees_members() && model.node(node, now).state != NodeState::Running);
}

fn headline(vhost: &VhostName, edits: &[Edit]) -> Effect {
    let mut objects = Vec::new();
    for edit in edits {
        match edit {
            Edit::DeclareQueue(queue) => objects.push(format!("the queue {}", queue.name)),
            Edit::DeclareExchange(exchange) => {
                objects.push(format!("the exchange {}", Shown::new(&exchange.name)));
            }
            Edit::Unbind(binding) => {
                return Effect::change(format!(
                    "the binding from {} to {} is removed",
                    Shown::new(&binding.source),
                    binding.to.name()
                ));
            }
            Edit::Bind(_) | Edit::DeleteExchange(_) | Edit::DeleteQueue(_) => {}
        }
    }
    let bindings = count(
        edits.iter().filter_map(Edit::new_binding).count(),
        "binding",
    );
    Effect::change(if objects.is_empty() {
        format!("vhost {vhost} gets back {bindings}")
    } else {
        format!("vhost {vhost} gets back {}, with {bindings}", some(objects))
    })
}

pub(crate) fn plan(
    target: Target<'_>,
    args: &UndoArguments,
    consent: Consent,
) -> Result<Draft, Refusal> {
    let mut edits = args.edits.clone();
    if edits.is_empty() {
        return Checks::new(target.action).refuse(
            "the journal of that run was not read",
            "`rmqtop runs` shows the runs of this machine",
        );
    }
    let mut site = VhostSite::of(target, &[])?;
    if let Some(name) = edits.iter().find_map(|edit| conflict(site.report, edit)) {
        return Err(changed_since(
            target.action,
            &format!("{name} was declared again with other settings"),
        ));
    }
    let gone = drop_orphans(site.report, &mut edits);
    let orphans = format!(
        "the bindings of {} cannot come back, because that is gone for good",
        some(&gone)
    );
    if edits.is_empty() {
        let reason = if gone.is_empty() {
            "nothing is left to undo"
        } else {
            &orphans
        };
        return site.checks.refuse(reason, "nothing needs to be done");
    }
    let mut effects = vec![headline(&site.vhost, &edits).leading()];
    effects.extend((!gone.is_empty()).then(|| Effect::change(orphans)));
    let mut steps = Vec::new();
    for edit in &mut edits {
        if let Edit::DeclareQueue(queue) = edit {
            fit_to_cluster(target, queue);
        } else if let Edit::Unbind(added) = edit {
            steps.push(binding::unbind_step(&mut site, added)?);
        }
    }
    site.edit(&edits, effects, steps, consent)
}
