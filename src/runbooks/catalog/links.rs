//! The runbooks for shovels and federation upstreams, and the steps that they share.

mod login;
pub(crate) mod restart;
pub(crate) mod shovel;
mod shovel_outlook;
pub(crate) mod upstream;

use super::policy::{asks, changing};
use crate::arguments::hint::{Completion, Typing};
use crate::catalog::routes::completions;
use crate::prelude::*;
use rmqtop_commands::broker::api::path;
use rmqtop_commands::{ApiCall, Disrupts, LinkLogin, Method, Request};
use rmqtop_model::definitions::policy::given_name;
use rmqtop_model::text::words::nearest;
use rmqtop_model::{LinkDefinition, LinkKind, LinkName, LinkSide};
use serde_json::json;

/// A link that cannot connect tries again after five seconds, and then shows its reason.
const DEADLINE: Duration = Duration::from_secs(20);
/// A link that fails on its first message runs for a moment.
const STEADY: Duration = Duration::from_secs(2);

const NAME: Arg = Arg {
    key: "name",
    place: Place::Word,
    takes: Takes::Text(|text| fault(given_name(text, "a link"))),
    value: "NAME",
    help: "its name",
    completes: complete_name,
    ..OPTION
};

const ON_CONFIRM: &str = "on-confirm";
const ACK_MODE: Arg = Arg {
    key: "ack-mode",
    takes: Takes::OneOf(&[
        (
            ON_CONFIRM,
            "once the destination has confirmed it; the default for a new link",
        ),
        ("on-publish", "once it was sent, so a failure can lose it"),
        ("no-ack", "at once, so a failure can lose it"),
    ]),
    value: "MODE",
    label: "acknowledges",
    help: "when a message leaves its source",
    ask: Some(|_| {
        let modes = [ON_CONFIRM, "on-publish", "no-ack"].map(|mode| Choice::new(mode, mode));
        Prompt::pick(
            [
                vec![Choice::new("", "as before").noted("on-confirm for a new link")],
                modes.into(),
            ]
            .concat(),
        )
    }),
    ..OPTION
};

const NEEDS: Requirements = Requirements {
    asks: &[
        Ask::Of(SourceKind::Links),
        Ask::Of(SourceKind::OperatorPolicies),
    ],
    tags: &[ADMINISTRATOR],
    ..API_ONLY
};

fn complete_name(typed: &str, typing: Typing<'_>) -> Vec<Completion> {
    let all = typing
        .model
        .links
        .last()
        .and_then(|report| report.definitions.as_ref());
    completions(
        typed,
        all.into_iter().flatten().map(|link| link.id.name.raw()),
    )
}

/// What each of these planners starts from.
struct LinkSite<'a> {
    target: Target<'a>,
    checks: Checks<'a>,
    id: LinkName,
    present: Option<&'a LinkDefinition>,
}

impl<'a> LinkSite<'a> {
    fn of(target: Target<'a>) -> Result<Self, Refusal> {
        let id = target
            .action
            .link()
            .ok_or_else(|| Checks::new(target.action).refused("it names no link"))?;
        let mut checks = changing(target, [id.vhost.0.raw(), id.name.raw()])?;
        checks.verdict()?;
        let present = target
            .model
            .link_definition(&id, target.now)
            .map_err(|why| checks.refused(why))?;
        Ok(Self {
            target,
            checks,
            id,
            present,
        })
    }

    /// Without the plugin, the broker would refuse the definition, or never show whether it runs.
    fn require_plugin(&mut self) -> Result<(), Refusal> {
        let kind = self.id.kind;
        if self
            .target
            .model
            .links
            .last()
            .is_some_and(|report| report.unlisted.contains(&kind))
        {
            let plugin = kind.plugin();
            return self.checks.refuse(
                format!("the plugin {plugin} is not enabled"),
                format!(
                    "run `rabbitmq-plugins enable {plugin}` on every member; that needs no restart"
                ),
            );
        }
        Ok(())
    }

    /// A request for its parameter, which stops the links that it has now.
    fn request(&self, method: Method, body: Option<serde_json::Value>) -> Request {
        let LinkName { kind, vhost, name } = &self.id;
        let mut request = Request::new(
            method,
            path(["parameters", kind.component(), vhost.0.raw(), name.raw()]),
            body,
        );
        let links = self
            .target
            .model
            .links
            .last()
            .map_or_default(|report| report.states_of(&self.id));
        for link in links {
            let vhost = vhost.clone();
            request = request.disrupting(match link.id.clone() {
                Some(id) if *kind == LinkKind::Federation => Disrupts::Link { vhost, id },
                Some(_) | None => Disrupts::Shovel {
                    vhost,
                    name: name.clone(),
                },
            });
        }
        request.repeatable()
    }

