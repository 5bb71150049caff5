//! The standard tests for every runbook: a successful run and a second one that sends nothing, a
//! fault at each command, and a cluster that changes between planning and the first command.

use super::{Act, Ran, Reply, World, act};
use crate::cluster::{Cluster, Life};
use rmqtop_runbooks::{Action, Plan, RunOutcome};

/// How many steps of `plan` have a command.
pub fn commands(plan: &Plan) -> usize {
    let acts = plan.steps.iter().filter(|step| step.change.is_some());
    // Only queues that are declared during the run need these.
    acts.filter(|step| !step.id.ends_with("-again")).count()
}

/// Each of `count` commands works, and the cluster shows it a little later. Then the same action is
/// run again, and nothing is sent. Returns the first run.
pub async fn twice(action: &Action, before: Cluster, count: usize) -> Ran {
    let acts = (0..count).map(|_| Act::soon());
    let ran = act(World::new(before, acts), action).await;
    assert_eq!(ran.outcome, RunOutcome::Done, "{action}: {}", ran.story());
    let again = act(World::new(ran.cluster.clone(), []), action).await;
    assert_eq!(
        again.outcome,
        RunOutcome::Done,
        "{action}: {}",
        again.story()
    );
    assert!(again.sent_nothing(), "{action}: {}", again.story());
    ran
}

/// Injects a fault at each of the `count` commands in turn; earlier commands work. The command
/// exits with code `fails`, is lost before it takes effect, times out, or cannot be observed
/// afterwards. The run must end there, and may only return its servers. If only the reply was lost, the run
/// must continue.
pub async fn faulted(action: &Action, before: &Cluster, count: usize, fails: i32) {
    let faults = [
        ("fails", Act::new(None, Reply::Exit(fails))),
        ("lost before", Act::new(None, Reply::Lost)),
        ("times out", Act::new(None, Reply::TimedOut)),
        ("blind", Act::works()),
        ("lost after", Act::lost_after_its_effect()),
    ];
    for (at, (fault, bad)) in (0..count).flat_map(|at| faults.map(|fault| (at, fault))) {
        let acts = (0..count).map(|n| if n == at { bad } else { Act::works() });
        let mut world = World::new(before.clone(), acts).with_long_waits();
        world.blind_after = (fault == "blind").then_some(at + 1);
        let ran = act(world, action).await;
        let told = format!("{action}: {fault} at {at}: {}", ran.story());
        assert_eq!(ran.journal(), ran.events, "{told}");
        let marks = ran.marks();
        if fault == "lost after" {
            assert_eq!(
                (&ran.outcome, ran.sent.len()),
                (&RunOutcome::Done, count),
                "{told}"
            );
            assert!(marks.chars().all(|mark| "+=".contains(mark)), "{told}");
            continue;
        }
        let returned = returned_servers(&ran, at + 1);
        let rest = marks.split_at(returned).1.trim_start_matches(['+', '=']);
        let ended = rest.trim_end_matches('-');
        // If the app of a node did not start, it is unknown whether the node is alone.
        let is_silent = ran
            .story()
            .contains("does not report its status: the app is not running");
        let expected = if fault == "fails" && !is_silent {
            "X"
        } else {
            "?"
        };
        assert_eq!(ended, expected, "{told}");
    }
}

/// Another member is lost between the plan and the first command: nothing is sent.
pub async fn overtaken(action: &Action, before: Cluster) {
    let mut world = World::new(before, []);
    world
        .meanwhile
        .insert(1, |cluster| cluster.lives[1] = Life::Down);
    let ran = act(world, action).await;
    let is_refused = matches!(ran.outcome, RunOutcome::Refused { .. });
    assert!(is_refused, "{action}: {}", ran.story());
    assert!(ran.sent.is_empty());
}

/// How many commands follow the first `planned`. Each must return a server that the run took out.
pub fn returned_servers(ran: &Ran, planned: usize) -> usize {
    let (later, story) = (&ran.sent[planned..], ran.story());
    assert!(later.iter().all(|line| line.ends_with(" ready")), "{story}");
    assert_eq!(
        story.matches("not run: undone").count(),
        later.len(),
        "{story}"
    );
    later.len()
}
