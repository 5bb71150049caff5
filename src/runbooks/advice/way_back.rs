//! Owns what a failed run tells the operator about a member that it took out of service: the commands
//! that put it back. Text only; it sends nothing.

use crate::prelude::*;
use crate::steps::rotation;
use rmqtop_commands::{ServerState, UpgradeVerb};

/// The commands that put the current member back into service, if the last of the first `begun` steps
/// failed and the commands of those in `sent` were sent. The text continues a sentence.
///
/// `None` if the run can only be completed, because the member's service was started again or its membership
/// changed, or if there is no current member.
pub fn by_hand(plan: &Plan, begun: usize, sent: &BTreeSet<usize>) -> Option<String> {
    if !plan.action.spec().takes_out {
        return None;
    }
    let begun = plan.steps.get(..begun)?;
    let member = begun.last()?.member()?;
    let own = |(_, step): &(usize, &Step)| step.member() == Some(member);
    let mut back = Vec::new();
    let mut more_servers = BTreeSet::new();
    let mut steered = BTreeSet::new();
    for (index, step) in begun.iter().enumerate().filter(own) {
        match undo(step) {
            // Somebody else made this change.
            Undo::With(_) if !sent.contains(&index) => {}
            // Clients come last.
            Undo::With(change) => match &step.change {
                Some(Change::Haproxy(_)) if steered.insert(&step.host) => {
                    back.push((&step.host, change));
                }
                // A command for each proxy would push the reason of the failure off the screen.
                Some(Change::Haproxy(other)) => {
                    more_servers.extend([format!("{}/{}", other.backend, other.server)]);
                }
                _ => back.insert(0, (&step.host, change)),
            },
            Undo::Never => return None,
            Undo::Nothing => {}
        }
    }
    let lines = back.iter();
    let lines = lines.map(|(host, change)| format!("`{change}` on {host}"));
    let alike =
        (!more_servers.is_empty()).then(|| format!("and the same for {}", and(more_servers)));
    let lines: Vec<String> = lines.chain(alike).collect();
    (!lines.is_empty()).then(|| {
        format!(
            "; {member} may get no clients now; to put it back into service by hand: {}",
            lines.join(", ")
        )
    })
}

/// How a change can be undone.
enum Undo {
    /// With this command.
    With(String),
    /// Nothing needs to be undone.
    Nothing,
    /// It cannot be undone; the run must be completed.
    Never,
}

fn undo(step: &Step) -> Undo {
    let Some(mut change) = step.change.clone() else {
        return Undo::Nothing;
    };
    match &mut change {
        Change::Service { verb, .. } if *verb == ServiceVerb::Stop => {
            *verb = ServiceVerb::Start;
        }
        Change::Haproxy(set) if set.state != ServerState::Ready => {
            return Undo::With(set.undo_by_hand());
        }
        Change::Upgrade { verb, .. } => *verb = UpgradeVerb::Revive,
        Change::Ctl { verb, .. } if *verb == CtlVerb::StopApp => *verb = CtlVerb::StartApp,
        Change::Service { verb, .. } if *verb != ServiceVerb::Start => return Undo::Nothing,
        Change::Haproxy(_)
        | Change::ShutSessions(_)
        | Change::File { .. }
        | Change::Drill { .. }
        | Change::Queues { .. }
        | Change::Api { .. }
        | Change::Messages { .. }
        | Change::Cookie { .. } => return Undo::Nothing,
        Change::Ctl { .. }
        | Change::Service { .. }
        | Change::EnableApi { .. }
        | Change::MakeUser { .. }
        | Change::ForceStandalone { .. }
        | Change::SetAside { .. }
        | Change::CopyData { .. }
        | Change::Release(_)
        | Change::Install { .. }
        | Change::Firewall { .. }
        | Change::Reboot => return Undo::Never,
    }
    Undo::With(change.argv().to_string())
}

/// The steps right before `begun`, but for `failed`, that took a serving member's servers out, each with the step that
/// reverses it if the member still serves.
pub fn returns(plan: &Plan, failed: usize, begun: usize) -> Vec<(usize, Step)> {
    let earlier = plan.steps.iter().enumerate().take(begun).rev();
    let reversed = earlier
        .filter(|(at, step)| *at != failed && step.change.is_some())
        .map_while(|(at, step)| {
            let (Some(Change::Haproxy(set)), [Question::ServerSpared { node, .. }]) =
                (&step.change, step.after.as_slice())
            else {
                return None;
            };
            let serves = [
                Question::peers_see(node, NodeState::Running),
                Question::self_reports(node),
            ];
            let back = rotation::steer(
                "lb-ready ",
                node,
                &rotation::ready(&(step.host.clone(), set.clone())),
                &[],
            );
            serves
                .iter()
                .any(|it| step.before.contains(it))
                .then(|| (at, back.only_if(serves)))
        });
    let mut steps: Vec<_> = reversed.collect();
    // A server that tracks another one stays out until that one is back.
    for of_host in steps.chunk_by_mut(|(_, one), (_, next)| one.host == next.host) {
        of_host.reverse();
    }
    steps
}
