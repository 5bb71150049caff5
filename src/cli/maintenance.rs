//! What a plan promises, the simulated cluster keeps: also after a resume, and after changes by hand.

mod confirming;
mod random;
mod recheck;

use crate::args::{Cli, Command};
use crate::commands::demo::Demo;
use clap::Parser;
use rmqtop_commands::{AdminChannel, Change, ServerState, SetServer};
use rmqtop_executor::{Engine, RunHandle, journal};
use rmqtop_model::{HaproxyName, Mode, RunId, SocketPath};
use rmqtop_runbooks::{Harm, Plan, PlanOffer, Refusal, RunEventKind, RunOutcome, RunRecord, guard};
use rmqtop_simulator::World;
use rmqtop_simulator::world::BACKEND;
use rstest::rstest;
use std::time::Duration;

const THIRD: &str = "rabbit@rabbit-node3";

struct Site {
    demo: Demo,
    engine: Engine,
}

fn command(line: &str) -> Option<Command> {
    Cli::try_parse_from(line.split(' ')).unwrap().command
}

impl Site {
    async fn begin(release: &str) -> Self {
        let line = format!("rmqtop demo --scenario healthy --release {release}");
        let Some(Command::Demo(args)) = command(&line) else {
            panic!("another command");
        };
        let demo = Demo::begin(&args).await.unwrap();
        demo.simulation.stage.with(World::keep_replicated_queues);
        let engine = demo.engine().without_statistics_lag();
        Self { demo, engine }
    }

    fn world<T>(&self, then: impl FnOnce(&mut World) -> T) -> T {
        self.demo.simulation.stage.with(then)
    }

    async fn settle(&self) {
        self.demo.simulation.stage.skip(Duration::from_secs(10));
        self.demo.simulation.settled().await;
    }

    async fn offer(&self, line: &str) -> Result<PlanOffer, Refusal> {
        let Some(Command::Run(args)) = command(&format!("rmqtop run {line}")) else {
            panic!("another command");
        };
        let action = args.runbook.action(&self.engine.cluster.inventory).unwrap();
        self.engine.offer(&action, args.runbook.attestation()).await
    }

    fn launch(&self, offer: PlanOffer) -> RunHandle {
        let confirmation = guard::by_prompt(&offer.proposal.plan);
        match offer.review() {
            Some(review) => {
                self.engine
                    .resume(review.record.clone(), &Mode::Operate, &confirmation)
            }
            None => self
                .engine
                .start(offer.proposal.plan, &Mode::Operate, &confirmation),
        }
        .unwrap()
    }

    async fn run(&self, line: &str) -> RunOutcome {
        self.launch(self.offer(line).await.unwrap())
            .ended()
            .await
            .unwrap()
    }

    /// Runs only the steps before the one whose id begins with `step`.
    async fn run_until(&self, plan: Plan, step: &str) -> RunId {
        let until = plan
            .steps
            .iter()
            .position(|other| other.id.starts_with(step))
            .unwrap();
        let confirmation = guard::by_prompt(&plan);
        let mut handle = self
            .engine
            .start(plan, &Mode::Operate, &confirmation)
            .unwrap();
        let run = handle.record.run.clone();
        while let Some(event) = handle.next().await {
            if matches!(event.what, RunEventKind::Sending { step, .. } if step + 1 == until) {
                handle.controller.terminate();
            }
        }
        let outcome = handle.ended().await.unwrap();
        assert!(
            matches!(outcome, RunOutcome::Interrupted { .. }),
            "{outcome}"
        );
        run
    }

    fn record(&self, run: &RunId) -> RunRecord {
        journal::record(&self.engine.state.open().unwrap(), run).unwrap()
    }

    /// Sets every server of one HAProxy, as a colleague would by hand.
    fn set_servers(&self, host: usize, state: ServerState) {
        for member in 1..=3 {
            let change = Change::Haproxy(SetServer {
                via: AdminChannel::Socket(SocketPath::parse("/run/haproxy/admin.sock").unwrap()),
                backend: HaproxyName::parse(BACKEND).unwrap(),
                server: HaproxyName::parse(&format!("mq-node{member}")).unwrap(),
                state,
                is_down: false,
            });
            self.world(|world| drop(world.begin(host, &change)));
        }
    }

    fn has_queue(&self, name: &str) -> bool {
        self.world(|world| {
            world
                .queues()
                .iter()
                .any(|queue| queue.name.0.raw() == name)
        })
    }
}

