//! The names of the nodes that run on a host. They differ from the declared one after a host was renamed.

use crate::name::NodeName;
use crate::readings::source::Payload;
use crate::readings::spec::Script;
use rmqtop_scripts::read::RUNNING_NODES;

pub(crate) const SCRIPT: Script = Script {
    text: RUNNING_NODES,
    read: |text| {
        let names = text.trim_end().strip_suffix("end")?.lines();
        Some(Payload::RunningNodes(
            names.filter_map(|it| NodeName::parse(it).ok()).collect(),
        ))
    },
};
