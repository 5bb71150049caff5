//! Judges virtual hosts and what is defined in them.

use crate::prelude::*;
use rmqtop_model::{BrokerLink, Defined, LimitOwner, Resource};

pub(crate) fn runs(
    model: &Model,
    vhost: &VhostName,
    node: &NodeName,
    now: Moment,
) -> Result<Judgement, String> {
    let own = model.inventory.host_of(node).map(|host| {
        Model::report(
            &model.vhosts_down,
            &host.name,
            SourceKind::VirtualHosts,
            now,
        )
    });
    let is_stopped = match own {
        Some(Ok(stopped)) => stopped.contains(vhost),
        Some(Err(why)) => is_listed_as_stopped(model, vhost, node).ok_or(why)?,
        None => is_listed_as_stopped(model, vhost, node)
            .ok_or_else(|| format!("no member says whether {vhost} runs on {node}"))?,
    };
    Ok(if is_stopped {
        no(format!("{vhost} is stopped on {node}"))
    } else {
        yes(format!("{vhost} runs on {node}"))
    })
}

/// `before` is the time at which it began to run before its restart.
pub(crate) fn link_runs(
    links: &[&BrokerLink],
    serves: Option<&Shown>,
    before: Option<&Shown>,
) -> Judgement {
    match links.iter().find(|it| it.serves.as_ref() == serves) {
        None => no("the broker does not list it"),
        Some(link) if link.runs() && before.is_some() && link.since.as_ref() == before => {
            no("it has not restarted")
        }
        Some(link) => so(
            link.runs(),
            format!("the {} {} is {}", link.kind, link.name, link.condition()),
        ),
    }
}

pub(crate) fn limit_words(owner: &LimitOwner, limit: Option<u64>) -> String {
    limit.map_or_else(
        || format!("{owner} has no connection limit"),
        |most| format!("{owner} may have {}", count(most, "connection")),
    )
}

pub(crate) fn limit_is(
    model: &Model,
    owner: &LimitOwner,
    wanted: Option<u64>,
    now: Moment,
) -> Result<Judgement, String> {
    let limit = model.connection_limit(owner, now)?;
    Ok(so(limit == wanted, limit_words(owner, limit)))
}

pub(crate) fn defined(
    model: &Model,
    objects: &[Defined],
    now: Moment,
) -> Result<Judgement, String> {
    let live = model.definitions.known(SourceKind::Definitions, now)?;
    let missing: Vec<Shown> = objects
        .iter()
        .filter(|it| !live.has(it))
        .map(Defined::name)
        .collect();
    Ok(if missing.is_empty() {
        yes(format!(
            "the cluster has {} as saved",
            count(objects.len(), "definition")
        ))
    } else {
        no(format!("not as saved: {}", some(missing)))
    })
}

/// For a member that cannot be asked itself. The list names only the members where a vhost does not run.
fn is_listed_as_stopped(model: &Model, vhost: &VhostName, node: &NodeName) -> Option<bool> {
    let rows = model.listed_words(Resource::Vhosts, ["vhost", "state"])?;
    let [_, state] = rows.into_iter().find(|[name, _]| *name == vhost.0.raw())?;
    (!state.is_empty()).then(|| state.split([' ', ',']).any(|it| it == node.as_str()))
}
