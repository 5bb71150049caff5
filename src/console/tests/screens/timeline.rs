//! The timeline: which changes it lists, with their causes, and that it lists nothing twice.

use crate::policies::article;
use crate::queues;
use crate::screens::{app_stopped, healthy, held_twice, nobody_holds};
use rmqtop_console::{Changes, Event, Msg, RunNote};
use rmqtop_model::{
    Check, Daemon, FailureKind, Payload, PolicyName, SourceKind, Subject, UnitState, VhostName,
};
use rmqtop_runbooks::{Action, RunOutcome, Writer};
use rmqtop_testkit::cluster::Cluster;
use rmqtop_testkit::plans::{kept, run_events};
use rmqtop_testkit::scene::{Scene, Vip, addresses, keepalived, services};
use rmqtop_testkit::stage::{Stage, shows};
use std::time::Duration;

/// A timeline with a change log of its own, which sees a scene only when it looks.
#[derive(Default)]
struct Follower {
    timeline: Changes,
    log: rmqtop_model::ChangeLog,
}

impl Follower {
    fn look(&mut self, scene: &Scene, findings: &[rmqtop_diagnosis::Finding]) {
        let mut model = scene.model.clone();
        model.changes = std::mem::take(&mut self.log);
        let logged = model.follow_changes(scene.now);
        self.timeline
            .look(&model, &logged, findings, None, scene.now);
        self.log = std::mem::take(&mut model.changes);
    }
}

/// The timeline after the cluster passes through these states.
fn after(clusters: &[Scene]) -> Stage {
    let mut stage = Stage::on(&healthy());
    for cluster in clusters {
        stage.passes(Duration::from_secs(1)).shows(cluster);
    }
    stage.press("0");
    stage
}

#[test]
fn a_handover_is_one_move_and_an_outage_is_two() {
    let moved = "VIP 192.168.0.200 moved from rabbit-node1 to rabbit-node2 in 0.6 s";
    for (vacant_ms, moves) in [(600, 1), (6000, 2)] {
        let (mut scene, mut changes) = (healthy(), Follower::default());
        changes.look(&scene, &[]);
        scene.sees(0, Payload::Vip(addresses(0, Vip::Absent)));
        changes.look(&scene, &[]);
        scene.passes(Duration::from_millis(vacant_ms));
        scene.sees(1, Payload::Vip(addresses(1, Vip::Held)));
        changes.look(&scene, &[]);
        assert_eq!(changes.timeline.moves().count(), moves);
        assert_eq!(
            changes.timeline.entries().any(|it| it.words() == moved),
            moves == 1
        );
    }
}

#[test]
fn a_verdict_that_settles_after_a_move_is_no_entry() {
    let (mut scene, mut changes) = (healthy(), Follower::default());
    changes.look(&scene, &[]);
    let mut verdicts = Vec::new();
    scene.sees(0, Payload::Vip(addresses(0, Vip::Absent)));
    scene.sees(1, Payload::Vip(addresses(1, Vip::Held)));
    for priority in [200, 1] {
        let mut report = keepalived(0, Daemon::Active);
        report.config.as_mut().unwrap().instances[0].priority = Some(priority);
        scene.sees(0, Payload::Keepalived(report));
        changes.look(&scene, &[]);
        verdicts.push(scene.model.vips(scene.now)[0].verdict.to_string());
    }
    assert_eq!(verdicts, ["wrong_holder", "ok"]);
    assert_eq!(changes.timeline.entries().count(), 1);
}

