//! `definitions-restore`: brings back what a saved export has and the cluster lacks. It deletes nothing.
//! An import would apply policies in any order, and a limit that applies for a moment drops messages for
//! good; so each policy is a step of its own, the highest priority first.
//! An import also starts shovels before it declares queues, and a shovel declares what it misses without
//! its type and arguments; so parameters come last.

pub(crate) mod at_boot;
mod changes;
mod losses;
mod routes;

use crate::advice::undo::changed_since;
use crate::arguments::consent::{self, ACCEPT_LOSS, Consent};
use crate::catalog::policy::{VHOST, asks, changing};
use crate::catalog::routes::creation::numbered;
use crate::catalog::routes::rerouting::RouteOutlook;
use crate::prelude::*;
use crate::steps::deploy::UNDO;
use changes::Changes;
use rmqtop_commands::ApiCall;
use rmqtop_forecast::Outcome;
use rmqtop_forecast::routing::route_change::traffic_subjects;
use rmqtop_model::PolicyLayer;
use rmqtop_model::{
    Admission, DefinedObject, Definitions, DefinitionsPart, Feature, PolicyRule, SavedDefinitions,
};

pub(crate) static RESTORE: RunbookSpec = RunbookSpec {
    name: "definitions-restore",
    known_as: &["import_definitions"],
    group: Group::Definitions,
    words: "restore definitions from a saved copy",
    details: "Definitions include users, policies, queues and bindings. It adds what is missing, overwrites what differs, and deletes nothing. A copy holds no messages.",
    args: &[
        Arg {
            key: "from",
            place: Place::Word,
            takes: Takes::Text(|_| Ok(())),
            value: "RUN|FILE",
            help: "a run that saved definitions, or an export",
            ..OPTION
        },
        Arg {
            default: None,
            help: "the virtual host to restore into; from an export of a whole cluster, restore only this one",
            ..VHOST
        },
        Arg {
            help: "restores only what this run deleted, and overwrites nothing",
            ..UNDO
        },
        ACCEPT_LOSS,
    ],
    harm: |_| Harm::Disruption,
    forbids: no_member_runs,
    requires: Requirements {
        asks: &[
            Ask::Of(SourceKind::Links),
            Ask::Of(SourceKind::Definitions),
            Ask::Of(SourceKind::OperatorPolicies),
        ],
        follow_ups,
        tags: &[ADMINISTRATOR],
        ..API_ONLY
    },
    ..USUAL
};

/// The export, and then the virtual hosts whose messages it may affect.
fn follow_ups(Asked { action, model, .. }: Asked<'_>) -> Vec<Fact> {
    let Action::DefinitionsRestore { from, vhost, .. } = action else {
        return Vec::new();
    };
    let (Some(Ok(saved)), Some(live)) = (&model.saved_definitions, model.definitions.last()) else {
        return vec![Fact::Export {
            from: from.clone(),
            vhost: vhost.as_ref().map(|vhost| vhost.0.raw().to_owned()),
        }];
    };
    let saved = &saved.definitions;
    let parts = [
        DefinitionsPart::Policies,
        DefinitionsPart::Parameters,
        DefinitionsPart::Exchanges,
        DefinitionsPart::Bindings,
    ];
    let rules = parts.into_iter().flat_map(|part| saved.of(part));
    let changed: Vec<&DefinedObject> = rules
        .filter(|it| live.find(&it.id).is_none_or(|present| !present.is_like(it)))
        .collect();
    let mut access = changes::ACCESS.into_iter().flat_map(|part| saved.of(part));
    let overwrites_access = access.any(|object| {
        live.find(&object.id)
            .is_some_and(|present| !present.is_like(object))
    });
    let limits = changed
        .iter()
        .any(|it| it.is_operator_policy() && live.has_vhost(it.text("vhost")));
    let mut facts = message_facts(&changed, live, model);
    facts.extend(limits.then_some(Fact::NewStatistics));
    let mut restrictions = [
        DefinitionsPart::TopicPermissions,
        DefinitionsPart::Parameters,
    ]
    .into_iter()
    .flat_map(|part| saved.of(part));
    let hits_clients = overwrites_access || restrictions.any(changes::is_restriction);
    facts.extend(hits_clients.then_some(Fact::Source(SourceKind::Connections)));
    facts
}