fn harm(offer: &PlanOffer) -> Harm {
    offer.proposal.plan.harm()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_vip_does_not_move_to_a_standby_without_servers() {
    let site = Site::begin("3.10").await;
    site.set_servers(1, ServerState::Maint);
    for line in ["vip-move", "service rabbit-node1 keepalived stop"] {
        let refusal = site.offer(line).await.unwrap_err();
        assert!(
            refusal.preflight.iter().any(|check| check.id == "P144"),
            "{line}: {refusal:?}"
        );
    }
    let instead = site.offer("vip-move").await.unwrap_err().instead.unwrap();
    let advice = instead.runbooks()[0].line();
    assert!(instead.words().ends_with(&advice), "{instead:?}");
    assert_eq!(site.run(&advice).await, RunOutcome::Done);
    site.settle().await;
    let offer = site.offer("vip-move").await.unwrap();
    assert_eq!(harm(&offer), Harm::None);
    assert_eq!(site.launch(offer).ended().await.unwrap(), RunOutcome::Done);
    assert!(site.world(|world| world.serves_clients()));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_broken_path_does_not_block_its_repair() {
    let site = Site::begin("3.10").await;
    site.set_servers(0, ServerState::Maint);
    assert!(!site.world(|world| world.serves_clients()));
    let restart = site.offer(&format!("restart-app {THIRD}")).await.unwrap();
    assert_eq!(harm(&restart), Harm::Disruption);
    assert_eq!(restart.proposal.summary.assurance, None);
    assert_eq!(site.run("vip-move").await, RunOutcome::Done);
    assert!(site.world(|world| world.serves_clients()));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_run_that_leaves_the_path_shut_fails() {
    let site = Site::begin("3.10").await;
    let mut offer = site.offer("vip-move").await.unwrap();
    offer.proposal.plan.steps.last_mut().unwrap().deadline = Duration::from_secs(2);
    site.set_servers(1, ServerState::Maint);
    let outcome = site.launch(offer).ended().await.unwrap();
    assert!(
        matches!(&outcome, RunOutcome::Failed { reason } if reason.contains("port 5671 of 192.168.0.200")),
        "{outcome}"
    );
}

#[rstest]
#[case("3.10")]
#[case("4.3")]
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_resumed_leave_names_a_queue_that_came_meanwhile(#[case] release: &str) {
    let site = Site::begin(release).await;
    let offer = site.offer(&format!("leave {THIRD}")).await.unwrap();
    let planned = harm(&offer);
    let run = site
        .run_until(offer.proposal.plan, "lb-out-rabbit-node2")
        .await;
    let rest = site.engine.offer_rest(&run).await.unwrap();
    assert_eq!(
        (harm(&rest), rest.resumption().unwrap().new_losses.len()),
        (planned, 0)
    );

    site.world(|world| world.declare_on(2, "late", 100));
    assert!(
        !site
            .engine
            .recheck(&rest)
            .await
            .unwrap()
            .differences
            .is_empty()
    );
    let rest = site.engine.offer_rest(&run).await.unwrap();
    let new_losses = rest.resumption().unwrap().new_loss_words();
    assert!(new_losses.ends_with("deleted: late"), "{new_losses}");
    assert_eq!(harm(&rest), Harm::Loss);
    let confirmed = rest.proposal.plan.clone();
    assert!(site.launch(rest).ended().await.unwrap().is_done());
    assert!(!site.has_queue("late"));
    assert_eq!(site.record(&run).plan, confirmed);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_resumed_leave_is_refused_for_a_new_stream_with_one_replica() {
    let site = Site::begin("4.3").await;
    let offer = site.offer(&format!("leave {THIRD}")).await.unwrap();
    let run = site
        .run_until(offer.proposal.plan, "lb-out-rabbit-node2")
        .await;
    site.world(|world| world.declare_stream_on(2, "late"));
    let refusal = site.engine.offer_rest(&run).await.unwrap_err();
    assert!(
        refusal.reason.ends_with("these streams: late"),
        "{refusal:?}"
    );
    let instead = refusal.instead.unwrap();
    for host in ["rabbit-node1", "rabbit-node2"] {
        let advice = format!("quorum-grow rabbit@{host}");
        assert!(instead.words().contains(&advice), "{instead:?}");
        assert!(instead.runbooks().iter().any(|grow| grow.line() == advice));
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_leave_stops_at_a_queue_that_its_plan_did_not_name() {
    let site = Site::begin("4.3").await;
    let offer = site.offer(&format!("leave {THIRD}")).await.unwrap();
    site.world(|world| world.declare_on(2, "late", 100));
    site.settle().await;
    let outcome = site.launch(offer).ended().await.unwrap();
    assert!(
        outcome.to_string().contains("only copy of late"),
        "{outcome}"
    );
    assert!(site.has_queue("late"));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_leave_of_an_earlier_release_removes_the_vote_when_it_is_resumed() {
    let site = Site::begin("4.3").await;
    let mut plan = site
        .offer(&format!("leave {THIRD}"))
        .await
        .unwrap()
        .proposal
        .plan;
    plan.steps.retain(|step| !step.removes_votes());
    let run = site.run_until(plan, "reset").await;
    let rest = site.engine.offer_rest(&run).await.unwrap();
    assert!(site.launch(rest).ended().await.unwrap().is_done());
    let record = site.record(&run);
    let sent = record.steps.iter().filter(|step| step.sendings > 0);
    let ids: Vec<&str> = sent.map(|step| step.id.as_str()).collect();
    assert!(
        ids.windows(3)
            .any(|ids| ids == ["stop-app", "remove-votes", "reset"]),
        "{ids:?}"
    );
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn steps_that_restore_service_are_resumed_whatever_else_is_broken() {
    let site = Site::begin("4.3").await;
    let plan = site
        .offer(&format!("restart-app {THIRD}"))
        .await
        .unwrap()
        .proposal
        .plan;
    let run = site.run_until(plan, "start-app").await;
    site.set_servers(1, ServerState::Maint);
    site.world(|world| world.declare_on(1, "late", 100));
    let rest = site.engine.offer_rest(&run).await.unwrap();
    assert_eq!(harm(&rest), Harm::None);
    assert!(site.launch(rest).ended().await.unwrap().is_done());
    assert!(site.world(|world| world.works().has(2)));
}

#[rstest]
#[case::stop("stop-app rabbit@rabbit-node3", Harm::None)]
#[case::drain("lb-server mq-node3 drain", Harm::None)]
#[case::vip("vip-move", Harm::None)]
#[case::leave("leave rabbit@rabbit-node3", Harm::Disruption)]
#[case::lockout("connection-limit 0 --vhost /", Harm::Disruption)]
#[case::several("rolling-restart", Harm::Disruption)]
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_healthy_cluster_asks_for_what_a_change_costs(#[case] line: &str, #[case] wanted: Harm) {
    let site = Site::begin("4.3").await;
    assert_eq!(harm(&site.offer(line).await.unwrap()), wanted);
}
