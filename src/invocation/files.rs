//! Owns the commands that edit and restore a configuration file on a host. A backup is kept beside
//! the file, along with the new file's digest, so that a file changed since then is left alone. The
//! scripts are one-line constants, because plans and journals show them.

use super::{Argv, quoted};
use crate::model::name::{DataPath, Digest, Stamp};
use crate::model::source::config_files::{ConfigKind, PASSWORD};
use serde::{Deserialize, Serialize};

/// The exit code of a command that left the file as it was.
pub const UNCHANGED: i32 = 70;

/// Exits if the file's digest is not the expected one. A missing file counts as empty.
macro_rules! unless_changed {
    ($known:literal) => {
        concat!(
            r#"old=$1; [ -e "$old" ] || old=/dev/null; "#,
            r#"if [ "$(sha256sum < "$old" | cut -c 1-64)" != "#,
            $known,
            r#" ]; then echo "$1 was changed meanwhile" >&2; exit 70; fi; "#
        )
    };
}

/// Replaces lines of a file. The names of copies beside it end with a tilde, because logrotate
/// reads whole folders. The program must accept the new file: `$check` is a function that prints
/// the program's messages and returns 0 if it does. If it rejects the old file too, the file
/// probably needs variables that only the service has, so the check before the reload decides. Only
/// messages with `$fault` are shown. `$umask` applies to a new file.
///
/// Lines with a password are passed on standard input, because every user on the host can read
/// arguments. The file is then made unreadable to other users.
macro_rules! edit {
    ($umask:literal, $check:expr, $fault:literal) => {
        concat!(
            "set -eu; umask ",
            $umask,
            "; PATH=$PATH:/usr/sbin:/sbin:/usr/local/sbin; ",
            // The target of the link would be overwritten.
            r#"if [ -L "$1" ]; then echo "$1 is a link now" >&2; exit 70; fi; "#,
            unless_changed!(r#""$2""#),
            r#"text=$5; case $text in *'<password>'*) text=$(cat); "#,
            r#"if [ -z "$text" ]; then echo 'the lines with the password are missing' >&2; exit 70; fi ;; esac; "#,
            r#"mkdir -p -- "$(dirname -- "$1")"; check() { "#,
            $check,
            r#"; }; new="$1.rmqtop~"; if [ -e "$1" ]; then cp -a -- "$1" "$new"; "#,
            r#"[ "$text" = "$5" ] || chmod o= -- "$new"; fi; "#,
            r#"printf '%s\n' "$text" | awk -v at="$3" -v drop=",$4," '"#,
            r#"function add() { while ((getline line < "/dev/stdin") > 0) print line } "#,
            r#"FNR == at { add() } index(drop, "," FNR ",") == 0 { print; next } "#,
            r#"at == 0 && (getline line < "/dev/stdin") > 0 { print line (/\r$/ ? "\r" : "") } "#,
            r#"END { if (FNR < at) add() }' "$old" > "$new"; "#,
            r#"if ! said=$(check "$new") && { [ "$old" = /dev/null ] || (check "$old") > /dev/null; }; "#,
            r#"then rm -f -- "$new"; "#,
            "printf '%s\\n' \"$said\" | grep -F '",
            $fault,
            r#"' | grep -viE 'pass|secret|token|auth' | head -n 4 >&2; exit 70; fi; "#,
            r#"if [ -e "$1" ]; then cp -a -- "$1" "$6"; else : > "$6"; fi; "#,
            r#"sha256sum < "$new" | cut -c 1-64 > "${6%~}.sum${6##*[!~]}"; sync -- "$new"; "#,
            unless_changed!(r#""$2""#),
            r#"mv -f -- "$new" "$1""#,
        )
    };
}

const EDIT_HAPROXY: &str = edit!("077", r#"timeout 20 haproxy -c -f "$1" 2>&1"#, "[ALERT]");

/// keepalived also starts despite errors that it can correct, see `model::source::config_check`.
/// But if it complains about one of our checks, it will not run that check.
const EDIT_KEEPALIVED: &str = edit!(
    "077",
    r#"code=0; said=$(timeout 20 keepalived -t -f "$1" 2>&1) || code=$?; case $code$(keepalived --version 2>&1) in [345]*" v2."[01].*) code=$((code + 1)) ;; esac; ours=$(printf '%s\n' "$said" | grep rmqtop_) || :; printf '%s\n' "${ours:-$said}"; case "$ours$code" in 2 | 4 | *rmqtop_*) return 1 ;; esac"#,
    " "
);

/// For files that their program cannot check.
const EDIT_UNCHECKED: &str = edit!("022", ":", " ");

/// rsyslog refuses a file without any rule, so a rule that writes nothing is added for the check.
const EDIT_RSYSLOG: &str = edit!(
    "022",
    r#"{ cat -- "$1"; echo "*.* /dev/null"; } | timeout 20 rsyslogd -N1 -f /dev/stdin 2>&1"#,
    "error"
);

/// Ignores "insecure permissions": on Ubuntu, only the main file sets the user that may rotate logs
/// in `/var/log`.
const EDIT_LOGROTATE: &str = edit!(
    "022",
    concat!(
        r#"said=$(timeout 20 logrotate -d "$1" 2>&1 | grep '^error' | grep -v 'insecure permissions' || :); "#,
        r#"printf '%s\n' "$said"; [ -z "$said" ]"#
    ),
    "error"
);

/// Restores the copy that an edit kept, byte for byte. An empty copy means that there was no file.
const RESTORE: &str = concat!(
    "set -eu; ",
    unless_changed!(r#""$(cat "${2%~}.sum${2##*[!~]}")""#),
    r#"if [ ! -e "$2" ]; then echo "$2 is gone" >&2; exit 70; fi; "#,
    r#"if [ ! -s "$2" ]; then rm -f -- "$1"; exit; fi; "#,
    r#"cp -a -- "$2" "$1.rmqtop~"; sync -- "$1.rmqtop~"; mv -f -- "$1.rmqtop~" "$1""#,
);

/// A password in a configuration file.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum FilePassword {
    /// The password of HAProxy's statistics page.
    Page,
    /// The VRRP password.
    Vrrp,
}

impl ConfigKind {
    /// Formats a password for the file. HAProxy quotes like a shell; keepalived accepts only
    /// passwords that need no quotes.
    pub(crate) fn word_of(self, password: &str) -> String {
        if self == Self::Haproxy {
            quoted(password)
        } else {
            password.to_owned()
        }
    }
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
        text.join("\n").replace(PASSWORD, &kind.word_of(password))
    }

    /// The command for the file at `path`, whose old state is kept under `stamp`.
    pub(super) fn argv(&self, path: &DataPath, stamp: &Stamp) -> Argv {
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
                let words = [path.as_str(), digest.as_str(), &at, &drop, &text, &kept];
                let script = match kind {
                    ConfigKind::Haproxy => EDIT_HAPROXY,
                    ConfigKind::Keepalived => EDIT_KEEPALIVED,
                    ConfigKind::Hosts | ConfigKind::Broker | ConfigKind::Sysctl => EDIT_UNCHECKED,
                    ConfigKind::Rsyslog => EDIT_RSYSLOG,
                    ConfigKind::Logrotate => EDIT_LOGROTATE,
                };
                super::script(script, words)
            }
            Self::Restore => super::script(RESTORE, [path.as_str(), &kept]),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::{ConfigKind, FilePassword, FileVerb};
    use crate::model::name::{DataPath, Digest, Stamp};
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