    /// The request is sent only while the link is as the plan found it, so that its way back is right.
    fn step(&self, id: &str, verb: &str, request: Request) -> Step {
        let title = format!("{verb} the {}", self.id);
        let mut step = asks(self.target, id, title, DEADLINE, ApiCall::Request(request));
        step.before.push(match self.present {
            Some(present) => Question::link_is(present),
            None => Question::no_link(&self.id),
        });
        step
    }

    /// Sets the definition, and waits until it runs if it `has_links`.
    fn set(mut self, change: LinkChange, mut effects: Vec<Effect>) -> Result<Draft, Refusal> {
        let LinkChange {
            definition,
            login,
            has_links,
        } = change;
        let has_new_password = login.user.is_some();
        let mut request = self.request(Method::Put, Some(json!({ "value": definition.value() })));
        let is_unchanged = !has_new_password
            && self
                .present
                .is_some_and(|present| present.value() == definition.value());
        if is_unchanged {
            effects.push(Effect::change("it has these settings already"));
        } else if self.present.is_some() && has_links {
            effects.push(Effect::change(
                "it restarts; the messages that were on their way may arrive twice",
            ));
        }
        if definition.ack_mode() != ON_CONFIRM {
            let mode = Shown::new(definition.ack_mode());
            effects.push(Effect::possible_loss(format!(
                "with {mode}, a message is lost if the destination refuses it or the connection breaks"
            )));
        }
        // Another end may have a password that this plan does not know of.
        request.link_login = definition
            .uris
            .values()
            .flatten()
            .any(|uri| uri.host().is_some() || uri.user().is_some())
            .then_some(login);
        let mut proof = vec![Question::link_is(&definition)];
        proof.extend(has_links.then(|| Question::link_up(&self.id)));
        let mut step = self
            .step("link", "set", request)
            .proved_by(proof)
            .steady_for(STEADY);
        // Nothing shows which password the broker has.
        if has_new_password && self.present.is_some() {
            step.already.clear();
        }
        let draft = self.checks.plan(self.target, effects, vec![step])?;
        if self.present.is_some() {
            return Ok(draft.restorable(self.target.node));
        }
        let LinkName { kind, vhost, name } = self.id;
        Ok(draft.undone_with(Some(match kind {
            LinkKind::Shovel => Action::ShovelDelete { name, vhost },
            LinkKind::Federation => Action::UpstreamDelete { name, vhost },
        })))
    }
}

/// What a link is to become.
struct LinkChange {
    definition: LinkDefinition,
    login: LinkLogin,
    /// An upstream that no policy names has none.
    has_links: bool,
}

pub(super) fn delete(target: Target<'_>) -> Result<Draft, Refusal> {
    let mut site = LinkSite::of(target)?;
    let id = site.id.clone();
    let Some(present) = site.present else {
        let all = target
            .model
            .links
            .last()
            .and_then(|report| report.definitions.as_ref());
        let alike = || {
            all.into_iter()
                .flatten()
                .map(|link| &link.id)
                .filter(|other| other.kind == id.kind)
        };
        let meant = nearest(id.name.raw(), alike().map(|other| other.name.raw()));
        let instead =
            match alike().find(|other| other.name == id.name || Some(other.name.raw()) == meant) {
                Some(other) => format!("did you mean the {other}?"),
                None => format!(
                    "{} shows them",
                    target.model.aim.quoted(Rmqtop::List("links"))
                ),
            };
        return site.checks.refuse(format!("there is no {id}"), instead);
    };
    let source = present.end(LinkSide::Source);
    let mut effects = vec![
        Effect::change(format!(
            "the {id} is deleted, and takes no more messages from {source}"
        ))
        .leading(),
    ];
    if id.kind == LinkKind::Federation {
        effects.push(Effect::change("the policies that name it stay; its queues on the upstream broker may stay too, and fill up"));
    } else if let Some(queue) = present.queue(LinkSide::Source) {
        effects.push(Effect::change(format!(
            "new messages wait in {queue}, unless it has another consumer"
        )));
    }
    let step = site.step("delete", "delete", site.request(Method::Delete, None));
    let steps = vec![step.proved_by([Question::no_link(&id)])];
    Ok(site
        .checks
        .plan(target, effects, steps)?
        .restorable(target.node))
}

/// The runbook that changes a link, with the answers that show it as it is.
pub fn editor_of(link: &LinkDefinition) -> (Runbook, Vec<(&'static str, String)>) {
    let (runbook, mut answers) = match link.id.kind {
        LinkKind::Shovel => (Runbook::ShovelSet, shovel::answers(link)),
        LinkKind::Federation => (Runbook::UpstreamSet, upstream::answers(link)),
    };
    answers.push(("name", link.id.name.raw().to_owned()));
    answers.push(("vhost", link.id.vhost.0.raw().to_owned()));
    answers.extend(
        link.text(ACK_MODE.key)
            .map(|mode| (ACK_MODE.key, mode.to_owned())),
    );
    (runbook, answers)
}
