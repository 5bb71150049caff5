//! Fetches a password or token from its source without delaying other sources. A password command
//! is awaited, not polled, and is killed when it times out or is no longer needed. Its output is
//! never logged.

use crate::config::secret::{SecretError, SecretSource};
use crate::http::HttpFault;
use crate::system;
use rmqtop_model::text::secrets::mask;
use rmqtop_model::{FailureKind, Shown, input};
use secrecy::{ExposeSecret, SecretString};
use std::error::Error as _;
use std::process::Stdio;
use std::time::Duration;
use tokio::io::{AsyncBufReadExt, AsyncRead, AsyncReadExt, BufReader};
use tokio::process::Command;
use tokio::sync::oneshot;
use tokio::time::timeout;

/// How long a password command may take; it may have to ask a person or a vault.
const COMMAND_LIMIT: Duration = Duration::from_secs(10);
/// How long the output may take to arrive after the command has ended. A process that it left in
/// the background may hold the output open for ever.
const OUTPUT_LIMIT: Duration = Duration::from_secs(1);
/// Far longer than any first line worth reading.
const LINE_LIMIT: u64 = 64 << 10;

/// Fetches a password. Safe to cancel at any time: a command that is still running is killed.
pub async fn password(source: SecretSource) -> Result<SecretString, HttpFault> {
    fetch(source).await.map_err(|error| {
        let cause = error.source().map(|cause| format!(": {cause}"));
        let text = format!("{error}{}", cause.unwrap_or_default());
        HttpFault::new(FailureKind::Secret, text)
    })
}

async fn fetch(source: SecretSource) -> Result<SecretString, SecretError> {
    if let Some((words, program)) = source.command() {
        return run(words, program, COMMAND_LIMIT).await;
    }
    // A slow file system must not hold up the other sources.
    let read = tokio::task::spawn_blocking(move || source.read()).await;
    read.unwrap_or_else(|_ended| Err(SecretError::Ended))
}

/// Runs a password command; `program` is its name in error messages.
async fn run(
    words: &[String],
    program: Shown,
    limit: Duration,
) -> Result<SecretString, SecretError> {
    let (word, args) = words
        .split_first()
        .map_or(("", words), |(word, args)| (word.as_str(), args));
    let fault = |source| SecretError::Start {
        program: program.clone(),
        source,
    };
    let mut child = Command::from(system::command(input::typed_path(word)))
        .args(args)
        .stdin(Stdio::null())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .kill_on_drop(true)
        .spawn()
        .map_err(fault)?;
    let printed = child.stdout.take().map(line_of);
    let complained = child.stderr.take().map(line_of);
    let Ok(status) = timeout(limit, child.wait()).await else {
        child.kill().await.map_err(fault)?;
        return Err(SecretError::Late { program, limit });
    };
    let status = status.map_err(fault)?;
    if !status.success() {
        return Err(SecretError::Failed {
            said: said(complained).await,
            program,
            status,
        });
    }
    let line = received(printed).await.unwrap_or_default();
    if line.expose_secret().is_empty() {
        return Err(SecretError::Silent {
            said: said(complained).await,
            program,
        });
    }
    Ok(line)
}

type Line = oneshot::Receiver<SecretString>;

/// The first line of an output, as soon as it arrives. The task then reads the rest, because a
/// command may die if its output is not read; rmqtop does not wait for the task when it exits.
fn line_of(output: impl AsyncRead + Send + Unpin + 'static) -> Line {
    let (sender, line) = oneshot::channel();
    tokio::spawn(async move {
        let mut output = BufReader::new(output);
        let mut bytes = Vec::new();
        // A read error counts as the end of the output; the command's exit status gives the reason.
        let _read = (&mut output)
            .take(LINE_LIMIT)
            .read_until(b'\n', &mut bytes)
            .await;
        let text = String::from_utf8_lossy(&bytes);
        let text = text
            .trim_start_matches('\u{feff}')
            .lines()
            .next()
            .unwrap_or_default();
        // The receiver is gone once the command has been killed.
        let _sent = sender.send(SecretString::from(text));
        let _rest = tokio::io::copy(&mut output, &mut tokio::io::sink()).await;
    });
    line
}

async fn received(line: Option<Line>) -> Option<SecretString> {
    timeout(OUTPUT_LIMIT, line?).await.ok()?.ok()
}

