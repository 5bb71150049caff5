//! Owns the printing of the messages that a run looked at. A body that is cut always says so.

use super::Out;
use crate::commands::run::RunFormat;
use base64::prelude::{BASE64_STANDARD, Engine};
use rmqtop_commands::shell::argv::quoted;
use rmqtop_executor::Controller;
use rmqtop_model::messages::SHOWN;
use rmqtop_model::text::escape;
use rmqtop_model::text::format::bytes;
use rmqtop_model::{Looked, Message, Shown, Tapped};
use serde_json::{Value, json};
use std::io::{IsTerminal, Write};

/// Prints the messages with their headers, deaths and bodies.
pub(crate) fn print(looked: &Looked, format: RunFormat, out: &Out) -> anyhow::Result<()> {
    if format == RunFormat::Jsonl {
        return Ok(out.line(&event(looked).to_string())?);
    }
    for message in &looked.messages {
        print_head(message, out)?;
        for line in message.body.lines() {
            out.line(line.as_str())?;
        }
        if looked.is_cut(message) {
            out.line(&out.bold(cut_notice(message)))?;
        }
    }
    print_dead_letters(looked, out)
}

/// Prints what a tap sees as the lines of an export, and ends the tap when nobody reads them any more.
pub(crate) fn tap_printer(controller: Controller) -> impl FnMut(&Tapped) {
    let mut is_open = true;
    move |tapped| {
        let mut out = std::io::stdout().lock();
        let is_terminal = out.is_terminal();
        let mut lines = tapped.lines.iter().map(|line| {
            if is_terminal {
                escape::terminal(line).to_string()
            } else {
                line.clone()
            }
        });
        if is_open && lines.try_for_each(|line| writeln!(out, "{line}")).is_err() {
            is_open = false;
            controller.terminate();
        }
    }
}

/// Each group with the option that chooses it, and the commands that take that.
fn print_dead_letters(looked: &Looked, out: &Out) -> anyhow::Result<()> {
    let (groups, word) = (looked.dead_letters(), |text: &str| {
        quoted(Shown::new(text).as_str())
    });
    if groups.is_empty() {
        return Ok(());
    }
    out.line(&out.bold("dead letters among these, by their first death:".to_owned()))?;
    for group in groups {
        out.line(&format!("  {group}: --match {}", word(&group.filter())))?;
    }
    let queue = format!(
        "{} --vhost={}",
        word(looked.queue.0.raw()),
        word(looked.vhost.0.raw())
    );
    Ok(out.line(&format!(
        "add that to {}, or to queue-export, for the group in the whole queue",
        out.aim().run(format!("queue-replay {queue}"))
    ))?)
}

fn event(looked: &Looked) -> Value {
    let groups = looked.dead_letters().into_iter();
    let groups: Vec<Value> = groups
        .map(|it| json!({ "match": it.filter(), "died": it.died, "count": it.count }))
        .collect();
    let mut event = json!({ "event": "looked", "looked": looked, "dead_letters": groups });
    let rows = event
        .pointer_mut("/looked/messages")
        .and_then(Value::as_array_mut);
    for (row, message) in rows.into_iter().flatten().zip(&looked.messages) {
        if let Some(row) = row.as_object_mut() {
            let is_cut = looked.is_cut(message) || message.is_cut_after_decoding();
            row.insert("cut".to_owned(), is_cut.into());
            row.extend(message.origin().map(|it| ("origin".to_owned(), json!(it))));
            let encoded = message.body.dumped().map(|it| BASE64_STANDARD.encode(it));
            row.extend(encoded.map(|it| ("body_base64".to_owned(), it.into())));
        }
    }
    event
}

fn print_head(message: &Message, out: &Out) -> anyhow::Result<()> {
    let exchange = match message.exchange.as_str() {
        "" => "the default exchange",
        name => name,
    };
    let (number, key, form) = (message.number, &message.key, message.body.form());
    let title = format!(
        "message {number}, via {exchange} with key {key}: {form}, digest {}",
        message.digest
    );
    out.line(&out.bold(title))?;
    let properties = message.properties.iter();
    let properties = properties.map(|(name, value)| format!("{name}: {value}"));
    let headers = message.headers.iter();
    let headers = headers.map(|(name, value)| Shown::new(&format!("header {name}: {value}")));
    for line in properties.chain(headers.map(|it| it.to_string())) {
        out.line(&out.dim(format!("  {line}")))?;
    }
    if let Some(origin) = message.origin() {
        out.line(&out.dim(format!("  {origin} ({:?})", origin.framework)))?;
    }
    for death in &message.deaths {
        let line = format!("  died in {}: {}", death.queue, death.reason);
        out.line(&out.dim(line))?;
    }
    Ok(())
}

/// Says how much is missing, and which options make this message the last one.
fn cut_notice(message: &Message) -> String {
    let number = message.number;
    let options = if message.headers.contains_key("x-stream-offset") {
        format!("--from {number} --limit 1")
    } else {
        format!("--limit {number}")
    };
    let (kept, all) = (bytes(SHOWN as u64), bytes(message.bytes));
    format!("cut after {kept} of {all}; {options} prints this body whole")
}
