//! Whether the shovels and federation links return after their members have restarted. A link keeps its connections
//! when its password changes, so only a restart shows that it cannot log in.

use crate::prelude::*;
use rmqtop_model::BrokerLink;
use serde::{Deserialize, Serialize};

#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct LinkId {
    vhost: Option<VhostName>,
    name: Shown,
    serves: Option<Shown>,
}

impl From<&BrokerLink> for LinkId {
    fn from(link: &BrokerLink) -> Self {
        Self {
            vhost: link.vhost.clone(),
            name: link.name.clone(),
            serves: link.serves.clone(),
        }
    }
}

/// `None` if a member stays out, because a link may depend on that member or its queues. The plan names that.
pub(super) fn question(draft: &Draft, model: &Model) -> Option<Question> {
    let forecast = &draft.forecast;
    if !forecast.changes_members || !forecast.left_out.is_empty() || draft.plan.stop.is_some() {
        return None;
    }
    let links = connected(model.all_links());
    (!links.is_empty()).then(|| Question::links_kept(links))
}

fn connected<'l>(links: impl Iterator<Item = &'l BrokerLink>) -> BTreeSet<LinkId> {
    links
        .filter(|link| link.is_connected())
        .map(LinkId::from)
        .collect()
}

/// A link that is no longer listed has done its work, or was deleted.
pub(crate) fn kept(
    before: &BTreeSet<LinkId>,
    model: &Model,
    now: Moment,
) -> Result<Judgement, String> {
    let Some(report) = model
        .links
        .current(now, model.spec_of(SourceKind::Links).fresh)
    else {
        return Err("the shovels and federation links could not be listed".to_owned());
    };
    let after = connected(report.links.iter());
    let mut down = Vec::new();
    for link in &report.links {
        let id = LinkId::from(link);
        if before.contains(&id) && !after.contains(&id) {
            down.push(format!("the {} is {}", link.title(), link.condition()));
        }
    }
    if down.is_empty() {
        return Ok(yes(format!("{} connected", count(after.len(), "link"))));
    }
    Ok(no(down).passing())
}
