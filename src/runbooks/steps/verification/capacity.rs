//! Whether the other members may take the clients of one that is taken out. A broker at its `connection_max` refuses
//! only after the login, so no greeting shows it.

use crate::effects::boot::running_members;
use crate::effects::disruption::member_behind;
use crate::effects::effect::Kind;
use crate::prelude::*;
use rmqtop_commands::ServerState;
use rmqtop_model::PortSurvey;

/// Names each member whose limit is below its share of the connections.
pub fn weigh(draft: &mut Draft, survey: &PortSurvey, model: &Model, now: Moment) {
    let out = taken_out(draft, model);
    let members = running_members(model, now);
    if out.is_empty() || members.len() < 2 {
        return;
    }
    let others = members.len() as u64 - 1;
    let share = model.connection_count(now).map(|all| all.div_ceil(others));
    for (host, node) in members {
        if share == Some(0) || out.iter().all(|other| other == node) {
            continue;
        }
        let report = survey.reports.get(&host.name);
        let limit = report.and_then(|report| report.most_connections);
        let words = match (limit, survey.unread_hosts.get(&host.name)) {
            (Some(most), _) if share.is_none_or(|share| share >= most) => {
                let share =
                    share.map_or_else(|| "more".to_owned(), |share| format!("about {share}"));
                format!(
                    "{node} refuses clients beyond its connection_max of {most}, and may get {share}"
                )
            }
            (_, Some(why)) => {
                format!("{node} may refuse more clients: its connection_max is not known: {why}")
            }
            (_, None) => continue,
        };
        let effect = Effect::interruption(words).of_kind(Kind::Outage);
        draft.plan.effects.push(effect.transient());
    }
}

/// The members that get no clients at some point of the plan.
fn taken_out(draft: &Draft, model: &Model) -> BTreeSet<NodeName> {
    let mut out = BTreeSet::new();
    if !draft.forecast.takes_away {
        return out;
    }
    out.extend(draft.plan.action.node().cloned());
    for step in draft
        .plan
        .steps
        .iter()
        .filter(|step| step.takes_back.is_none())
    {
        if let Some(Change::Haproxy(set)) = &step.change
            && matches!(
                set.state,
                ServerState::Drain | ServerState::Maint | ServerState::Weight(0)
            )
        {
            out.extend(member_behind(model, &step.host, &set.backend, &set.server));
        }
    }
    out
}
