//! Replays real outages, and judges what the console and `history` say at every moment against what was done. The
//! judge reads types, never sentences; those are in the transcripts. `tests/run record` records them again.

#![cfg(test)]

mod changes;
mod faults;
mod judge;
mod replay;
mod truth;

use changes::Changes;
use judge::Judge;
use replay::{Frame, replay};
use rmqtop_diagnosis::findings::follow_up;
use rmqtop_testkit::recording::Access;
use rmqtop_testkit::transcript;
use rstest::rstest;
use std::time::Duration;
use truth::Truth;

fn verdict(name: &str, access: Access, step: Duration) -> Vec<String> {
    let mut judge = Judge::new(Truth::of(name), access);
    let mut changes = Changes::default();
    replay(name, access, step, |frame| {
        judge.look(&frame);
        changes.note(&frame);
    });
    let title = format!("findings-{name}-{access:?}").to_lowercase();
    transcript::compare(&title, &changes.text);
    judge.verdict()
}

#[rstest]
fn nothing_false_is_said_of_an_outage(
    #[values(
        "alarms",
        "application_mistakes",
        "brief_faults",
        "closed_path",
        "drained_members",
        "failing_workers",
        "flapping_vip",
        "front_settings",
        "frozen_broker",
        "lossy_member",
        "pause_and_vip_rounds",
        "power_cut",
        "queue_changes",
        "quiet_mistakes",
        "refused_clients",
        "reloads",
        "restarts",
        "route_changes",
        "wrong_port"
    )]
    name: &str,
    #[values(Access::Ssh, Access::Url)] access: Access,
) {
    let faults = verdict(name, access, Duration::from_secs(1));
    assert!(faults.is_empty(), "{}", faults.join("\n"));
}

#[rstest]
fn a_healthy_site_raises_no_warning_for_half_an_hour(
    #[values("healthy_3_10", "healthy_4_3")] name: &str,
    #[values(Access::Ssh, Access::Url)] access: Access,
) {
    let faults = verdict(name, access, Duration::from_secs(5));
    assert!(faults.is_empty(), "{}", faults.join("\n"));
}

#[rstest]
#[case::healthy("healthy_4_3", false)]
#[case::broken("alarms", true)]
fn only_a_warning_makes_the_console_poll_more(#[case] name: &str, #[case] polls_more: bool) {
    let mut has_asked = false;
    replay(name, Access::Url, Duration::from_secs(10), |frame| {
        if let Frame::Console(app, now) = frame {
            let sources = follow_up::sources(&app.model, &app.findings, now);
            has_asked |= !sources.is_empty();
        }
    });
    assert_eq!(has_asked, polls_more);
}
