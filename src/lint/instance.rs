//! Owns the VRRP instances of a keepalived.conf as keepalived reads them: which of several repeated
//! lines counts, and which checks an instance really tracks.

use super::Source;
use crate::syntax::keepalived::Statement;
use std::collections::BTreeSet;
use std::net::IpAddr;

/// A VRRP instance of a host.
#[derive(Clone, Copy)]
pub(super) struct Instance<'a> {
    pub(super) source: &'a Source,
    /// The whole file.
    pub(super) file: &'a [Statement],
    /// The instance.
    pub(super) own: &'a Statement,
}

/// A check that an instance names in its `track_script`.
pub(super) struct Tracked<'a> {
    pub(super) name: &'a str,
    /// The statement that names it.
    pub(super) at: &'a Statement,
    /// Its definition above the instance.
    pub(super) script: Option<&'a Statement>,
}

impl<'a> Instance<'a> {
    /// The last statement with this keyword.
    pub(super) fn says(&self, keyword: &str) -> Option<&'a Statement> {
        last(self.own.inner(), keyword)
    }

    /// Its priority; keepalived's default is 100.
    pub(super) fn priority(&self) -> i64 {
        let said = self.says("priority").and_then(Statement::value);
        said.and_then(|text| text.parse().ok()).unwrap_or(100)
    }

    pub(super) fn is_master(&self) -> bool {
        self.says("state").and_then(Statement::value) == Some("MASTER")
    }

    pub(super) fn router_id(&self) -> Option<&'a str> {
        self.says("virtual_router_id")?.value()
    }

    /// The first word of each line in a block of the instance.
    pub(super) fn listed(&self, block: &str) -> BTreeSet<&'a str> {
        let lines = self.says(block).into_iter().flat_map(Statement::inner);
        lines.map(Statement::keyword).collect()
    }

    pub(super) fn addresses(&self) -> BTreeSet<&'a str> {
        let all = self.listed("virtual_ipaddress").into_iter();
        all.map(|address| address.split('/').next().unwrap_or_default())
            .collect()
    }

    pub(super) fn is_v6(&self) -> bool {
        self.addresses().iter().any(|it| it.contains(':'))
    }

    pub(super) fn shares_a_vip_with(&self, other: &Instance<'_>) -> bool {
        let (ours, theirs) = (self.addresses(), other.addresses());
        ours.iter()
            .any(|it| it.parse::<IpAddr>().is_ok() && theirs.contains(it))
    }

    pub(super) fn checks(&self) -> Vec<Tracked<'a>> {
        let above = self.file.iter().take_while(|it| *it != self.own);
        let scripts: Vec<&Statement> = above.filter(|it| it.keyword() == "vrrp_script").collect();
        let lines = self
            .says("track_script")
            .into_iter()
            .flat_map(Statement::inner);
        lines
            .map(|at| {
                let name = at.keyword();
                let script = scripts.iter().rfind(|it| it.value() == Some(name));
                let script = script.copied();
                Tracked { name, at, script }
            })
            .collect()
    }
}

impl<'a> Tracked<'a> {
    /// The weight and its statement; `None` if there is no weight, in which case a failure puts the
    /// instance into FAULT.
    pub(super) fn weight(&self) -> Option<(&'a Statement, i64)> {
        let after = self.at.words.iter().skip_while(|word| *word != "weight");
        let here = after.take(2).last().and_then(|word| word.parse().ok());
        let usual = || {
            let weight = last(self.script?.inner(), "weight")?;
            Some((weight, weight.value()?.parse().ok()?))
        };
        let weight = here.map(|weight| (self.at, weight)).or_else(usual);
        weight.filter(|(_, weight)| *weight != 0)
    }
}

pub(super) fn last<'a>(all: &'a [Statement], keyword: &str) -> Option<&'a Statement> {
    all.iter().rfind(|it| it.keyword() == keyword)
}
