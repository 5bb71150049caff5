//! Owns `cookie-align`: hosts get the Erlang cookie of a member, so that their nodes can join. An
//! Erlang VM reads its cookie when it starts, so a node that runs alone, or a member that cannot
//! boot, is stopped before and started after; a running member is never touched. The cookie never
//! leaves the hosts.

use crate::prelude::*;
use rmqtop_commands::CookieVerb;

pub(crate) static COOKIE_ALIGN: RunbookSpec = RunbookSpec {
    name: "cookie-align",
    known_as: &[".erlang.cookie"],
    words: "give stopped nodes the Erlang cookie of the members",
    details: "The cookie is sent encrypted and never shown. A member that cannot boot with its \
        current cookie is stopped first and started again afterwards.",
    args: &[
        Arg {
            key: "nodes",
            place: Place::Words,
            value: "NODE",
            help: "by default every stopped node whose cookie differs",
            ask: Some(stopped),
            ..OPTION
        },
        ACCEPT_SIDE_EFFECTS,
    ],
    harm: |_| Harm::None,
    takes_down: Down::Current,
    outside: Some(Outside {
        programs: &[Program::Broker],
        why: "which gets its Erlang cookie from whatever created it",
        instead: || {
            "give all containers the same cookie where they are defined, and recreate them".into()
        },
    }),
    requires: Requirements {
        asks: &[Ask::Of(SourceKind::NodeStatus), Ask::Of(SourceKind::Cookie)],
        ..on_hosts(&[Tool::Service])
    },
    ..USUAL
};

fn stopped(asking: &Asking<'_>) -> Prompt {
    let runs = |choice: &Choice| choice.note == NodeState::Running.words();
    let mut nodes = asking.nodes();
    nodes.retain(|choice| !runs(choice));
    if nodes.is_empty() {
        return Prompt::Settled;
    }
    Prompt::Marks(nodes, Marked::None)
}

const DEADLINE: Duration = Duration::from_secs(60);

pub(crate) fn plan(asked: Asked<'_>, nodes: &[NodeName]) -> Result<Draft, Refusal> {
    let from = source(asked, nodes)?;
    let wanted = wanted(asked, nodes, from);
    let mut checks = Checks::new(asked.action);
    let (mut steps, mut blast, mut first) = (Vec::new(), Vec::new(), None);
    for node in &wanted {
        let via = Some(from);
        let target = Target {
            via,
            ..asked.at(node)?
        };
        if first.is_none() {
            checks.make(&FRESH, target);
        }
        first = first.or(Some(target));
        checks.make(&COOKIE_CAN_MOVE, target);
        if is_shared(asked, node, from) {
            steps.push(take(target));
        } else {
            untouched(target, &mut checks)?;
            blast.extend(sentence(target));
            steps.extend(take_while_down(target));
        }
    }
    match first {
        Some(target) => checks.plan(target, blast, steps),
        None => Err(checks.refused(format!("no node needs the cookie of {from}"))),
    }
}

/// The node whose cookie is used: a member that runs and answers; if no node answers, the first
/// declared node that is not to be changed itself.
fn source<'a>(asked: Asked<'a>, nodes: &[NodeName]) -> Result<&'a NodeName, Refusal> {
    let (model, mut checks) = (asked.model, Checks::new(asked.action));
    if model.views(asked.now).next().is_some() {
        let via = asked.via(None, None)?;
        if !nodes.contains(via) {
            return Ok(via);
        }
        let reason = format!("{via} is a running member; the others get its cookie");
        return checks.refuse(reason, format!("name only nodes other than {via}"));
    }
    let mut declared = model.inventory.nodes();
    let usable = declared.find(|(host, node)| host.access != Access::None && !nodes.contains(node));
    match usable {
        Some((_, node)) => Ok(node),
        None => checks.refuse(
            "no node is left to copy the cookie from",
            "name only the nodes to change",
        ),
    }
}

/// The nodes that were named; otherwise those whose cookie differs, or all if none does, so that
/// the plan shows for each that nothing needs to be done.
fn wanted<'a>(asked: Asked<'a>, nodes: &'a [NodeName], from: &NodeName) -> Vec<&'a NodeName> {
    if !nodes.is_empty() {
        return nodes.iter().collect();
    }
    let others = asked.model.inventory.nodes().map(|(_, node)| node);
    let others: Vec<_> = others.filter(|node| *node != from).collect();
    let mut differing = others.clone();
    differing.retain(|node| !is_shared(asked, node, from));
    if differing.is_empty() {
        others
    } else {
        differing
    }
}

fn shared(node: &NodeName, from: &NodeName) -> Question {
    Question::cookie_shared(node, from)
}

fn is_shared(asked: Asked<'_>, node: &NodeName, from: &NodeName) -> bool {
    shared(node, from).evaluate(asked.model, asked.now).holds()
}

/// A cookie must not change under a running member: that would cut it off.
fn untouched(target: Target<'_>, checks: &mut Checks<'_>) -> Result<(), Refusal> {
    checks.require(target, Target::is_seen, "so its disk cannot be read")?;
    let node = target.node;
    let own = &target.host.name;
    let mut views = target.model.views(target.now);
    let listed = views.any(|(host, report)| host != own && report.lists(node) == Some(true));
    if !listed || !(target.is_up() || target.state == NodeState::Hung) {
        return Ok(());
    }
    checks.refuse(
        format!("{node} is a member and its Erlang VM is up; it keeps the cookie it started with"),
        advice!("stop it first: {}", Runbook::StopNode.on(node)),
    )
}

fn sentence(target: Target<'_>) -> Option<Effect> {
    let up = target.state != NodeState::Down;
    let why = if target.is_listed() {
        "which cannot boot"
    } else {
        "which is not a member"
    };
    up.then(|| {
        Effect::interruption(format!(
            "{}, {why}, is stopped and started again",
            target.node
        ))
    })
}

fn take(target: Target<'_>) -> Step {
    let (host, from, service) = (target.host(), target.through_host(), target.service());
    let title = format!("give {host} the Erlang cookie of {from}; the old one is kept");
    let verb = CookieVerb::Take {
        from,
        service,
        running: None,
    };
    target
        .step(&format!("cookie-{host}"), title, DEADLINE)
        .sends(Change::Cookie { verb })
        .proved_by([shared(target.node, target.through())])
}

fn take_while_down(target: Target<'_>) -> Vec<Step> {
    let (node, host) = (target.node, target.host());
    let take = take(target).only_if([target.down()]);
    if target.state == NodeState::Down {
        return vec![take];
    }
    let mut stop = target.stop_node_outside();
    stop.id = format!("stop-{host}");
    let mut start = target.start_node().only_if([target.down()]);
    start.id = format!("start-{host}");
    if !target.is_listed() {
        start = start.proved_by([Question::alone(node)]);
    }
    vec![stop, take, start]
}
