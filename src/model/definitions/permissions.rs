//! Owns the permissions of the API user in each virtual host. Only an administrator may list them.

use super::policy::pattern::PolicyPattern;
use super::resource::Resource;
use crate::model::Model;
use crate::subject::Subject;
use std::collections::BTreeMap;

/// In the order of `rabbitmqctl set_permissions`.
#[derive(
    Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, strum::Display, strum::IntoStaticStr,
)]
#[strum(serialize_all = "lowercase")]
pub enum Permission {
    Configure,
    Write,
    Read,
}

/// Why the permissions are not known.
#[derive(Debug, thiserror::Error)]
pub enum PermissionsUnknown {
    #[error("the broker lists permissions only for an administrator")]
    NotListed,
    #[error("the broker does not list the permissions of a user whom another system authorises")]
    External,
}

/// By virtual host: the permissions whose pattern matches any name at all, with that pattern.
#[derive(Debug)]
pub struct Permissions<'a>(BTreeMap<&'a str, Vec<(Permission, &'a str)>>);

impl<'a> Permissions<'a> {
    /// The virtual hosts in which anybody has a permission.
    pub fn vhosts(&self) -> impl Iterator<Item = &'a str> {
        self.0.keys().copied()
    }

    pub fn lacking(&self, vhost: &str, wanted: &[Permission]) -> Vec<Permission> {
        let lacking = wanted.iter().copied();
        lacking
            .filter(|wanted| self.pattern(vhost, *wanted).is_none())
            .collect()
    }

    /// Whether the broker is sure to deny `wanted` on the queue or exchange `name`.
    pub fn denies(&self, vhost: &str, wanted: Permission, name: &str) -> bool {
        self.pattern(vhost, wanted)
            .is_none_or(|pattern| PolicyPattern::new(pattern).matches(name) == Some(false))
    }

    fn pattern(&self, vhost: &str, wanted: Permission) -> Option<&'a str> {
        let mut granted = self.0.get(vhost)?.iter();
        granted.find_map(|(kind, pattern)| (*kind == wanted).then_some(*pattern))
    }
}

impl Model {
    pub fn permissions(&self) -> Result<Permissions<'_>, PermissionsUnknown> {
        let list = self
            .resources
            .of(&Subject::Resources(Resource::Permissions));
        let page = list.and_then(|it| it.last().filter(|_| it.failures() == 0));
        let is_whole = page.is_some_and(|it| it.total <= Some(it.rows.len() as u64));
        let columns = ["user", "vhost", "configure", "write", "read"];
        let rows = self.listed_words(Resource::Permissions, columns);
        let known = rows.filter(|_| is_whole).zip(self.user.last());
        let (rows, user) = known.ok_or(PermissionsUnknown::NotListed)?;
        let name = user.name.raw();
        if self.inventory.api.user.is_empty() || rows.iter().all(|[it, ..]| *it != name) {
            return Err(PermissionsUnknown::External);
        }
        let mut all: BTreeMap<&str, Vec<(Permission, &str)>> = BTreeMap::new();
        for [holder, vhost, patterns @ ..] in rows {
            let kinds = [Permission::Configure, Permission::Write, Permission::Read];
            let granted = kinds.into_iter().zip(patterns);
            let granted = granted.filter(|(_, it)| holder == name && !matches!(*it, "" | "^$"));
            all.entry(vhost).or_default().extend(granted);
        }
        Ok(Permissions(all))
    }
}
