//! The structure and the words of keepalived.conf: braces, misspelt keywords, and values that keepalived
//! cannot use. It starts despite all of them, often without its VIP.

use super::at;
use crate::lint::instance::last;
use crate::lint::keepalived_setup::Setup;
use crate::lint::rules::{BROKEN_BLOCK, INVALID, WRONG_QUOTES};
use crate::lint::{CURLY, Defect};
use rmqtop_model::Statement;
use rmqtop_model::syntax::keywords::{BLOCKS, INSTANCE, SCRIPT, has, near_miss};
use std::net::IpAddr;

/// The first brace or quote that has no partner. A host sends too little of its lines to tell.
pub(super) fn braces(setup: &Setup<'_>) -> Option<Defect> {
    let is_whole = setup.main.host().is_none()
        && setup.config.wanted.is_empty()
        && !setup
            .main
            .text
            .lines()
            .any(|it| it.trim_start().starts_with(['@', '~']));
    let fault = setup
        .config
        .faults
        .iter()
        .find(|it| is_whole && it.what.contains("close"))?;
    // A setting outside its instance shows better where the surplus brace is.
    let stray = setup
        .config
        .body
        .iter()
        .find(|it| it.keyword() != "track_file" && has(INSTANCE, it.keyword()));
    Some(match stray {
        Some(stray) => at(
            setup,
            &BROKEN_BLOCK,
            stray,
            "a `}` above ends the instance too early: keepalived ignores this line",
        ),
        None => setup
            .file_at(&fault.at)
            .defect(&BROKEN_BLOCK, fault.at.line, "", &fault.what),
    })
}

pub(super) fn lint(setup: &Setup<'_>) -> Vec<Defect> {
    let (mut defects, is_plain) = (Vec::new(), setup.is_plain() && setup.main.host().is_none());
    let mut special_space = None;
    for block in &setup.config.body {
        let keywords = match block.keyword() {
            "vrrp_instance" => INSTANCE,
            "vrrp_script" => SCRIPT,
            _ => "",
        };
        let before = defects.len();
        for (line, keywords) in
            std::iter::once((block, BLOCKS)).chain(block.inner().iter().map(|it| (it, keywords)))
        {
            let is_special = |it: &&Statement| {
                it.keyword()
                    .contains(|c: char| c.is_whitespace() && !c.is_ascii())
            };
            special_space = special_space
                .or_else(|| std::iter::once(line).chain(line.inner()).find(is_special));
            if !keywords.is_empty() {
                defects.extend(of_line(setup, line, keywords));
            }
        }
        if is_plain && special_space.is_none() && defects.len() == before {
            defects.extend(incomplete(setup, block).map(|words| at(setup, &INVALID, block, words)));
        }
    }
    defects.extend(special_space.map(|line| {
        at(
            setup,
            &WRONG_QUOTES,
            line,
            "this line has a non-ASCII space, which keepalived reads as part of the keyword",
        )
    }));
    defects
}

fn of_line(setup: &Setup<'_>, line: &Statement, keywords: &'static str) -> Option<Defect> {
    let keyword = line.keyword();
    if let Some(meant) = near_miss(&[keywords], keyword) {
        return Some(at(
            setup,
            &INVALID,
            line,
            format!("`{keyword}` is not a keyword, but `{meant}` is"),
        ));
    }
    if has(
        "virtual_ipaddress virtual_ipaddress_excluded unicast_peer",
        keyword,
    ) {
        let wrong = line
            .inner()
            .iter()
            .find(|it| !may_be_address(it.keyword()))?;
        return Some(at(
            setup,
            &INVALID,
            wrong,
            "this is not an IP address: keepalived ignores it",
        ));
    }
    let value = line.value().filter(|it| !it.contains('$'))?;
    if keyword.starts_with("notify") && value.starts_with(CURLY) {
        return Some(at(
            setup,
            &WRONG_QUOTES,
            line,
            "keepalived reads typographic quotes as part of the program's name",
        ));
    }
    let is_within = |least: i64, most: i64| {
        value
            .parse()
            .is_ok_and(|it: i64| (least..=most).contains(&it))
    };
    let wanted = match keyword {
        "virtual_router_id" | "priority" if !is_within(1, 255) => "a number from 1 to 255",
        "weight" if !is_within(-254, 254) => "a number from -253 to 253",
        "rise" | "fall" if !is_within(1, i64::MAX) => "a number of 1 or more",
        "advert_int" | "interval" | "timeout" | "preempt_delay"
            if !value.parse().is_ok_and(|it: f64| it >= 0.0) =>
        {
            "a number of seconds"
        }
        "unicast_src_ip" | "mcast_src_ip" if !may_be_address(value) => "an IP address",
        _ => return None,
    };
    Some(at(
        setup,
        &INVALID,
        line,
        format!("`{keyword}` takes {wanted}: keepalived does not use this value"),
    ))
}

/// Options may come before the address, a parameter can be anything, and a special space has its own lint.
fn may_be_address(word: &str) -> bool {
    let (address, length) = word.split_once('/').unwrap_or((word, "0"));
    let longest = address
        .parse()
        .ok()
        .map(|it: IpAddr| if it.is_ipv4() { 32 } else { 128 });
    longest.is_some_and(|most| length.parse().is_ok_and(|it: u8| it <= most))
        || word.is_empty()
        || word.contains(|c: char| c == '$' || c.is_whitespace())
        || has("dev scope label brd broadcast peer", word)
}

fn incomplete(setup: &Setup<'_>, block: &Statement) -> Option<String> {
    let needed = match block.keyword() {
        "vrrp_instance" => "virtual_router_id",
        "vrrp_script" => "script",
        _ => return None,
    };
    let Some(name) = block.value() else {
        return Some("this block has no name".to_owned());
    };
    let first = setup
        .named("vrrp_script", name)
        .next()
        .filter(|it| needed == "script" && !std::ptr::eq(*it, block));
    let is_missing = last(block.inner(), needed).is_none();
    first
        .map(|it| format!("line {} already defines this script", it.at.line))
        .or_else(|| {
            is_missing.then(|| format!("`{needed}` is missing: keepalived cannot use this block"))
        })
}
