//! What the runbooks that save messages share: the new file, what a plan says of it, and the command that puts
//! the messages back.

use crate::invocation::quoted;
use crate::invocation::scan::ExportFile;
use crate::runbook::prelude::*;

/// A file on this machine.
pub(in crate::runbook) const FILE: Arg = Arg {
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

/// The absolute path of the file that the action names.
pub(in crate::runbook) fn new_file(
    target: Target<'_>,
    checks: &mut Checks<'_>,
) -> Result<String, Refusal> {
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
    file: &ExportFile,
    vhost: &VhostName,
    queues: &[&QueueName],
    more: &str,
) -> Vec<String> {
    let word = |text: &str| quoted(Shown::new(text).as_str());
    let command = |queue: &&QueueName| {
        let (path, queue) = (word(&file.path), word(queue.0.raw()));
        let from = (queues.len() > 1).then(|| format!(" --from={queue}"));
        format!(
            "to put them back: rmqtop run queue-import {path}{} --to={queue} --vhost={}{more}",
            from.unwrap_or_default(),
            word(vhost.0.raw())
        )
    };
    queues.iter().map(command).collect()
}
