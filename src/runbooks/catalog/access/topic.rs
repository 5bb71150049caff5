//! `permission-set --topic` and `permission-clear --topic`: the routing keys with which a user may publish to a topic
//! exchange, or bind to it. Without a topic permission, every key is allowed.

use super::clients_of;
use super::permission::{PermissionArgs, topic_lookup};
use crate::catalog::routes::DEADLINE;
use crate::effects::effect::Kind;
use crate::prelude::*;
use crate::steps::request::{Expected, Proof, RequestStep, fields, looked_up};
use rmqtop_commands::broker::api::path;
use rmqtop_commands::{Method, Request};
use serde_json::{Value, json};

const EVERY_KEY: &str = ".*";

#[derive(Debug, Clone, PartialEq, Eq)]
struct KeyPatterns {
    write: String,
    read: String,
}

struct TopicPermission<'a> {
    target: Target<'a>,
    given: &'a PermissionArgs,
    exchange: &'a str,
}

impl TopicPermission<'_> {
    fn present(&self) -> Result<Option<KeyPatterns>, String> {
        for row in looked_up(self.target, &topic_lookup(&self.given.vhost))? {
            let [user, exchange, write, read] =
                [0, 1, 2, 3].map(|at| row.get(at).and_then(Value::as_str).unwrap_or_default());
            if user == self.given.user.raw() && exchange == self.exchange {
                return Ok(Some(KeyPatterns {
                    write: write.to_owned(),
                    read: read.to_owned(),
                }));
            }
        }
        Ok(None)
    }

    fn describe(&self) -> String {
        let PermissionArgs { user, vhost, .. } = self.given;
        format!(
            "the topic permission of {user} on {} in vhost {vhost}",
            Shown::new(self.exchange)
        )
    }

    fn proof(&self, patterns: Option<&KeyPatterns>, which: &str) -> Proof {
        let (user, exchange) = (self.given.user.raw(), self.exchange);
        Proof {
            goal: format!(
                "{} is {}",
                self.describe(),
                patterns.map_or("absent", |_| which)
            ),
            path: path(["vhosts", self.given.vhost.0.raw(), "topic-permissions"]),
            expected: match patterns {
                Some(KeyPatterns { write, read }) => Expected::Present(fields(
                    json!({ "user": user, "exchange": exchange, "write": write, "read": read }),
                )),
                None => Expected::Absent(fields(json!({ "user": user, "exchange": exchange }))),
            },
        }
    }

    fn plan(
        &self,
        mut checks: Checks<'_>,
        effects: Vec<Effect>,
        before: Option<&KeyPatterns>,
        after: Option<&KeyPatterns>,
    ) -> Result<Draft, Refusal> {
        let (user, vhost) = (self.given.user.raw(), self.given.vhost.0.raw());
        let request = match after {
            Some(KeyPatterns { write, read }) => {
                let body = json!({ "exchange": self.exchange, "write": write, "read": read });
                Request::new(
                    Method::Put,
                    path(["topic-permissions", vhost, user]),
                    Some(body),
                )
            }
            None => Request::delete(path(["topic-permissions", vhost, user, self.exchange])),
        };
        let mut step = RequestStep {
            id: "topic-permission".to_owned(),
            title: format!("{} {}", after.map_or("clear", |_| "set"), self.describe()),
            deadline: DEADLINE,
            request: request.repeatable(),
            proof: self.proof(after, "as planned"),
        }
        .at(self.target);
        step.before.push(self.proof(before, "unchanged").question());
        let named = [("user", user), ("vhost", vhost), ("topic", self.exchange)];
        let undo = match before {
            Some(old) => {
                let patterns = [("write", &old.write), ("read", &old.read)]
                    .map(|(kind, keys)| (kind, if keys.is_empty() { "^$" } else { keys.as_str() }));
                Runbook::PermissionSet.with(named.into_iter().chain(patterns))
            }
            None => Runbook::PermissionClear.with(named),
        };
        Ok(checks
            .plan(self.target, effects, vec![step])?
            .undone_with(undo))
    }
}

pub(super) fn set(
    target: Target<'_>,
    mut checks: Checks<'_>,
    given: &PermissionArgs,
    exchange: &str,
) -> Result<Draft, Refusal> {
    let PermissionArgs { user, vhost, .. } = given;
    let shown = Shown::new(exchange);
    let report = target
        .model
        .vhost_report(vhost)
        .ok_or_else(|| checks.refused(target.model.vhost_gap(vhost)))?;
    if !report
        .exchanges
        .iter()
        .any(|row| row.name == exchange && row.kind == "topic")
    {
        let reason = format!("vhost {vhost} has no topic exchange {shown}");
        return checks.refuse(
            reason,
            format!(
                "{} shows them",
                target.model.aim.quoted(Rmqtop::List("exchanges"))
            ),
        );
    }
    let permission = TopicPermission {
        target,
        given,
        exchange,
    };
    let before = permission.present().map_err(|why| checks.refused(why))?;
    let old = before.clone().unwrap_or_else(|| KeyPatterns {
        write: EVERY_KEY.to_owned(),
        read: EVERY_KEY.to_owned(),
    });
    let after = KeyPatterns {
        write: given.write.clone().unwrap_or_else(|| old.write.clone()),
        read: given.read.clone().unwrap_or_else(|| old.read.clone()),
    };
    let mut effects = vec![Effect::change(format!(
        "on {shown} in vhost {vhost}, {user} may publish only with keys that match {}, and bind only with keys that match {}",
        Shown::new(&after.write),
        Shown::new(&after.read)
    ))
    .leading()];
    let may_narrow = |old: &str, new: &str| old != new && new != EVERY_KEY;
    if let Some(clients) = clients_of(target.model, Some(user.raw()), Some(vhost))
        && (may_narrow(&old.write, &after.write) || may_narrow(&old.read, &after.read))
    {
        let words = format!(
            "{clients} will lose the channel on which they use another key, with the message that they publish"
        );
        effects.push(Effect::interruption(words).of_kind(Kind::Outage));
    }
    effects.push(Effect::change(
        "the bindings that exist stay, and go on delivering",
    ));
    permission.plan(checks, effects, before.as_ref(), Some(&after))
}

pub(super) fn clear(
    target: Target<'_>,
    mut checks: Checks<'_>,
    given: &PermissionArgs,
    exchange: &str,
) -> Result<Draft, Refusal> {
    let permission = TopicPermission {
        target,
        given,
        exchange,
    };
    let before = permission.present().map_err(|why| checks.refused(why))?;
    let words = format!(
        "{} is removed, so every routing key is allowed there",
        permission.describe()
    );
    permission.plan(
        checks,
        vec![Effect::change(words).leading()],
        before.as_ref(),
        None,
    )
}
