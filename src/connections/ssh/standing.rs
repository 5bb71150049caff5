//! Owns the channels that stay open while a host is polled, one for each routine read. A new channel
//! makes sshd fork and start a login shell, and costs us several round trips; a line on an open one does
//! not. They are only a shortcut: whenever one gives no answer, the read is sent in the usual way.

use super::master::Master;
use super::{KeepOpen, Link, Phase};
use crate::backoff::roll;
use crate::link::LinkUsage;
use crate::link::outcome::Output;
use crate::link::pipe::STDOUT_LIMIT;
use openssh::{Child, Stdio};
use rmqtop_commands::{Framing, Read};
use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};
use tokio::time::Instant;

/// The standing channels of one connection.
#[derive(Debug, Default)]
pub(super) struct Standing {
    /// Each is `None` while it answers.
    channels: HashMap<Read, Option<Child<KeepOpen>>>,
    /// Whether the host does not run them, or has too few sessions for them (`MaxSessions`).
    is_unwelcome: bool,
    /// How often the host has run out of sessions, and when they may be opened again.
    shortages: u32,
    closed_until: Option<Instant>,
}

/// The first reads of a session all start at once, and use up sshd's default of ten for a moment.
const SHORTAGE: Duration = Duration::from_secs(10);
/// A host that runs out so often has too few.
const MOST_SHORTAGES: u32 = 3;

/// The right to use the channel of a read. If it is dropped before the answer, the channel closes.
struct Turn<'a> {
    link: &'a Link,
    master: &'a Arc<Master>,
    read: &'a Read,
    /// The channel, while it waits for a request.
    idle: Option<Child<KeepOpen>>,
    /// Whether the channel has never answered.
    is_new: bool,
}

impl Drop for Turn<'_> {
    fn drop(&mut self) {
        let idle = self.idle.take();
        if idle.is_none() && self.is_new {
            // A forced command may refuse it, or hold its output back until it ends.
            return self.link.give_up_standing(self.master);
        }
        self.link.with_standing(self.master, |standing| match idle {
            Some(_) => standing.channels.insert(self.read.clone(), idle),
            None => standing.channels.remove(self.read),
        });
    }
}

impl Link {
    /// Calls `change` if `master` is the current connection, and should have standing channels.
    fn with_standing<T>(
        &self,
        master: &Arc<Master>,
        change: impl FnOnce(&mut Standing) -> T,
    ) -> Option<T> {
        let mut state = self.state();
        let is_polled = state.usage == LinkUsage::Polling;
        let Phase::Up(current, standing) = &mut state.phase else {
            return None;
        };
        let is_closed =
            standing.is_unwelcome || standing.closed_until.is_some_and(|it| Instant::now() < it);
        let is_wanted = is_polled && Arc::ptr_eq(current, master) && !is_closed;
        is_wanted.then(|| change(standing))
    }

    /// Opens standing channels from now on, or closes them.
    pub(super) fn stand_by(&self, usage: LinkUsage) {
        let mut state = self.state();
        state.usage = usage;
        if let (LinkUsage::Occasional, Phase::Up(_, standing)) = (usage, &mut state.phase) {
            standing.channels.clear();
        }
    }

    /// Runs a routine read on its standing channel; `None` if it must be sent in the usual way.
    pub(super) async fn read_again(&self, master: &Arc<Master>, read: &Read) -> Option<Output> {
        let mut turn = self.turn(master, read)?;
        let mut channel = if let Some(channel) = turn.idle.take() {
            channel
        } else {
            let argv = read.repeated(self.argv_of(read));
            self.open(master, &argv, Stdio::piped, Framing::Stream)
                .await
                .ok()?
        };
        let (mut to, mut from) = (channel.stdin().take()?, channel.stdout().take()?);
        let output = ask(&mut to, &mut from).await?;
        (*channel.stdin(), *channel.stdout()) = (Some(to), Some(from));
        turn.idle = Some(channel);
        Some(output)
    }

