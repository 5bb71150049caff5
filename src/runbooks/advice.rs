//! What to do next, for refusals and findings: a sentence for the operator, and the runbooks in it as values for the
//! console's keys. Both are built together, so a key plans what the screen says.

pub(crate) mod names;
pub(crate) mod next_step;
pub(crate) mod refusal;
pub mod repairs;
pub mod undo;
pub mod way_back;

use crate::action::{Action, Runbook};
use crate::arguments::{Arg, Place};
use rmqtop_commands::shell::argv::quoted;
use rmqtop_model::{Aim, NodeName, Rmqtop};
use serde::Serialize;
use std::fmt::Display;

/// Like `format!`. A positional argument that is a `Suggestion` or an `Advice` keeps its runbooks.
#[macro_export]
macro_rules! advice {
    ($words:literal $(,)?) => {
        $crate::advice::Advice::from(format!($words))
    };
    ($words:literal $(, $part:expr)+ $(,)?) => {{
        use $crate::advice::{AdvicePart as _};
        let mut runbooks = Vec::new();
        let words = format!($words $(, $part.words_into(&mut runbooks))+);
        $crate::advice::Advice::naming(words, runbooks)
    }};
}

/// A sentence, and the runbooks that it names, in order. It has no `Display`, which would drop them unnoticed.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize)]
#[serde(transparent)]
pub struct Advice {
    words: Box<str>,
    #[serde(skip)]
    runbooks: Box<[Suggestion]>,
}

impl Advice {
    /// Several pieces of advice, joined by a function such as `words::and`.
    pub fn list(parts: &[Self], join: impl FnOnce(Vec<String>) -> String) -> Self {
        let mut runbooks = Vec::new();
        let words = join(
            parts
                .iter()
                .map(|part| part.words_into(&mut runbooks))
                .collect(),
        );
        Self::naming(words, runbooks)
    }

    /// For a sentence that is already worded, such as one of the model, which knows no runbook.
    pub fn naming(words: String, runbooks: impl IntoIterator<Item = Suggestion>) -> Self {
        Self {
            words: words.into(),
            runbooks: runbooks.into_iter().collect(),
        }
    }

    pub fn words(&self) -> &str {
        &self.words
    }

    pub fn runbooks(&self) -> &[Suggestion] {
        &self.runbooks
    }
}

impl From<String> for Advice {
    fn from(words: String) -> Self {
        Self::naming(words, [])
    }
}

impl From<&str> for Advice {
    fn from(words: &str) -> Self {
        words.to_owned().into()
    }
}

impl From<Suggestion> for Advice {
    fn from(suggestion: Suggestion) -> Self {
        Self::naming(suggestion.line(), [suggestion])
    }
}

/// An argument of `advice!`.
pub trait AdvicePart {
    /// Returns its words, and adds its runbooks to the list.
    fn words_into(&self, runbooks: &mut Vec<Suggestion>) -> String;
}

impl<T: Display> AdvicePart for T {
    fn words_into(&self, _runbooks: &mut Vec<Suggestion>) -> String {
        self.to_string()
    }
}

impl AdvicePart for Advice {
    fn words_into(&self, runbooks: &mut Vec<Suggestion>) -> String {
        for suggestion in &self.runbooks {
            suggestion.words_into(runbooks);
        }
        self.words.to_string()
    }
}

impl AdvicePart for Suggestion {
    fn words_into(&self, runbooks: &mut Vec<Self>) -> String {
        if !runbooks.contains(self) {
            runbooks.push(self.clone());
        }
        self.line()
    }
}

/// A runbook with the answers that are known. It only opens a plan or a form.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Suggestion {
    pub runbook: Runbook,
    pub answers: Vec<(&'static str, String)>,
    /// As they are typed, each after a space.
    arguments: String,
    /// How many of them are positional.
    positional: usize,
    /// Whether the operator has something to fill in, or to attest.
    needs_form: bool,
}

impl Runbook {
    /// The start of a command.
    pub fn command(self) -> Suggestion {
        Suggestion {
            runbook: self,
            answers: Vec::new(),
            arguments: String::new(),
            positional: 0,
            needs_form: self.spec().args.iter().any(Arg::is_password),
        }
    }

