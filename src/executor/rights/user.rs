//! Owns the tags and permissions that the management API user needs, and checks which it has.

use super::runbooks::{Verdict, only_for};
use super::{Kind, Known, Need, State};
use rmqtop_commands::broker::api::{ADMINISTRATORS, WATCHERS};
use rmqtop_commands::shell::argv::quoted;
use rmqtop_model::model::freshness_limit;
use rmqtop_model::text::words::{and, some};
use rmqtop_model::{Permission, Shown, SourceKind};
use rmqtop_runbooks::conditions::rights::family;
use rmqtop_runbooks::{Group, Requirements, Runbook};
use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

impl Known<'_> {
    pub(super) fn user_who_watches(&self) -> Vec<Need> {
        let sees = format!(
            "a permission in every virtual host, to see its queues; an empty one is enough: {}",
            self.grant("'^$' '^$' '^$'", "read:*/none")
        );
        vec![
            self.need(
                format!("the tag {}", WATCHERS.join(" or ")),
                self.has(WATCHERS),
            ),
            self.need(sees, self.sees_queues()),
        ]
    }

    pub(super) fn user_who_changes(&self, group: Group) -> Vec<Need> {
        let runbooks: Vec<Runbook> = family(group).collect();
        let mut tags: BTreeMap<_, Vec<Runbook>> = BTreeMap::new();
        let (mut permissions, mut permitted) = (BTreeSet::new(), Vec::new());
        for runbook in runbooks.iter().copied() {
            let requirements = runbook.requirements();
            let always = requirements.tags.iter().map(|it| (None, it.names));
            let sometimes = requirements
                .optional_tag
                .as_ref()
                .map(|(tag, when)| (Some(*when), tag.names));
            for (when, names) in always.filter(|(_, it)| *it != WATCHERS).chain(sometimes) {
                // The reverse order puts the administrator last.
                let tag: (Option<&str>, Reverse<&[&str]>) = (when, Reverse(names));
                tags.entry(tag).or_default().push(runbook);
            }
            permissions.extend(requirements.permissions);
            permitted.extend(requirements.permissions.first().map(|_| runbook));
        }
        let tags = tags.into_iter().map(|((when, Reverse(names)), of)| {
            let when = when.map_or_else(String::new, |it| format!(" {it}"));
            let what = format!("the tag {}, for {}{when}", names.join(" or "), and(of));
            self.need(what, self.has(names))
        });
        let permissions = Vec::from_iter(permissions);
        let permissions = (!permissions.is_empty()).then(|| {
            let what = format!(
                "the permissions to {} in the virtual hosts of the queues{}: {}",
                and(&permissions),
                only_for(&permitted, &runbooks),
                self.grant("'.*' '.*' '.*'", "configure:*/* write:*/* read:*/*")
            );
            let verdict = match self.permitted(&permissions) {
                (State::There, Some(where_not)) => (State::Missing, Some(where_not)),
                verdict => verdict,
            };
            self.need(what, verdict)
        });
        tags.chain(permissions).collect()
    }

    /// Whether the broker grants what a runbook requires of the user.
    pub(super) fn in_broker(&self, requirements: &Requirements) -> Vec<Verdict> {
        let mut verdicts = Vec::new();
        for tag in requirements.tags {
            match self.has(tag.names) {
                (State::Missing, _) => {
                    verdicts.push((
                        State::Missing,
                        Some(format!("{} lacks {}", self.name(), tag.words())),
                    ));
                }
                // Hosts can be repaired while no broker answers.
                (State::Unknown, _) if requirements.runs_commands() => {}
                verdict => verdicts.push(verdict),
            }
        }
        let optional = requirements.optional_tag.as_ref();
        match (
            self.has(optional.map_or(ADMINISTRATORS, |(tag, _)| tag.names)),
            optional,
        ) {
            ((State::Missing, _), Some((tag, when))) => {
                verdicts.push((
                    State::There,
                    Some(format!(
                        "it needs the tag {} {when}",
                        tag.names.join(" or ")
                    )),
                ));
            }
            (unknown @ (State::Unknown, _), _) if !requirements.runs_commands() => {
                verdicts.push(unknown);
            }
            _ => {}
        }
        if !requirements.permissions.is_empty() {
            verdicts.push(self.permitted(requirements.permissions));
        }
        verdicts
    }

    /// How the user gets permissions: from the broker, or with the token.
    fn grant(&self, patterns: &str, scopes: &str) -> String {
        if self.cluster.management.password.is_token() {
            return format!("in the token's scope, after the broker's prefix, {scopes}");
        }
        let name = self.name();
        format!(
            "rabbitmqctl set_permissions -p VHOST {} {patterns}",
            quoted(&name)
        )
    }

    fn need(&self, what: String, (state, reason): Verdict) -> Need {
        Need {
            kind: Kind::User,
            of: vec![self.name()],
            what,
            state,
            reason,
        }
    }

    /// The API user's name. With a token, the token determines the user.
    fn name(&self) -> String {
        let user = self.model.user.last().map(|user| user.name.as_str());
        match user.unwrap_or(&self.cluster.management.username) {
            "" => "USER".to_owned(),
            name => name.to_owned(),
        }
    }

    fn has(&self, tags: &[&str]) -> Verdict {
        let reading = &self.model.user;
        let Some(user) = reading.current(self.now, freshness_limit(SourceKind::User)) else {
            return (State::Unknown, Some(reading.absence(self.now)));
        };
        if user.has_any(tags) {
            return (State::There, None);
        }
        let has = if user.tags.is_empty() {
            "no tag".to_owned()
        } else {
            format!("only {}", and(&user.tags))
        };
        (State::Missing, Some(format!("it has {has}")))
    }

    /// The broker counts all queues, but lists only those in virtual hosts in which the user has a
    /// permission.
    fn sees_queues(&self) -> Verdict {
        let reading = &self.model.queues;
        let Some(page) = reading.current(self.now, freshness_limit(SourceKind::Queues)) else {
            return (State::Unknown, Some(reading.absence(self.now)));
        };
        match (page.exist, page.total) {
            (Some(0), _) => (State::Unknown, Some("there is no queue".to_owned())),
            (Some(all), Some(seen)) if seen < all => (
                State::Missing,
                Some(format!("it sees {seen} of {all} queues")),
            ),
            (Some(_), Some(_)) => (State::There, None),
            (None, _) | (_, None) => {
                let reason = "the broker does not say how many queues there are";
                (State::Unknown, Some(reason.to_owned()))
            }
        }
    }

    /// Granted if the user has these permissions in any virtual host; the reason names the others.
    fn permitted(&self, wanted: &[Permission]) -> Verdict {
        let permissions = match self.model.permissions() {
            Ok(permissions) => permissions,
            Err(why) => return (State::Unknown, Some(why.to_string())),
        };
        let lacks = permissions.vhosts().filter_map(|vhost| {
            let lacking = permissions.lacking(vhost, wanted);
            let names: Vec<String> = lacking.iter().map(ToString::to_string).collect();
            let vhost = Shown::new(vhost);
            (!names.is_empty()).then(|| format!("it may not {} in {vhost}", names.join(" or ")))
        });
        let lacks: Vec<String> = lacks.collect();
        let is_nowhere = lacks.len() == permissions.vhosts().count();
        let state = if is_nowhere {
            State::Missing
        } else {
            State::There
        };
        (state, (!lacks.is_empty()).then(|| some(lacks)))
    }
}
