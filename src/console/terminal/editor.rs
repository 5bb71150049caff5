//! Lends the terminal to the operator's editor, for the body of a message.

use super::modes;
use anyhow::{Context, ensure};
use crossterm::event::{Event, EventStream};
use futures_util::stream::BoxStream;
use futures_util::{StreamExt, stream};
use std::process::Command;
use std::sync::LazyLock;
use tempfile::NamedTempFile;
use tokio::sync::watch;

/// Whether the editor has the terminal.
static IS_LENT: LazyLock<watch::Sender<bool>> = LazyLock::new(|| watch::Sender::new(false));

/// The terminal's events. Their reader ends while the editor runs, or it would take the editor's keys.
pub(super) fn keyboard() -> BoxStream<'static, std::io::Result<Event>> {
    stream::unfold(None, next_event).boxed()
}

async fn next_event(
    mut reader: Option<EventStream>,
) -> Option<(std::io::Result<Event>, Option<EventStream>)> {
    let mut is_lent = IS_LENT.subscribe();
    loop {
        if *is_lent.borrow_and_update() {
            reader = None;
            is_lent.changed().await.ok()?;
            continue;
        }
        tokio::select! {
            event = reader.get_or_insert_with(EventStream::new).next() => return Some((event?, reader)),
            changed = is_lent.changed() => changed.ok()?,
        }
    }
}

/// A private file that lasts as long as the console.
#[derive(Debug, Default)]
pub(super) struct BodyFile(Option<NamedTempFile>);

impl BodyFile {
    /// Returns the path of the file once the editor has ended.
    pub(super) async fn edit(
        &mut self,
        text: Option<String>,
        mut shell: Command,
        title: &str,
    ) -> anyhow::Result<String> {
        let file = match self.0.take() {
            Some(file) => file,
            None => {
                NamedTempFile::with_prefix("rmqtop-body-").context("create a file for the body")?
            }
        };
        let path = self.0.insert(file).path();
        if let Some(text) = text {
            std::fs::write(path, text).context("write the body")?;
        }
        shell
            .args(["-c", "exec ${VISUAL:-${EDITOR:-vi}} \"$1\"", "sh"])
            .arg(path);
        IS_LENT.send_replace(true);
        modes::leave();
        let status = tokio::process::Command::from(shell).status().await;
        let taken = modes::take(title);
        IS_LENT.send_replace(false);
        taken?;
        let status = status.context("start your editor")?;
        ensure!(
            status.success(),
            "your editor failed ({status}); check $VISUAL and $EDITOR"
        );
        Ok(path.display().to_string())
    }
}
