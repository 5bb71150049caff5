//! The names of the nodes that run on a host. They differ from the declared one after a host was renamed.

use super::Script;
use crate::model::name::NodeName;
use crate::model::observation::Payload;
use crate::scripts::read::RUNNING_NODES;

pub(super) const SCRIPT: Script = Script {
    text: RUNNING_NODES,
    read: |text| {
        let names = text.trim_end().strip_suffix("end")?.lines();
        Some(Payload::RunningNodes(
            names.filter_map(|it| NodeName::parse(it).ok()).collect(),
        ))
    },
};
