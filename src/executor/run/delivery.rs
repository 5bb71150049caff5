//! Owns the material that a change needs from another host before it can be sent. Only data
//! encrypted for the receiving host passes through this process, and it is neither shown nor
//! stored.

use super::links::Links;
use rmqtop_commands::{Change, CookieVerb, Permit, PublicKey, Read, Sealed, UnitName};
use rmqtop_connections::{CommandOutcome, MoveWatch, Output, Printed, RemoteError};
use rmqtop_model::{FailureKind, HostName, Shown};
use rmqtop_runbooks::Step;
use std::borrow::Cow;
use std::time::Duration;

/// How long a host may take to generate a key, or to encrypt.
const LIMIT: Duration = Duration::from_secs(20);
const NO_WAY: &str = "no commands can be run on it";

/// Sends the change of a step, once, in `unit`, with the material it needs from another host.
/// Only a move has a `watch`.
pub(crate) async fn send(
    links: &Links,
    permit: &Permit,
    step: &Step,
    change: &Change,
    unit: &UnitName,
    printed: &Printed,
    watch: Option<MoveWatch>,
) -> CommandOutcome {
    let Some(link) = links.get(&step.host) else {
        return CommandOutcome::NotSent(fault(&step.host, NO_WAY));
    };
    let limit = step.deadline;
    match (ready(links, permit, &step.host, change).await, watch) {
        (Ok(change), Some(watch)) => {
            link.change_watching(permit, &change, unit, limit, printed, watch)
                .await
        }
        (Ok(change), None) => link.change_in(permit, &change, unit, limit, printed).await,
        (Err(error), _) => CommandOutcome::NotSent(error),
    }
}

/// The change as it can be sent to the host `to`: unaltered, or with the material from another
/// host.
///
/// # Errors
///
/// Why it cannot be sent. Nothing was changed: at most a key was made that nobody uses.
async fn ready<'a>(
    links: &Links,
    permit: &Permit,
    to: &HostName,
    change: &'a Change,
) -> Result<Cow<'a, Change>, RemoteError> {
    let Change::Cookie {
        verb:
            CookieVerb::Take {
                from,
                service,
                running,
            },
    } = change
    else {
        return Ok(Cow::Borrowed(change));
    };
    let (Some(here), Some(there)) = (links.get(to), links.get(from)) else {
        return Err(fault(from, NO_WAY));
    };
    let verb = CookieVerb::Key;
    let key = match here.change(permit, &Change::Cookie { verb }, LIMIT).await {
        CommandOutcome::Ended(output) => {
            PublicKey::parse(&output.stdout).ok_or_else(|| failed(to, "make a key", &output))?
        }
        CommandOutcome::NotSent(error) | CommandOutcome::Lost(error) => return Err(error),
        CommandOutcome::TimedOut | CommandOutcome::Answered(_) | CommandOutcome::Looked(_) => {
            return Err(fault(to, "it did not generate a key in time"));
        }
    };
    let output = there.read(&Read::SealedCookie { key }, LIMIT).await?;
    let sealed = Sealed::parse(&output.stdout)
        .filter(|_| output.code == Some(0))
        .ok_or_else(|| failed(from, "encrypt its cookie", &output))?;
    let verb = CookieVerb::Open {
        sealed,
        service: service.clone(),
        running: running.clone(),
    };
    Ok(Cow::Owned(Change::Cookie { verb }))
}

/// The error for a failed command. Omits the output, which is a secret between two hosts.
fn failed(host: &HostName, what: &str, output: &Output) -> RemoteError {
    let why = output.stderr.lines().next().unwrap_or("no reason given");
    fault(host, &format!("it could not {what}: {why}"))
}

fn fault(host: &HostName, words: &str) -> RemoteError {
    RemoteError {
        destination: Shown::new(host.as_str()),
        kind: FailureKind::Server,
        message: Shown::new(words),
    }
}
