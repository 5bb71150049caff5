//! The virtual host that gets the messages of a move or a shovel: the source's own, another one, or one of another
//! cluster. A place elsewhere has a model of its own, which `Fact::Target` reads.

use super::amqp_access;
use crate::action::{MoveTarget, Selection};
use crate::advice::names::absent_vhost;
use crate::catalog::policy::VHOST;
use crate::catalog::routes::complete_vhost;
use crate::conditions::judge::queue::unblocked;
use crate::conditions::rights::missing_permission;
use crate::prelude::*;
use rmqtop_commands::{AmqpAddress, OtherCluster};

pub(crate) const TO_VHOST: Arg = Arg {
    key: "to-vhost",
    label: "in vhost",
    help: "the virtual host of the target, if it is another one",
    default: None,
    completes: complete_vhost,
    ..VHOST
};

pub(crate) const TO_CLUSTER: Arg = Arg {
    key: "to-cluster",
    takes: Takes::Text(|_| Ok(())),
    value: "NAME",
    label: "on cluster",
    help: "the cluster of the target, by its name in your configuration",
    ask: Some(|asking| {
        let others = &asking.model.other_clusters;
        if others.is_empty() {
            return Prompt::Settled;
        }
        let mut choices = vec![Choice::new("", "this one")];
        choices.extend(others.iter().map(|name| Choice::new(name, name)));
        Prompt::pick(choices)
    }),
    ..OPTION
};

impl Action {
    /// A move that needs the same facts of `vhost` as the receiving side of one from elsewhere.
    pub fn receiving(vhost: &VhostName, queues: &[QueueName]) -> Self {
        Self::QueueMove {
            vhost: vhost.clone(),
            queues: queues.to_vec(),
            pattern: None,
            to: MoveTarget::default(),
            which: Selection::first(0),
            filter: None,
            create: None,
            rekey: None,
        }
    }
}

pub(crate) struct TargetPlace<'a> {
    /// A running member there, with the model of its cluster.
    pub(crate) member: Target<'a>,
    pub(crate) vhost: &'a VhostName,
    /// Set for another cluster.
    pub(crate) cluster: Option<&'a str>,
}

impl<'a> TargetPlace<'a> {
    /// The virtual host of the source.
    pub(crate) fn here(member: Target<'a>, vhost: &'a VhostName) -> Self {
        Self {
            member,
            vhost,
            cluster: None,
        }
    }

    /// The place that `Fact::Target` has read. Refuses unless it is there and can take messages.
    pub(crate) fn elsewhere(source: Target<'a>, vhost: &'a VhostName) -> Result<Self, Refusal> {
        let Target { action, now, .. } = source;
        let cluster = action.target_cluster(source.model);
        let model = match &source.model.target {
            Some(Ok(model)) => model,
            Some(Err(reason)) => return Checks::new(action).refuse(reason, "name another target"),
            None => return Err(Checks::new(action).refused("the target was not read")),
        };
        let member = Asked { action, model, now }.anywhere();
        let member = member.map_err(|refusal| on_cluster(cluster, refusal))?;
        let place = Self {
            member,
            vhost,
            cluster,
        };
        let mut checks = Checks::new(action);
        checks.make(&FRESH, member);
        let receiving = &Action::receiving(vhost, &[]);
        if let Some(answer) = absent_vhost(Asked {
            action: receiving,
            model,
            now,
        }) {
            checks.found(&VHOST_THERE, answer);
        }
        checks.found(&PUBLISHING, unblocked(model, now));
        place.verdict(&mut checks)?;
        Ok(place)
    }

    /// Refuses if the user there is known to lack a permission for a move.
    pub(super) fn require_permissions(&self) -> Result<(), Refusal> {
        let Target {
            action, model, now, ..
        } = self.member;
        let receiving = &Action::receiving(self.vhost, &[]);
        match missing_permission(Asked {
            action: receiving,
            model,
            now,
        }) {
            Some(answer) => Err(self.locate(Checks::refusal(action, &PERMITTED, answer))),
            None => Ok(()),
        }
    }

    /// Says on which cluster a refusal has its reason.
    pub(crate) fn locate(&self, refusal: Refusal) -> Refusal {
        on_cluster(self.cluster, refusal)
    }

    pub(crate) fn verdict(&self, checks: &mut Checks<'_>) -> Result<(), Refusal> {
        checks.verdict().map_err(|refusal| self.locate(refusal))
    }

    /// Where rmqtop connects to it.
    pub(super) fn address(&self, checks: &mut Checks<'_>) -> Result<AmqpAddress, Refusal> {
        let mut address = amqp_access::address(self.member, checks)?;
        address.other_cluster = self.cluster.map(|name| OtherCluster {
            name: name.to_owned(),
            host: self.member.host.name.clone(),
        });
        Ok(address)
    }

    /// `vhost shop`, or `vhost shop of the cluster new`.
    pub(crate) fn describe(&self) -> String {
        match self.cluster {
            Some(cluster) => format!("vhost {} of the cluster {cluster}", self.vhost),
            None => format!("vhost {}", self.vhost),
        }
    }
}

fn on_cluster(cluster: Option<&str>, mut refusal: Refusal) -> Refusal {
    if let Some(cluster) = cluster {
        refusal.reason = format!("on the cluster {cluster}: {}", refusal.reason);
    }
    refusal
}
