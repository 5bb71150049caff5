//! Owns the facts on a host's disk: the cookie and the data of its node.

use crate::prelude::*;
use rmqtop_model::text::format::bytes;
use rmqtop_model::{ByHost, CookieReport, DataPath, DataReport, DataSpace, DataState, Stamp};

/// How a person gives a broker in a container an empty disk.
pub(crate) fn volume_by_hand() -> Advice {
    advice!(
        "{}, move the contents of its volume by hand, and {}; `docker inspect` or `podman \
         inspect` shows where the volume is",
        Runbook::StopNode.named(),
        Runbook::StartNode.named()
    )
}

/// The current report of this kind from a node's host, or why it is missing.
pub(crate) fn own_word<'a, T>(
    model: &Model,
    node: &NodeName,
    map: &'a ByHost<T>,
    kind: SourceKind,
    now: Moment,
) -> Result<&'a T, String> {
    let host = model.inventory.host_of(node);
    let host = host.ok_or_else(|| format!("the host of {node} is not in your configuration"))?;
    if !map.contains_key(&host.name) {
        return Err(format!("{} was not asked", host.name));
    }
    Model::report(map, &host.name, kind, now)
}

fn cookie<'a>(model: &'a Model, node: &NodeName, now: Moment) -> Result<&'a CookieReport, String> {
    own_word(model, node, &model.cookies, SourceKind::Cookie, now)
}

/// What is known about the data on a node's host.
pub(crate) fn data<'a>(
    model: &'a Model,
    node: &NodeName,
    now: Moment,
) -> Result<&'a DataReport, String> {
    own_word(model, node, &model.data, SourceKind::Data, now)
}

/// Why the data that settings have moved out of the data directory cannot be copied, if so.
pub(crate) fn other_data_uncopied(node: &NodeName, space: &DataSpace) -> Option<Judgement> {
    if let Some(setting) = space.unclear.first() {
        let words = format!(
            "{node} sets {setting} to something that is not a plain path, so its data cannot be copied"
        );
        return Some(
            no(words)
                .instead("write it as an absolute path without variables, in the broker's files"),
        );
    }
    let (folder, needed) = space.cramped()?;
    let (dir, needed, free) = (&folder.dir, bytes(needed), bytes(folder.free));
    let words = format!("the copy of {dir} of {node} needs {needed}, and {free} are free");
    Some(no(words).instead(format!("free space beside {dir}, and run this again")))
}

/// The title of the step that copies the data directory, and the `others` with it.
pub(crate) fn copy_title(
    node: &NodeName,
    dir: &DataPath,
    others: &[Shown],
    stamp: &Stamp,
) -> String {
    let others = others
        .iter()
        .map(|other| Shown::new(&stamp.copy_of(other)).to_string());
    let copies = std::iter::once(dir.aside(stamp)).chain(others);
    format!("copy the data of {node} to {}", and(copies))
}

pub(crate) fn cookie_shared(
    model: &Model,
    node: &NodeName,
    with: &NodeName,
    now: Moment,
) -> Result<Judgement, String> {
    let (own, other) = (cookie(model, node, now)?, cookie(model, with, now)?);
    let its = format!("the Erlang cookie on the host of {node}");
    Ok(match (&own.digest, &other.digest) {
        (_, None) => unknown(format!("there is no cookie on the host of {with}")),
        (None, _) => no(format!("there is no cookie on the host of {node}")),
        (own, other) if own != other => no(format!("{its} differs from that of {with}")),
        _ if !own.is_private => no(format!(
            "{its} matches that of {with}, but the file is not private to rabbitmq (mode 400)"
        )),
        _ => yes(format!(
            "{node} and {with} have the same Erlang cookie on their hosts"
        )),
    })
}

pub(crate) fn cookie_can_move(target: Target<'_>) -> Judgement {
    let Target { model, now, .. } = target;
    let Some(via) = target.via else {
        return unknown("there is no known host to copy the cookie from");
    };
    let node = target.node;
    let (own, other) = match (cookie(model, node, now), cookie(model, via, now)) {
        (Ok(own), Ok(other)) => (own, other),
        (Err(words), _) | (_, Err(words)) => {
            return unknown(format!("the Erlang cookies could not be checked: {words}"));
        }
    };
    let mut faults = Vec::new();
    if other.digest.is_none() {
        faults.push(format!("there is no cookie on the host of {via}"));
    }
    for (name, report) in [(node, own), (via, other)] {
        let words = report.obstacles.iter().map(|obstacle| obstacle.words());
        faults.extend(words.map(|words| format!("the host of {name} {words}")));
    }
    if !faults.is_empty() {
        return no(faults).instead("correct that on the host first");
    }
    yes("openssl is installed, and nothing overrides the file; the value is neither shown nor kept")
}

