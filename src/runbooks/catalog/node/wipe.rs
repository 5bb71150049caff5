//! Owns `wipe`: the data of a node that is not a member is moved aside, and the node starts blank.
//! Nothing is deleted: the copy stays next to it until a person removes it.

use crate::conditions::judge::disk;
use crate::effects::blast;
use crate::prelude::*;
use crate::steps::rotation::{Servers, file};
use rmqtop_model::{DataPath, DataState, Stamp};

pub(crate) static WIPE: RunbookSpec = RunbookSpec {
    name: "wipe",
    known_as: &["force_reset", "rm -r mnesia"],
    group: Group::Membership,
    words: "move the data of a node aside; it starts blank",
    details: "The node must not be a member. Nothing is deleted: the copy stays on its host until \
        you remove it.",
    begins: &[
        NodeState::Running,
        NodeState::AppStopped,
        NodeState::Down,
        NodeState::Starting,
        NodeState::Restarting,
    ],
    takes_down: Down::Current,
    outside: Some(Outside {
        programs: &[Program::Broker],
        why: "whose data is a volume that cannot be moved aside while it is attached",
        instead: disk::volume_by_hand,
    }),
    args: &[NODE, ACCEPT_SIDE_EFFECTS],
    requires: Requirements {
        asks: &[
            Ask::Queues,
            Ask::Of(SourceKind::NodeStatus),
            Ask::Of(SourceKind::Contents),
            Ask::Of(SourceKind::Data),
            Ask::Of(SourceKind::ConfigFiles),
            Ask::TakenOut,
        ],
        ..on_hosts(&[Tool::Ctl, Tool::Service])
    },
    ..USUAL
};

/// Renaming a directory does not depend on its contents.
const DEADLINE: Duration = Duration::from_secs(60);
const SET_ASIDE: &str = "set-aside";

pub(crate) fn plan(target: Target<'_>) -> Result<Draft, Refusal> {
    let node = target.node;
    let blank = Question::blank(node);
    let blankness = blank.evaluate(target.model, target.now);
    let mut checks = Checks::new(target.action);
    checks.make_all([&FRESH, &CAPABILITY, &STRANGER, &DATA], target);
    checks.require(target, Target::is_seen, "so its disk cannot be read")?;
    // If the app is stopped, blankness is unknown, and nothing is lost by moving the data.
    if target.is_running() && blankness.verdict == Verdict::CannotTell {
        let why = blankness.words();
        return checks.refuse(
            format!("{node} runs, and whether it is blank already is not known: {why}"),
            waiting(target.model, "try again when its host answers"),
        );
    }
    checks.verdict()?;
    let mut fresh = on_nothing(target)?;
    let servers = Servers::of(target);
    let (files, risks) = file::out(target.into(), std::slice::from_ref(target.node));
    let mut blast = Vec::new();
    if blankness.holds() {
        // It is already blank, so it keeps running.
        fresh.stop = None;
        if let Some(step) = fresh.begin.iter_mut().find(|step| step.id == SET_ASIDE) {
            step.already = vec![blank];
        }
    } else {
        blast = blast::of_wipe(target, fresh.aside.as_deref());
        blast.extend(servers.words(node).into_iter().chain(risks));
    }
    let mut steps = servers.take_out(target, &target.still_outside());
    steps.extend(fresh.stop.into_iter().chain(fresh.begin).chain(files));
    checks.plan(target, blast, steps)
}

/// The steps that start a node with an empty disk.
pub(crate) struct OnNothing {
    /// Stops the node, unless it is down.
    pub(crate) stop: Option<Step>,
    /// Moves its data aside, and starts it.
    pub(crate) begin: Vec<Step>,
    /// Where its data is kept afterwards, if there is any.
    pub(crate) aside: Option<String>,
}

/// Starts a node on an empty disk.
///
/// # Errors
///
/// A refusal if its host does not report where its data is.
pub(crate) fn on_nothing(target: Target<'_>) -> Result<OnNothing, Refusal> {
    let node = target.node;
    let data = disk::data(target.model, node, target.now)
        .map_err(|words| Checks::new(target.action).refused(words))?;
    let stamp = Stamp::new(target.now.wall);
    let moves = data.state == DataState::Directory;
    let mut begin = Vec::from_iter(moves.then(|| set_aside(target, &data.dir, &stamp)));
    let mut start = target
        .start_node()
        .only_if([target.down()])
        .proved_by([Question::blank(node)]);
    start.title = format!("start {} of {node}, blank", target.service());
    begin.extend(target.unlimited(start));
    let is_up = target.state != NodeState::Down;
    Ok(OnNothing {
        stop: is_up.then(|| target.stop_node_outside()),
        begin,
        aside: moves.then(|| data.dir.aside(&stamp)),
    })
}

fn set_aside(target: Target<'_>, dir: &DataPath, stamp: &Stamp) -> Step {
    let title = format!("move {dir} to {}", dir.aside(stamp));
    let free = Question::data_free(target.node, dir);
    let change = Change::SetAside {
        service: target.service(),
        dir: dir.clone(),
        stamp: stamp.clone(),
    };
    target
        .step(SET_ASIDE, title, DEADLINE)
        .sends(change)
        .only_if([target.down(), free, target.not_member()])
        .proved_by([Question::data_aside(target.node, dir, stamp)])
}