    /// `None` if the read has no standing channel, or another caller uses that.
    fn turn<'a>(&'a self, master: &'a Arc<Master>, read: &'a Read) -> Option<Turn<'a>> {
        let take = |standing: &mut Standing| standing.channels.insert(read.clone(), None);
        let taken = read
            .is_routine()
            .then(|| self.with_standing(master, take))??;
        (!matches!(taken, Some(None))).then(|| Turn {
            link: self,
            master,
            read,
            is_new: taken.is_none(),
            idle: taken.flatten(),
        })
    }

    /// Closes the standing channels of this connection for a while, because a session was refused.
    pub(super) fn free_sessions(&self, master: &Arc<Master>) {
        self.with_standing(master, |standing| {
            standing.shortages += 1;
            standing.is_unwelcome = standing.shortages >= MOST_SHORTAGES;
            standing.closed_until = Some(Instant::now() + SHORTAGE);
            standing.channels.clear();
        });
    }

    /// Closes the standing channels of this connection for good.
    fn give_up_standing(&self, master: &Arc<Master>) {
        self.with_standing(master, |standing| {
            standing.is_unwelcome = true;
            standing.channels.clear();
        });
    }
}

/// Requests one run of `Read::repeated`; `None` if the answer does not come whole.
async fn ask(
    to: &mut (impl AsyncWrite + Unpin),
    from: &mut (impl AsyncRead + Unpin),
) -> Option<Output> {
    // Log lines are part of some answers, so nobody must be able to guess the mark.
    let mark = format!("{:x}{:x}", roll().to_bits(), roll().to_bits());
    to.write_all(format!("{mark}\n").as_bytes()).await.ok()?;
    let mut answer = Vec::with_capacity(4096);
    while answer.len() <= STDOUT_LIMIT && from.read_buf(&mut answer).await.ok()? > 0 {
        if let Some((both, code)) = ended(&answer, &mark) {
            let both = String::from_utf8_lossy(both);
            let (stdout, stderr) = both.split_once(&format!("\n{mark}\n"))?;
            return Some(Output {
                code: Some(code),
                stdout: stdout.to_owned(),
                stderr: stderr.to_owned(),
            });
        }
    }
    None
}

/// What precedes the last line of a whole answer, and the exit code in that line.
fn ended<'a>(answer: &'a [u8], mark: &str) -> Option<(&'a [u8], i32)> {
    let lines = answer.strip_suffix(b"\n")?;
    let (before, last) = lines.split_at(lines.iter().rposition(|byte| *byte == b'\n')?);
    let code = str::from_utf8(last).ok()?.trim_start().strip_prefix(mark)?;
    Some((before, code.strip_prefix(' ')?.parse().ok()?))
}

#[cfg(test)]
mod tests {
    use super::ask;
    use rmqtop_commands::{Argv, Read};
    use rstest::rstest;
    use std::process::Stdio;
    use tokio::process::Command;

    #[rstest]
    #[case::lines("echo a; echo; echo", 0, "a\n\n\n", "")]
    #[case::no_line_end("printf 'a \\\\n %%s $x'", 0, "a \\n %s $x", "")]
    #[case::fails("echo a; echo b >&2; exit 77", 77, "a\n", "b")]
    #[case::silent("true", 0, "", "")]
    #[case::gets_its_input_and_no_request("cat", 0, "show stat;show info\n", "")]
    #[tokio::test]
    async fn each_request_gets_the_output_and_exit_code_of_one_run(
        #[case] script: &str,
        #[case] code: i32,
        #[case] stdout: &str,
        #[case] stderr: &str,
    ) {
        let inner = Argv {
            program: "sh".to_owned(),
            args: vec!["-c".to_owned(), script.to_owned()],
        };
        let socket = String::new();
        let argv = Read::HaproxyStatistics { socket }.repeated(inner);
        let mut command = Command::new(argv.program);
        command.args(argv.args).stdin(Stdio::piped());
        let mut child = command.stdout(Stdio::piped()).spawn().unwrap();
        let (mut to, mut from) = (child.stdin.take().unwrap(), child.stdout.take().unwrap());
        for _ in 0..2 {
            let output = ask(&mut to, &mut from).await.unwrap();
            let got = (output.code, &*output.stdout, &*output.stderr);
            assert_eq!(got, (Some(code), stdout, stderr));
        }
        drop(to);
        assert!(
            child.wait().await.unwrap().success(),
            "it ends with its input"
        );
    }

    #[tokio::test]
    async fn an_answer_without_the_mark_of_its_request_is_none() {
        let mut from = &b"a\nmark\n\nmark 0\n"[..];
        assert!(ask(&mut Vec::new(), &mut from).await.is_none());
    }
}
