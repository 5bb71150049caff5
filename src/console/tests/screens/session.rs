//! The real event loop on an in-memory terminal: keys arrive as terminal events, and everything
//! else is scripted.

use crossterm::event::{Event, KeyCode, KeyEvent, KeyModifiers};
use futures_util::{StreamExt, stream};
use ratatui::Terminal;
use ratatui::backend::TestBackend;
use rmqtop_console::panes::panes;
use rmqtop_console::{
    App, Backend, Charset, ColorDepth, Effect, Leaving, Msg, Planned, Recheck, Reply, Runtime,
    Setup, Signals, Theme,
};
use rmqtop_model::{Mode, Observation, Payload, SourceId, SourceKind, clock};
use rmqtop_runbooks::{RunNews, RunRecord};
use rmqtop_testkit::cluster::host;
use rmqtop_testkit::plans::{offer, plan, run_events};
use rmqtop_testkit::scene::{Scene, Vip, addresses};
use rmqtop_testkit::stage;
use std::future::ready;
use std::sync::{Arc, Mutex};
use std::time::Duration;
use tokio::sync::mpsc;

/// The calls made to the backend, in order.
type Log = Arc<Mutex<Vec<String>>>;

#[derive(Debug)]
struct Scripted {
    log: Log,
    /// Notified when a run has ended, so that a test need not guess when to continue.
    ran: mpsc::Sender<()>,
    /// The channel that carries run updates to the console.
    news: Option<mpsc::Sender<RunNews>>,
}

impl Scripted {
    fn note(&self, words: impl Into<String>) {
        self.log.lock().unwrap().push(words.into());
    }
}

impl Backend for Scripted {
    fn editor_shell(&self) -> std::process::Command {
        std::process::Command::new("false")
    }

    #[expect(clippy::wildcard_enum_match_arm, reason = "any other effect is noted")]
    fn perform(&mut self, effect: Effect, _app: &App) -> Reply {
        let planned = |ticket| Planned {
            ticket,
            answer: Box::new(Ok(offer(plan()))),
        };
        match effect {
            Effect::Start => {
                self.note("start");
                let (tell, mut news) = mpsc::channel(32);
                self.news = Some(tell);
                let news = stream::poll_fn(move |context| news.poll_recv(context));
                Reply::Later(news.map(Msg::Runs).boxed())
            }
            Effect::Plan { ticket, action, .. } => {
                self.note(format!("survey {action}"));
                Reply::later(ready(Msg::Planned(planned(ticket))))
            }
            Effect::Recheck(Recheck { ticket, offer }) => {
                self.note(format!("survey {}", offer.proposal.plan.action));
                Reply::later(ready(Msg::Rechecked(planned(ticket))))
            }
            Effect::Execute { plan, confirmation } => {
                self.note(format!("execute {} {:?}", plan.action, confirmation.typed));
                let ran = self.ran.clone();
                let news = self.news.clone().unwrap();
                tokio::spawn(async move {
                    for event in run_events(12) {
                        news.send(RunNews::Event(Box::new(event))).await.unwrap();
                    }
                    ran.send(()).await.unwrap();
                });
                let record = RunRecord::fold(&run_events(1)).unwrap();
                Reply::now(Msg::Begun(Ok(Box::new(record))))
            }
            Effect::PollMembers
            | Effect::ListAwaited
            | Effect::FindCopyFolder
            | Effect::AskForRuns(_)
            | Effect::Samples(_)
            | Effect::Procedure(_) => Reply::None,
            other => {
                self.note(format!("{other:?}"));
                Reply::None
            }
        }
    }
}

fn key(code: KeyCode) -> Event {
    Event::Key(KeyEvent::new(code, KeyModifiers::NONE))
}

fn text(runtime: &Runtime<TestBackend>) -> String {
    stage::text(runtime.terminal().backend().buffer())
}

struct Bench {
    runtime: Runtime<TestBackend>,
    log: Log,
    ran: mpsc::Receiver<()>,
}

fn bench() -> Bench {
    let log = Log::default();
    let (tell, ran) = mpsc::channel(1);
    let cluster = Scene::healthy("3.10.8");
    let setup = Setup::new("prod", Mode::Operate);
    let app = App::new(setup, cluster.model.inventory.clone(), panes());
    let theme = Theme::embedded("dark", ColorDepth::TrueColor, Charset::Unicode).unwrap();
    let terminal = Terminal::new(TestBackend::new(120, 40)).unwrap();
    let backend = Box::new(Scripted {
        log: Arc::clone(&log),
        ran: tell,
        news: None,
    });
    Bench {
        runtime: Runtime::new(terminal, app, theme, backend),
        log,
        ran,
    }
}

