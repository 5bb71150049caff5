//! Random maintenance on the simulator: what the action keys plan, with interruptions, resumes, undos and changes by
//! hand. Each plan is compared with what became of the simulated clients and queues. The same test on real brokers is
//! `tests/conservation/maintenance.py`.

use super::{Site, harm};
use proptest::prelude::Rng as _;
use proptest::test_runner::{RngAlgorithm, TestRng};
use rmqtop_commands::ServerState;
use rmqtop_model::RunId;
use rmqtop_runbooks::effects::side_effects::is_refused_for_loss;
use rmqtop_runbooks::{Harm, PlanOffer, RunEventKind, Topic};
use rmqtop_simulator::Queue;
use rstest::rstest;
use std::collections::BTreeSet;

const STEPS: usize = 14;

/// What clients have.
#[derive(Debug)]
struct Service {
    is_reachable: bool,
    queues: BTreeSet<String>,
    served: BTreeSet<String>,
}

struct Maintenance {
    site: Site,
    chance: TestRng,
    unfinished: Option<RunId>,
    last: Option<RunId>,
    log: Vec<String>,
    runs: usize,
}

impl Maintenance {
    fn below(&mut self, limit: usize) -> usize {
        self.chance.next_u32() as usize % limit
    }

    async fn service(&self) -> Service {
        self.site.settle().await;
        self.site.world(|world| {
            let name = |queue: &Queue| queue.name.to_string();
            let served = world
                .queues()
                .iter()
                .filter(|queue| queue.is_served(world.leading()));
            Service {
                is_reachable: world.serves_clients(),
                queues: world.queues().iter().map(name).collect(),
                served: served.map(name).collect(),
            }
        })
    }

    fn change_by_hand(&mut self) {
        let member = self.below(3);
        let name = format!("single-{}", self.log.len());
        let done = match self.below(4) {
            0 => {
                let standby = self
                    .site
                    .world(|world| usize::from(world.holders().next() == Some(0)));
                self.site.set_servers(standby, ServerState::Maint);
                format!("disable the servers on host {standby}")
            }
            1 if self.site.world(|world| world.leading().has(member)) => {
                self.site
                    .world(|world| world.declare_on(member, &name, 100));
                format!("declare {name} on host {member}")
            }
            _ => return,
        };
        self.log.push(format!("by hand: {done}"));
    }

    fn next_line(&mut self) -> String {
        let member = 1 + self.below(3);
        let node = format!("rabbit@rabbit-node{member}");
        let (runs, is_member) = self.site.world(|world| {
            (
                world.works().has(member - 1),
                world.leading().has(member - 1),
            )
        });
        match (self.below(7), &self.last) {
            _ if !runs => format!("start-app {node}"),
            _ if !is_member => format!("join {node}"),
            (0, _) => format!("stop-app {node}"),
            (1 | 2, _) => format!("leave {node}"),
            (3, _) => "vip-move".to_owned(),
            (4, _) => format!("lb-server mq-node{member} drain"),
            (5, Some(run)) => format!("run-undo {run}"),
            _ => format!("lb-server mq-node{member} ready"),
        }
    }

    async fn step(&mut self) {
        self.change_by_hand();
        let before = self.service().await;
        let offer = if let Some(run) = self.unfinished.take() {
            self.log.push(format!("resume {run}"));
            self.site.engine.offer_rest(&run).await
        } else {
            let line = self.next_line();
            self.log.push(line.clone());
            match self.site.offer(&line).await {
                Err(refusal) if is_refused_for_loss(&refusal.preflight) => {
                    self.site.offer(&format!("{line} --accept-loss")).await
                }
                offer => offer,
            }
        };
        match offer {
            Ok(offer) => {
                self.carry_out(offer.clone()).await;
                self.compare(&offer, &before, &self.service().await);
            }
            Err(refusal) => assert!(refusal.instead.is_some(), "{refusal:?}: {:#?}", self.log),
        }
    }

    /// Interrupts every third run, after its first command.
    async fn carry_out(&mut self, offer: PlanOffer) {
        let interrupts = self.below(3) == 0;
        let mut handle = self.site.launch(offer);
        let run = handle.record.run.clone();
        while let Some(event) = handle.next().await {
            if interrupts && matches!(event.what, RunEventKind::Sending { .. }) {
                handle.controller.terminate();
            }
        }
        let outcome = handle.ended().await.unwrap();
        self.log.push(outcome.to_string());
        self.runs += 1;
        let is_open = self.site.record(&run).closed().is_none();
        self.unfinished = (interrupts && is_open).then(|| run.clone());
        self.last = Some(run);
    }

    fn compare(&self, offer: &PlanOffer, before: &Service, after: &Service) {
        let summary = &offer.proposal.summary;
        let said = |topic: Topic, words: &str| {
            let mut entries = summary.entries.iter().chain([&summary.headline]);
            entries.any(|entry| entry.topic == topic && entry.full.contains(words))
        };
        let context = format!("{summary:#?} after {:#?}", self.log);
        assert!(
            after.is_reachable || !before.is_reachable,
            "clients are cut off: {context}"
        );
        for lost in before.queues.difference(&after.queues) {
            assert!(
                harm(offer) == Harm::Loss && said(Topic::Loss, lost),
                "{lost} is lost: {context}"
            );
        }
        let down = before.served.difference(&after.served);
        for down in down.filter(|queue| after.queues.contains(*queue)) {
            let is_named = said(Topic::Outage, down) || said(Topic::Loss, down);
            assert!(
                harm(offer) > Harm::None && is_named,
                "{down} is down: {context}"
            );
        }
    }
}

#[rstest]
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn maintenance_does_only_the_harm_that_it_names(
    #[values("3.10", "4.3")] release: &str,
    #[values(1, 2)] seed: u8,
) {
    let mut maintenance = Maintenance {
        site: Site::begin(release).await,
        chance: TestRng::from_seed(RngAlgorithm::ChaCha, &[seed; 32]),
        unfinished: None,
        last: None,
        log: Vec::new(),
        runs: 0,
    };
    for _ in 0..STEPS {
        maintenance.step().await;
    }
    assert!(maintenance.runs >= STEPS / 3, "{:#?}", maintenance.log);
}