    /// Its command for one node.
    pub fn on(self, node: &NodeName) -> Suggestion {
        self.command().word(node)
    }

    /// Only its name, for a sentence that leaves every choice to the operator.
    pub fn named(self) -> Suggestion {
        self.command().left_open("")
    }
}

impl From<&Action> for Suggestion {
    fn from(action: &Action) -> Self {
        let mut command = Runbook::from(action).command();
        let fields = action.fields();
        for arg in action.spec().args {
            let answers = arg.answers(&fields).into_iter();
            command
                .answers
                .extend(answers.map(|answer| (arg.key, answer)));
        }
        command.arguments = action.to_string().split_off(action.spec().name.len());
        command
    }
}

impl Suggestion {
    /// The command of a runbook with these answers; only its name if they are not valid.
    pub fn answering<'a>(
        runbook: Runbook,
        answers: impl IntoIterator<Item = (&'static str, &'a str)>,
    ) -> Self {
        let Some(action) = runbook.with(answers) else {
            return runbook.named();
        };
        let mut command = Self::from(&action);
        // Only the operator fills in a placeholder such as `FILE`.
        let is_placeholder = |(key, answer): &mut (&str, String)| {
            let mut args = runbook.spec().args.iter();
            args.any(|arg| arg.key == *key && arg.value == answer)
        };
        command.needs_form |= command.answers.extract_if(.., is_placeholder).count() > 0;
        command
    }

    /// Adds the next positional argument.
    #[must_use]
    pub fn word(mut self, value: impl Display) -> Self {
        let arg = self.next_positional();
        self.answer(arg, " ", value.to_string())
    }

    #[must_use]
    pub fn words(self, values: impl IntoIterator<Item = impl Display>) -> Self {
        values.into_iter().fold(self, Self::word)
    }

    /// Adds `--key value`.
    #[must_use]
    pub fn option(self, key: &str, value: impl Display) -> Self {
        let arg = self.arg(key);
        self.answer(arg, &format!(" --{key} "), value.to_string())
    }

    /// Adds `--key=value`.
    #[must_use]
    pub fn assignment(self, key: &str, value: impl Display) -> Self {
        let arg = self.arg(key);
        self.answer(arg, &format!(" --{key}="), value.to_string())
    }

    /// Adds `--vhost`, unless it is the default one.
    #[must_use]
    pub fn in_vhost(self, vhost: &str) -> Self {
        match vhost {
            "/" => self,
            other => self.option("vhost", other),
        }
    }

    #[must_use]
    pub fn flag(mut self, key: &'static str) -> Self {
        self.answers.push((key, key.to_owned()));
        self.arguments.extend([" --", key]);
        self
    }

    /// Adds a positional argument that the operator fills in.
    #[must_use]
    pub fn placeholder(mut self, name: &str) -> Self {
        self.positional += 1;
        self.left_open(name)
    }

    /// Adds an option that only the operator may fill in or attest: `--to QUEUE`, `--fenced`.
    #[must_use]
    pub fn left_open(mut self, option: &str) -> Self {
        if !option.is_empty() {
            self.arguments.extend([" ", option]);
        }
        self.needs_form = true;
        self
    }

    fn arg(&self, key: &str) -> Option<&'static Arg> {
        self.runbook.spec().args.iter().find(|arg| arg.key == key)
    }

    /// An argument that takes several words gets all that follow.
    fn next_positional(&mut self) -> Option<&'static Arg> {
        let args = self.runbook.spec().args.iter();
        let arg = args
            .filter(|arg| arg.is_positional())
            .nth(self.positional)?;
        if arg.place == Place::Word {
            self.positional += 1;
        }
        Some(arg)
    }

    fn answer(mut self, arg: Option<&'static Arg>, prefix: &str, value: String) -> Self {
        self.arguments.extend([prefix, &quoted(&value)]);
        match arg {
            Some(arg) if arg.takes.check(&value).is_ok() => self.answers.push((arg.key, value)),
            Some(_) | None => self.needs_form = true,
        }
        self
    }

    /// Its arguments as they are typed, each after a space.
    pub fn arguments(&self) -> &str {
        &self.arguments
    }

    /// What is typed after `rmqtop run`.
    pub fn line(&self) -> String {
        format!("{}{}", self.runbook, self.arguments)
    }

    /// The whole `rmqtop run` command, in backticks.
    pub fn run(self, aim: &Aim) -> Advice {
        Advice::naming(aim.run(self.line()), [self])
    }

    /// The same without backticks, for the end of a line.
    pub fn bare(self, aim: &Aim) -> Advice {
        Advice::naming(aim.bare(Rmqtop::run(self.line())), [self])
    }

    /// Like `run`, for `rmqtop plan`.
    pub fn plan(self, aim: &Aim) -> Advice {
        Advice::naming(aim.quoted(Rmqtop::plan(self.line())), [self])
    }

    /// `None` if a form must ask for more.
    pub fn action(&self) -> Option<Action> {
        if self.needs_form {
            return None;
        }
        let answers = self.answers.iter();
        self.runbook
            .with(answers.map(|(key, answer)| (*key, answer.as_str())))
    }

    /// What its key is said to plan.
    pub fn label(&self) -> String {
        self.action()
            .map_or_else(|| self.runbook.to_string(), |action| action.brief())
    }
}

