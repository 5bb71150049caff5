//! Any keys in any order: nothing panics, and nothing but a confirmed plan is ever executed.

use proptest::prelude::*;
use rmqtop_console::{CommandSpec, Effect, Msg, Ticket};
use rmqtop_runbooks::{Review, RunNews, RunOutcome, RunRecord, Runbook, Writer};
use rmqtop_testkit::plans::{answered, kept, plan, refusal, reviewed, run_events};
use rmqtop_testkit::scene::Scene;
use rmqtop_testkit::stage::Stage;
use std::time::Duration;
use strum::IntoEnumIterator;

const KEYS: [&str; 62] = [
    "3",
    "4",
    "5",
    "8",
    "0",
    "{",
    "}",
    "ctrl-s",
    "ctrl-p",
    "w",
    "shift-y",
    "shift-n",
    "shift-s",
    "1",
    "2",
    "6",
    "7",
    "9",
    "a",
    "d",
    "enter",
    "esc",
    "tab",
    "p",
    "r",
    "j",
    "k",
    "g",
    "shift-g",
    "y",
    "n",
    "up",
    "down",
    "pageup",
    "pagedown",
    "home",
    "end",
    "[",
    "]",
    "?",
    ":",
    "/",
    "!",
    "ctrl-z",
    "ctrl-u",
    "ctrl-w",
    "backspace",
    "left",
    "right",
    "delete",
    "shift-r",
    "space",
    "ctrl-space",
    "x",
    "@",
    "o",
    "e",
    "c",
    "f",
    "l",
    "backtab",
    "s",
];

#[derive(Debug, Clone)]
enum Happening {
    Key(usize),
    Type(&'static str),
    Paste,
    Plan(u64),
    Refuse(u64),
    Run(usize),
    Silent,
    Kept(usize, Writer),
    Review(u64),
    Pass(u64),
    Resize(u16, u16),
    Draw,
}

fn writer() -> impl Strategy<Value = Writer> {
    prop_oneof![Just(Writer::Elsewhere), Just(Writer::Gone)]
}

fn happening() -> impl Strategy<Value = Happening> {
    prop_oneof![
        12 => (0..KEYS.len()).prop_map(Happening::Key),
        2 => Just(Happening::Type("rabbit@rabbit-node3")),
        1 => prop::sample::select(Runbook::iter().collect::<Vec<_>>())
            .prop_map(|runbook| Happening::Type(runbook.spec().name)),
        1 => Just(Happening::Paste),
        2 => (0u64..4).prop_map(Happening::Plan),
        1 => (0u64..4).prop_map(Happening::Refuse),
        1 => (0usize..12).prop_map(Happening::Run),
        1 => Just(Happening::Silent),
        1 => (1usize..12, writer()).prop_map(|(count, writer)| Happening::Kept(count, writer)),
        1 => (0u64..4).prop_map(Happening::Review),
        2 => (0u64..3000).prop_map(Happening::Pass),
        1 => (0u16..220, 0u16..60).prop_map(|(w, h)| Happening::Resize(w, h)),
        3 => Just(Happening::Draw),
    ]
}

fn play(stage: &mut Stage, happenings: &[Happening]) -> Vec<Effect> {
    let mut effects = Vec::new();
    let mut size = (120, 40);
    for happening in happenings {
        effects.extend(match happening {
            Happening::Key(key) => match KEYS[*key] {
                key if key.len() == 1 => stage.types(key),
                key => stage.press(key),
            },
            Happening::Type(text) => stage.types(text),
            Happening::Paste => {
                stage.update(Msg::Paste("rabbit@rabbit-node3\u{1b}[2J\n".to_owned()))
            }
            Happening::Plan(ticket) => stage.update(answered(Ticket(*ticket), Ok(plan()))),
            Happening::Refuse(ticket) => stage.update(answered(Ticket(*ticket), Err(refusal()))),
            Happening::Run(count) => match run_events(*count).pop() {
                Some(event) => stage.ran(event),
                None => Vec::new(),
            },
            Happening::Silent => stage.update(Msg::Runs(RunNews::Ended {
                run: RunRecord::fold(&run_events(1)).unwrap().run,
                outcome: RunOutcome::Unknown {
                    reason: "gone".to_owned(),
                },
            })),
            Happening::Kept(count, writer) => stage.reads(vec![kept(&run_events(*count), *writer)]),
            Happening::Review(ticket) => stage.update(reviewed(
                Ticket(*ticket),
                Review {
                    record: RunRecord::fold(&run_events(6)).unwrap(),
                    left: vec!["1. stop the RabbitMQ application".to_owned()],
                },
            )),
            Happening::Pass(ms) => {
                stage.passes(Duration::from_millis(*ms));
                stage.update(Msg::Ticked)
            }
            Happening::Resize(width, height) => {
                size = ((*width).max(1), (*height).max(1));
                Vec::new()
            }
            Happening::Draw => {
                stage.draw(size.0, size.1);
                Vec::new()
            }
        });
    }
    stage.draw(size.0, size.1);
    effects
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(40))]

    #[test]
    fn random_input_never_panics(happenings in prop::collection::vec(happening(), 1..90)) {
        let mut cluster = Scene::healthy("4.0.5");
        cluster.app_stopped(2);
        play(&mut Stage::on(&cluster), &happenings);
    }

    #[test]
    fn in_monitor_mode_nothing_is_surveyed_or_run(happenings in prop::collection::vec(happening(), 1..90)) {
        let mut stage = Stage::watching(&Scene::healthy("4.0.5"));
        for effect in play(&mut stage, &happenings) {
            prop_assert!(effect.is_harmless(), "{effect:?}");
        }
    }
}

#[test]
fn in_monitor_mode_no_runbook_leads_to_a_change() {
    for spec in Runbook::iter().map(Runbook::spec) {
        for open in ["a", ":"] {
            let mut stage = Stage::watching(&Scene::healthy("3.10.8"));
            stage.press("2 shift-g");
            stage.types(open);
            let mut effects = stage.types(spec.name);
            effects.extend(stage.press("enter enter down enter"));
            let is_read = effects.iter().all(Effect::is_harmless);
            assert!(is_read, "{open}{}: {effects:?}", spec.name);
        }
    }
}

/// Invokes a command by its key, or by its name if it has no key.
fn given(stage: &mut Stage, spec: &CommandSpec) -> Vec<Effect> {
    if let Some(chord) = spec.chords.first() {
        return stage.press(chord);
    }
    let mut effects = stage.types(&format!(":{}", spec.name));
    effects.extend(stage.press("enter"));
    effects
}

/// Each command comes first and second in some pairs; `tests/run soak properties` tries all pairs.
#[test]
fn in_monitor_mode_no_command_leads_to_a_change() {
    let scene = Scene::healthy("3.10.8");
    let commands = Stage::watching(&scene).app.commands().to_vec();
    let stride = std::env::var_os("PROPTEST_CASES").map_or(12, |_| 1);
    for (place, spec) in commands.iter().enumerate() {
        for then in commands.iter().skip(place % stride).step_by(stride) {
            let mut stage = Stage::watching(&scene);
            stage.press("2");
            let mut effects = given(&mut stage, spec);
            effects.extend(given(&mut stage, then));
            effects.extend(stage.press("enter enter"));
            for effect in effects {
                assert!(
                    effect.is_harmless(),
                    "{} then {}: {effect:?}",
                    spec.name,
                    then.name
                );
            }
        }
    }
}