pub(crate) fn data_free(data: &DataReport, node: &NodeName, dir: &DataPath) -> Judgement {
    let runtimes = data.runtimes;
    if data.dir != *dir {
        no(format!("the data of {node} is at {} now", data.dir))
    } else if runtimes > 0 {
        no(format!(
            "Erlang VMs of the user rabbitmq still running on its host: {runtimes}"
        ))
    } else if data.state == DataState::Directory {
        yes(format!("{dir} is a plain directory that nobody uses"))
    } else {
        no(format!("{dir} is {}", words(data.state)))
    }
}

pub(crate) fn data_aside(
    data: &DataReport,
    node: &NodeName,
    dir: &DataPath,
    stamp: &Stamp,
) -> Judgement {
    let aside = dir.aside(stamp);
    if !data.aside.iter().any(|path| path.raw() == aside) {
        return no(format!("there is no {aside}"));
    }
    match data.state {
        DataState::Absent | DataState::Empty => yes(format!(
            "the data of {node} is at {aside}, and nothing is in its place"
        )),
        DataState::Directory => no(format!("{dir} is not empty")),
        state @ (DataState::Link | DataState::Mount | DataState::Other) => {
            no(format!("{dir} is {}", words(state)))
        }
    }
}

/// The state, as the end of a sentence.
fn words(state: DataState) -> &'static str {
    match state {
        DataState::Absent => "not there",
        DataState::Empty => "empty",
        DataState::Directory => "a plain directory",
        DataState::Link => "a symbolic link, or lies behind one",
        DataState::Mount => "a file system of its own",
        DataState::Other => "not a directory",
    }
}

pub(crate) fn data_there(target: Target<'_>) -> Judgement {
    let (model, node, now) = (target.model, target.node, target.now);
    if target.state != NodeState::Down {
        return moot("it is not down, so its disk is not checked");
    }
    let report = match data(model, node, now) {
        Ok(report) => report,
        Err(words) => return warning(format!("the data directory could not be checked: {words}")),
    };
    let (dir, member) = (&report.dir, model.is_member(node, now));
    let mut held = report.holds.iter();
    if held.any(|name| name.as_str() == node.as_str()) {
        let holds = format!("{dir} holds the data of {node}");
        if member != Some(false) {
            return yes(holds);
        }
        // It would fail with inconsistent_cluster at each start, and systemd would start it again.
        return no(format!(
            "{holds}, but the members do not list {node}: with this data it would not start"
        ))
        .instead(advice!(
            "{}, which moves its data aside",
            Runbook::Rejoin.on(node)
        ));
    }
    let blank = format!("{dir} ({}) holds no data of {node}", report.by);
    match member {
        Some(true) => no(format!(
            "{blank}, but it is a member: it would start blank, outside its cluster"
        ))
        .instead(advice!(
            "mount the node's data volume; if the data is lost for good: {}, then {} and join",
            Runbook::Forget.on(node),
            Runbook::StartNode.named()
        )),
        Some(false) => yes(format!("{blank}, and it is not a member: it starts blank")),
        None => warning(format!(
            "{blank}: it starts blank; whether it is a member is not known"
        )),
    }
}

pub(crate) fn data_movable(target: Target<'_>) -> Judgement {
    let (model, node, now) = (target.model, target.node, target.now);
    if let Some(container) = &target.host.services.containers.broker {
        return no(format!(
            "the node's data is in a volume of the container {container}, which cannot be moved aside while it is attached"
        ))
        .instead(volume_by_hand());
    }
    let report = match data(model, node, now) {
        Ok(report) => report,
        Err(words) => {
            return unknown(format!("the data directory could not be checked: {words}"))
                .instead("find its data directory and move it by hand, with the service stopped");
        }
    };
    let place = format!("{} ({})", report.dir, report.by);
    let is_strange = |name: &&str| name.contains('@') && !name.starts_with(node.as_str());
    let strange = report.holds.iter().map(Shown::as_str).filter(is_strange);
    let strange = strange.collect::<Vec<_>>().join(", ");
    match report.state {
        DataState::Directory if strange.is_empty() => {
            let entries = report.holds.len();
            let noun = if entries == 1 { "entry" } else { "entries" };
            yes(format!(
                "{place} is a plain directory with {entries} {noun}"
            ))
        }
        DataState::Directory => no(format!("{place} holds data of another node: {strange}"))
            .instead("move the node's files by hand, with the service stopped"),
        state @ (DataState::Absent | DataState::Empty) => {
            yes(format!("{place} is {}", words(state)))
        }
        state @ (DataState::Link | DataState::Mount | DataState::Other) => {
            no(format!("{place} is {}", words(state)))
                .instead("move its contents by hand, with the service stopped")
        }
    }
}
