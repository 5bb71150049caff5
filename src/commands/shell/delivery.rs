//! The one form in which a command travels over SSH, `scripts/lib/deliver.sh`. It passes any login shell
//! unchanged, and marks where its output begins and ends.

use super::argv::{Argv, script};
use crate::broker::cookie::Salt;
use rmqtop_scripts::lib::DELIVER;
use std::sync::LazyLock;

/// Log lines are part of some answers, so it must not be guessed.
static MARK: LazyLock<Salt> = LazyLock::new(Salt::new);

/// How a command's output is read.
#[derive(Debug, Clone, Copy, strum::IntoStaticStr)]
#[strum(serialize_all = "lowercase")]
pub enum Framing {
    /// After the command has ended; a second mark proves that it is complete.
    Whole,
    /// While the command runs.
    Stream,
}

/// Why some output is not a command's whole answer.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum FrameError {
    #[error("the login did not run the command")]
    NotBegun,
    #[error("the answer is incomplete")]
    NotEnded,
}

/// The line before a command's output. The login's own output may precede it without a line break.
pub fn mark() -> String {
    format!("{}\n", MARK.as_str())
}

/// The command that runs `argv` under any login shell.
pub fn wrap(argv: &Argv, framing: Framing) -> Argv {
    let lines: Vec<&str> = DELIVER.lines().skip(1).map(str::trim).collect();
    let mut wrapped = script(&lines.join(" "), [MARK.as_str(), framing.into()]);
    wrapped.args.extend(argv.words().map(escaped));
    wrapped
}

/// What the command itself printed.
pub fn unwrap(output: &str) -> Result<&str, FrameError> {
    let mark = mark();
    let (_, rest) = output.split_once(&mark).ok_or(FrameError::NotBegun)?;
    Ok(rest.rsplit_once(&mark).ok_or(FrameError::NotEnded)?.0)
}

/// Like `unwrap`, for standard error, where a part is better than nothing.
pub fn unwrap_errors(errors: &str) -> &str {
    errors.split(&mark()).nth(1).unwrap_or(errors)
}

/// A word that means the same in single quotes to every shell, in every locale.
fn escaped(word: &str) -> String {
    let is_plain = |byte: u8| matches!(byte, b' '..=b'~') && !b"'\\!".contains(&byte);
    // zsh and tcsh expand a leading `=`, which the openssh crate leaves unquoted.
    if word.bytes().all(is_plain) && !word.starts_with(['%', '=']) {
        return word.to_owned();
    }
    let mut text = String::from('%');
    for byte in word.bytes() {
        if is_plain(byte) {
            text.push(byte.into());
        } else {
            text.push_str("\\0");
            text.extend([6, 3, 0].map(|shift| char::from(b'0' + ((byte >> shift) & 7))));
        }
    }
    text
}

#[cfg(test)]
mod tests {
    use super::{FrameError, Framing, unwrap, unwrap_errors, wrap};
    use crate::shell::argv::Argv;
    use proptest::prelude::*;
    use std::process::Command;

    /// Runs a command after a noisy profile; returns its exit code, output and errors.
    fn log_in(argv: &Argv) -> (Option<i32>, String, String) {
        let wrapped = wrap(argv, Framing::Whole);
        for word in &wrapped.args {
            let is_special = word.contains(['\'', '!', '\n']) || word.contains("\\\\");
            assert!(word.is_ascii() && !is_special, "{word}");
        }
        let line = format!("printf hello; echo oops >&2; trap 'echo bye' EXIT; {wrapped}");
        let output = Command::new("sh").args(["-c", &line]).output().unwrap();
        let text = |bytes| String::from_utf8(bytes).unwrap();
        (
            output.status.code(),
            text(output.stdout),
            text(output.stderr),
        )
    }

    proptest! {
        #![proptest_config(ProptestConfig::with_cases(60))]
        #[test]
        fn every_word_arrives_unchanged(word in "[%=\\\\'\"!$`\n\t c01ä…*-]{0,12}") {
            let (_, output, _) = log_in(&Argv::new("printf", ["<%s>", &word, ""]));
            prop_assert_eq!(unwrap(&output).unwrap(), format!("<{word}><>"));
        }
    }

    #[test]
    fn errors_and_exit_code_are_those_of_the_command() {
        let (code, output, errors) = log_in(&Argv::new("sh", ["-c", "echo no >&2; exit 7"]));
        assert_eq!(
            (code, unwrap(&output), unwrap_errors(&errors)),
            (Some(7), Ok(""), "no\n")
        );
    }

    #[test]
    fn a_cut_answer_is_not_an_empty_one() {
        let (_, output, _) = log_in(&Argv::new("sh", ["-c", "echo end; kill -9 $PPID"]));
        assert_eq!(unwrap(&output), Err(FrameError::NotEnded));
        assert_eq!(unwrap("end\n"), Err(FrameError::NotBegun));
    }
}
