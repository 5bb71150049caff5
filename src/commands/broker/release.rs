//! The commands that bring a stopped member to another release.

use crate::shell::argv::{Argv, script};
use rmqtop_model::{DataPath, NodeName, ServiceName, Shown, Stamp};
use rmqtop_scripts::change::{COPY_DATA, UPGRADE_STEP};
use serde::{Deserialize, Serialize};

/// One command of a member's upgrade.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct ReleaseChange {
    pub node: NodeName,
    pub service: ServiceName,
    pub dir: DataPath,
    /// The folders to which settings have moved a part of the data. They are copied too.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub other_dirs: Vec<Shown>,
    pub stamp: Stamp,
    pub from: Shown,
    pub to: Shown,
    pub verb: ReleaseVerb,
}

#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum ReleaseVerb {
    CopyData,
    /// The only command whose text comes from the operator.
    Install(Shown),
    Boot,
}

impl ReleaseChange {
    pub fn copy(&self) -> String {
        self.dir.aside(&self.stamp)
    }

    /// The file that shows a resumed run that the install command has succeeded.
    pub fn marker(&self) -> String {
        self.copy() + ".installed"
    }

    pub(crate) fn argv(&self) -> Argv {
        let (node, service) = (self.node.as_str(), self.service.as_str());
        match &self.verb {
            ReleaseVerb::CopyData => script(COPY_DATA, [self.dir.as_str(), &self.copy(), service]),
            ReleaseVerb::Install(command) => {
                script(UPGRADE_STEP, [node, service, command.raw(), &self.marker()])
            }
            ReleaseVerb::Boot => script(UPGRADE_STEP, [node, service]),
        }
    }
}
