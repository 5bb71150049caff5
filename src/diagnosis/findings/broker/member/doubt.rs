//! Owns what would prove the likeliest cause of a member's state wrong, where its host cannot confirm it.

use crate::findings::draft::Cause;
use crate::model::node::{NodeState, NodeView};

/// The causes, the first with its disproof if it is only suspected.
pub(super) fn weighed(node: &NodeView<'_>, mut causes: Vec<Cause>) -> Vec<Cause> {
    let host = node.host.map_or("its host", |host| host.name.as_str());
    let wrong_if = match node.state {
        NodeState::AppStopped if node.member != Some(false) => {
            Some("its log does not mention a minority".to_owned())
        }
        NodeState::Unreachable => Some(format!(
            "`ping` from here reaches {host}: then a firewall drops TCP"
        )),
        NodeState::Hung => Some(format!("`rabbitmq-diagnostics ping` on {host} succeeds")),
        NodeState::Running
        | NodeState::AppStopped
        | NodeState::Down
        | NodeState::NotRunning
        | NodeState::Starting
        | NodeState::Restarting
        | NodeState::Unknown => None,
    };
    if let Some(first) = causes.first_mut().filter(|it| it.step.is_none()) {
        first.wrong_if = wrong_if;
    }
    causes
}