#[tokio::test]
async fn the_first_frame_is_drawn_without_any_answer() {
    let mut bench = bench();
    bench.runtime.draw().unwrap();
    assert!(text(&bench.runtime).contains("waiting for the first answers"));
    assert!(
        bench.log.lock().unwrap().is_empty(),
        "nothing was started yet"
    );
}

#[tokio::test]
async fn an_operator_restarts_a_node_and_leaves() {
    let mut bench = bench();
    bench.runtime.begin();
    let (type_in, typed) = mpsc::channel(64);
    let (_seen, observations) = mpsc::channel::<Observation>(8);
    let input = stream::unfold(typed, |mut typed: mpsc::Receiver<_>| async {
        Some((typed.recv().await?, typed))
    })
    .boxed_local();
    let mut ran = bench.ran;
    let operator = async {
        for c in "2Ga".chars() {
            type_in.send(Ok(key(KeyCode::Char(c)))).await.unwrap();
        }
        type_in.send(Ok(key(KeyCode::Enter))).await.unwrap();
        // The confirmation ignores keys for half a second, so keep retyping the name.
        let mut typing = tokio::time::interval(Duration::from_millis(100));
        loop {
            tokio::select! {
                biased;
                _ = ran.recv() => break,
                _ = typing.tick() => {
                    // After the run, the letters would be action keys, so the last round must have had its effect.
                    drop(type_in.reserve_many(type_in.max_capacity()).await);
                    for _ in 0..50 {
                        tokio::task::yield_now().await;
                    }
                    if bench.log.lock().unwrap().iter().any(|line| line.starts_with("execute")) {
                        continue;
                    }
                    type_in.send(Ok(Event::Key(KeyEvent::new(KeyCode::Char('u'), KeyModifiers::CONTROL)))).await.unwrap();
                    for c in "rabbit@rabbit-node3".chars() {
                        type_in.send(Ok(key(KeyCode::Char(c)))).await.unwrap();
                    }
                    type_in.send(Ok(key(KeyCode::Enter))).await.unwrap();
                }
            }
        }
        type_in.send(Ok(key(KeyCode::Esc))).await.unwrap();
        type_in.send(Ok(key(KeyCode::Char('q')))).await.unwrap();
        std::future::pending::<()>().await;
    };
    let signals = Signals::new().unwrap();
    let console = bench.runtime.run(input, observations, signals, || true);
    let left = tokio::select! {
        left = console => left.unwrap(),
        () = operator => unreachable!("the operator never leaves first"),
        () = tokio::time::sleep(Duration::from_secs(20)) => panic!("the console hangs"),
    };
    assert_eq!(left, Leaving::Done);
    let log = bench.log.lock().unwrap().clone();
    assert_eq!(
        log,
        [
            "start",
            "survey restart-app rabbit@rabbit-node3",
            "survey restart-app rabbit@rabbit-node3",
            "execute restart-app rabbit@rabbit-node3 [\"rabbit@rabbit-node3\"]",
            "PollNow"
        ]
    );
}

#[tokio::test]
async fn observations_are_drawn_and_a_lost_terminal_ends_the_console() {
    let mut bench = bench();
    let (see, observations) = mpsc::channel(8);
    let at = clock::now();
    for (number, vip) in [(0, Vip::Absent), (1, Vip::Held)] {
        see.send(Observation {
            source: SourceId::new(SourceKind::Vip, host(number)),
            at,
            took: Duration::ZERO,
            outcome: Ok(Payload::Vip(addresses(number, vip))),
        })
        .await
        .unwrap();
    }
    // The terminal disappears as soon as the observations have been received.
    let input = Box::pin(stream::once(async move {
        see.reserve_many(see.max_capacity())
            .await
            .map(drop)
            .unwrap();
        Err(std::io::Error::other("the terminal is gone"))
    }));
    let signals = Signals::new().unwrap();
    let left = bench
        .runtime
        .run(input, observations, signals, || true)
        .await
        .unwrap();
    assert_eq!(left, Leaving::Terminated);
    assert!(text(&bench.runtime).contains("◆ rabbit-node2"));
}

#[tokio::test]
async fn panic_elsewhere_restores_the_terminal_and_exits_with_an_error() {
    let mut bench = bench();
    let (_see, observations) = mpsc::channel::<Observation>(1);
    let input = stream::iter([Ok(key(KeyCode::Char('j')))]);
    let signals = Signals::new().unwrap();
    let error = bench
        .runtime
        .run(input, observations, signals, || false)
        .await
        .unwrap_err();
    assert!(error.to_string().contains("was restored"), "{error}");
}