#[test]
fn a_move_is_explained_by_the_failed_check_and_then_by_haproxy() {
    let (mut scene, mut changes) = (healthy(), Follower::default());
    let mut cause = |scene: &mut Scene| {
        changes.look(scene, &[]);
        let last = changes.timeline.moves().next();
        last.and_then(|it| it.cause).unwrap_or_default().to_owned()
    };
    cause(&mut scene);
    let mut report = keepalived(0, Daemon::Active);
    report.config.as_mut().unwrap().instances[0].checks = vec![Check {
        name: "chk".into(),
        weight: -20,
        notices: Duration::ZERO,
    }];
    let failed = "VRRP_Script(chk) failed (exited with status 1)";
    report.log.push(failed.into());
    scene.sees(0, Payload::Keepalived(report));
    scene.sees(0, Payload::Vip(addresses(0, Vip::Absent)));
    scene.sees(1, Payload::Vip(addresses(1, Vip::Held)));
    assert_eq!(cause(&mut scene), "the check chk failed on rabbit-node1");
    let mut units = services(0);
    units.haproxy = Some(UnitState::Failed);
    scene.sees(0, Payload::Services(units));
    scene.fails(0, SourceKind::Haproxy, FailureKind::Refused);
    assert_eq!(cause(&mut scene), "HAProxy failed on rabbit-node1");
}

#[test]
fn a_holder_that_dies_never_shared_the_vip() {
    for (answers_again, moves) in [(false, 1), (true, 2)] {
        let (mut scene, mut changes) = (healthy(), Follower::default());
        let mut look = |scene: &mut Scene| {
            changes.look(scene, &[]);
            scene.passes(Duration::from_secs(1));
        };
        look(&mut scene);
        look(scene.sees(1, Payload::Vip(addresses(1, Vip::Held))));
        if answers_again {
            scene.passes(Duration::from_secs(2));
            look(scene.sees(0, Payload::Vip(addresses(0, Vip::Held))));
        }
        look(scene.fails(0, SourceKind::Vip, FailureKind::Timeout));
        assert_eq!(changes.timeline.moves().count(), moves);
        assert_eq!(changes.timeline.moves().next().unwrap().from.len(), moves);
    }
}

#[test]
fn leaders_move_because_of_the_member_that_they_leave() {
    let cause = |from: usize, to: usize| {
        let (mut scene, mut changes) = (app_stopped(), Follower::default());
        for leader in [Some(from), None, Some(to)] {
            let mut page = queues::with_ready(&[("paid", 1)]);
            page.rows[0].facts_mut().leader = leader.map(|it| scene.model.members()[it].clone());
            (page.total, page.exist) = (Some(1), Some(1));
            scene.sees(0, Payload::Queues(page));
            let findings = rmqtop_diagnosis::findings::all(&scene.model, scene.now);
            changes.look(&scene, &findings);
        }
        let mut entries = changes.timeline.entries();
        entries
            .find(|it| it.words().contains("leader moved"))
            .unwrap()
            .cause
            .clone()
    };
    assert!(cause(2, 0).unwrap().contains("rabbit-node3"));
    assert_eq!(cause(0, 2), None);
}

#[test]
fn a_leader_move_gets_a_cause_that_is_seen_a_moment_later() {
    let (mut scene, mut changes) = (app_stopped(), Follower::default());
    let findings = rmqtop_diagnosis::findings::all(&scene.model, scene.now);
    for (leader, known) in [(2, &[][..]), (0, &[]), (0, &findings)] {
        let mut page = queues::with_ready(&[("paid", 1)]);
        page.rows[0].facts_mut().leader = Some(scene.model.members()[leader].clone());
        (page.total, page.exist) = (Some(1), Some(1));
        scene.sees(0, Payload::Queues(page));
        changes.look(&scene, known);
    }
    let moved = changes
        .timeline
        .entries()
        .find(|it| it.words().contains("leader moved"));
    assert!(
        moved
            .unwrap()
            .cause
            .as_ref()
            .unwrap()
            .contains("rabbit-node3")
    );
}

#[test]
fn the_initial_state_is_not_a_change() {
    let mut stage = Stage::on(&healthy());
    stage.press("0");
    assert!(stage.listed().is_empty());
    let words = "nothing has changed since the console was started";
    assert!(stage.text(80, 24).contains(words));
}

