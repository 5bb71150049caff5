//! Checks that the hosts accept each other's VRRP adverts during and after a deployment. Otherwise two hold the VIP.

use super::{Speaker, live};
use crate::prelude::*;
use crate::steps::deploy::runs;
use crate::templates::keepalived::place::Language;
use rmqtop_model::hosts::config_files::{OTHER_PASSWORD, PASSWORD};

/// Whether all hosts accept each other's adverts, even while only some have the new file.
pub(super) fn agreed(asked: Asked<'_>, all: &[Speaker<'_>], held: Option<&HostName>) -> Judgement {
    let Some(first) = all.first() else {
        return moot("no other host may hold the VIP");
    };
    let language = &first.placed.language;
    if let Some(other) = all.iter().find(|it| it.placed.language != *language) {
        let (a, b) = (&first.host.name, &other.host.name);
        let words = format!(
            "{a} and {b} would not hear each other, and both take the VIP: {}",
            language.differences(&other.placed.language)
        );
        return no(words).instead("give both VRRP instances the same settings first");
    }
    // A host whose file stays as it is does not send adverts to a new host.
    let mut read = all.iter().filter(|it| !it.is_written);
    let is_deaf = |it: &&Speaker<'_>| {
        let peers = live(asked, it.host).and_then(|instance| instance.peers.as_ref());
        peers.is_some_and(|peers| peers.len() < it.instance.peers.len())
    };
    if let Some(deaf) = read.find(is_deaf) {
        let name = &deaf.host.name;
        let words = format!(
            "keepalived on {name} does not send adverts to every host: two would hold the VIP"
        );
        return no(words).instead(advice!(
            "write all hosts in one run: {}",
            Runbook::VipDeploy.command()
        ));
    }
    let up = all.iter();
    let up = up.filter(|it| runs(asked, it.host, Front::Keepalived));
    let up: Vec<&Speaker<'_>> = up.collect();
    if let Some(change) = change(asked, &up, language).filter(|_| up.len() > 1) {
        let words = format!("{change}: until every host has it, several would hold the VIP");
        let others = up.iter().map(|it| &it.host.name);
        let others = others.filter(|host| Some(*host) != held);
        return no(words).instead(format!("stop keepalived on {} first", and(others)));
    }
    let sends = |it: &Speaker<'_>| {
        let mut text = it.placed.edit.iter().flat_map(|edit| &edit.text);
        it.is_written && text.any(|line| line.contains(PASSWORD))
    };
    // A file that stays as it is has the password of the configuration.
    let is_kept = |it: &Speaker<'_>| {
        it.placed.edit.is_none() && it.file.lines.iter().any(|line| line.ends_with(PASSWORD))
    };
    let is_unread = |it: &&Speaker<'_>| {
        it.placed.had_password == Some(true) && !it.had(PASSWORD) && !is_kept(it)
    };
    if all.iter().any(sends) && up.iter().any(is_unread) {
        return warning(
            "a VRRP password is already set, and rmqtop cannot read it: if the configured one \
             differs, two hosts will hold the VIP",
        );
    }
    yes("every host receives the others' adverts")
}

/// A change that would stop the hosts from accepting each other's adverts while only some of them have it.
fn change(asked: Asked<'_>, up: &[&Speaker<'_>], wanted: &Language) -> Option<String> {
    let is_new = |it: &&Speaker<'_>| {
        let known = live(asked, it.host).and_then(|instance| instance.router_id);
        known.is_some_and(|known| known.to_string() != wanted.router_id)
    };
    if up.iter().any(is_new) {
        let id = &wanted.router_id;
        return Some(format!("the virtual router id changes to {id}"));
    }
    if wanted.has_password && up.iter().any(|it| it.had(OTHER_PASSWORD)) {
        return Some("the VRRP password changes".to_owned());
    }
    let had = |it: &&Speaker<'_>| it.placed.had_password == Some(!wanted.has_password);
    let words = if wanted.has_password {
        "a VRRP password is added"
    } else {
        "the VRRP password is removed"
    };
    up.iter().any(had).then(|| words.to_owned())
}
