//! Judges the clients' connections: whether they are closed, and how they are spread over the members.

use crate::prelude::*;
use crate::steps::request;

/// Whether the clients of every member are counted.
pub(crate) fn counted(model: &Model, now: Moment) -> Judgement {
    match model.shares(now) {
        Some(shares) => yes(shares.words()),
        None => unknown("a member does not report its connection count"),
    }
}

/// Whether no member has many more clients than the others.
pub(crate) fn spread(model: &Model, now: Moment) -> Judgement {
    match model.shares(now) {
        None => counted(model, now),
        Some(shares) => so(shares.crowded().is_empty(), shares.words()),
    }
}

/// Whether clients have left `from` and have reconnected elsewhere.
pub(crate) fn moved(
    model: &Model,
    from: &NodeName,
    at_most: u64,
    in_all: u64,
    now: Moment,
) -> Judgement {
    let Some(shares) = model.shares(now) else {
        return counted(model, now);
    };
    let (here, total) = (shares.of(from), shares.total());
    let words = format!("{from} has {here} of {total} connections");
    so(here <= at_most && total >= in_all, words)
}

/// Whether no more than `limit` messages are ready in the whole cluster.
pub(crate) fn backlog_below(model: &Model, limit: u64, now: Moment) -> Judgement {
    match model.current_totals(now).and_then(|it| it.ready) {
        Some(ready) if ready <= limit => yes(format!("{ready} messages are ready")),
        Some(ready) => no(format!(
            "the backlog has grown to {ready} messages: consumers may not have come back"
        )),
        None => unknown("the number of ready messages is not known"),
    }
}

/// The names of the open connections. Unlike their statistics, they do not lag.
pub(crate) fn open_connections() -> Subject {
    request::lookup("connections?disable_stats=true&columns=name", &["name"])
}

/// Whether none of these connections is open any more.
pub(crate) fn closed(model: &Model, names: &[Shown], now: Moment) -> Judgement {
    let direct = model.objects.of(&open_connections());
    let direct = direct.and_then(|it| it.known(SourceKind::Object, now).ok()?.rows.as_ref());
    let is_open =
        |name: &Shown| direct.is_none_or(|rows| rows.iter().flatten().any(|it| it == name.raw()));
    let fresh = freshness_limit(SourceKind::Connections);
    let Some(page) = model.connections.current(now, fresh) else {
        return unknown(model.connections.absence(now));
    };
    if names.is_empty() {
        return moot("there was none");
    }
    let open = page
        .rows
        .iter()
        .filter(|row| names.contains(&row.name) && is_open(&row.name));
    // Its channels are gone. The broker only waits 30 s for a client that hangs to say goodbye.
    let open = open.filter(|row| row.state.as_ref().map(Shown::raw) != Some("closed"));
    let open: Vec<&Shown> = open.map(|row| &row.name).collect();
    if open.is_empty() {
        yes(format!("{} closed", count(names.len(), "connection")))
    } else {
        no(format!("still open: {}", some(open)))
    }
}
