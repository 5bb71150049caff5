//! `connection-limit`: caps the connections of a user or a virtual host.

use crate::catalog::access::clients_of;
use crate::catalog::policy::{VHOST, changing};
use crate::conditions::judge::vhost::limit_words;
use crate::effects::effect::Kind;
use crate::prelude::*;
use crate::steps::request::{Expected, Proof, RequestStep};
use rmqtop_commands::Request;
use rmqtop_commands::broker::api::request::limits_path;
use rmqtop_model::LimitOwner;
use rmqtop_model::definitions::policy::given_name;
use serde_json::json;

pub(crate) static LIMIT: RunbookSpec = RunbookSpec {
    name: "connection-limit",
    known_as: &["set_user_limits", "set_vhost_limits"],
    group: Group::Definitions,
    words: "limit the connections of a user or a virtual host",
    details: "Open connections stay; connection-close ends them.",
    args: &[
        Arg {
            key: "limit",
            place: Place::Word,
            takes: Takes::Text(|text| parse(text).map(drop)),
            value: "N|none",
            help: "the most connections; 0 keeps clients out",
            ..OPTION
        },
        Arg {
            key: "user",
            takes: Takes::Text(|text| fault(given_name(text, "a user"))),
            value: "USER",
            help: "the user to limit",
            ask: Some(|asking| {
                let user = asking.connections.first().and_then(|it| it.user.as_ref());
                Prompt::Text(user.map_or("", Shown::raw).to_owned())
            }),
            ..OPTION
        },
        Arg {
            default: None,
            help: "the virtual host to limit",
            ..VHOST
        },
    ],
    make: Some(|given| {
        let limit = words(given.read("limit", parse)?);
        let owner = match (given.has("user"), given.has("vhost")) {
            (true, false) => LimitOwner::User(given.shown("user")),
            (false, true) => LimitOwner::Vhost(VhostName(given.shown("vhost"))),
            _ => return Err(Fault::new("user", "give either --user or --vhost")),
        };
        Ok(Action::ConnectionLimit { limit, owner })
    }),
    harm: |action| {
        let lifts = matches!(action, Action::ConnectionLimit { limit, .. } if limit.raw() == NONE);
        if lifts { Harm::None } else { Harm::Disruption }
    },
    forbids: no_member_runs,
    requires: Requirements {
        asks: &[
            Ask::Of(SourceKind::Limits),
            Ask::Of(SourceKind::Connections),
        ],
        tags: &[ADMINISTRATOR],
        ..API_ONLY
    },
    ..USUAL
};

pub(crate) const NONE: &str = "none";
const DEADLINE: Duration = Duration::from_secs(30);

pub(crate) fn parse(text: &str) -> Result<Option<u64>, String> {
    match text.trim() {
        NONE => Ok(None),
        number => number
            .parse()
            .map(Some)
            .map_err(|_error| "give a number, or `none`".to_owned()),
    }
}

pub(crate) fn words(limit: Option<u64>) -> Shown {
    Shown::new(&limit.map_or_else(|| NONE.to_owned(), |it| it.to_string()))
}

pub(crate) fn step(target: Target<'_>, id: &str, owner: &LimitOwner, limit: Option<u64>) -> Step {
    let field = "/value/max-connections".to_owned();
    let expected = match limit {
        Some(most) => Expected::Present([(field, json!(most))].into_map()),
        None => Expected::Unset(field),
    };
    RequestStep {
        id: id.to_owned(),
        title: format!("set the connection limit of {owner} to {}", words(limit)),
        deadline: DEADLINE,
        request: Request::limit_connections(owner, limit),
        proof: Proof {
            goal: limit_words(owner, limit),
            path: limits_path(owner),
            expected,
        },
    }
    .at(target)
}

pub(crate) fn plan(
    target: Target<'_>,
    owner: &LimitOwner,
    limit: &Shown,
) -> Result<Draft, Refusal> {
    let (LimitOwner::User(name) | LimitOwner::Vhost(VhostName(name))) = owner;
    let mut checks = changing(target, [name.raw()])?;
    let limit = parse(limit.raw()).map_err(|why| checks.refused(why))?;
    let before = target
        .model
        .connection_limit(owner, target.now)
        .map_err(|why| checks.refused(why))?;
    let open = match owner {
        LimitOwner::User(user) => clients_of(target.model, Some(user.raw()), None),
        LimitOwner::Vhost(vhost) => clients_of(target.model, None, Some(vhost)),
    };
    let mut effects = vec![match limit {
        None => Effect::change(format!("{owner} may have any number of connections")).leading(),
        Some(0) => Effect::interruption(format!(
            "every new connection of {owner} is refused, but most releases let stream clients in, and a \
             local shovel needs none"
        )).of_kind(Kind::Outage).leading(),
        Some(most) => Effect::change(format!("new connections of {owner} are refused while it has {most} or more")).leading(),
    }];
    effects.extend(open.filter(|_| limit.is_some()).map(|open| {
        Effect::change(format!(
            "{open} will stay open, but the limit applies when they reconnect"
        ))
    }));
    let undo = Action::ConnectionLimit {
        limit: words(before),
        owner: owner.clone(),
    };
    Ok(checks
        .plan(target, effects, vec![step(target, "limit", owner, limit)])?
        .undone_with(Some(undo)))
}
