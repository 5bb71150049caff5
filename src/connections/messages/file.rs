//! Files of exported messages: JSON Lines, one message on each line. `record` is the line; this writes a file so
//! that no kill and no full disk loses a message, and `reader` reads one.

mod api_message;
mod fields;
mod reader;
pub(crate) mod record;
#[cfg(test)]
mod tests;
mod values;

pub(crate) use reader::ExportReader;

use crate::amqp::short_strings::StandIns;
use record::Record;
use rmqtop_commands::ExportFile;
use rmqtop_model::text::format::bytes;
use rmqtop_model::{ExportSummary, Exported, Position, QueueName, Shown};
use std::fs::{self, File, OpenOptions};
use std::io::{self, ErrorKind, Read, Write};
use std::os::unix::fs::{FileExt, OpenOptionsExt};
use std::path::{Path, PathBuf};
use std::time::Duration;

/// The longest line. A body of 128 MiB, the most that RabbitMQ 3 takes by default, fits in base64.
pub(crate) const LONGEST_LINE: u64 = 200_000_000;

/// Why a file cannot be written or read. It never quotes a message.
#[derive(Debug, thiserror::Error)]
pub enum FileError {
    #[error("{0} exists, and is never overwritten")]
    Exists(Shown),
    #[error("{0}: {1}")]
    Io(Shown, io::Error),
    #[error("{0}, {1}: {2}")]
    Line(Shown, Position, String),
    #[error("a message needs a line of more than {}", bytes(LONGEST_LINE))]
    TooLong,
}

fn shown(path: &Path) -> Shown {
    Shown::new(&path.to_string_lossy())
}

fn failed(path: &Path) -> impl Fn(io::Error) -> FileError {
    move |error| {
        if error.kind() == ErrorKind::AlreadyExists {
            FileError::Exists(shown(path))
        } else {
            FileError::Io(shown(path), error)
        }
    }
}

fn sync_folder(path: &Path) -> io::Result<()> {
    File::open(path.parent().unwrap_or(Path::new(".")))?.sync_all()
}

fn create(path: &Path) -> io::Result<File> {
    let mut options = OpenOptions::new();
    options.append(true).create_new(true).mode(0o600).open(path)
}

/// Writes an export.
#[derive(Debug)]
pub struct ExportWriter {
    file: File,
    /// How much of it is on disk, in whole lines.
    length: u64,
    path: PathBuf,
    /// Where a copy is until it is complete.
    partial: Option<PathBuf>,
}

impl ExportWriter {
    /// For messages that leave their queue. It goes on with a file that the same plan has begun.
    pub fn appending(to: &ExportFile) -> Result<Self, FileError> {
        let path = PathBuf::from(&to.path);
        let opened = match create(&path) {
            Err(error) if error.kind() == ErrorKind::AlreadyExists => reopen(&path, &to.exported),
            created => created.map(|it| (it, 0)),
        };
        let synced = opened.and_then(|it| sync_folder(&path).map(|()| it));
        let (file, length) = synced.map_err(failed(&path))?;
        Ok(Self {
            file,
            length,
            path,
            partial: None,
        })
    }

    /// For messages that stay. The file gets its name when it is complete, so a new export can start again.
    pub fn whole(to: &ExportFile) -> Result<Self, FileError> {
        let path = PathBuf::from(&to.path);
        let digits: String = to.exported.chars().filter(char::is_ascii_digit).collect();
        let partial = PathBuf::from(format!("{}.{digits}.partial", to.path));
        if path.symlink_metadata().is_ok() {
            return Err(FileError::Exists(shown(&path)));
        }
        let _own_leftover = fs::remove_file(&partial);
        let file = create(&partial).map_err(failed(&path))?;
        Ok(Self {
            file,
            length: 0,
            path,
            partial: Some(partial),
        })
    }

    /// Adds all of these messages or none. Those that leave their queue are on disk afterwards.
    pub fn write(&mut self, records: impl IntoIterator<Item = Record>) -> Result<(), FileError> {
        let mut text = Vec::new();
        for record in records {
            let start = text.len();
            serde_json::to_writer(&mut text, &record)
                .map_err(|it| failed(&self.path)(it.into()))?;
            text.push(b'\n');
            if (text.len() - start) as u64 > LONGEST_LINE {
                return Err(FileError::TooLong);
            }
        }
        let written = self.file.write_all(&text);
        let synced = written.and_then(|()| {
            if self.partial.is_some() {
                Ok(())
            } else {
                self.file.sync_data()
            }
        });
        if let Err(error) = synced {
            let _half_a_line = self.file.set_len(self.length);
            return Err(failed(&self.path)(error));
        }
        self.length += text.len() as u64;
        Ok(())
    }

    pub(crate) fn is_partial(&self) -> bool {
        self.partial.is_some()
    }

    /// Gives a copy its name.
    pub fn complete(&mut self) -> Result<(), FileError> {
        let Some(partial) = self.partial.take() else {
            return Ok(());
        };
        // It is removed if it cannot be kept.
        let partial = tempfile::TempPath::try_from_path(partial).map_err(failed(&self.path))?;
        let named = self.file.sync_all().and_then(|()| {
            partial.persist_noclobber(&self.path)?;
            sync_folder(&self.path)
        });
        named.map_err(failed(&self.path))
    }
}

impl Drop for ExportWriter {
    fn drop(&mut self) {
        let _incomplete = self.partial.as_ref().map(fs::remove_file);
    }
}

/// Opens a file whose lines have `exported`, without the end of a line that a kill has cut.
fn reopen(path: &Path, exported: &str) -> io::Result<(File, u64)> {
    let file = OpenOptions::new().read(true).append(true).open(path)?;
    let mut start = Vec::new();
    (&file).take(256).read_to_end(&mut start)?;
    let own = format!(r#"{{"format":1,"exported":"{exported}""#);
    if !start.starts_with(own.as_bytes()) && !own.as_bytes().starts_with(&start) {
        return Err(ErrorKind::AlreadyExists.into());
    }
    let (mut length, mut block) = (file.metadata()?.len(), vec![0; 64 << 10]);
    while length > 0 {
        let from = length.saturating_sub(block.len() as u64);
        block.truncate(usize::try_from(length - from).unwrap_or_default());
        file.read_exact_at(&mut block, from)?;
        length = from;
        if let Some(end) = memchr::memrchr(b'\n', &block) {
            length += end as u64 + 1;
            break;
        }
    }
    file.set_len(length)?;
    Ok((file, length))
}

/// Checks every line of a file.
pub fn check(path: &Path) -> Result<ExportSummary, FileError> {
    let path = fs::canonicalize(path).map_err(failed(path))?;
    let (mut reader, mut summary) = (ExportReader::open(&path)?, ExportSummary::default());
    let stand_ins = StandIns::default();
    while let Some(record) = reader.record()? {
        let own = summary
            .queues
            .entry(record.queue.as_deref().map(QueueName::new))
            .or_default();
        let queue_type = record.queue_type.as_deref().map(Shown::new);
        let message = record
            .delivery(&stand_ins)
            .map_err(|words| reader.fault(words))?;
        let ttl = message.properties.expiration().as_ref();
        let ttl = ttl.and_then(|it| it.as_str().parse().ok().map(Duration::from_millis));
        own.add(&Exported {
            queue_type,
            ..Exported::single(reader.position(), message.data.len() as u64, ttl)
        });
    }
    summary.digest = reader.digest()?;
    summary.path = path.to_string_lossy().into_owned();
    Ok(summary)
}
