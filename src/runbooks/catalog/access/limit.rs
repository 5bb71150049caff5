//! `channel-limit` and `queue-limit`: the limits of a user and a virtual host besides their connections.

use super::{ADMINISTERING, USER, accounts, clients_of, require_account, users_lookup};
use crate::catalog::clients::connection_limit::{NONE, parse, words};
use crate::catalog::policy::{VHOST, changing};
use crate::catalog::routes::DEADLINE;
use crate::prelude::*;
use crate::steps::request::{Expected, Proof, RequestStep, looked_up, lookup};
use rmqtop_commands::broker::api::request::limits_path;
use rmqtop_commands::{Method, Request};
use rmqtop_model::LimitOwner;
use serde_json::json;

const LIMIT: Arg = Arg {
    key: "limit",
    place: Place::Word,
    takes: Takes::Text(|text| parse(text).map(drop)),
    value: "N|none",
    help: "the most that it may have",
    ..OPTION
};

const NEEDS: Requirements = Requirements {
    looks_into: |action| {
        [users_lookup()]
            .into_iter()
            .chain(CountLimit::of(action).map(|limit| limit.lookup()))
            .collect()
    },
    ..ADMINISTERING
};

pub(crate) static CHANNELS: RunbookSpec = RunbookSpec {
    name: "channel-limit",
    group: Group::Definitions,
    words: "limit the channels of a user",
    details: "Open channels stay.",
    args: &[
        LIMIT,
        Arg {
            place: Place::Needed,
            help: "the user to limit",
            ..USER
        },
    ],
    harm,
    forbids: no_member_runs,
    requires: NEEDS,
    ..USUAL
};

pub(crate) static QUEUES: RunbookSpec = RunbookSpec {
    name: "queue-limit",
    group: Group::Definitions,
    words: "limit the number of queues in a virtual host",
    details: "The queues that exist stay.",
    args: &[
        LIMIT,
        Arg {
            help: "the virtual host to limit",
            ..VHOST
        },
    ],
    harm,
    forbids: no_member_runs,
    requires: NEEDS,
    ..USUAL
};

fn harm(action: &Action) -> Harm {
    match CountLimit::of(action) {
        Some(limit) if limit.typed.raw() == NONE => Harm::None,
        Some(_) | None => Harm::Disruption,
    }
}

struct CountLimit<'a> {
    owner: LimitOwner,
    /// What it counts.
    noun: &'static str,
    typed: &'a Shown,
}

impl<'a> CountLimit<'a> {
    fn of(action: &'a Action) -> Option<Self> {
        if let Action::ChannelLimit { limit, user } = action {
            Some(Self {
                owner: LimitOwner::User(user.clone()),
                noun: "channel",
                typed: limit,
            })
        } else if let Action::QueueLimit { limit, vhost } = action {
            Some(Self {
                owner: LimitOwner::Vhost(vhost.clone()),
                noun: "queue",
                typed: limit,
            })
        } else {
            None
        }
    }

    fn field(&self) -> String {
        format!("value/max-{}s", self.noun)
    }

    fn lookup(&self) -> Subject {
        lookup(&limits_path(&self.owner), &[&self.field()])
    }

    fn describe(&self, most: Option<u64>) -> String {
        let Self { owner, noun, .. } = self;
        most.map_or_else(
            || format!("{owner} may have any number of {noun}s"),
            |most| format!("{owner} may have {}", count(most, noun)),
        )
    }

    fn step(&self, target: Target<'_>, most: Option<u64>) -> Step {
        let Self { owner, noun, .. } = self;
        let object = format!("{}/max-{noun}s", limits_path(owner));
        let field = format!("/{}", self.field());
        let (request, expected) = match most {
            Some(most) => (
                Request::new(Method::Put, object, Some(json!({ "value": most }))),
                Expected::Present([(field, json!(most))].into()),
            ),
            None => (Request::delete(object), Expected::Unset(field)),
        };
        RequestStep {
            id: "limit".to_owned(),
            title: format!("set the {noun} limit of {owner} to {}", words(most)),
            deadline: DEADLINE,
            request: request.repeatable(),
            proof: Proof {
                goal: self.describe(most),
                path: limits_path(owner),
                expected,
            },
        }
        .at(target)
    }
}

pub(crate) fn plan(target: Target<'_>) -> Result<Draft, Refusal> {
    let limit = CountLimit::of(target.action)
        .ok_or_else(|| Checks::new(target.action).refused("it names no limit"))?;
    let (LimitOwner::User(name) | LimitOwner::Vhost(VhostName(name))) = &limit.owner;
    let mut checks = changing(target, [name.raw()])?;
    let most = parse(limit.typed.raw()).map_err(|why| checks.refused(why))?;
    let rows = looked_up(target, &limit.lookup()).map_err(|why| checks.refused(why))?;
    let before = words(rows.iter().flatten().find_map(serde_json::Value::as_u64));
    let (clients, undo) = match &limit.owner {
        LimitOwner::User(user) => {
            let all = accounts(target, &mut checks)?;
            require_account(target.model, &all, user.raw(), &mut checks)?;
            (
                clients_of(target.model, Some(user.raw()), None),
                Action::ChannelLimit {
                    limit: before,
                    user: user.clone(),
                },
            )
        }
        LimitOwner::Vhost(vhost) => (
            clients_of(target.model, None, Some(vhost)),
            Action::QueueLimit {
                limit: before,
                vhost: vhost.clone(),
            },
        ),
    };
    let mut effects = vec![Effect::change(limit.describe(most)).leading()];
    if let Some(clients) = clients
        && most.is_some()
    {
        let noun = limit.noun;
        effects.push(Effect::change(format!(
            "{clients} will keep what they have, but get no new {noun} at the limit"
        )));
    }
    Ok(checks
        .plan(target, effects, vec![limit.step(target, most)])?
        .undone_with(Some(undo)))
}
