//! Owns the tags and permissions that the management API user needs, and checks which it has.

use super::{Kind, Known, Need, State};
use crate::invocation::api::WATCHERS;
use crate::invocation::quoted;
use crate::model::freshness_limit;
use crate::model::observation::SourceKind;
use crate::model::resource::{Cell, Resource, ResourceRow};
use crate::model::subject::Subject;
use crate::model::text::Shown;
use crate::model::words::and;
use crate::runbook::rights::tags;
use crate::runbook::spec::Group;

/// The permission names, in the order of `rabbitmqctl set_permissions`.
const PERMISSIONS: [&str; 3] = ["configure", "write", "read"];

/// Whether a right is granted, and if not, why.
type Verdict = (State, Option<String>);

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
        let tags = tags(group).iter().map(|(runbooks, tags)| {
            let names = and(runbooks.iter().map(|runbook| runbook.spec().name));
            let what = format!("the tag {}, for {names}", tags.join(" or "));
            self.need(what, self.has(tags))
        });
        let permissions = (group == Group::Queues).then(|| {
            let what = format!(
                "the permissions to {} in the virtual hosts of the queues: {}",
                and(PERMISSIONS),
                self.grant("'.*' '.*' '.*'", "configure:*/* write:*/* read:*/*")
            );
            self.need(what, self.may_handle_queues())
        });
        tags.chain(permissions).collect()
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

    /// Only an administrator may list permissions.
    fn may_handle_queues(&self) -> Verdict {
        if self.cluster.management.password.is_token() {
            let reason = "the broker does not list the permissions of a token";
            return (State::Unknown, Some(reason.to_owned()));
        }
        let permissions = Subject::Resources(Resource::Permissions);
        let Some(reading) = self.model.resources.of(&permissions) else {
            return (
                State::Unknown,
                Some("the permissions were not listed".to_owned()),
            );
        };
        let Some(page) = reading.last().filter(|_| reading.failures() == 0) else {
            return (State::Unknown, Some(reading.absence(self.now)));
        };
        let name = self.name();
        let mut vhosts: Vec<&Shown> = page
            .rows
            .iter()
            .filter_map(|row| word(row, "vhost"))
            .collect();
        vhosts.sort_unstable();
        vhosts.dedup();
        let lacks = vhosts.into_iter().filter_map(|vhost| {
            let is_it = |row: &&ResourceRow| {
                let user = word(row, "user").map(Shown::raw);
                user == Some(name.as_str()) && word(row, "vhost") == Some(vhost)
            };
            let row = page.rows.iter().find(is_it);
            let may = |what: &&str| row.and_then(|row| word(row, what)).is_some_and(allows);
            let lacks: Vec<&str> = PERMISSIONS.into_iter().filter(|what| !may(what)).collect();
            (!lacks.is_empty()).then(|| format!("it may not {} in {vhost}", lacks.join(" or ")))
        });
        let lacks: Vec<String> = lacks.collect();
        if lacks.is_empty() {
            (State::There, None)
        } else {
            (State::Missing, Some(lacks.join("; ")))
        }
    }
}

/// Whether the pattern of a permission matches any name at all.
fn allows(pattern: &Shown) -> bool {
    !matches!(pattern.raw(), "" | "^$")
}

/// A column of a permission, by its name.
fn word<'a>(row: &'a ResourceRow, name: &str) -> Option<&'a Shown> {
    let mut fields = Resource::Permissions.spec().fields.iter();
    match row.cell(fields.position(|field| field.id == name)?) {
        Cell::Word(word) => Some(word),
        Cell::Unknown | Cell::Figure(_) => None,
    }
}
