//! Draws the console in the important states, dark and light, as pictures under `screenshots/`. A
//! picture that differs from the one in the repository is a failure: look at both, then accept the
//! new one with `RMQTOP_BLESS=1`. The README's animation is made and compared in the same way.

mod links;
mod usage;

use rmqtop_cli::{Demo, DemoArgs};
use rmqtop_console::screen::picture::{svg, text};
use rmqtop_console::{Charset, ColorDepth, Effect, Msg, Planned, Theme};
use rmqtop_executor::Engine;
use rmqtop_model::{
    Body, Daemon, Death, Looked, Message, Mode, Model, NodeName, Observation, Payload, QueueName,
    RunId, Shown, SourceKind, VhostName,
};
use rmqtop_runbooks::{
    Refusal, RunEvent, RunEventKind, RunNews, RunOutcome, Runbook, Writer, advice,
};
use rmqtop_simulator::{Event, Release, Scenario};
use rmqtop_testkit::plans::{self, Asked, answered, kept, plan, refusal, run_events};
use rmqtop_testkit::scene::{Scene, Vip, addresses, keepalived};
use rmqtop_testkit::stage::Stage;
use std::fmt::Write as _;
use std::path::Path;
use std::time::Duration;

/// Whether the stored picture is this one; with `RMQTOP_BLESS`, stores it.
fn is_stored(file: &str, svg: &str) -> bool {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("screenshots");
    if std::env::var_os("RMQTOP_BLESS").is_some() {
        std::fs::create_dir_all(&folder).unwrap();
        std::fs::write(folder.join(file), svg).unwrap();
    }
    std::fs::read_to_string(folder.join(file)).is_ok_and(|stored| stored == svg)
}

/// Compares the screen with the stored picture, or stores it.
fn shot(stage: &mut Stage, name: &str, (width, height): (u16, u16)) {
    let mut faults = Vec::new();
    for theme in ["dark", "light"] {
        stage.theme = Theme::embedded(theme, ColorDepth::TrueColor, Charset::Unicode).unwrap();
        let buf = stage.draw(width, height);
        let file = format!("{name}-{theme}.svg");
        if !is_stored(&file, &svg(&buf, &stage.theme)) {
            faults.push(file);
        }
    }
    assert!(
        faults.is_empty(),
        "{faults:?} differ from the screen; RMQTOP_BLESS=1 stores the new ones"
    );
}

/// A recording of the embedded cluster with active clients (`tests/demo`).
fn recording(name: &str) -> Vec<Observation> {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/fixtures/recorded");
    let text = std::fs::read_to_string(folder.join(format!("{name}.jsonl"))).unwrap();
    let lines = text.lines().map(|line| serde_json::from_str(line).unwrap());
    lines.collect()
}

/// The console after replaying these recordings.
fn recorded(names: &[&str]) -> Stage {
    let mut stage = Stage::on(&Scene::unseen());
    for name in names {
        for batch in recording(name).chunk_by(|one, next| one.at == next.at) {
            stage.now = batch[0].at;
            stage.sees(batch.to_vec());
        }
    }
    stage.passes(Duration::from_secs(2)).update(Msg::Ticked);
    stage
}

/// Each pane with active clients, at its usual width and at the smallest.
#[test]
fn draws_every_pane() {
    let mut stage = recorded(&["healthy"]);
    for (keys, name) in [
        ("1", "overview"),
        ("2", "nodes"),
        ("3", "queues"),
        ("4", "connections"),
        ("5", "policies"),
        ("6", "haproxy"),
        ("7", "vip"),
        ("8", "hosts"),
    ] {
        stage.press(keys);
        shot(&mut stage, name, (120, 40));
        shot(&mut stage, &format!("{name}-80"), (80, 24));
    }
    stage.press("1");
    shot(&mut stage, "overview-wide", (200, 50));
    stage.types("3/=mail");
    stage.press("enter enter");
    shot(&mut stage, "detail-queue", (120, 40));
    stage.press("esc esc");
    for name in ["applications", "channels", "logs", "exchanges"] {
        stage.types(&format!(":{name}"));
        stage.press("enter");
        shot(&mut stage, name, (120, 40));
        shot(&mut stage, &format!("{name}-80"), (80, 24));
    }
}