/// The sources do not all answer at once.
#[test]
fn the_first_answers_are_not_changes() {
    let mut stage = Stage::on(&Scene::unseen());
    stage.passes(Duration::from_secs(1)).shows(&healthy());
    stage.press("0");
    assert!(stage.listed().is_empty(), "{}", stage.text(120, 40));
    stage.passes(Duration::from_secs(1)).shows(&app_stopped());
    assert!(!stage.listed().is_empty());
}

/// While a node starts, its peers notice at different times.
#[test]
fn transient_state_is_not_listed() {
    let mut stage = Stage::on(&healthy());
    stage.passes(Duration::from_secs(5)).shows(&app_stopped());
    stage.passes(Duration::from_millis(300)).shows(&healthy());
    stage.press("0");
    let node = |it: &&Subject| it.name() == "rabbit@rabbit-node3";
    assert_eq!(
        stage.listed().iter().filter(node).count(),
        0,
        "{}",
        stage.text(120, 40)
    );
}

#[test]
fn a_state_is_listed_once_with_its_cause() {
    let mut stage = after(&[app_stopped()]);
    let text = stage.text(200, 50);
    let node = "rabbit@rabbit-node3: app stopped";
    shows(
        &text,
        &[
            &["14:02:32", "✖ ", node],
            &[
                "mq-node3 on rabbit-node1: DOWN",
                "the app on rabbit-node3 is stopped",
            ],
        ],
    );
    assert_eq!(text.matches(node).count(), 1, "{text}");
}

/// The peers notice a stop before the host can say what kind of stop it was.
#[test]
fn a_state_gets_the_cause_that_is_found_just_after_it() {
    let cause = |stage: &Stage| {
        let mut entries = stage.app.changes.entries();
        let server = entries.find(|it| it.words() == "mq-node3 on rabbit-node1: DOWN");
        server.unwrap().cause.clone()
    };
    let mut stage = after(&[app_stopped()]);
    let guess = cause(&stage);
    assert_eq!(guess.as_deref(), Some("the app on rabbit-node3 is stopped"));
    let mut stopped = healthy();
    stopped.service_stopped(2);
    stage.passes(Duration::from_secs(2)).shows(&stopped);
    let known = Some(stage.app.findings[0].title.to_string());
    assert_ne!(known, guess);
    assert_eq!(cause(&stage), known);
    stage.passes(Duration::from_secs(2)).shows(&app_stopped());
    assert_eq!(cause(&stage), known, "what happens later is no cause");
}

/// A finding that was listed when it opened is also listed when it clears, even if its node changes
/// state at the same moment.
#[test]
fn a_listed_finding_is_also_listed_when_it_clears() {
    let mut alarm = healthy();
    let raised = Cluster {
        alarms: vec![2],
        ..Cluster::healthy()
    };
    for member in 0..3 {
        alarm.sees(member, Payload::Management(raised.report(member)));
    }
    alarm.sees(0, Payload::Alarms(raised.raised()));
    let mut stage = after(&[alarm]);
    let listed: &[&[&str]] = &[&["critical: memory alarm on rabbit@rabbit-node3"]];
    shows(&stage.text(120, 40), listed);
    let mut stopped = app_stopped();
    stopped.sees(0, Payload::Alarms(Cluster::healthy().raised()));
    stage.passes(Duration::from_secs(5)).shows(&stopped);
    let both: &[&[&str]] = &[
        &["rabbit@rabbit-node3: app stopped"],
        &["cleared: memory alarm on rabbit@rabbit-node3"],
    ];
    shows(&stage.text(120, 40), both);
}

#[test]
fn latest_change_comes_first_and_opens_its_subject() {
    let mut stage = after(&[held_twice(), nobody_holds(), healthy()]);
    let moves = stage.listed();
    let is_vip = |it: &&Subject| it.name() == "192.168.0.200";
    assert!(moves.iter().filter(is_vip).count() >= 3, "{moves:?}");
    let text = stage.text(120, 40);
    let lost = text.find("to no host").unwrap();
    let back = text.find("from no host to rabbit-node1").unwrap();
    assert!(back < lost, "{text}");
    stage.types("/from no host");
    stage.press("enter enter");
    shows(&stage.text(120, 40), &[&["Change"], &["Verdict"]]);
}

