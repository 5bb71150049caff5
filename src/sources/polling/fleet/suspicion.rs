//! Asks a node about maintenance mode only when there is reason to: a node that accepts no clients
//! may be drained. If no API reports that, `rabbitmqctl` is run on its host at long intervals.

use super::Fleet;
use super::survey::ask;
use futures_util::future::{BoxFuture, join_all};
use rmqtop_model::{HostName, Model, Observation, Payload, SourceKind, clock};
use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::mpsc;
use tokio::task::JoinSet;
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;

/// The minimum interval between queries to the same node, because each starts an Erlang VM on the
/// host.
const PAUSE: Duration = Duration::from_secs(30);

/// The kinds of observations that can suggest a drained node.
pub(super) fn feeds(kind: SourceKind) -> bool {
    matches!(kind, SourceKind::Management | SourceKind::Services)
}

impl Fleet {
    /// Queries the status of the nodes on these hosts.
    pub async fn ask_nodes(&self, hosts: &[HostName]) -> Vec<Observation> {
        join_all(hosts.iter().filter_map(|host| self.ask_node(host))).await
    }

    fn ask_node(&self, host: &HostName) -> Option<BoxFuture<'static, Observation>> {
        let found = self.sources.iter().find(|source| {
            let id = source.id();
            id.kind == SourceKind::NodeStatus && id.host == *host
        });
        let source = Arc::clone(found?);
        Some(Box::pin(async move { ask(&source).await }))
    }
}

/// The sockets on which each host last listened.
#[derive(Debug, Default)]
struct Ports(BTreeMap<HostName, Vec<SocketAddr>>);

impl Ports {
    /// Remembers those in `observation`; returns whether they differ from the last ones of its host.
    fn note_change(&mut self, observation: &Observation) -> bool {
        let Ok(Payload::Services(report)) = &observation.outcome else {
            return false;
        };
        let Some(sockets) = &report.listening else {
            return false;
        };
        let before = self
            .0
            .insert(observation.source.host.clone(), sockets.clone());
        before.is_some_and(|before| before != *sockets)
    }
}

/// Forwards observations, and queries nodes that appear to be drained.
pub(super) async fn follow(
    fleet: Arc<Fleet>,
    mut seen: mpsc::Receiver<Observation>,
    out: mpsc::Sender<Observation>,
    end: CancellationToken,
) {
    let mut model = Model::new(fleet.inventory.clone());
    let mut asked: BTreeMap<HostName, Instant> = BTreeMap::new();
    let (mut answers, mut waiting) = (JoinSet::new(), Vec::new());
    let (mut ports, mut has_suspects) = (Ports::default(), false);
    loop {
        let observation = tokio::select! {
            () = end.cancelled() => return,
            Some(Ok(answer)) = answers.join_next() => answer,
            observation = seen.recv() => match observation {
                Some(observation) => observation,
                None => return,
            },
        };
        // A suspect closes its ports. Until one closes or something fails, the latest answers are enough.
        let is_well = !ports.note_change(&observation)
            && !has_suspects
            && observation.outcome.is_ok()
            && model.sources.values().all(|it| it.failure.is_none());
        waiting.retain(|old: &Observation| !is_well || old.source != observation.source);
        waiting.push(observation.clone());
        if out.send(observation).await.is_err() {
            return;
        }
        if is_well {
            continue;
        }
        waiting.drain(..).for_each(|seen| model.apply(seen));
        let suspects = model.suspects(clock::now());
        has_suspects = !suspects.is_empty();
        for host in suspects {
            let rests = asked.get(&host).is_some_and(|at| at.elapsed() < PAUSE);
            if let Some(question) = fleet.ask_node(&host).filter(|_| !rests) {
                asked.insert(host, Instant::now());
                answers.spawn(question);
            }
        }
    }
}
