//! Fetches what only a migration's plan needs: a member's exact declarations, and the journal of an earlier
//! migration.

use crate::engine::Engine;
use rmqtop_commands::{ApiCall, Change, Read};
use rmqtop_model::{Declarations, Model, NodeState, PastMigration, RunId, Shown, VhostName, clock};
use std::time::Duration;

const LIMIT: Duration = Duration::from_secs(60);

impl Engine {
    /// The answer of the first running member that gives one.
    pub(super) async fn declarations(
        &self,
        model: &Model,
        vhost: Option<&VhostName>,
    ) -> Result<Declarations, String> {
        let mut reason = "no member that runs can be asked over SSH".to_owned();
        for (host, node) in model.inventory.nodes() {
            let runs = model.node(node, clock::now()).state == NodeState::Running;
            let is_asked = runs && !model.restrictions.probed.contains(&host.name);
            let Some(link) = self.links.get(&host.name).filter(|_| is_asked) else {
                continue;
            };
            let read = Read::Declarations {
                node: node.clone(),
                vhost: vhost.cloned(),
            };
            reason = match link.read(&read, LIMIT).await {
                Ok(output) => {
                    if let Some(answer) = Declarations::parse(&output.stdout) {
                        return Ok(answer);
                    }
                    let why = output.stderr.lines().next().unwrap_or("no answer");
                    format!("rabbitmqctl eval of {node}: {}", Shown::new(why))
                }
                Err(error) => error.to_string(),
            };
        }
        Err(reason)
    }

    pub(super) async fn past_migration(&self, run: &RunId) -> Result<PastMigration, String> {
        let state = self.state.open().map_err(|it| format!("failed to {it}"))?;
        let record = self.newest(&state, run).await?;
        if record.plan.cluster != self.cluster.name {
            return Err(format!("it is a run on {}", record.plan.cluster));
        }
        let steps = &record.plan.steps;
        let call = steps.iter().find_map(|it| it.migrates());
        let call = call.ok_or("it migrated no queue")?;
        if call.redeclares {
            return Err("it is a queue-redeclare".to_owned());
        }
        let policies = steps.iter().filter_map(|it| match &it.change {
            Some(Change::Api {
                call: ApiCall::SetPolicy { rule },
                ..
            }) => Some(rule.clone()),
            _ => None,
        });
        Ok(PastMigration {
            vhost: call.vhost.clone(),
            goal: call.goal,
            queues: call.queues_after(record.migration_output()),
            policies: policies.collect(),
        })
    }
}
