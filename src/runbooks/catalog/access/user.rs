//! `user-set` and `user-delete`.

use super::{ADMINISTERING, BrokerUser, USER, accounts, clients_of, is_own, require_account};
use crate::arguments::password::{GivenPassword, PASSWORD, PASSWORD_FILE, outer_blanks};
use crate::catalog::policy::changing;
use crate::catalog::routes::DEADLINE;
use crate::effects::effect::Kind;
use crate::prelude::*;
use crate::steps::request::{Expected, Proof, RequestStep, fields};
use rmqtop_commands::broker::api::path;
use rmqtop_commands::{Disrupts, Method, Password, Request};
use rmqtop_model::Withheld;
use rmqtop_model::text::words::nearest;
use serde::{Deserialize, Serialize};
use serde_json::json;

pub(crate) static SET: RunbookSpec = RunbookSpec {
    name: "user-set",
    known_as: &["add_user", "set_user_tags", "change_password"],
    group: Group::Access,
    words: "add a user, or change its tags or password",
    details: "Settings that you omit stay unchanged. No plan or journal has the password or its hash.",
    args: &[
        USER,
        PASSWORD,
        Arg {
            key: "tags",
            takes: Takes::Text(|text| tags(text).map(drop)),
            value: "TAGS",
            help: "management, policymaker, monitoring or administrator, with commas; an application needs none",
            ..OPTION
        },
        PASSWORD_FILE,
    ],
    harm: |_| Harm::None,
    forbids: no_member_runs,
    requires: ADMINISTERING,
    ..USUAL
};

pub(crate) static DELETE: RunbookSpec = RunbookSpec {
    name: "user-delete",
    known_as: &["delete_user"],
    group: Group::Access,
    words: "delete a user, and close its connections",
    details: "The definitions are saved first.",
    args: &[USER, ACCEPT_SIDE_EFFECTS],
    harm: |_| Harm::Disruption,
    forbids: no_member_runs,
    requires: ADMINISTERING,
    ..USUAL
};

/// The arguments of `user-set`. No journal has the password.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct UserArgs {
    pub(crate) user: Shown,
    #[serde(flatten)]
    pub(crate) password: GivenPassword,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    tags: Option<String>,
}

const TAGS: [&str; 5] = [
    "administrator",
    "monitoring",
    "policymaker",
    "management",
    "impersonator",
];
const NONE: &str = "none";

/// The broker takes any tag, so one that is nearly a known one is a mistake.
fn tags(text: &str) -> Result<Vec<String>, String> {
    let all: Vec<&str> = text.split([',', ' ']).filter(|it| !it.is_empty()).collect();
    let mistyped = all
        .iter()
        .filter(|it| !TAGS.contains(it))
        .find_map(|it| Some((it, nearest(it, TAGS)?)));
    match (all.as_slice(), mistyped) {
        ([], _) => Err(format!("name the tags, or {NONE}")),
        ([NONE], _) => Ok(Vec::new()),
        (_, Some((typed, meant))) => Err(format!(
            "the tag {} has no effect; did you mean {meant}?",
            Shown::new(typed)
        )),
        (all, None) => Ok(all.iter().map(|it| (*it).to_owned()).collect()),
    }
}

fn tag_words(tags: &[String]) -> String {
    match tags {
        [] => "no tag".to_owned(),
        [one] => format!("the tag {}", Shown::new(one)),
        several => format!("the tags {}", and(several.iter().map(|it| Shown::new(it)))),
    }
}

fn is_administrator(tags: &[String]) -> bool {
    tags.iter().any(|it| it == "administrator")
}

/// Refuses to take away what rmqtop, or the last administrator, needs to get in.
fn keep_access(
    target: Target<'_>,
    checks: &mut Checks<'_>,
    all: &[BrokerUser],
    (user, loses_tag, loses_login): (&str, bool, bool),
) -> Result<(), Refusal> {
    let shown = Shown::new(user);
    if loses_tag
        && all
            .iter()
            .all(|it| it.name == user || !is_administrator(&it.tags))
    {
        return checks.refuse(
            format!("{shown} is the last administrator"),
            "give another user the tag administrator first",
        );
    } else if (loses_tag || loses_login) && is_own(target.model, user) {
        return checks.refuse(
            format!("rmqtop logs in as {shown}, and would lock itself out"),
            "do this as another administrator",
        );
    }
    Ok(())
}

fn set_step(
    target: Target<'_>,
    all: &[BrokerUser],
    (user, tags): (&str, &[String]),
    new: Option<String>,
) -> Step {
    let (object, shown) = (path(["users", user]), Shown::new(user));
    let listed = if all.iter().any(|it| it.has_tags_as_text) {
        json!(tags.join(","))
    } else {
        json!(tags)
    };
    let verb = match new {
        None => "set_user_tags",
        Some(_) if all.iter().any(|it| it.name == user) => "change_password",
        Some(_) => "add_user",
    };
    let by_hand = [verb, user]
        .map(str::to_owned)
        .into_iter()
        .chain(tags.iter().filter(|_| new.is_none()).cloned())
        .collect();
    let is_kept = new.is_none();
    let request = Request::new(
        Method::Put,
        object.clone(),
        Some(json!({ "tags": tags.join(",") })),
    )
    .repeatable();
    let mut step = RequestStep {
        id: "user".to_owned(),
        title: format!("set the user {shown}"),
        deadline: DEADLINE,
        request: Request {
            password: Some(Password {
                is_kept,
                new: Withheld(new),
                by_hand,
            }),
            ..request
        },
        proof: Proof {
            goal: format!("{shown} exists with {}", tag_words(tags)),
            path: object,
            expected: Expected::Present(fields(json!({ "tags": listed }))),
        },
    }
    .at(target);
    step.already.retain(|_| is_kept);
    step
}

