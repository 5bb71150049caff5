//! From answers to an action and back, for advice and for forms.

use super::password::GivenPassword;
use super::{Answers, Arg};
use crate::action::{Action, Runbook};

impl Arg {
    /// Only a form asks for it, because a command line can be read by others.
    pub fn is_password(&self) -> bool {
        self.key == "password"
    }

    pub fn takes_pairs(&self) -> bool {
        ["K=V", "QUEUE[=KEY]"].contains(&self.value)
    }
}

impl Runbook {
    /// The action with these answers, and with the defaults of the other arguments.
    pub fn with<'a>(
        self,
        answers: impl IntoIterator<Item = (&'static str, &'a str)>,
    ) -> Option<Action> {
        let mut given = Answers::default();
        for (key, answer) in answers {
            given.add(key, answer);
        }
        for arg in self.spec().args {
            given.add_default(arg);
        }
        self.spec().action(&given).ok()
    }
}

impl Action {
    /// The file on this machine that has its body or its password.
    pub fn input_file(&self) -> Option<String> {
        if let Self::Publish(args) = self {
            args.body_file.clone()
        } else {
            self.password()?.file.clone()
        }
    }

    /// The password that it sets.
    #[expect(clippy::wildcard_enum_match_arm, reason = "most actions set none")]
    pub(crate) fn password(&self) -> Option<&GivenPassword> {
        match self {
            Self::UserSet(args) => Some(&args.password),
            Self::ShovelSet(args) => Some(&args.password),
            Self::UpstreamSet(args) => Some(&args.password),
            _ => None,
        }
    }

    /// Whether its input file holds a password.
    pub fn reads_password(&self) -> bool {
        self.password()
            .is_some_and(|password| password.file.is_some())
    }

    /// The answers with which a form makes this action.
    pub fn answers(&self) -> Vec<(&'static str, String)> {
        let fields = self.fields();
        let each = self
            .spec()
            .args
            .iter()
            .map(|arg| (arg.key, arg.values(&fields).join(" ")));
        each.filter(|(_, answer)| !answer.is_empty()).collect()
    }
}
