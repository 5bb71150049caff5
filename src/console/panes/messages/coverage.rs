//! Says which part of its queue the Messages pane shows, so that nobody takes a message that was not read for one that
//! is not there.

use crate::runbooks::fetched_messages::MESSAGES;
use crate::runbooks::message_browser::Unread;
use crate::state::App;
use crate::theme::Role;
use crate::widgets::table;
use rmqtop_model::messages::SHOWN;
use rmqtop_model::text::format;
use rmqtop_model::text::words::and;
use rmqtop_model::{Looked, MessageFilter, Shown, Subject};

/// `orders: read 10 of 30 ready`.
pub(super) fn title(app: &App, looked: &Looked) -> String {
    let (queue, read) = (&looked.queue, looked.messages.len() as u64);
    let Some(look) = app.browsed() else {
        return format!("of {queue}");
    };
    let ready = if app.is_browsing_stream() {
        ""
    } else {
        " ready"
    };
    match (look.search.as_deref().map(Shown::new), app.unread()) {
        (Some(filter), Unread::Nothing) => format!("{queue}: the matches of {filter}"),
        (Some(filter), _) => format!("{queue}: the first matches of {filter}"),
        (None, Unread::Nothing) => format!("{queue}: read all {read}{ready}"),
        (None, Unread::About(more)) => format!("{queue}: read {read} of {}{ready}", read + more),
        (None, Unread::Unknown) => format!("{queue}: read the first {read}"),
    }
}

/// The lines above the list.
pub(super) fn notes(app: &App) -> Vec<(Role, String)> {
    let Some((look, looked)) = app.browsed().zip(app.looked.as_deref()) else {
        return Vec::new();
    };
    let is_filtered = !app.state_of(MESSAGES).choice.filter.is_empty();
    let search = if app.is_browsing_stream() {
        ""
    } else {
        "; <messages-search> searches the whole queue"
    };
    let mut notes = Vec::from_iter(app.search_extent().map(|extent| (Role::Dim, extent)));
    let unread = match app.unread() {
        Unread::Nothing => None,
        Unread::About(more) => Some(format!("{more} not read")),
        Unread::Unknown if look.search.is_some() => Some("more may match".to_owned()),
        Unread::Unknown => Some("there may be more".to_owned()),
    };
    if let Some(unread) = unread {
        let more = app.next_limit().map_or("", |_| "; <look> reads more");
        let role = if is_filtered { Role::Warn } else { Role::Dim };
        notes.push((role, app.with_keys(&format!("{unread}{more}{search}"))));
    } else if is_filtered && looked.messages.iter().any(|message| looked.is_cut(message)) {
        let kept = format::bytes(SHOWN as u64);
        notes.push((
            Role::Warn,
            app.with_keys(&format!("bodies are cut at {kept}{search}")),
        ));
    }
    let counted = look
        .higher_count(looked)
        .filter(|_| !app.is_browsing_stream());
    notes.extend(counted.map(|ready| {
        let words = format!("{ready} were last counted; the rest left earlier, or had expired");
        (Role::Warn, words)
    }));
    let typed = is_filtered.then_some(app.state_of(MESSAGES).choice.filter.as_str());
    notes.extend(
        typed
            .or(look.search.as_deref())
            .and_then(|filter| field_hint(filter, looked))
            .map(|hint| (Role::Warn, hint)),
    );
    notes.extend(withheld(app, &look.subject()).map(|words| (Role::Dim, words)));
    notes
}

fn field_hint(filter: &str, looked: &Looked) -> Option<String> {
    let filter = MessageFilter::parse(filter, looked.at).ok()?;
    let name = filter
        .unknown_field()
        .filter(|name| !["id", "no", "number"].contains(name))?;
    Some(format!(
        "searched as text; for a field, write header.{name}:… or body.{name}:…"
    ))
}

/// The messages that the broker gives to no look.
fn withheld(app: &App, queue: &Subject) -> Option<String> {
    let row = app.model.queue_row(queue).filter(|row| !row.is_stream())?;
    // Without a consumer, the unacknowledged ones may be those of the look itself.
    let held = row
        .figures()
        .unacknowledged
        .filter(|_| row.figures().consumers > Some(0));
    let kinds = [(held, "held by consumers"), (row.delayed(), "delayed")];
    let parts: Vec<String> = kinds
        .into_iter()
        .filter_map(|(number, kind)| {
            Some(format!("{} {kind}", number.filter(|number| *number > 0)?))
        })
        .collect();
    (!parts.is_empty()).then(|| format!("{} cannot be read", and(parts)))
}

pub(super) fn why_empty(app: &App, looked: &Looked) -> String {
    let choice = &app.state_of(MESSAGES).choice;
    let is_search = app.browsed().is_some_and(|look| look.search.is_some());
    match looked.messages.len() {
        0 if is_search => "the search found nothing".to_owned(),
        0 => "no message was ready".to_owned(),
        read if !choice.filter.is_empty() => format!("no match among the {read} that were read"),
        _ => table::none_left("messages", choice),
    }
}