pub(crate) fn set(target: Target<'_>, given: &UserArgs) -> Result<Draft, Refusal> {
    let shown = given.user.clone();
    let user = shown.raw();
    let mut checks = changing(target, [user])?;
    let all = accounts(target, &mut checks)?;
    let read = given
        .password
        .read(target.model)
        .and_then(|new| Ok((new, given.tags.as_deref().map(tags).transpose()?)));
    let (new, wanted) =
        read.or_else(|why| checks.refuse(why, "correct that; nothing was changed"))?;
    let had = all
        .iter()
        .find(|it| it.name == user)
        .map(|it| it.tags.clone());
    if new.is_none() && (had.is_none() || wanted.is_none()) {
        let reason = if had.is_none() {
            format!("there is no user {shown}, and a new one needs a password")
        } else {
            "nothing was asked for".to_owned()
        };
        return checks.refuse(
            reason,
            "give --password-file FILE, or --tags for an existing user",
        );
    }
    let tags = wanted.or_else(|| had.clone()).unwrap_or_default();
    let loses_tag = had.as_deref().is_some_and(is_administrator) && !is_administrator(&tags);
    keep_access(target, &mut checks, &all, (user, loses_tag, new.is_some()))?;
    let (mut effects, undo) = match &had {
        None => {
            let first = Effect::change(format!(
                "the user {shown} is added, with {}",
                tag_words(&tags)
            ))
            .leading();
            (
                vec![
                    first,
                    Effect::change("it can use no virtual host until permission-set gives it one"),
                ],
                Runbook::UserDelete.with([("user", user)]),
            )
        }
        Some(had) => change(target, user, (had, &tags), new.is_some()),
    };
    effects.extend(new.as_deref().and_then(outer_blanks));
    let steps = vec![set_step(target, &all, (user, &tags), new)];
    Ok(checks.plan(target, effects, steps)?.undone_with(undo))
}

pub(crate) fn delete(target: Target<'_>, shown: &Shown) -> Result<Draft, Refusal> {
    let user = shown.raw();
    let mut checks = changing(target, [user])?;
    let all = accounts(target, &mut checks)?;
    let account = require_account(target.model, &all, user, &mut checks)?;
    keep_access(
        target,
        &mut checks,
        &all,
        (user, is_administrator(&account.tags), true),
    )?;
    let hit = match clients_of(target.model, Some(user), None) {
        Some(clients) => {
            Effect::interruption(format!("{clients} will be closed, and cannot come back"))
        }
        None => Effect::change("it has no connection now"),
    };
    let effects = vec![
        Effect::change(format!(
            "the user {shown} is deleted, with its permissions in every virtual host"
        ))
        .leading(),
        hit,
    ];
    let object = path(["users", user]);
    let step = RequestStep {
        id: "delete".to_owned(),
        title: format!("delete the user {shown}"),
        deadline: DEADLINE,
        request: Request::delete(object.clone()).disrupting(Disrupts::ConnectionsOf(shown.clone())),
        proof: Proof {
            goal: format!("there is no user {shown}"),
            path: object,
            expected: Expected::Absent([].into()),
        },
    };
    Ok(checks
        .plan(target, effects, vec![step.at(target)])?
        .restorable(target.node))
}

/// The effects on a user who exists, and the way back.
fn change(
    target: Target<'_>,
    user: &str,
    (had, tags): (&[String], &[String]),
    has_password: bool,
) -> (Vec<Effect>, Option<Action>) {
    let shown = Shown::new(user);
    let tagged = if had == tags {
        format!("still has {}", tag_words(had))
    } else {
        format!("gets {} instead of {}", tag_words(tags), tag_words(had))
    };
    let first = Effect::change(format!(
        "{shown} {tagged}, and {}",
        if has_password {
            "gets a new password"
        } else {
            "keeps its password"
        }
    ))
    .leading();
    let hit = clients_of(target.model, Some(user), None).filter(|_| has_password);
    let hit = hit.map(|it| {
        Effect::interruption(format!(
            "{it} will stay open, but cannot come back with the old password"
        ))
        .of_kind(Kind::Outage)
    });
    let old = if had.is_empty() {
        NONE.to_owned()
    } else {
        had.join(",")
    };
    let undo = Runbook::UserSet
        .with([("user", user), ("tags", &old)])
        .filter(|_| !has_password && had != tags);
    (std::iter::once(first).chain(hit).collect(), undo)
}
