//! The addresses of a link's ends, and the login for those on another broker. rmqtop never lends a link its own.

use crate::arguments::password::GivenPassword;
use crate::prelude::*;
use rmqtop_commands::LinkLogin;
use rmqtop_model::definitions::policy::given_name;
use rmqtop_model::{LinkDefinition, LinkUri, LinkUriError, Withheld};

pub(super) const URL: Arg = Arg {
    takes: Takes::Text(|text| fault(addresses(text))),
    value: "URL",
    ..OPTION
};

pub(super) const USER: Arg = Arg {
    key: "user",
    takes: Takes::Text(|text| fault(given_name(text, "a user"))),
    value: "USER",
    help: "who logs in at the other broker, unless the URL says so",
    ..OPTION
};

/// One URL, or several with spaces between them.
pub(super) fn addresses(typed: &str) -> Result<Vec<LinkUri>, LinkUriError> {
    let uris: Vec<LinkUri> = typed
        .split_whitespace()
        .map(LinkUri::parse)
        .collect::<Result<_, _>>()?;
    if uris.is_empty() {
        Err(LinkUriError::Malformed)
    } else {
        Ok(uris)
    }
}

/// Why a link could not log in.
#[derive(Debug, thiserror::Error)]
pub(super) enum LoginFault {
    #[error("{0}")]
    Unreadable(String),
    #[error("{0} names no user")]
    NoUser(Shown),
    #[error("there is no password for {0}")]
    NoPassword(Shown),
    #[error("this link logs in nowhere, so it takes no user or password")]
    Unused,
    #[error(
        "the ends of this link have different users, so it is not clear whose password this is"
    )]
    Ambiguous,
}

impl LoginFault {
    pub(super) fn instead(&self) -> &'static str {
        match self {
            Self::Unreadable(_) => "correct that; nothing was changed",
            Self::NoUser(_) | Self::NoPassword(_) => {
                "give the link a user of its own there: --user USER --password-file FILE"
            }
            Self::Unused => "leave them out, or give the URL of another broker",
            Self::Ambiguous => "add --user USER",
        }
    }
}

/// Gives `user` to the ends of `definition` that need one, and says whose password is new.
pub(super) fn complete(
    model: &Model,
    definition: &mut LinkDefinition,
    present: Option<&LinkDefinition>,
    (user, password): (Option<&str>, &GivenPassword),
) -> Result<LinkLogin, LoginFault> {
    let password = password.read(model).map_err(LoginFault::Unreadable)?;
    let stored: Vec<&LinkUri> = present
        .iter()
        .flat_map(|link| link.uris.values().flatten())
        .collect();
    let is_stored = |uri: &LinkUri| {
        stored
            .iter()
            .any(|other| other.to_string() == uri.to_string())
    };
    let mut remote: Vec<&mut LinkUri> = definition
        .uris
        .values_mut()
        .flatten()
        .filter(|uri| uri.needs_password())
        .collect();
    if remote.is_empty() && (user.is_some() || password.is_some()) {
        return Err(LoginFault::Unused);
    }
    if let Some(user) = user {
        let has_gap = remote.iter().any(|uri| uri.user().is_none());
        let is_named = remote.iter().any(|uri| uri.user().as_deref() == Some(user));
        let users: BTreeSet<Option<String>> = remote.iter().map(|uri| uri.user()).into_set();
        if !has_gap && !is_named && users.len() > 1 {
            return Err(LoginFault::Ambiguous);
        }
        for uri in &mut remote {
            if uri.user().is_none() || (!has_gap && !is_named) {
                **uri = uri.clone().logging_in_as(user);
            }
        }
    }
    let lacking: Vec<&LinkUri> = remote
        .iter()
        .map(|uri| &**uri)
        .filter(|uri| !is_stored(uri) && !stored.iter().any(|other| other.lends_password_to(uri)))
        .collect();
    let owner = match (&password, user) {
        (None, _) => None,
        (Some(_), Some(user)) => Some(user.to_owned()),
        (Some(_), None) if lacking.is_empty() => Some(only_user(remote.iter().map(|uri| &**uri))?),
        (Some(_), None) => Some(only_user(lacking.iter().copied())?),
    };
    for uri in lacking {
        let shown = Shown::new(&uri.to_string());
        if uri.user().is_none() {
            return Err(LoginFault::NoUser(shown));
        } else if uri.user() != owner {
            return Err(LoginFault::NoPassword(shown));
        }
    }
    Ok(LinkLogin {
        user: owner,
        password: Withheld(password),
    })
}

fn only_user<'u>(uris: impl Iterator<Item = &'u LinkUri>) -> Result<String, LoginFault> {
    let mut users = BTreeSet::new();
    for uri in uris {
        users.insert(
            uri.user()
                .ok_or_else(|| LoginFault::NoUser(Shown::new(&uri.to_string())))?,
        );
    }
    match (users.pop_first(), users.is_empty()) {
        (Some(user), true) => Ok(user),
        _ => Err(LoginFault::Ambiguous),
    }
}

/// What the plan says about the login.
pub(super) fn effect(login: &LinkLogin) -> Option<Effect> {
    let user = Shown::new(login.user.as_ref()?);
    Some(Effect::change(format!(
        "it logs in as {user} with the password that you gave; the broker stores that, and shows it to every policymaker of this vhost"
    )))
}
