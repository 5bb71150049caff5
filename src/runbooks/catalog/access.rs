//! The runbooks for users, their permissions, and virtual hosts.

pub(crate) mod limit;
pub(crate) mod permission;
mod topic;
pub(crate) mod user;
pub(crate) mod virtual_host;

use super::routes::completions;
use crate::prelude::*;
use crate::steps::request::{looked_up, lookup};
use rmqtop_model::definitions::policy::given_name;
use rmqtop_model::text::words;
use rmqtop_model::{ApplicationName, ConnectionRow};
use serde_json::Value;

const USER: Arg = Arg {
    key: "user",
    place: Place::Word,
    takes: Takes::Text(|text| fault(given_name(text, "a user"))),
    value: "USER",
    help: "the user's name",
    completes: |typed, typing| {
        let users = typing.model.catalog.last().and_then(|it| it.users.as_ref());
        completions(
            typed,
            users.into_iter().flatten().map(|(name, _)| name.raw()),
        )
    },
    ..OPTION
};

const ADMINISTERING: Requirements = Requirements {
    asks: &[Ask::Of(SourceKind::Connections)],
    looks_into: |_| vec![users_lookup()],
    tags: &[ADMINISTRATOR],
    ..API_ONLY
};

fn users_lookup() -> Subject {
    lookup("users?columns=name,tags", &["name", "tags"])
}

/// A user of the broker's own.
struct BrokerUser {
    name: String,
    tags: Vec<String>,
    /// Before 3.9 the broker lists tags as one text.
    has_tags_as_text: bool,
}

fn accounts(target: Target<'_>, checks: &mut Checks<'_>) -> Result<Vec<BrokerUser>, Refusal> {
    let rows = looked_up(target, &users_lookup()).map_err(|why| checks.refused(why))?;
    let account = |row: &Vec<Value>| {
        let tags = row.get(1)?;
        let listed = tags
            .as_array()
            .into_iter()
            .flatten()
            .filter_map(Value::as_str);
        let all = listed
            .chain(tags.as_str().into_iter().flat_map(|it| it.split(',')))
            .filter(|it| !it.is_empty());
        Some(BrokerUser {
            name: row.first()?.as_str()?.to_owned(),
            tags: all.map(str::to_owned).collect(),
            has_tags_as_text: tags.is_string(),
        })
    };
    Ok(rows.iter().filter_map(account).collect())
}

fn require_account<'a>(
    model: &Model,
    all: &'a [BrokerUser],
    name: &str,
    checks: &mut Checks<'_>,
) -> Result<&'a BrokerUser, Refusal> {
    all.iter().find(|it| it.name == name).map_or_else(
        || {
            let meant = words::nearest(name, all.iter().map(|it| it.name.as_str()));
            let instead = meant.map_or_else(
                || {
                    advice!(
                        "{} shows them, and {} adds one",
                        model.aim.quoted(Rmqtop::List("users")),
                        Runbook::UserSet.named()
                    )
                },
                |it| advice!("did you mean {}?", Shown::new(it)),
            );
            checks.refuse(format!("there is no user {}", Shown::new(name)), instead)
        },
        Ok,
    )
}

/// Whether rmqtop itself logs in as this user.
fn is_own(model: &Model, user: &str) -> bool {
    let logins = [
        model.user.last().map(|it| it.name.raw()),
        Some(&model.inventory.api.user),
        model.inventory.amqp.user.as_deref(),
    ];
    logins.contains(&Some(user))
}

/// `3 connections of billing and shop`; `None` if there is none.
fn clients(model: &Model, is_meant: impl Fn(&ConnectionRow) -> bool) -> Option<String> {
    let page = model.connections.last();
    let listed = page.into_iter().flat_map(|page| &page.rows);
    let rows: Vec<&ConnectionRow> = listed.filter(|it| is_meant(it)).collect();
    if rows.is_empty() && page.is_none_or(|page| !page.is_whole()) {
        return Some("any clients (the connections are not known)".to_owned());
    }
    let names: BTreeSet<ApplicationName> = rows
        .iter()
        .map(|row| model.identity_of(row).application.clone())
        .into_set();
    (!rows.is_empty()).then(|| format!("{} of {}", count(rows.len(), "connection"), some(names)))
}

/// The connections of a user, in one virtual host or in all.
pub(super) fn clients_of(
    model: &Model,
    user: Option<&str>,
    vhost: Option<&VhostName>,
) -> Option<String> {
    clients(model, |it| {
        user.is_none_or(|user| it.user.as_ref().is_some_and(|own| own.raw() == user))
            && vhost.is_none_or(|vhost| it.vhost.as_ref() == Some(vhost))
    })
}
