//! The real event loop on an in-memory terminal: keys arrive as terminal events, and everything
//! else is scripted.

use crossterm::event::{Event, KeyCode, KeyEvent, KeyModifiers};
use futures_util::future::BoxFuture;
use futures_util::{FutureExt, StreamExt, stream};
use ratatui::Terminal;
use ratatui::backend::TestBackend;
use rmqtop_commands::Confirmation;
use rmqtop_console::panes::panes;
use rmqtop_console::{
    App, Backend, Begun, Charset, ClusterLine, ColorDepth, Leaving, Offered, Runtime, SavedAs,
    Setup, Signals, Theme, Views,
};
use rmqtop_history::{ChartSeries, Chronicle, SampleQuery};
use rmqtop_model::{
    CopyFolder, HostName, Mode, Model, Observation, Pace, Payload, RunId, SourceFailure, SourceId,
    SourceKind, Subject, clock,
};
use rmqtop_runbooks::{
    Action, Attestation, News, Order, Plan, PlanOffer, RunNews, RunRecord, StoredRun,
};
use rmqtop_testkit::cluster::host;
use rmqtop_testkit::plans::{offer, plan, run_events};
use rmqtop_testkit::scene::{Scene, Vip, addresses};
use rmqtop_testkit::stage;
use std::sync::{Arc, Mutex};
use std::time::Duration;
use tokio::sync::{mpsc, watch};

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
    fn glance(&mut self, _cluster: &str) -> BoxFuture<'static, Result<ClusterLine, String>> {
        Box::pin(std::future::pending())
    }

    fn start(&mut self) {
        self.note("start");
    }
    fn poll_now(&mut self) {
        self.note("poll");
    }
    fn set_pace(&mut self, pace: Pace) {
        self.note(format!("pace {pace:?}"));
    }
    fn look_at(&mut self, kinds: &[SourceKind]) {
        self.note(format!("look at {kinds:?}"));
    }
    fn look_into(&mut self, thing: Option<&Subject>) {
        self.note(format!("look into {thing:?}"));
    }
    fn poll_members(&mut self) {}
    fn offer(&mut self, action: Action, _attested: Attestation) -> Offered {
        self.note(format!("survey {action}"));
        std::future::ready(Ok(offer(plan()))).boxed()
    }
    fn recheck(&mut self, confirmed: Arc<PlanOffer>) -> Offered {
        self.offer(
            confirmed.proposal.plan.action.clone(),
            Attestation::default(),
        )
    }
    fn history(&mut self) -> BoxFuture<'static, Chronicle> {
        std::future::pending().boxed()
    }
    fn samples(
        &mut self,
        _query: SampleQuery,
    ) -> BoxFuture<'static, Result<ChartSeries, SourceFailure>> {
        std::future::pending().boxed()
    }
    fn pending(&self) -> Vec<SourceKind> {
        Vec::new()
    }
    fn copy_folder(&mut self, _model: &Model) -> BoxFuture<'static, Option<CopyFolder>> {
        std::future::ready(None).boxed()
    }
    fn follow_hosts(
        &mut self,
        _hosts: watch::Receiver<Vec<HostName>>,
    ) -> mpsc::Receiver<Vec<StoredRun>> {
        mpsc::channel(1).1
    }
    fn follow_procedures(&mut self) -> mpsc::UnboundedReceiver<News> {
        mpsc::unbounded_channel().1
    }
    fn order_procedure(&mut self, _order: Order) {}
    fn execute(&mut self, plan: Plan, confirmation: Confirmation) -> Begun {
        self.note(format!("execute {} {:?}", plan.action, confirmation.typed));
        let ran = self.ran.clone();
        let news = self.news.clone().unwrap();
        tokio::spawn(async move {
            for event in run_events(12) {
                news.send(RunNews::Event(Box::new(event))).await.unwrap();
            }
            ran.send(()).await.unwrap();
        });
        Ok(Box::new(RunRecord::fold(&run_events(1)).unwrap()))
    }
    fn follow(&mut self) -> mpsc::Receiver<RunNews> {
        self.note("follow");
        let (tell, news) = mpsc::channel(32);
        self.news = Some(tell);
        news
    }
    fn offer_rest(&mut self, run: RunId) -> Offered {
        self.note(format!("review {run}"));
        std::future::pending().boxed()
    }
    fn resume_run(&mut self, record: RunRecord, confirmation: Confirmation) -> Begun {
        self.note(format!("resume {} {:?}", record.run, confirmation.typed));
        Ok(Box::new(record))
    }
    fn abandon(&mut self, record: RunRecord) -> BoxFuture<'static, Result<(), String>> {
        self.note(format!("abandon {}", record.run));
        std::future::ready(Ok(())).boxed()
    }
    fn copy(&mut self, text: &str) {
        self.note(format!("copy {text}"));
    }
    fn save(&mut self, _app: &App, form: SavedAs) -> Result<String, String> {
        self.note(format!("save {form:?}"));
        Err("no room".to_owned())
    }
    fn keep(&mut self, _views: &Views) -> Result<(), String> {
        self.note("keep");
        Ok(())
    }
    fn stop_run(&mut self, run: &RunId) {
        self.note(format!("stop {run}"));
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
            "follow",
            "survey restart-app rabbit@rabbit-node3",
            "survey restart-app rabbit@rabbit-node3",
            "execute restart-app rabbit@rabbit-node3 [\"rabbit@rabbit-node3\"]",
            "poll"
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