#[cfg(test)]
mod tests {
    use super::{Advice, Suggestion};
    use crate::action::Runbook;
    use rmqtop_model::NodeName;
    use rstest::rstest;

    fn node() -> NodeName {
        NodeName::parse("rabbit@mq2").unwrap()
    }

    #[rstest]
    #[case(Runbook::VipMove.command(), "vip-move")]
    #[case(Runbook::StopNode.on(&node()).flag("kill"), "stop-node rabbit@mq2 --kill")]
    #[case(
        Runbook::Service.command().words(["lb1", "haproxy", "start"]),
        "service lb1 haproxy start"
    )]
    #[case(
        Runbook::QueueDelete.command().words(["a, b'c", "x; stop-cluster"]).assignment("vhost", "x y"),
        r"queue-delete 'a, b'\''c' 'x; stop-cluster' --vhost='x y'"
    )]
    fn a_complete_command_plans_what_it_prints(#[case] command: Suggestion, #[case] line: &str) {
        assert_eq!(command.line(), line);
        let action = command.action().unwrap();
        assert_eq!(action.to_string(), line);
        let again = Suggestion::from(&action);
        assert_eq!(
            (again.line().as_str(), again.action()),
            (line, Some(action))
        );
    }

    #[rstest]
    #[case(Runbook::QuorumMigrate.named(), "quorum-migrate")]
    #[case(Runbook::QueueExport.command().flag("remove"), "queue-export --remove")]
    #[case(Runbook::NodeType.command().placeholder("NODE").word("disc"), "node-type NODE disc")]
    #[case(Runbook::RecoverLostNode.command().left_open("--fenced"), "recover-lost-node --fenced")]
    #[case(Runbook::VipMove.command().option("unknown", 1), "vip-move --unknown 1")]
    fn anything_open_needs_a_form(#[case] command: Suggestion, #[case] line: &str) {
        assert_eq!((command.line().as_str(), command.action()), (line, None));
    }

    #[test]
    fn advice_keeps_the_runbooks_of_its_parts_and_reads_none_from_text() {
        let (rejoin, forget) = (Runbook::Rejoin.on(&node()), Runbook::Forget.on(&node()));
        let inner = advice!("{}, or {}", rejoin, forget);
        let outer = advice!("empty {}; {}; then {}", "stop-cluster", inner, rejoin);
        assert_eq!(
            outer.words(),
            "empty stop-cluster; rejoin rabbit@mq2, or forget rabbit@mq2; then rejoin rabbit@mq2"
        );
        assert_eq!(outer.runbooks(), [rejoin, forget]);
        assert_eq!(Advice::from("vip-move").runbooks(), []);
    }
}
