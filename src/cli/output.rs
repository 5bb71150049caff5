//! Owns terminal output: data goes to standard output, messages to standard error, and colour is
//! used only when enabled.

pub(crate) mod exit_code;
pub(crate) mod log_file;
pub(crate) mod messages;
pub(crate) mod narration;
pub(crate) mod progress;

use crate::args::ColorChoice;
use crate::args::options::Options;
use anstyle::{AnsiColor, Style};
use rmqtop_connections::Cluster;
use rmqtop_console::widgets::text::cut_end;
use rmqtop_diagnosis::Severity;
use rmqtop_executor::Engine;
use rmqtop_model::Aim;
use rmqtop_model::text::{escape, words};
use std::fmt::Display;
use std::io::{self, IsTerminal, Write};
use std::sync::LazyLock;

/// Standard output, with or without colour.
#[derive(Debug)]
pub struct Out {
    colored: bool,
    /// Whether it writes to standard error, because a tap has standard output.
    is_aside: bool,
    /// The options that chose the cluster, repeated in suggested commands.
    options: Options,
}

impl Out {
    /// Decides once: `NO_COLOR` (set and not empty) and redirected output turn `auto` off.
    pub(crate) fn of(options: &Options) -> Self {
        let colored = match options.common.color {
            ColorChoice::Always => true,
            ColorChoice::Never => false,
            ColorChoice::Auto => {
                io::stdout().is_terminal()
                    && std::env::var_os("NO_COLOR").is_none_or(|value| value.is_empty())
                    && std::env::var_os("TERM").is_none_or(|value| value != "dumb")
            }
        };
        let options = options.clone();
        Self {
            colored,
            is_aside: false,
            options,
        }
    }

    pub(crate) fn aside(&self) -> Self {
        Self {
            is_aside: true,
            options: self.options.clone(),
            ..*self
        }
    }

    fn writer(&self) -> Box<dyn Write> {
        if self.is_aside {
            Box::new(io::stderr().lock())
        } else {
            Box::new(io::stdout().lock())
        }
    }

    /// The same output, whose commands name this cluster.
    pub(crate) fn about(&self, cluster: &str) -> Self {
        let mut options = self.options.clone();
        options.common.cluster = Some(cluster.to_owned());
        Self { options, ..*self }
    }

    pub(crate) fn aim(&self) -> Aim {
        self.options.aim()
    }

    /// An rmqtop command to paste, for the same cluster and configuration.
    pub fn command(&self, words: impl Display) -> String {
        self.aim().with_words(words)
    }

    /// An engine whose advice names this cluster, and the same configuration.
    pub(crate) fn engine(&self, cluster: &Cluster) -> Engine {
        Engine::aimed(cluster, self.about(&cluster.name).aim())
    }

    /// Writes and flushes one line, so that a pipe reader sees it immediately.
    pub fn line(&self, text: &str) -> io::Result<()> {
        let mut out = self.writer();
        let mut written = 0;
        for style in OWN_STYLE.find_iter(text).filter(|_| self.colored) {
            let before = text.get(written..style.start()).unwrap_or_default();
            write!(out, "{}{}", escape::terminal(before), style.as_str())?;
            written = style.end();
        }
        out.write_all(escape::terminal(text.get(written..).unwrap_or_default()).as_bytes())?;
        out.write_all(b"\n")?;
        out.flush()
    }

    /// Replaces the terminal's current line, and stays in it.
    pub(crate) fn status(&self, text: &str) -> io::Result<()> {
        if self.is_aside {
            return Ok(());
        }
        let size = crossterm::terminal::size()
            .ok()
            .filter(|(columns, _)| *columns > 1);
        let room = usize::from(size.map_or(80, |(columns, _)| columns) - 1);
        let text = cut_end(&escape::terminal(text).replace('\n', " "), room, "");
        let mut out = io::stdout().lock();
        write!(
            out,
            "\r{}\r{}",
            " ".repeat(room),
            if text.is_empty() {
                text
            } else {
                self.dim(text)
            }
        )?;
        out.flush()
    }

    /// `text` in `style`, if colours are on.
    pub fn paint(&self, style: Style, text: impl Display) -> String {
        if self.colored {
            format!("{style}{text}{style:#}")
        } else {
            text.to_string()
        }
    }

    /// A heading.
    pub fn bold(&self, text: impl Display) -> String {
        self.paint(Style::new().bold(), text)
    }

    /// A label or unit.
    pub fn dim(&self, text: impl Display) -> String {
        self.paint(Style::new().dimmed(), text)
    }

    /// A word in the colour of its severity.
    pub fn severity(&self, severity: Severity, text: impl Display) -> String {
        let color = match severity {
            Severity::Critical => AnsiColor::Red,
            Severity::Warning => AnsiColor::Yellow,
            Severity::Unknown => AnsiColor::Magenta,
            Severity::Info => AnsiColor::Cyan,
        };
        self.paint(Style::new().bold().fg_color(Some(color.into())), text)
    }
}

/// Prints a message on standard error, ignoring write failures.
pub(crate) fn say(text: impl Display) {
    drop(writeln!(
        io::stderr().lock(),
        "{}",
        escape::terminal(&text.to_string())
    ));
}

/// Prints a progress message if standard error is a terminal.
pub(crate) fn progress(text: impl Display) {
    if io::stderr().is_terminal() {
        say(text);
    }
}

/// Prints that `cluster` is being queried, if standard error is a terminal.
pub(crate) fn announce(cluster: &Cluster) {
    let hosts = cluster.inventory.hosts.len();
    progress(format_args!(
        "looking at {} of {} …",
        words::count(hosts, "host"),
        cluster.name
    ));
}

/// Prefixes an error with `failed to`; its text must complete that phrase.
pub(crate) fn failed(error: impl std::error::Error) -> anyhow::Error {
    let error = anyhow::anyhow!("{error}");
    anyhow::anyhow!("failed to {}", chain(&error))
}

/// An error with its causes, each only once: the text of some errors already includes their cause.
pub(crate) fn chain(error: &anyhow::Error) -> String {
    error.chain().fold(String::new(), |words, cause| {
        let cause = cause.to_string();
        match (words.is_empty(), words.contains(&cause)) {
            (true, _) => cause,
            (false, true) => words,
            (false, false) => format!("{words}: {cause}"),
        }
    })
}

/// The only control sequences that pass: those that `paint` writes.
static OWN_STYLE: LazyLock<regex::Regex> =
    LazyLock::new(|| regex::Regex::new(r"\x1b\[(0|1|2|3[1356])m").expect("a constant pattern"));

#[cfg(test)]
mod tests {
    use anyhow::Context;

    #[test]
    fn error_chain_does_not_repeat_a_cause() {
        let inner = Err::<(), _>(anyhow::anyhow!("disk full"));
        let error = inner
            .context("write x: disk full")
            .context("nothing was sent")
            .unwrap_err();
        assert_eq!(super::chain(&error), "nothing was sent: write x: disk full");
    }
}
