//! Owns a command as its arguments, and as a line that can be pasted into a shell.

use super::container::ORDERS;
use crate::model::name::NodeName;
use serde::{Deserialize, Serialize};
use std::fmt;
use std::time::Duration;

/// Scripts up to this many characters are shown in full: three lines of a narrow screen.
const SHORT: usize = 240;

/// A program with its arguments. `Display` gives a line that can be pasted into a shell.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Argv {
    /// Program name, found on the host's PATH.
    pub program: String,
    /// Arguments, unquoted.
    pub args: Vec<String>,
}

impl Argv {
    pub(super) fn new<const N: usize>(program: &str, args: [&str; N]) -> Self {
        Self {
            program: program.to_owned(),
            args: args.map(str::to_owned).to_vec(),
        }
    }

    /// The command line, shortened by [`brief`].
    pub fn brief(&self) -> String {
        brief(&self.to_string())
    }
}

impl fmt::Display for Argv {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", quoted(&self.program))?;
        self.args
            .iter()
            .try_for_each(|arg| write!(f, " {}", quoted(arg)))
    }
}

/// A command as shown in a plan and its confirmation: our long scripts and file contents are
/// shortened to the parts that identify them. Container engine commands are shown as `docker`
/// commands.
pub fn brief(command: &str) -> String {
    const BEGIN: &str = "sh -c '";
    const END: &str = "' rmqtop ";
    if command.starts_with("rmqtop run queue-")
        && let Some((before, _digests)) = command.rsplit_once(" --only ")
    {
        return format!("{before} --only …");
    }
    let script = command.split_once(BEGIN).and_then(|(before, rest)| {
        let (script, words) = rest.split_once(END)?;
        if ORDERS.contains(&script) {
            let (_container, order) = words.split_once(' ')?;
            return Some(format!("{before}docker {order}"));
        }
        (script.len() > SHORT).then(|| format!("{before}{BEGIN}…{END}{words}"))
    });
    let command = script.unwrap_or_else(|| command.to_owned());
    match (command.split_once('\n'), command.rsplit_once('\n')) {
        (Some((first, _)), Some((_, last))) => format!("{first} … {last}"),
        _ => command,
    }
}

/// Quotes for a POSIX shell; words of harmless characters stay bare.
pub fn quoted(word: &str) -> String {
    let bare = |c: char| c.is_ascii_alphanumeric() || "@%_-+=:,./".contains(c);
    if !word.is_empty() && word.chars().all(bare) {
        word.to_owned()
    } else {
        format!("'{}'", word.replace('\'', r"'\''"))
    }
}

/// A constant script with its arguments.
pub(super) fn script<const N: usize>(text: &str, words: [&str; N]) -> Argv {
    let mut argv = Argv::new("sh", ["-c", text, "rmqtop"]);
    argv.args.extend(words.map(str::to_owned));
    argv
}

/// For a script: sets `$long` to the option that [`bounded`] adds for the node in this parameter.
macro_rules! long_names {
    ($node:literal) => {
        concat!(
            "case ",
            $node,
            " in *@*.*) long=--longnames ;; *) long= ;; esac; "
        )
    };
}
pub(super) use long_names;

/// A command line tool of RabbitMQ, with the node it acts on and its own timeout.
pub(super) fn bounded(
    program: &str,
    node: &NodeName,
    limit: Duration,
    words: &[impl AsRef<str>],
) -> Argv {
    let seconds = limit.as_secs().max(1).to_string();
    let mut argv = Argv::new(program, ["-n", node.as_str(), "-t", &seconds, "--silent"]);
    // The tools do not see a `USE_LONGNAME` that is set only in the service.
    if node.host_part().contains('.') {
        argv.args.push("--longnames".to_owned());
    }
    argv.args
        .extend(words.iter().map(|word| word.as_ref().to_owned()));
    argv
}

#[cfg(test)]
mod tests {
    use super::{bounded, brief, quoted, script};
    use crate::invocation::{Change, CtlVerb};
    use crate::model::name::NodeName;
    use std::process::Command;
    use std::time::Duration;

    #[test]
    fn argv_displays_as_a_shell_command_line() {
        let change = Change::Ctl {
            node: NodeName::parse("rabbit@rabbit-node3").unwrap(),
            verb: CtlVerb::StopApp,
            limit: Duration::from_secs(60),
        };
        assert_eq!(
            change.argv().to_string(),
            "rabbitmqctl -n rabbit@rabbit-node3 -t 60 --silent stop_app"
        );
    }

    #[test]
    fn brief_shortens_long_scripts_and_file_contents() {
        let long = script(&"true; ".repeat(50), ["/etc/hosts", "# a\n1 b\n# c"]);
        let sudo = format!("sudo -n {long}");
        assert_eq!(
            brief(&sudo),
            "sudo -n sh -c '…' rmqtop /etc/hosts '# a … # c'"
        );
        let short = script("true", ["/etc/hosts"]).to_string();
        assert_eq!(brief(&short), short);
    }

    #[test]
    fn quoting_survives_a_shell() {
        assert_eq!(quoted("a b"), "'a b'");
        assert_eq!(quoted("it's; $(id)"), r"'it'\''s; $(id)'");
        assert_eq!(quoted(""), "''");
    }

    #[test]
    fn tools_and_scripts_are_told_about_long_names() {
        for (name, is_long) in [("a@b.example", true), ("a@10.0.0.1", true), ("a@b", false)] {
            let node = NodeName::parse(name).unwrap();
            let tool = bounded("rabbitmqctl", &node, Duration::ZERO, &["ping"]).to_string();
            assert_eq!(tool.ends_with(" --longnames ping"), is_long, "{tool}");
            let argv = script(concat!(long_names!("$1"), "echo $long"), [name]);
            let said = Command::new("sh").args(argv.args).output().unwrap();
            assert_eq!(said.stdout == b"--longnames\n", is_long, "{name}");
        }
    }
}