/// The first line of an error message; may be empty.
async fn said(complained: Option<Line>) -> Shown {
    let line = received(complained).await.unwrap_or_default();
    Shown::new(&mask(line.expose_secret()))
}

#[cfg(test)]
mod tests {
    use super::{fetch, run};
    use crate::config::secret::{SecretError, SecretSource};
    use rmqtop_model::Shown;
    use secrecy::ExposeSecret;
    use std::path::{Path, PathBuf};
    use std::time::Duration;
    use tokio::time::timeout;

    const LONG: Duration = Duration::from_secs(60);

    /// Fails the test if a command hangs, instead of hanging the test.
    async fn read(script: &str, limit: Duration) -> Result<String, SecretError> {
        let words = ["sh", "-c", script].map(str::to_owned);
        let program = Shown::new("password command sh");
        let outcome = timeout(Duration::from_secs(8), run(&words, program, limit)).await;
        outcome
            .unwrap()
            .map(|secret| secret.expose_secret().to_owned())
    }

    /// A script that writes its process id and hangs, and a function that finds the `/proc`
    /// directory of that process once the id is written.
    fn hanging(folder: &Path) -> (String, impl Fn() -> Option<PathBuf>) {
        let file = folder.join("pid");
        let script = format!("echo $$ > {}; exec sleep 100", file.display());
        let process = move || {
            let pid = std::fs::read_to_string(&file).ok()?;
            pid.ends_with('\n')
                .then(|| Path::new("/proc").join(pid.trim()))
        };
        (script, process)
    }

    #[tokio::test]
    async fn a_command_that_hangs_is_killed() {
        let folder = tempfile::tempdir().unwrap();
        let (script, process) = hanging(folder.path());
        let error = read(&script, Duration::from_millis(500)).await.unwrap_err();
        let text = "the password command sh did not end within 0.5 s and was killed";
        assert_eq!(error.to_string(), text);
        assert!(!process().unwrap().exists());
    }

    #[tokio::test]
    async fn cancelled_command_is_killed() {
        let folder = tempfile::tempdir().unwrap();
        let (script, process) = hanging(folder.path());
        let begun = async {
            while process().is_none() {
                tokio::task::yield_now().await;
            }
        };
        tokio::select! {
            outcome = read(&script, LONG) => panic!("{outcome:?}"),
            () = begun => (),
        }
        let gone = async {
            while process().unwrap().exists() {
                tokio::task::yield_now().await;
            }
        };
        timeout(Duration::from_secs(8), gone).await.unwrap();
    }

    #[tokio::test]
    async fn background_process_does_not_delay_the_result() {
        assert_eq!(read("echo word; sleep 30 & ", LONG).await.unwrap(), "word");
        let error = read("sleep 30 & exit 3", LONG).await.unwrap_err();
        let text = "the password command sh failed (exit status: 3)";
        assert_eq!(error.to_string(), text);
    }

    #[tokio::test]
    async fn a_failure_names_the_command_its_status_and_its_message() {
        let script = "printf 'gpg: no \\033[31mkey\\nsecond\\n' >&2; echo word; exit 2";
        let error = read(script, LONG).await.unwrap_err();
        let text = "the password command sh failed (exit status: 2): gpg: no \\x1b[31mkey";
        assert_eq!(error.to_string(), text);
        let error = read("echo locked >&2", LONG).await.unwrap_err();
        let text = "the password command sh printed nothing: locked";
        assert_eq!(error.to_string(), text);
        let missing = SecretSource::Command(vec!["/nonexistent/pass".to_owned()]);
        let error = fetch(missing).await.unwrap_err();
        let text = "cannot run the password command /nonexistent/pass";
        assert_eq!(error.to_string(), text);
        let missing = SecretSource::Token(vec!["/nonexistent/token".to_owned()]);
        let error = fetch(missing).await.unwrap_err();
        let text = "cannot run the token command /nonexistent/token";
        assert_eq!(error.to_string(), text);
    }

    #[tokio::test]
    async fn long_output_after_the_first_line_is_ignored() {
        let script = "echo word; head -c 300000 /dev/zero; head -c 300000 /dev/zero >&2";
        assert_eq!(read(script, LONG).await.unwrap(), "word");
    }
}
