//! `rename-cluster`. Federation, shovels and exporters may know the cluster by its name.

use crate::prelude::*;
use rmqtop_model::ClusterName;

pub(crate) static RENAME_CLUSTER: RunbookSpec = RunbookSpec {
    name: "rename-cluster",
    known_as: &["set_cluster_name"],
    words: "rename the cluster",
    args: &[Arg {
        key: "name",
        place: Place::Word,
        takes: Takes::Text(|text| fault(ClusterName::parse(text))),
        value: "NAME",
        label: "new name",
        help: "what the brokers call the cluster; federation and shovels may rely on it",
        ask: Some(|asking| {
            let name = asking.model.cluster_name();
            Prompt::Text(name.map_or_else(String::new, |name| name.as_str().to_owned()))
        }),
        ..OPTION
    }],
    harm: |_| Harm::None,
    forbids: no_member_runs,
    requires: on_hosts(&[Tool::Ctl]),
    ..USUAL
};

const DEADLINE: Duration = Duration::from_secs(60);

/// The target is the member through which the name is changed.
pub(crate) fn plan(target: Target<'_>, name: &ClusterName) -> Result<Draft, Refusal> {
    let was = target.model.cluster_name();
    let was = was.map_or_else(|| "by its old name".to_owned(), |was| format!("as {was}"));
    let effects = vec![Effect::change(format!(
        "anything that refers to the cluster {was} no longer recognises it: federation, \
        shovels, dashboards; clients are not affected"
    ))];
    let step = target
        .step("rename", format!("name the cluster {name}"), DEADLINE)
        .ctl(target.node, CtlVerb::SetClusterName { name: name.clone() })
        .only_if([target.seen(NodeState::Running)])
        .proved_by([Question::cluster_named(name)]);
    Checks::of_change(target).plan(target, effects, vec![step])
}
