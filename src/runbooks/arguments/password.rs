//! A password that a runbook sets. It is typed into a form or read from a file, and no journal has it.

use crate::prelude::*;
use rmqtop_model::Withheld;
use serde::{Deserialize, Serialize};

pub(crate) const PASSWORD: Arg = Arg {
    key: "password",
    takes: Takes::Text(|_| Ok(())),
    value: "TEXT",
    help: "empty keeps the present one",
    ..OPTION
};

pub(crate) const PASSWORD_FILE: Arg = Arg {
    key: "password-file",
    takes: Takes::Text(|_| Ok(())),
    value: "FILE",
    help: "a file with the password; - is standard input",
    ask: Some(|_| Prompt::Settled),
    ..OPTION
};

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct GivenPassword {
    #[serde(rename = "password", default, skip_serializing)]
    pub(crate) typed: Withheld<Option<String>>,
    #[serde(
        rename = "password_file",
        default,
        skip_serializing_if = "Option::is_none"
    )]
    pub(crate) file: Option<String>,
}

impl GivenPassword {
    /// `None` if none was given.
    pub(crate) fn read(&self, model: &Model) -> Result<Option<String>, String> {
        let Some(file) = model.input_file.clone().transpose()? else {
            return Ok(self.typed.0.clone());
        };
        let text = String::from_utf8(file.0).map_err(|_error| "the password is not UTF-8")?;
        match text
            .trim_start_matches('\u{feff}')
            .trim_end_matches(['\r', '\n'])
        {
            "" => Err("the file of the password is empty".to_owned()),
            several if several.contains('\n') => {
                Err("the file of the password has more than one line".to_owned())
            }
            line => Ok(Some(line.to_owned())),
        }
    }
}

pub(crate) fn outer_blanks(password: &str) -> Option<Effect> {
    let words = "the password begins or ends with blanks, which are part of it";
    (password.trim() != password).then(|| Effect::change(words))
}