#[test]
fn columns_can_be_hidden_and_moved_but_one_always_remains() {
    let mut stage = queues::pane();
    let headings = |stage: &mut Stage| {
        let text = stage.body(200, 50);
        let row = text.lines().nth(1).unwrap().to_owned();
        row.split_whitespace()
            .map(str::to_owned)
            .collect::<Vec<_>>()
    };
    let all = headings(&mut stage);
    assert_eq!(all[..3], ["QUEUE", "VHOST", "TYPE"]);
    stage.press("ctrl-w down space down left esc");
    assert_eq!(headings(&mut stage)[..2], ["QUEUE", "TYPE"]);
    stage.press("ctrl-w right esc");
    assert_eq!(headings(&mut stage)[..2], ["TYPE", "QUEUE"]);
    stage.press("ctrl-w");
    for _ in &all {
        stage.press("space down");
    }
    stage.press("esc");
    assert_eq!(headings(&mut stage), ["VHOST"], "it was hidden before");
    stage.press("ctrl-w down down space esc");
    assert_eq!(headings(&mut stage), ["VHOST"], "the last one stays");
}

#[test]
fn a_run_of_another_process_is_listed_once_and_frees_an_open_menu() {
    let mut stage = Stage::on(&healthy());
    stage.reads(Vec::new());
    stage.reads(vec![kept(&run_events(6), Writer::Elsewhere)]);
    stage.press("a");
    assert!(stage.text(200, 50).contains("another run is under way"));
    for _twice in 0..2 {
        stage.reads(vec![kept(&run_events(12), Writer::Gone)]);
    }
    assert!(!stage.text(200, 50).contains("another run is under way"));
    let ended = stage.app.changes.entries().filter_map(|it| match &it.what {
        Event::Run { outcome, .. } => Some(outcome.is_some()),
        Event::Cluster(_) | Event::Finding(_) | Event::Group(_) | Event::Incident(_) => None,
    });
    assert_eq!(ended.collect::<Vec<_>>(), [true, false]);
}

#[test]
fn what_a_run_caused_gets_no_other_cause_when_the_run_ends() {
    let mut stage = Stage::on(&healthy());
    stage.reads(vec![kept(&run_events(6), Writer::Elsewhere)]);
    let mut cluster = healthy();
    cluster.fails(2, SourceKind::Management, FailureKind::Refused);
    stage.shows(&cluster);
    stage.reads(vec![kept(&run_events(12), Writer::Gone)]);
    stage.passes(Duration::from_secs(2)).shows(&cluster);
    stage.press("0");
    shows(
        &stage.text(200, 50),
        &[&["warning: the management API", "by the run"]],
    );
}

#[test]
fn a_changed_policy_names_the_run_that_changed_it() {
    for (policy, seconds, is_named) in [
        ("short", 2, true),
        ("short", 50, true),
        ("shorter", 2, false),
    ] {
        let mut cluster = article("4.3.6");
        let mut stage = Stage::on(&cluster);
        stage.passes(Duration::from_secs(1));
        let run = run_events(1).remove(0).run;
        let action = Action::PolicyClear {
            vhost: VhostName::new(&"long".repeat(30)),
            name: PolicyName(policy.into()),
            operator: None,
        };
        let note = RunNote::from_action(&action);
        stage
            .app
            .changes
            .add_run(&run, note, Some(RunOutcome::Done), stage.now);
        cluster
            .passes(Duration::from_secs(seconds))
            .sees(0, Payload::Policies(Vec::new()));
        stage.passes(Duration::from_secs(seconds)).shows(&cluster);
        stage.press("0");
        let text = stage.text(200, 50);
        shows(&text, &[&["policy-clear: done"], &["policy short"]]);
        assert_eq!(
            text.contains("was cleared (up to 5"),
            seconds == 50,
            "{text}"
        );
        assert_eq!(
            text.contains("after the run policy-clear"),
            is_named,
            "{text}"
        );
    }
}