/// The virtual hosts whose messages the `changed` objects may affect, with their traffic.
fn message_facts(changed: &[&DefinedObject], live: &Definitions, model: &Model) -> Vec<Fact> {
    let mut subjects = Vec::new();
    for name in live
        .of(DefinitionsPart::Vhosts)
        .map(|vhost| vhost.text("name"))
    {
        let affects =
            |object: &&DefinedObject| object.text("vhost") == name || object.reads_vhost(name);
        if changed.iter().any(affects) {
            let vhost = VhostName::new(name);
            subjects.extend(traffic_subjects(model, &vhost));
            subjects.push(Subject::Vhost(vhost));
        }
    }
    subjects.into_iter().map(Fact::Details).collect()
}

const DEADLINE: Duration = Duration::from_secs(120);
/// The objects of one request: the broker limits its size, and must finish it within the deadline.
const BATCH: usize = 2000;

/// What the plan says about the messages that policies and shovels touch.
fn of_messages(outcome: &Result<Outcome, String>) -> RouteOutlook {
    let (answer, effects) = match outcome {
        Ok(it) => (
            consent::answer(
                it.losses(),
                "no message is dropped, as last counted".to_owned(),
                "drain those queues, or remove that entry from a copy of the file",
            ),
            consent::effects(it),
        ),
        Err(gap) => (unknown(gap.as_str()), vec![consent::uncounted(gap)]),
    };
    RouteOutlook {
        effects,
        objections: vec![answer],
        rests_on_statistics: false,
    }
}

fn import_step(
    target: Target<'_>,
    id: &str,
    saved: &SavedDefinitions,
    objects: &[&DefinedObject],
) -> Step {
    // Older releases need no `x-queue-type`, and some then refuse a client that declares without it.
    let version = target.model.capability(target.now).version;
    let is_typed = version.is_none_or(|it| it.has(Feature::ImportsDefaultType));
    let only: Vec<_> = objects
        .iter()
        .map(|it| {
            if is_typed {
                it.typed_id()
            } else {
                it.id.clone()
            }
        })
        .collect();
    let title = format!(
        "import {} from {}",
        match objects {
            [one] if one.id.part == DefinitionsPart::Parameters => one.id.name().to_string(),
            _ => count(only.len(), "definition"),
        },
        Shown::new(&saved.path)
    );
    let proof = Question::all_defined(&only);
    let call = ApiCall::Import {
        file: saved.path.clone(),
        digest: saved.digest.clone(),
        only,
    };
    asks(target, id, title, DEADLINE, call).proved_by([proof])
}

fn policy_step(
    target: Target<'_>,
    number: usize,
    rule: &PolicyRule,
    losing: Option<&Vec<QueueName>>,
) -> Step {
    let title = format!("restore the policy {} of vhost {}", rule.name, rule.vhost);
    let mut step = asks(
        target,
        &format!("policy-{number}"),
        title,
        DEADLINE,
        ApiCall::SetPolicy { rule: rule.clone() },
    );
    step.before.extend(losing.map(|it| {
        Question::policy_loses_only(
            &rule.vhost,
            &rule.name,
            Some(rule.clone()),
            it,
            PolicyLayer::Ordinary,
        )
    }));
    step.proved_by([Question::policy_is(rule)])
}

/// What is restored, in the order of the steps.
#[derive(Default)]
struct Stages<'a> {
    /// The limits that must be raised for the queues.
    limits: Vec<&'a DefinedObject>,
    objects: Vec<&'a DefinedObject>,
    /// The steps for new exchanges with their bindings.
    routes: Vec<Step>,
    /// They let clients in, who must not find an exchange without its bindings or its policy.
    /// A topic permission may need its exchange.
    permissions: Vec<&'a DefinedObject>,
    policies: Vec<(&'a DefinedObject, PolicyRule)>,
    parameters: Vec<&'a DefinedObject>,
}

