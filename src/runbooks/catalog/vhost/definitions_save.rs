//! `definitions-save`: makes the copy of the definitions that a destructive run makes, and nothing else.

use crate::catalog::messages::export_file::{FILE, new_file};
use crate::catalog::policy::VHOST;
use crate::prelude::*;
use rmqtop_commands::shell::argv;

pub(crate) static SAVE: RunbookSpec = RunbookSpec {
    name: "definitions-save",
    known_as: &["export_definitions", "backup"],
    group: Group::Definitions,
    words: "save the definitions for definitions-restore",
    details: "The file has mode 600, because it may hold password hashes. It has no messages.",
    args: &[
        Arg {
            key: "output",
            help: "a new file; by default, one in the state directory",
            ..FILE
        },
        Arg {
            default: None,
            help: "only this virtual host, without users",
            ..VHOST
        },
    ],
    harm: |_| Harm::None,
    forbids: no_member_runs,
    requires: Requirements {
        follow_ups: |asked| {
            let Action::DefinitionsSave { output, .. } = asked.action else {
                return Vec::new();
            };
            Vec::from_iter(output.as_ref().map(|it| Fact::NewFile(it.raw().to_owned())))
        },
        ..API_ONLY
    },
    ..USUAL
};

pub(crate) fn plan(
    target: Target<'_>,
    output: Option<&Shown>,
    vhost: Option<&VhostName>,
) -> Result<Draft, Refusal> {
    let mut checks = Checks::new(target.action);
    let path = output.map(|_| new_file(target, &mut checks)).transpose()?;
    let what = vhost.map_or_else(
        || "all definitions".to_owned(),
        |it| format!("the definitions of vhost {it}"),
    );
    let place = path
        .as_deref()
        .map_or_else(|| "the state directory".into(), Shown::new);
    let mut effects =
        vec![Effect::change(format!("nothing changes: {what} are saved in {place}")).leading()];
    let user = target
        .model
        .user
        .last()
        .filter(|it| !it.has_any(ADMINISTRATOR.names));
    effects.extend(user.map(|it| {
        Effect::change(format!("without SSH, only the queues, exchanges, bindings and policies that {} may see are saved", it.name))
    }));
    // The engine makes the copy before the first step, and starts no run without it.
    let step = target.step(
        "confirm",
        "confirm that the broker still answers".to_owned(),
        Duration::from_secs(30),
    );
    let plan = checks.plan(
        target,
        effects,
        vec![step.done_when([Question::ApiAnswers])],
    )?;
    let from = path.as_deref().map_or_else(
        || "RUN".to_owned(),
        |it| argv::quoted(Shown::new(it).as_str()),
    );
    let action = Action::DefinitionsSave {
        output: path.as_deref().map(Shown::new),
        vhost: vhost.cloned(),
    };
    let way_back = format!(
        "to restore them: {}",
        target
            .model
            .aim
            .bare(Rmqtop::run(format!("definitions-restore {from}")))
    );
    Ok(plan
        .completing(action)
        .closing(vec![way_back])
        .copying(vec![target.node.clone()]))
}
