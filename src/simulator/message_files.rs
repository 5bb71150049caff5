//! Searches, exports and imports in the simulated cluster. Its files are real ones.

use crate::stage::Stage;
use crate::world::World;
use rmqtop_commands::{Feed, MessageLook, MessageMove, MessageScan, Outlet, Tap};
use rmqtop_connections::{Coverage, ExportWriter, FileError, Printed, Record};
use rmqtop_model::text::words::count;
use rmqtop_model::{Candidate, Message, MessageFilter, QueueName, Shown, Tapped, Value, Verdict};
use std::time::Duration;
use tokio::time::{Instant, sleep};

fn body(message: &Message) -> Vec<u8> {
    let lines = message.body.lines().iter();
    lines
        .flat_map(|it| it.raw().bytes().filter(|it| *it != b' '))
        .collect()
}

/// Simulated messages have no headers, and only properties that are text.
fn matches(filter: &MessageFilter, message: &Message) -> bool {
    let text = |shown: &Shown| Value::Text(shown.raw().to_owned());
    let properties = message.properties.iter();
    let candidate = Candidate {
        head: message,
        key: text(&message.key),
        properties: properties
            .map(|(name, value)| (name.raw(), text(value)))
            .collect(),
        headers: Vec::new(),
        body: &body(message),
    };
    filter.judge(&candidate) == Verdict::Yes
}

/// The messages that a scan chooses.
pub(crate) fn chosen(world: &World, call: &MessageScan) -> Vec<Message> {
    let MessageMove {
        vhost,
        from,
        count,
        only,
        taking,
        had,
        ..
    } = &call.taken;
    let Ok(filter) = call.message_filter() else {
        return Vec::new();
    };
    let is_search = filter.is_some() || !only.is_empty();
    let mut all = world.letters(&MessageLook {
        vhost: vhost.clone(),
        queue: from.clone(),
        count: if is_search { *had } else { *count },
        stream: None,
        taking: *taking,
    });
    all.retain(|it| only.is_empty() || only.contains(&it.digest));
    all.retain(|it| filter.as_ref().is_none_or(|filter| matches(filter, it)));
    all.truncate(usize::try_from(*count).unwrap_or(usize::MAX));
    all
}

/// A tap: the queues of its bindings take turns in getting a message.
pub(crate) async fn tap(
    stage: &Stage,
    call: &Tap,
    printed: &Printed,
    coverage: &Coverage,
) -> Result<(), FileError> {
    let batch = |messages| Tapped {
        vhost: call.vhost.clone(),
        source: QueueName(call.source.name()),
        messages,
        lines: Vec::new(),
    };
    let filter = call
        .filter
        .as_deref()
        .and_then(|it| MessageFilter::parse(it, call.planned).ok());
    let queues: Vec<QueueName> = match &call.feed {
        Feed::Copies(copies) => copies
            .bindings
            .iter()
            .map(|it| QueueName(it.to.name()))
            .collect(),
        Feed::Stream(_) => Vec::new(),
    };
    let mut file = (!call.file.path.is_empty())
        .then(|| ExportWriter::appending(&call.file))
        .transpose()?;
    let (end, mut seen) = (Instant::now() + call.duration, 0);
    coverage.pass_on(batch(Vec::new()));
    for (queue, turn) in queues.iter().cycle().zip(1..) {
        printed.send_modify(|_| {});
        if Instant::now() >= end || printed.is_closed() || (1..=seen).contains(&call.limit) {
            break;
        }
        sleep(Duration::from_millis(200)).await;
        if let Some(message) = stage
            .with(|world| world.live_letter(queue, turn))
            .filter(|it| filter.as_ref().is_none_or(|filter| matches(filter, it)))
        {
            seen += 1;
            let record = Record::new(
                (&call.vhost, None, &call.file),
                (
                    message.exchange.raw().to_owned(),
                    message.key.raw().to_owned(),
                ),
                &body(&message),
            );
            file.as_mut().map(|it| it.write([record])).transpose()?;
            coverage.pass_on(batch(vec![Message {
                number: seen,
                ..message
            }]));
        }
    }
    printed.send_replace(format!(
        "the tap saw {}; none was dropped\n",
        count(seen, "message")
    ));
    Ok(())
}

/// Writes the file of a scan, if it has one.
pub(crate) fn save(call: &MessageScan, messages: &[Message]) -> Result<(), FileError> {
    let (mut writer, file) = match &call.outlet {
        Outlet::File(file) => (ExportWriter::appending(file)?, file),
        Outlet::Copy(file) => (ExportWriter::whole(file)?, file),
        Outlet::Broker | Outlet::Nowhere | Outlet::Screen => return Ok(()),
    };
    writer.write(messages.iter().map(|it| {
        let address = (it.exchange.raw().to_owned(), it.key.raw().to_owned());
        Record::new(
            (&call.taken.vhost, Some(&call.taken.from), file),
            address,
            &body(it),
        )
    }))?;
    writer.complete()
}