impl<'a> Stages<'a> {
    /// `own_user` needs its permissions for the steps themselves.
    fn of(changes: &Changes<'a>, own_user: &str) -> Self {
        let mut stages = Self::default();
        let adds_routes = changes.restored().any(|object| {
            matches!(
                object.id.part,
                DefinitionsPart::Exchanges | DefinitionsPart::Policies
            )
        });
        for object in changes.restored() {
            match object.policy() {
                Some(rule) => stages.policies.push((object, rule)),
                None if changes.makes_room(object) => stages.limits.push(object),
                None if object.id.part == DefinitionsPart::Parameters => {
                    stages.parameters.push(object);
                }
                None if adds_routes
                    && (object.id.part == DefinitionsPart::TopicPermissions
                        || (object.id.part == DefinitionsPart::Permissions
                            && object.text("user") != own_user)) =>
                {
                    stages.permissions.push(object);
                }
                None => stages.objects.push(object),
            }
        }
        stages
            .policies
            .order_by_key(|(it, rule)| (it.is_operator_policy(), std::cmp::Reverse(rule.priority)));
        stages
    }

    fn steps(
        &self,
        target: Target<'_>,
        saved: &SavedDefinitions,
        policy: impl Fn(usize, &PolicyRule) -> Step,
    ) -> Vec<Step> {
        let imports = |id: &str, objects: &[&DefinedObject]| -> Vec<Step> {
            let ids =
                std::iter::once(id.to_owned()).chain((2_usize..).map(|it| format!("{id}-{it}")));
            let batches = objects.chunks(BATCH).zip(ids);
            batches
                .map(|(batch, id)| import_step(target, &id, saved, batch))
                .collect()
        };
        let mut steps = imports("limits", &self.limits);
        steps.extend(imports("import", &self.objects));
        steps.extend(numbered(self.routes.clone()));
        let imports_later = self.policies.is_empty() && !self.parameters.is_empty();
        if steps.is_empty() && !imports_later {
            steps.push(import_step(target, "import", saved, &[]));
        }
        for (number, (object, rule)) in (1..).zip(&self.policies) {
            steps.push(if object.is_operator_policy() {
                import_step(target, &format!("policy-{number}"), saved, &[object])
            } else {
                policy(number, rule)
            });
        }
        steps.extend(imports("permissions", &self.permissions));
        steps.extend(imports("parameters", &self.parameters));
        steps
    }
}

pub(crate) fn plan(target: Target<'_>, from: &Shown, consent: Consent) -> Result<Draft, Refusal> {
    let Target { model, now, .. } = target;
    let mut checks = changing(target, [])?;
    let saved = model
        .saved_definitions
        .as_ref()
        .ok_or_else(|| checks.refused(format!("{from} was not read")))?;
    let saved = saved.as_ref().map_err(|why| checks.refused(why))?;
    let live = model
        .definitions
        .known(SourceKind::Definitions, now)
        .map_err(|why| checks.refused(why))?;
    let version = model.capability(now).version;
    let cluster = Admission {
        live,
        saved: &saved.definitions,
        version: version.as_ref(),
    };
    let mut changes = Changes::of(target, cluster);
    if saved.is_own {
        changes.skip_orphans();
    }
    if let Some(rejections) = changes.rejections() {
        let instead = format!(
            "correct or remove those entries in a copy of {}",
            Shown::new(&saved.path)
        );
        return checks.refuse(rejections, instead);
    }
    if let Some(changed) = changes
        .differing()
        .filter(|_| target.action.reverts().is_some() && !saved.is_earlier_link)
    {
        return Err(changed_since(
            target.action,
            &format!("{changed} exists again, with other settings"),
        ));
    }
    let mut stages = Stages::of(&changes, &model.inventory.api.user);
    let (steps, mut outlook) = routes::extract(target, live, &mut stages.objects);
    stages.routes = steps;
    // A link that comes back only goes on with its work.
    let new_links = if saved.is_earlier_link {
        &[][..]
    } else {
        &stages.parameters
    };
    let outcome = losses::foresee(target, live, &stages.policies, new_links);
    outlook.add(of_messages(&outcome));
    let effects = changes.effects(model);
    let losing = outcome.ok().map(|it| consent::queues(it.losses()));
    let steps = stages.steps(target, saved, |number, rule| {
        let losing = losing
            .as_ref()
            .filter(|_| live.has_vhost(rule.vhost.0.raw()));
        policy_step(target, number, rule, losing)
    });
    Ok(outlook
        .plan(target, &mut checks, effects, steps, consent)?
        .copying(vec![target.node.clone()]))
}
