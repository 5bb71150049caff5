//! Owns what a host says about the rights of our login.

use crate::text::Shown;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// Who logs in on a host, and which programs that user may run as root.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Sudoer {
    /// The login's name.
    pub name: Option<Shown>,
    /// Whether it is root.
    pub is_root: bool,
    /// Each installed program with its path, and whether `sudo` allows it.
    pub programs: BTreeMap<String, (Shown, bool)>,
    /// Whether the answer was complete.
    pub is_whole: bool,
}

impl Sudoer {
    /// Parses the answer of the host.
    pub fn read(text: &str) -> Self {
        let mut login = Self::default();
        for line in text.lines() {
            let words: Vec<&str> = line.splitn(3, ' ').collect();
            match words.as_slice() {
                ["login", uid, name] => {
                    login.name = Some(Shown::new(name));
                    login.is_root = *uid == "0";
                }
                [verdict @ ("allowed" | "refused"), program, path] => {
                    let found = (Shown::new(path), *verdict == "allowed");
                    login.programs.insert((*program).to_owned(), found);
                }
                ["end"] => login.is_whole = true,
                _ => {}
            }
        }
        login
    }

    /// Whether `sudo` is known to refuse this program.
    pub fn is_refused(&self, program: &str) -> bool {
        self.programs
            .get(program)
            .is_some_and(|(_, is_allowed)| !is_allowed)
    }
}
