//! What the runbooks that save messages share: the new file, what a plan says of it, and the command that puts
//! the messages back.

use super::queue_names;
use crate::arguments::Answers;
use crate::arguments::hint::{Hint, Typing};
use crate::prelude::*;
use rmqtop_commands::ExportFile;
use rmqtop_commands::shell::argv::quoted;
use rmqtop_forecast::Contents;
use rmqtop_model::queues::is_unavailable;
use rmqtop_model::text::format::bytes;

/// A file on this machine.
pub(crate) const FILE: Arg = Arg {
    takes: Takes::Text(|text| match text {
        "-" => Err("name a file: standard input and output cannot be used".to_owned()),
        _ => Ok(()),
    }),
    value: "FILE",
    ..OPTION
};

pub(super) const SAVE: Arg = Arg {
    key: "save",
    label: "save to file",
    help: "a new file for queue-import; only what it has is removed",
    ..FILE
};

/// The same for a purge, whose form proposes a copy.
pub(super) const SAVE_PURGED: Arg = Arg {
    ask: Some(|asking| Prompt::Text(proposed_copy(asking).unwrap_or_default())),
    hints: copy_hints,
    ..SAVE
};

/// What the file has for each message besides its body, with a few headers.
const RECORD: u64 = 300;

/// The size of a file with `count` messages of this queue. A binary body grows by a third.
pub(super) fn size(row: &QueueRow, count: u64) -> Option<u64> {
    let bodies = Contents(row.figures()).all().part(count).bytes?;
    Some((bodies + bodies / 3).saturating_add(count.saturating_mul(RECORD)))
}

/// The size of a file with the ready messages of these queues.
fn size_of_all<'r>(rows: impl IntoIterator<Item = &'r QueueRow>) -> Option<u64> {
    rows.into_iter()
        .map(|row| size(row, row.figures().ready?))
        .sum()
}

/// A path for a copy, if the messages can be fetched and take half of the free space at most.
fn proposed_copy(
    Asking {
        model, queues, now, ..
    }: &Asking<'_>,
) -> Option<String> {
    let folder = model.copy_folder.as_ref()?;
    let can_be_fetched = |row: &&QueueRow| {
        // The list does not show whether a single active consumer would get them all.
        let is_shared =
            row.queue_type != Some(QueueType::Quorum) || row.figures().consumers == Some(0);
        is_shared
            && row.queue_type != Some(QueueType::Stream)
            && row.exclusive != Some(true)
            && !is_unavailable(row)
    };
    let size = size_of_all(queues.iter().copied())?;
    // A count of zero may be out of date.
    let fits = size <= folder.free / 2 && queues.len() <= queue_names::MOST;
    let time = now.wall.strftime("%Y%m%d-%H%M%S");
    (fits && queues.iter().all(can_be_fetched))
        .then(|| format!("{}/purge-{time}.jsonl", folder.path))
}

fn copy_hints(
    Typing {
        answers,
        model,
        now,
    }: Typing<'_>,
) -> Vec<Hint> {
    if !answers.has(SAVE.key) {
        return vec![Hint::Doubt(
            "without a file, they are gone for good".to_owned(),
        )];
    }
    let is_chosen = |row: &&QueueRow| {
        row.vhost.0.raw() == answers.text("vhost")
            && answers
                .all("queues")
                .iter()
                .any(|name| name == row.name.0.raw())
    };
    let size =
        size_of_all(model.queue_rows(now).0.iter().filter(is_chosen)).filter(|size| *size > 0);
    let size = size.map(|size| format!("about {}; ", bytes(size)));
    vec![Hint::Effect(format!(
        "{}ctrl-u keeps no copy",
        size.unwrap_or_default()
    ))]
}

impl Answers {
    /// The answers without the path that a form proposes, which differs each time.
    #[must_use]
    pub fn without_copy(&self) -> Self {
        self.without(SAVE.key)
    }
}

/// The absolute path of the file that the action names.
pub(crate) fn new_file(target: Target<'_>, checks: &mut Checks<'_>) -> Result<String, Refusal> {
    match &target.model.new_file {
        Some(Ok(path)) => Ok(path.clone()),
        Some(Err(why)) => checks.refuse(
            why.clone(),
            "name a new file in a folder that you can write to",
        ),
        None => Err(checks.refused("whether the file can be created is not known")),
    }
}

/// The same, for messages. Each queue fills in its type.
pub(super) fn export_file(
    target: Target<'_>,
    checks: &mut Checks<'_>,
) -> Result<ExportFile, Refusal> {
    Ok(ExportFile {
        path: new_file(target, checks)?,
        exported: target.now.wall.to_string(),
        queue_type: String::new(),
    })
}

/// The commands that put the messages of these queues back.
pub(super) fn way_back(
    model: &Model,
    file: &ExportFile,
    vhost: &VhostName,
    queues: &[&QueueName],
    more: &str,
) -> Vec<String> {
    let word = |text: &str| quoted(Shown::new(text).as_str());
    let to = match queues {
        [queue] => format!(" --to={}", word(queue.0.raw())),
        _ => String::new(),
    };
    let (path, vhost) = (word(&file.path), word(vhost.0.raw()));
    let import = Rmqtop::run(format!("queue-import {path}{to} --vhost={vhost}{more}"));
    vec![format!("to put them back: {}", model.aim.bare(import))]
}
