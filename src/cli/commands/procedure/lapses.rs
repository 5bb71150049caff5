//! Asks the cluster whether the results of a procedure's finished runbooks still hold. The outline of a resume lists
//! those that do not, and the driver has the operator decide about each.

use super::Site;
use rmqtop_executor::{StateDir, journal};
use rmqtop_model::clock;
use rmqtop_runbooks::record::resume::BASIS;
use rmqtop_runbooks::{LastingResult, Needs, ProcedureRecord, Verdict};
use std::collections::BTreeMap;
use std::time::Duration;

/// Before a second look at what the first could not see.
const PAUSE: Duration = Duration::from_secs(2);

/// Why each of these steps, by its index, can no longer be relied on.
pub(super) type Lapses = BTreeMap<usize, String>;

impl Site {
    pub(super) async fn lapses(&self, state: &StateDir, record: &ProcedureRecord) -> Lapses {
        let mut lapses = Lapses::new();
        let mut runs = BTreeMap::new();
        for (step, attempts) in record.attempts.iter().enumerate() {
            for id in attempts.iter().filter_map(|attempt| attempt.run.as_ref()) {
                match journal::record(state, id) {
                    Ok(run) => drop(runs.insert(id.clone(), run)),
                    Err(error)
                        if record.is_done_by_run(step) && record.run_of(step) == Some(id) =>
                    {
                        lapses.insert(step, format!("may no longer hold: failed to {error}"));
                    }
                    // A run that never began has no journal.
                    Err(_) => {}
                }
            }
        }
        let mut unseen = record.lasting_results(&runs);
        for pause in [Duration::ZERO, PAUSE] {
            if !unseen.is_empty() {
                tokio::time::sleep(pause).await;
                unseen = Box::pin(self.look_for_lapses(unseen, &mut lapses)).await;
            }
        }
        for LastingResult { step, question } in unseen {
            let reason = format!("may no longer hold: it cannot be seen whether {question}");
            lapses.entry(step).or_insert(reason);
        }
        lapses
    }

    /// Adds the results that the cluster contradicts to `lapses`, and returns those about which it says nothing.
    async fn look_for_lapses(
        &self,
        results: Vec<LastingResult>,
        lapses: &mut Lapses,
    ) -> Vec<LastingResult> {
        let mut needs = Needs::of(results.iter().map(|result| &result.question));
        needs.kinds.extend(BASIS);
        let model = Box::pin(self.engine.look_for(needs)).await;
        let now = clock::now();
        let mut unseen = Vec::new();
        for result in results {
            let answer = result.question.evaluate(&model, now);
            match answer.verdict {
                Verdict::Passed | Verdict::NotApplicable => {}
                Verdict::Failed => {
                    let reason = format!("no longer holds: {}", answer.words());
                    lapses.entry(result.step).or_insert(reason);
                }
                Verdict::CannotTell | Verdict::Warning => unseen.push(result),
            }
        }
        unseen
    }
}