#[test]
fn what_is_outdated_by_a_suspension_is_no_change() {
    let mut stage = Stage::on(&healthy());
    stage.passes(Duration::from_secs(20)).update(Msg::Continued);
    stage.sees(Vec::new());
    assert_eq!(stage.app.changes.entries().count(), 0);
}

#[test]
fn queues_that_came_after_the_first_snapshot_are_in_the_second() {
    let mut stage = Stage::on(&healthy());
    assert!(stage.app.model.queues.last().is_none());
    stage
        .passes(Duration::from_secs(10))
        .shows(&article("3.10.8"));
    stage.passes(Duration::from_secs(6)).types("3{");
    assert_eq!(stage.listed().len(), 4);
}

/// Sixty of the last ten minutes, and sixty of the twenty before.
#[test]
fn older_snapshots_are_thinned_out() {
    let cluster = healthy();
    let mut stage = Stage::on(&cluster);
    for _ in 0..240 {
        stage.passes(Duration::from_secs(10)).shows(&cluster);
    }
    let mut screens = std::collections::BTreeSet::new();
    for _ in 0..200 {
        stage.types("{");
        screens.insert(stage.text(80, 24).lines().next().unwrap().to_owned());
    }
    assert!((118..=122).contains(&screens.len()), "{}", screens.len());
}

#[test]
fn the_vip_pane_says_when_it_has_no_room_for_all_moves() {
    let mut cluster = healthy();
    let mut stage = Stage::on(&cluster);
    for from in [0, 1].repeat(6) {
        cluster.sees(from, Payload::Vip(addresses(from, Vip::Absent)));
        cluster.sees(1 - from, Payload::Vip(addresses(1 - from, Vip::Held)));
        stage.shows(&cluster);
    }
    // The notice of the last move covers the pane's last row for a while.
    let now = stage.passes(Duration::from_secs(9)).now;
    cluster.model = Cluster::healthy().model(now);
    stage.shows(&cluster);
    stage.press("7");
    shows(&stage.text(80, 24), &[&["more lines"]]);
    assert!(!stage.text(200, 50).contains("more lines"));
}

#[test]
fn a_killed_run_that_another_process_finishes_between_two_looks_is_listed() {
    let mut stage = Stage::on(&healthy());
    stage.reads(vec![kept(&run_events(6), Writer::Gone)]);
    stage.reads(vec![kept(&run_events(usize::MAX), Writer::Gone)]);
    let last = stage.app.changes.entries().next().unwrap().words();
    assert!(last.contains(": done"), "{last}");
}

#[test]
fn the_details_of_a_queue_list_its_own_changes() {
    let mut scene = healthy();
    let mut stage = Stage::on(&scene);
    for consumers in [2, 0] {
        let mut page = queues::with_ready(&[("orders", 9), ("paid", 1)]);
        let figures = rmqtop_model::QueueFigures {
            consumers: Some(consumers),
            ..page.rows[0].figures()
        };
        page.rows[0].count(figures);
        (page.total, page.exist) = (Some(2), Some(2));
        scene
            .passes(Duration::from_secs(1))
            .sees(0, Payload::Queues(page));
        stage.passes(Duration::from_secs(1)).shows(&scene);
    }
    stage.press("3 enter");
    shows(
        &stage.text(120, 60),
        &[&["Recent changes"], &["consumers of orders", "2", "→ none"]],
    );
    stage.press("esc down enter");
    let other = stage.text(120, 60);
    assert!(
        other.contains("paid") && !other.contains("Recent changes"),
        "{other}"
    );
}

#[test]
fn the_cursor_stays_on_the_latest_entry() {
    let mut stage = after(&[app_stopped()]);
    stage.press("down up 1");
    stage.passes(Duration::from_secs(30)).shows(&nobody_holds());
    stage.press("0");
    assert!(stage.app.changes.entries().count() > 1);
    assert_eq!(stage.app.state_of("timeline").selected(), 0);
}
