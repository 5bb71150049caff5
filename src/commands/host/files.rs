//! Owns the commands that edit and restore a configuration file on a host. A backup is kept beside
//! the file, along with the new file's digest, so that a file changed since then is left alone.

use crate::shell::argv::{self, Argv, quoted};
use rmqtop_model::hosts::config_files::PASSWORD;
use rmqtop_model::{ConfigKind, DataPath, Digest, Stamp};
use rmqtop_scripts::change::{EDIT_FILE, RESTORE_FILE};
use serde::{Deserialize, Serialize};

/// The exit code of a command that left the file as it was.
pub const UNCHANGED: i32 = 70;

/// A password in a configuration file.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum FilePassword {
    /// The password of HAProxy's statistics page.
    Page,
    /// The VRRP password.
    Vrrp,
}

/// What happens to a configuration file.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum FileVerb {
    /// Some lines are replaced.
    Edit {
        /// Which file it is; defaults to haproxy.cfg for older journals.
        #[serde(default)]
        kind: ConfigKind,
        /// The file's digest at planning time.
        digest: Digest,
        /// The new text goes before this line, counted from 1. With `None`, each new line takes the
        /// place of one that is removed.
        at: Option<usize>,
        /// The lines to remove.
        drop: Vec<usize>,
        /// The new lines. A password in them is only added when they are sent.
        text: Vec<String>,
    },
    /// The copy that an edit kept is restored.
    Restore,
}

impl FileVerb {
    /// The password that the new lines need, if they have a placeholder for one.
    pub fn lacks(&self) -> Option<FilePassword> {
        let Self::Edit { kind, text, .. } = self else {
            return None;
        };
        let lacks = text.iter().any(|line| line.contains(PASSWORD));
        match kind {
            ConfigKind::Haproxy => lacks.then_some(FilePassword::Page),
            ConfigKind::Keepalived => lacks.then_some(FilePassword::Vrrp),
            ConfigKind::Hosts
            | ConfigKind::Rsyslog
            | ConfigKind::Logrotate
            | ConfigKind::Broker
            | ConfigKind::Sysctl => None,
        }
    }

    /// The new lines with this password, for the standard input of the command.
    pub fn text_with(&self, password: &str) -> String {
        let Self::Edit { kind, text, .. } = self else {
            return String::new();
        };
        text.join("\n")
            .replace(PASSWORD, &password_in(*kind, password))
    }

    /// The command for the file at `path`, whose old state is kept under `stamp`.
    pub(crate) fn argv(&self, path: &DataPath, stamp: &Stamp) -> Argv {
        let kept = path.aside(stamp);
        match self {
            Self::Edit {
                kind,
                digest,
                at,
                drop,
                text,
            } => {
                let numbers: Vec<String> = drop.iter().map(usize::to_string).collect();
                let (at, drop) = (at.unwrap_or(0).to_string(), numbers.join(","));
                let text = text.join("\n");
                let words = [
                    path.as_str(),
                    digest.as_str(),
                    &at,
                    &drop,
                    &text,
                    &kept,
                    kind.word(),
                ];
                argv::script(EDIT_FILE, words)
            }
            Self::Restore => argv::script(RESTORE_FILE, [path.as_str(), &kept]),
        }
    }
}

/// Formats a password for the file. HAProxy quotes like a shell; keepalived accepts only
/// passwords that need no quotes.
pub fn password_in(kind: ConfigKind, password: &str) -> String {
    if kind == ConfigKind::Haproxy {
        quoted(password)
    } else {
        password.to_owned()
    }
}

#[cfg(test)]
mod tests {
    use super::{FilePassword, FileVerb};
    use rmqtop_model::{ConfigKind, DataPath, Digest, Stamp};
    use std::io::Write;
    use std::os::unix::fs::PermissionsExt;
    use std::process::{Command, Output, Stdio};

    fn edit(kind: ConfigKind, line: &str) -> FileVerb {
        FileVerb::Edit {
            kind,
            // The digest of an empty file.
            digest: Digest::parse(
                "e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855",
            )
            .unwrap(),
            at: Some(1),
            drop: Vec::new(),
            text: vec!["# ours".to_owned(), line.to_owned()],
        }
    }

    /// Runs the command as a host would, with `input` on standard input.
    fn run(verb: &FileVerb, path: &str, input: &str) -> Output {
        let stamp = Stamp::new(jiff::Timestamp::UNIX_EPOCH);
        let argv = verb.argv(&DataPath::parse(path).unwrap(), &stamp);
        let mut child = Command::new(argv.program)
            .args(argv.args)
            .stdin(Stdio::piped())
            .stderr(Stdio::piped())
            .spawn()
            .unwrap();
        // A script that ignores its input may have exited already.
        let _unread = child.stdin.take().unwrap().write_all(input.as_bytes());
        child.wait_with_output().unwrap()
    }

    #[test]
    fn a_password_arrives_on_standard_input_and_the_file_becomes_private() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("hosts");
        std::fs::write(&path, "").unwrap();
        std::fs::set_permissions(&path, std::fs::Permissions::from_mode(0o644)).unwrap();
        let name = path.to_str().unwrap();
        let verb = edit(ConfigKind::Hosts, "word <password>");
        let text = verb.text_with("canary");
        let without = run(&verb, name, "");
        assert_eq!(without.status.code(), Some(super::UNCHANGED));
        assert_eq!(std::fs::read_to_string(&path).unwrap(), "");
        assert!(run(&verb, name, &text).status.success());
        assert_eq!(
            std::fs::read_to_string(&path).unwrap(),
            "# ours\nword canary\n"
        );
        let mode = std::fs::metadata(&path).unwrap().permissions().mode() & 0o777;
        assert_eq!(mode, 0o640);
    }

    #[test]
    fn password_is_inserted_only_where_there_is_a_placeholder() {
        let page = edit(ConfigKind::Haproxy, "stats auth mon:<password>");
        assert_eq!(page.lacks(), Some(FilePassword::Page));
        assert_eq!(
            page.text_with("it's # 1"),
            "# ours\nstats auth mon:'it'\\''s # 1'"
        );
        let vrrp = edit(ConfigKind::Keepalived, "auth_pass <password>");
        assert_eq!(vrrp.lacks(), Some(FilePassword::Vrrp));
        assert_eq!(edit(ConfigKind::Haproxy, "mode tcp").lacks(), None);
    }
}
