//! Owns the questions on a terminal, and the login for a broker that no configuration names.

use anyhow::{Context, bail};
use rmqtop_sources::discover::accepts;
use rmqtop_sources::discover::entry::PASSWORD_ENV;
use rmqtop_sources::{ApiAccess, ApiTarget, BrokerUrl};
use secrecy::SecretString;
use std::io::{self, BufRead, IsTerminal, Write};

/// RabbitMQ's default user, whose password is the same word.
pub(super) const GUEST: &str = "guest";

/// Whether questions may be asked.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Questions {
    /// If there is a terminal.
    Allowed,
    Never,
}

impl Questions {
    pub(crate) fn are_answered(self) -> bool {
        self == Self::Allowed && io::stdin().is_terminal() && io::stderr().is_terminal()
    }
}

/// Prompts the user. An empty answer selects the default; end of input is an error.
pub(crate) fn ask(question: &str, default: &str) -> anyhow::Result<String> {
    write!(io::stderr().lock(), "{question}")?;
    let mut answer = String::new();
    if io::stdin().lock().read_line(&mut answer)? == 0 {
        bail!("no answer; nothing was written");
    }
    let answer = answer.trim();
    Ok(if answer.is_empty() { default } else { answer }.to_owned())
}

pub(super) fn ask_user(host: &str) -> anyhow::Result<String> {
    ask(&format!("RabbitMQ user at {host} [{GUEST}]: "), GUEST)
}

pub(super) fn ask_password(user: &str, host: &str) -> anyhow::Result<SecretString> {
    let question = format!("password of {user} at {host} (it is not saved): ");
    let answer = rpassword::prompt_password(question).context("no password was given")?;
    Ok(SecretString::from(answer))
}

pub(super) fn password_of_variable() -> Option<SecretString> {
    let password = std::env::var(PASSWORD_ENV).ok();
    password.filter(|it| !it.is_empty()).map(SecretString::from)
}

/// Adds what the URL lacks: the password of the variable, `guest` if a broker on this machine accepts
/// it, and then the operator's answers. Without a terminal the login may stay incomplete.
pub(crate) async fn complete(
    target: &mut ApiTarget,
    url: &BrokerUrl,
    access: &ApiAccess,
    questions: Questions,
) -> anyhow::Result<()> {
    target.password = target.password.take().or_else(password_of_variable);
    let is_complete = target.user.is_some() && target.password.is_some();
    let may_be_guest = url.is_loopback() && target.user.as_ref().is_none_or(|it| it == GUEST);
    if may_be_guest && !is_complete {
        let password = target.password.clone().unwrap_or_else(|| GUEST.into());
        if accepts(target, access, GUEST, &password).await == Some(true) {
            (target.user, target.password) = (Some(GUEST.to_owned()), Some(password));
        }
    }
    if !questions.are_answered() {
        return Ok(());
    }
    let user = target.user.take().map_or_else(|| ask_user(&url.host), Ok)?;
    if target.password.is_none() {
        target.password = Some(ask_password(&user, &url.host)?);
    }
    target.user = Some(user);
    Ok(())
}
