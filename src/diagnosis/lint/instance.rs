//! Owns the VRRP instances of a keepalived.conf as keepalived reads them: which of several repeated
//! lines counts, and which checks an instance really tracks.

use super::keepalived_setup::Setup;
use rmqtop_model::{IntoTree, Statement};
use std::collections::BTreeSet;
use std::net::IpAddr;

/// A VRRP instance of a host.
#[derive(Clone, Copy)]
pub(super) struct Instance<'a> {
    pub(super) setup: &'a Setup<'a>,
    /// The whole configuration.
    pub(super) file: &'a [Statement],
    /// The instance.
    pub(super) own: &'a Statement,
}

/// The kinds of things that an instance can track.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Tracks {
    Script,
    File,
    Process,
    Interface,
}

/// Each kind with the keyword of its list, and those of its definition.
const TRACKS: [(Tracks, &str, &[&str]); 4] = [
    (Tracks::Script, "track_script", &["vrrp_script"]),
    (
        Tracks::File,
        "track_file",
        &["track_file", "vrrp_track_file"],
    ),
    (Tracks::Process, "track_process", &["vrrp_track_process"]),
    (Tracks::Interface, "track_interface", &[]),
];

/// Something that an instance or a sync group tracks.
pub(super) struct Tracked<'a> {
    pub(super) tracks: Tracks,
    pub(super) name: &'a str,
    /// The statement that names it.
    pub(super) at: &'a Statement,
    /// Its definition above that.
    pub(super) definition: Option<&'a Statement>,
}

impl<'a> Instance<'a> {
    /// The name of its host's main file.
    pub(super) fn place(&self) -> &'a str {
        &self.setup.main.name
    }

    /// The last statement with this keyword.
    pub(super) fn says(&self, keyword: &str) -> Option<&'a Statement> {
        last(self.own.inner(), keyword)
    }

    /// Its priority; keepalived's default is 100.
    pub(super) fn priority(&self) -> i64 {
        let said = self.says("priority").and_then(Statement::value);
        said.and_then(|text| text.parse::<u8>().ok())
            .map_or(100, i64::from)
    }

    /// Its priority while all its checks pass.
    pub(super) fn best_priority(&self) -> i64 {
        let checks = if self.group().is_none() {
            self.tracked()
        } else {
            Vec::new()
        };
        let gains = checks
            .iter()
            .filter_map(Tracked::weight)
            .map(|(_, weight)| weight.max(0));
        self.priority().saturating_add(gains.sum())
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
        lines.map(Statement::keyword).into_set()
    }

    pub(super) fn addresses(&self) -> BTreeSet<&'a str> {
        let all = self.listed("virtual_ipaddress").into_iter();
        all.map(|address| address.split('/').next().unwrap_or_default())
            .into_set()
    }

    pub(super) fn is_v6(&self) -> bool {
        self.addresses().iter().any(|it| it.contains(':'))
    }

    pub(super) fn shares_a_vip_with(&self, other: &Instance<'_>) -> bool {
        let (ours, theirs) = (self.addresses(), other.addresses());
        ours.iter()
            .any(|it| it.parse::<IpAddr>().is_ok() && theirs.contains(it))
    }

    /// The scripts that it tracks.
    pub(super) fn checks(&self) -> Vec<Tracked<'a>> {
        let mut all = self.tracked();
        all.retain(|it| it.tracks == Tracks::Script);
        all
    }

    /// Everything that it tracks itself.
    pub(super) fn tracked(&self) -> Vec<Tracked<'a>> {
        tracked(self.setup, self.own)
    }

    /// The sync group that lists it.
    pub(super) fn group(&self) -> Option<&'a Statement> {
        self.setup
            .blocks("vrrp_sync_group")
            .find(|it| lists(it, self.own))
    }

    /// Everything that decides whether it holds the VIP: a sync group moves as a whole.
    pub(super) fn tracked_in_group(&self) -> Vec<Tracked<'a>> {
        let Some(group) = self.group() else {
            return self.tracked();
        };
        let all = self.file.iter();
        let members = all.filter(|it| it.keyword() == "vrrp_instance" && lists(group, it));
        let owners = members.chain([group]);
        owners.flat_map(|it| tracked(self.setup, it)).collect()
    }
}

fn lists(group: &Statement, instance: &Statement) -> bool {
    let lines = last(group.inner(), "group").into_iter();
    let mut names = lines.flat_map(Statement::inner).flat_map(|it| &it.words);
    names.any(|name| Some(name.as_str()) == instance.value())
}

fn tracked<'a>(setup: &'a Setup<'a>, owner: &'a Statement) -> Vec<Tracked<'a>> {
    let mut all = Vec::new();
    for (tracks, list, keywords) in TRACKS {
        let lines = last(owner.inner(), list).into_iter();
        for at in lines.flat_map(Statement::inner) {
            let name = at.keyword();
            // Both are in one list, so their addresses give their order.
            let definition = keywords
                .iter()
                .flat_map(|it| setup.named(it, name))
                .rfind(|it| std::ptr::from_ref(*it) < std::ptr::from_ref(owner));
            all.push(Tracked {
                tracks,
                name,
                at,
                definition,
            });
        }
    }
    all
}

impl<'a> Tracked<'a> {
    /// The weight that is written, and its statement.
    fn written(&self) -> Option<(&'a Statement, i16)> {
        let after = self.at.words.iter().skip_while(|word| *word != "weight");
        let here = after.take(2).last().and_then(|word| word.parse().ok());
        let usual = || {
            let weight = last(self.definition?.inner(), "weight")?;
            Some((weight, weight.value()?.parse().ok()?))
        };
        here.map(|weight| (self.at, weight)).or_else(usual)
    }

    /// The written weight and its statement; `None` if a failure puts the instance into FAULT
    /// instead, as it does with 0 and below -253.
    pub(super) fn weight(&self) -> Option<(&'a Statement, i64)> {
        let (place, weight) = self.written()?;
        (weight != 0 && weight > -254).then_some((place, weight.into()))
    }

    /// Whether its weight is not 0. That of a file is 1 unless another is written.
    pub(super) fn has_weight(&self) -> bool {
        let written = self.written();
        written.map_or(self.tracks == Tracks::File, |(_, weight)| weight != 0)
    }
}

pub(super) fn last<'a>(all: &'a [Statement], keyword: &str) -> Option<&'a Statement> {
    all.iter().rfind(|it| it.keyword() == keyword)
}
