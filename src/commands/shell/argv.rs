//! Owns a command as its arguments, and as a line that can be pasted into a shell.

use rmqtop_model::NodeName;
use rmqtop_model::text::escape;
use rmqtop_scripts::ScriptFile;
use rmqtop_scripts::change::COMMAND_OUTPUT;
use serde::{Deserialize, Serialize};
use std::fmt;
use std::time::Duration;

/// Scripts up to this many characters are shown in full: three lines of a narrow screen.
const SHORT: usize = 240;
/// How a script that calls a container engine ends, today and in the journals of earlier releases.
const ENGINE_CALLS: [&str; 2] = ["exec \"$engine\" \"$@\"\n", "exec \"$e\" \"$@\""];

/// A program with its arguments. `Display` gives a line that can be pasted into a shell.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Argv {
    /// Program name, found on the host's PATH.
    pub program: String,
    /// Arguments, unquoted.
    pub args: Vec<String>,
}

impl Argv {
    pub(crate) fn new<const N: usize>(program: &str, args: [&str; N]) -> Self {
        Self {
            program: program.to_owned(),
            args: args.map(str::to_owned).to_vec(),
        }
    }

    /// The command line, shortened by [`brief`].
    pub fn brief(&self) -> String {
        brief(&self.to_string())
    }

    /// The program and its arguments.
    pub(crate) fn words(&self) -> impl Iterator<Item = &str> {
        std::iter::once(&self.program)
            .chain(&self.args)
            .map(String::as_str)
    }

    /// Whether both work on the same things. The text of a script may differ between releases.
    pub fn means(&self, other: &Self) -> bool {
        let pairs = || self.words().zip(other.words());
        let before = std::iter::once("").chain(self.words());
        let is_same =
            |(before, (ours, theirs))| ours == theirs || matches!(before, "-c" | "eval" | "exec");
        self.args.len() == other.args.len() && before.zip(pairs()).all(is_same)
    }

    /// The command for the diagnostic log. It ends with the name of its script, if it has one: the
    /// arguments of a script may be a salt, an encrypted cookie or the lines of a file.
    pub fn logged(&self) -> String {
        let mut words = Vec::new();
        for word in self.words() {
            // systemd-run gets its dollars doubled.
            match ScriptFile::of(word).or_else(|| ScriptFile::of(&word.replace("$$", "$"))) {
                Some(file) if file.name.starts_with("lib/") || file.text == COMMAND_OUTPUT => {
                    words.push(file.name);
                }
                Some(file) => return format!("{} {}", words.join(" "), file.name),
                None => words.push(if word.len() > SHORT { "…" } else { word }),
            }
        }
        words.join(" ")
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
        && let Some((before, digests)) = command.rsplit_once(" --only ")
        && digests
            .split([' ', ','])
            .all(|word| word.chars().all(|it| it.is_ascii_hexdigit()))
    {
        return format!("{before} --only …");
    }
    // The values of an expression come before its first `{`.
    for verb in [" eval '", " exec '"] {
        if let Some((before, expression)) = command.split_once(verb)
            && expression.len() > SHORT
            && !expression.contains('\n')
            && let Some((values, _)) = expression.split_once('{')
        {
            return brief(&format!("{before}{verb}{values}…'"));
        }
    }
    let script = command.split_once(BEGIN).and_then(|(before, rest)| {
        let (script, words) = rest.split_once(END)?;
        if script.starts_with("# lib/installation.sh") {
            // The command follows the six values of the installation.
            return Some(format!("{before}{}", brief(words.splitn(7, ' ').last()?)));
        }
        if ENGINE_CALLS.iter().any(|call| script.ends_with(call)) {
            let (_container, order) = words.split_once(' ')?;
            return Some(format!("{before}docker {order}"));
        }
        (script.len() > SHORT || script.contains('\n'))
            .then(|| format!("{before}{BEGIN}…{END}{words}"))
    });
    let command = script.unwrap_or_else(|| command.to_owned());
    match (command.split_once('\n'), command.rsplit_once('\n')) {
        (Some((first, _)), Some((_, last))) => format!("{first} … {last}"),
        _ => command,
    }
}

/// Quotes for a POSIX shell; words of harmless characters stay bare.
pub fn quoted(word: &str) -> String {
    escape::shell(word)
}

/// A constant script with its arguments.
pub(crate) fn script<const N: usize>(text: &str, words: [&str; N]) -> Argv {
    let mut argv = Argv::new("sh", ["-c", text, "rmqtop"]);
    argv.args.extend(words.map(str::to_owned));
    argv
}

/// A command line tool of RabbitMQ, with the node it acts on and its own timeout.
pub(crate) fn bounded(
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
    use crate::broker::ctl::CtlVerb;
    use crate::change::Change;
    use crate::host::lock::UnitName;
    use rmqtop_model::NodeName;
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
    fn the_log_names_a_script_without_its_arguments() {
        let argv = script(rmqtop_scripts::change::COOKIE_INSTALL, ["canary"]);
        assert_eq!(argv.logged(), "sh -c change/cookie_install.sh");
        let logged = UnitName::new("a", 0, 0).start(argv).logged();
        assert!(
            logged.ends_with(" sh -c change/cookie_install.sh"),
            "{logged}"
        );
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
            let argv = script(
                &format!(
                    r#"{}broker_tool echo "$1" 1 ping"#,
                    rmqtop_scripts::lib::BROKER_TOOL
                ),
                [name],
            );
            let said = Command::new("sh").args(argv.args).output().unwrap();
            assert_eq!(
                said.stdout.ends_with(b" --longnames ping"),
                is_long,
                "{name}"
            );
        }
    }
}