#[test]
fn draws_a_cluster_with_a_stopped_app() {
    let mut stage = recorded(&["healthy", "app-stopped"]);
    stage.press("tab");
    shot(&mut stage, "overview-app-stopped", (120, 40));
    shot(&mut stage, "overview-app-stopped-wide", (200, 50));
    shot(&mut stage, "overview-app-stopped-80", (80, 24));
    shot(&mut stage, "overview-app-stopped-60", (60, 20));
    stage.press("0");
    shot(&mut stage, "timeline", (120, 40));
    shot(&mut stage, "timeline-80", (80, 24));
    stage.press("6 shift-g");
    shot(&mut stage, "haproxy-app-stopped", (120, 40));
}

#[test]
fn draws_dead_letters() {
    let mut stage = recorded(&["healthy"]);
    let letter = |number| {
        let body = format!(r#"{{"order":{},"currency":"EUR"}}"#, 4710 + number);
        let death = Death {
            queue: Shown::new("orders.paid"),
            reason: Shown::new("rejected"),
            count: 1,
            ..Death::default()
        };
        Message {
            number,
            key: Shown::new("orders.dead"),
            deaths: vec![death],
            bytes: body.len() as u64,
            body: Body::of(body.as_bytes(), body.len()),
            ..Message::default()
        }
    };
    let looked = Looked {
        replaced: 0,
        vhost: VhostName::new("/"),
        queue: QueueName::new("orders.dead"),
        at: stage.now.wall,
        messages: (1..=10).map(letter).collect(),
    };
    stage.update(Msg::Runs(RunNews::Looked(looked.into())));
    shot(&mut stage, "messages", (120, 40));
    shot(&mut stage, "messages-80", (80, 24));
}

#[test]
fn draws_the_overview_with_a_dead_host() {
    let mut stage = Stage::on(&Scene::holder_dead("4.0.5"));
    shot(&mut stage, "overview-host-dead", (120, 40));
}

#[test]
fn draws_the_overview_before_any_data_arrives() {
    let cluster = Scene::healthy("4.0.5");
    let mut empty = cluster.clone();
    empty.model = Model::new(cluster.model.inventory.clone());
    let mut stage = Stage::on(&empty);
    shot(&mut stage, "overview-start", (120, 40));
}

#[test]
fn draws_a_vip_that_moved() {
    let mut stage = Stage::on(&Scene::healthy("4.3.0"));
    let mut cluster = Scene::healthy("4.3.0");
    cluster.sees(0, Payload::Vip(addresses(0, Vip::Absent)));
    cluster.sees(1, Payload::Vip(addresses(1, Vip::Held)));
    cluster.sees(0, Payload::Keepalived(keepalived(0, Daemon::Inactive)));
    stage.shows(&cluster);
    stage.passes(Duration::from_secs(4)).update(Msg::Ticked);
    stage.press("7");
    shot(&mut stage, "vip-moved", (120, 40));
}

#[test]
fn draws_the_action_menu_confirmation_and_run() {
    let mut cluster = Scene::healthy("3.10.8");
    let mut stage = Stage::on(&cluster);
    stage.press("2 shift-g a");
    shot(&mut stage, "actions", (120, 40));
    let effects = stage.press("enter");
    let Asked { ticket } = plans::asked(&effects);
    stage.update(answered(ticket, Ok(plan())));
    stage.passes(Duration::from_secs(1));
    stage.types("rabbit@rabbit-no");
    shot(&mut stage, "confirm", (120, 40));
    shot(&mut stage, "confirm-80", (80, 24));
    stage.types("de3");
    stage.press("enter");
    cluster.app_stopped(2);
    stage.shows(&cluster);
    for event in run_events(6) {
        stage.ran(event);
    }
    shot(&mut stage, "run", (120, 40));
}

#[test]
fn draws_a_refusal() {
    let mut stage = Stage::on(&Scene::healthy("4.3.0"));
    let effects = stage.press("2 shift-g a enter");
    let Asked { ticket } = plans::asked(&effects);
    let start = Runbook::StartApp.on(&NodeName::parse("rabbit@rabbit-node2").unwrap());
    let refused = Refusal {
        instead: Some(advice!(
            "Start rabbit@rabbit-node2 first: rmqtop run {}",
            start
        )),
        ..refusal()
    };
    let answer = Err(refused);
    stage.update(answered(ticket, answer));
    shot(&mut stage, "refused", (120, 40));
}

#[test]
fn draws_the_read_only_menu_help_details_and_palette() {
    let mut cluster = Scene::healthy("3.10.8");
    cluster.app_stopped(2);
    let mut stage = Stage::watching(&cluster);
    stage.press("2 shift-g a");
    shot(&mut stage, "actions-read-only", (120, 40));
    stage.press("esc ?");
    shot(&mut stage, "help", (120, 40));
    stage.press("esc enter");
    shot(&mut stage, "detail-node", (120, 40));
    stage.press("esc");
    stage.types(":");
    stage.types("v");
    shot(&mut stage, "palette", (120, 40));
}

#[test]
fn draws_the_cluster_action_menu_and_forms() {
    let mut cluster = Scene::healthy("3.10.8");
    cluster.app_stopped(2);
    let mut stage = Stage::on(&cluster);
    stage.press("a");
    shot(&mut stage, "actions-cluster-80", (80, 24));
    stage.press("esc 2 shift-g a");
    stage.types("f");
    shot(&mut stage, "actions-typed", (120, 40));
    stage.press("esc esc a");
    stage.types("rolling");
    stage.press("enter down space");
    shot(&mut stage, "form-marks", (120, 40));
    stage.press("esc esc esc a");
    stage.types("rename");
    stage.press("enter ctrl-u");
    stage.types("-prod west");
    shot(&mut stage, "form-text-80", (80, 24));
}

#[test]
fn draws_the_list_of_runs() {
    let mut stage = Stage::on(&Scene::healthy("3.10.8"));
    let dated = |id: &str, count: usize| {
        let mut events = run_events(count);
        for event in &mut events {
            event.run.0 = id.to_owned();
        }
        events
    };
    let mut failed = dated("20261121-093000-0b52", 7);
    failed[6].what = RunEventKind::Ended {
        outcome: RunOutcome::Failed {
            reason: "stop-app: rabbit-node1 still sees rabbit@rabbit-node3 running; not known to be done: stop-app (`rabbitmqctl -n rabbit@rabbit-node3 stop_app` on rabbit-node3)".to_owned(),
        },
    };
    stage.reads(vec![
        kept(&dated("20261120-070000-91c0", 12), Writer::Gone),
        kept(&failed, Writer::Gone),
        kept(&dated("20261122-110000-2d17", 6), Writer::Gone),
        kept(&dated("20261122-140225-7f3a", 6), Writer::Elsewhere),
    ]);
    stage.press("9 j j");
    shot(&mut stage, "runs", (120, 40));
    shot(&mut stage, "runs-80", (80, 24));
}

/// The screens of an animation, each with its caption and its time in seconds.
#[derive(Default)]
struct Film {
    frames: Vec<(String, &'static str, u32)>,
}

impl Film {
    /// The frame that is shown where nothing is animated.
    const STILL: usize = 1;

    /// Adds the screen, which must show `proof` of what the caption says.
    #[track_caller]
    fn add(&mut self, stage: &mut Stage, seconds: u32, caption: &'static str, proof: &str) {
        let buf = stage.draw(100, 26);
        assert!(text(&buf).contains(proof), "{caption}\n{}", text(&buf));
        self.frames
            .push((svg(&buf, &stage.theme), caption, seconds));
    }

    /// The frames stand side by side, and a CSS animation moves them past the window. It needs no
    /// script, so it also plays in an `img` element.
    fn svg(&self) -> String {
        let (wide, high) = (870, 524);
        let total: u32 = self.frames.iter().map(|(.., seconds)| seconds).sum();
        let (mut keys, mut frames, mut begin) = (String::new(), String::new(), 0);
        for (at, (screen, caption, seconds)) in self.frames.iter().enumerate() {
            let (x, percent, number) = (at * wide, begin * 100 / total, at + 1);
            writeln!(keys, "{percent}% {{ transform: translateX(-{x}px) }}").unwrap();
            let text = format!(
                r#"<text x="18" y="{}">{number}. {caption}</text>"#,
                high - 14
            );
            let caption = format!(r##"<g font-family="sans-serif" fill="#fff">{text}</g>"##);
            writeln!(
                frames,
                r#"<g transform="translate({x})">{screen}{caption}</g>"#
            )
            .unwrap();
            begin += seconds;
        }
        let still = Self::STILL * wide;
        format!(
            r##"<svg xmlns="http://www.w3.org/2000/svg" width="{wide}" height="{high}" viewBox="0 0 {wide} {high}">
<style>
@keyframes play {{
{keys}}}
@media (prefers-reduced-motion: no-preference) {{ #film {{ animation: play {total}s step-end infinite }} }}
</style>
<rect width="100%" height="100%" rx="6" fill="#24405e"/>
<g id="film" transform="translate(-{still})">
{frames}</g>
</svg>
"##
        )
    }
}

/// The demo in the state of the recording `app-stopped`.
async fn demo_with_a_stopped_app() -> Demo {
    let args = DemoArgs {
        scenario: Scenario::Healthy,
        release: Release::R43,
        queues: None,
        seed: 1,
        list: false,
    };
    let demo = Demo::begin(&args).await.unwrap();
    let cluster = &demo.simulation.stage;
    cluster.with(|world| world.happen(&Event::AppStops(2)));
    cluster.skip(Duration::from_secs(20));
    demo.simulation.settled().await;
    demo
}

/// Runs the plan that the console confirmed, and shows its events at a fixed pace. Waits are left
/// out: their number depends on the speed of this machine.
async fn execute(film: &mut Film, stage: &mut Stage, engine: &Engine, effects: Vec<Effect>) {
    let Some(Effect::Execute { plan, confirmation }) = effects.into_iter().next() else {
        panic!("nothing was confirmed")
    };
    let mut handle = engine.start(*plan, &Mode::Operate, &confirmation).unwrap();
    let begun = stage.now.elapsed;
    let mut caption = Some("y runs it, below the live cluster.");
    while let Some(RunEvent { mut what, .. }) = handle.next().await {
        if matches!(what, RunEventKind::Waiting { .. }) {
            continue;
        }
        if let RunEventKind::Announced { who, .. } = &mut what {
            "anna@ops1".clone_into(who);
        }
        let is_sent = matches!(what, RunEventKind::Sending { .. });
        stage.ran(RunEvent {
            run: RunId("20261122-140231-7f3a".to_owned()),
            at: stage.now.wall,
            elapsed: stage.now.elapsed.saturating_sub(begun),
            what,
        });
        stage.passes(Duration::from_millis(400));
        if let Some(caption) = caption.take_if(|_| is_sent) {
            film.add(stage, 3, caption, "app stopped");
        }
    }
    assert_eq!(handle.ended().await.unwrap(), RunOutcome::Done);
}

/// The last round of the recording `healthy`, as if seen now, without the sources that tell the time.
fn healthy_again(stage: &mut Stage) {
    let mut seen = recording("healthy");
    let last = seen.last().unwrap().at;
    let is_dated = |kind| matches!(kind, SourceKind::Machine | SourceKind::Logs);
    seen.retain(|it| it.at == last && !is_dated(it.source.kind));
    for observation in &mut seen {
        observation.at = stage.now;
    }
    stage.sees(seen);
}

/// The console asks for the plan and confirms it; the demo's engine plans and runs it. The cluster's
/// figures come from the recordings, because those of a live demo depend on the clock.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn animates_a_fault_and_its_repair() {
    let mut film = Film::default();
    let mut stage = recorded(&["healthy"]);
    film.add(&mut stage, 3, "All is well.", "nodes 3/3");
    stage.press("2 shift-g");
    let caption = "In Nodes, the keys in the bar act on the selected node.";
    film.add(&mut stage, 4, caption, "b restart");
    stage.press("5");
    let caption = "Policies, queues, HAProxy's servers and the VIP have their own keys.";
    film.add(&mut stage, 3, caption, "e edit");
    let mut stage = recorded(&["healthy", "app-stopped"]);
    let caption = "A broker stops. One finding names it, with its consequences below.";
    film.add(&mut stage, 4, caption, "DOWN on both load balancers");
    stage.press("2 shift-g");
    film.add(
        &mut stage,
        3,
        "On the stopped node, s now starts the app.",
        "s start",
    );

    let demo = demo_with_a_stopped_app().await;
    let engine = demo.engine();
    let Some(Effect::Plan {
        ticket,
        action,
        attested,
    }) = stage.press("s").into_iter().next()
    else {
        panic!("no plan was asked for")
    };
    let answer = Box::new(engine.offer(&action, attested).await);
    stage.update(Msg::Planned(Planned { ticket, answer }));
    stage.passes(Duration::from_secs(1));
    let caption = "s shows the plan. Nothing has changed yet.";
    film.add(&mut stage, 4, caption, "start the app of");
    let effects = stage.press("y");
    execute(&mut film, &mut stage, &engine, effects).await;
    healthy_again(&mut stage);
    let caption = "The other members confirm the result, and the run says what changed.";
    film.add(&mut stage, 4, caption, "started the app of");
    assert!(
        is_stored("repair.svg", &film.svg()),
        "repair.svg differs from the screens; RMQTOP_BLESS=1 stores the new one"
    );
}
