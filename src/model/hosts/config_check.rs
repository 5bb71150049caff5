//! Owns what HAProxy and keepalived report when they only check their own files. A program that
//! would refuse its files must not be stopped or reloaded.

use crate::haproxy::state::Front;
use crate::readings::source::Payload;
use crate::readings::spec::Script;
use crate::text::Shown;
use rmqtop_scripts::read::CONFIG_CHECK;
use serde::{Deserialize, Serialize};
use std::str::FromStr;

pub(crate) const SCRIPT: Script = Script {
    text: CONFIG_CHECK,
    read: |text| read(text).map(Payload::ConfigCheck),
};

/// The result of each installed program's own configuration check.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ConfigCheck(Vec<Checked>);

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
struct Checked {
    program: Front,
    code: i32,
    said: Vec<Shown>,
    /// Whether `SELinux` lets it connect to any port.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    may_connect: Option<bool>,
}

/// Whether a program would start with its files.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ConfigVerdict {
    /// The program would start.
    Fits,
    /// The program would not start, for these reasons.
    Refused(String),
    /// The check gave no result.
    Unknown(String),
    /// This release of the program cannot check its files.
    Unchecked,
}

impl ConfigCheck {
    /// The mistakes that keepalived names in a file with which it would still start.
    pub fn complaints(&self, program: Front) -> Option<String> {
        let checked = self
            .0
            .iter()
            .find(|it| it.program == program && matches!(it.code, 5 | 6))?;
        let said: Vec<&str> = checked
            .said
            .iter()
            .map(Shown::as_str)
            .filter(|it| it.contains("Line ") || it.contains("missing"))
            .collect();
        (!said.is_empty()).then(|| said.join("; "))
    }

    /// Whether `SELinux` lets keepalived's scripts connect to any port.
    pub fn lets_keepalived_connect(&self) -> Option<bool> {
        self.0
            .iter()
            .find(|it| it.program == Front::Keepalived)?
            .may_connect
    }

    /// Whether `program` would start with its files. keepalived also starts after it has corrected
    /// something, which it reports with 5 or 6 (2.2.7, `scheduler.h`). If a script has a user other
    /// than root, 2.2.7 ends its check with SIGTERM after all the output (seen on Debian 12).
    pub fn of(&self, program: Front) -> ConfigVerdict {
        let Some(checked) = self.0.iter().find(|checked| checked.program == program) else {
            return ConfigVerdict::Unknown(format!("{program} is not installed there"));
        };
        let said: Vec<&str> = checked.said.iter().map(Shown::as_str).collect();
        let said = said.join("; ");
        match (program, checked.code) {
            (Front::Keepalived, _) if said.contains("Non-existent interface") => {
                ConfigVerdict::Refused(said)
            }
            (_, 0) | (Front::Keepalived, 5 | 6 | 143) => ConfigVerdict::Fits,
            (Front::Haproxy, 1) | (Front::Keepalived, 2 | 4) => ConfigVerdict::Refused(said),
            (_, -1) => ConfigVerdict::Unchecked,
            (_, code) => ConfigVerdict::Unknown(format!("its check ended with {code}: {said}")),
        }
    }
}

/// `None` if the output has no end.
fn read(text: &str) -> Option<ConfigCheck> {
    let mut all: Vec<Checked> = Vec::new();
    for line in text.lines() {
        let mut words = line.splitn(3, ' ');
        let (word, program) = (words.next()?, words.next().map(Front::from_str));
        match (word, program, words.next()) {
            ("end", ..) => return Some(ConfigCheck(all)),
            ("checked", Some(Ok(program)), Some(code)) => all.push(Checked {
                program,
                code: code.parse().ok()?,
                said: Vec::new(),
                may_connect: None,
            }),
            ("connects", Some(Ok(program)), Some(is_on)) => {
                if let Some(checked) = all.iter_mut().find(|it| it.program == program) {
                    checked.may_connect = Some(is_on == "1");
                }
            }
            ("said", Some(Ok(_)), Some(said)) => all.last_mut()?.said.push(Shown::new(said)),
            _ => return None,
        }
    }
    None
}

#[cfg(test)]
mod tests {
    use super::{ConfigVerdict, read};
    use crate::haproxy::state::Front;
    use rmqtop_scripts::read::CONFIG_CHECK;
    use rstest::rstest;
    use std::os::unix::fs::PermissionsExt;
    use std::process::Command;

    /// The output of HAProxy 2.6 and keepalived 2.2 on Debian 12.
    const BROKEN: &str = "checked haproxy 1\n\
        said haproxy [ALERT]    (812) : config : parsing [/etc/haproxy/haproxy.cfg:4] : unknown keyword 'maxcon'\n\
        checked keepalived 2\nsaid keepalived Unable to find configuration file\nend\n";

    #[test]
    fn a_rejected_file_is_reported_with_the_programs_own_message() {
        let report = read(BROKEN).unwrap();
        let ConfigVerdict::Refused(said) = report.of(Front::Haproxy) else {
            panic!("{report:?}");
        };
        assert!(said.ends_with("unknown keyword 'maxcon'"), "{said}");
        assert!(matches!(
            report.of(Front::Keepalived),
            ConfigVerdict::Refused(_)
        ));
    }

    /// keepalived exited with 0 for only a few of sixty real-world files.
    #[rstest]
    #[case("keepalived 5", Front::Keepalived, true)]
    #[case("keepalived 6", Front::Keepalived, true)]
    #[case("keepalived 143", Front::Keepalived, true)]
    #[case("keepalived 127", Front::Keepalived, false)]
    #[case("haproxy 0", Front::Haproxy, true)]
    #[case("haproxy 127", Front::Haproxy, false)]
    #[case("haproxy 0", Front::Keepalived, false)]
    fn errors_that_a_program_tolerates_do_not_fail_the_check(
        #[case] line: &str,
        #[case] program: Front,
        #[case] fits: bool,
    ) {
        let report = read(&format!("checked {line}\nend\n")).unwrap();
        let fit = report.of(program);
        assert_eq!(fit == ConfigVerdict::Fits, fits);
        assert!(!matches!(fit, ConfigVerdict::Refused(_)));
    }

    /// keepalived 2.0 and 2.1 exit with a code that is one lower than in later releases.
    #[rstest]
    #[case::has_no_check("v1.3.5", 0, -1)]
    #[case("v2.0.3", 0, -1)]
    #[case("v2.1.5", 4, 5)]
    #[case("v2.2.7", 5, 5)]
    #[case("v2.0.19", 3, 4)]
    fn old_keepalived_exit_codes_are_normalised(
        #[case] version: &str,
        #[case] code: i32,
        #[case] meant: i32,
    ) {
        let folder = tempfile::tempdir().unwrap();
        let program = folder.path().join("keepalived");
        let text = format!(
            "#!/bin/sh\n[ \"$1\" != --version ] || {{ echo 'Keepalived {version} (07/13,2020)' >&2; exit; }}\nexit {code}\n"
        );
        std::fs::write(&program, text).unwrap();
        std::fs::set_permissions(&program, std::fs::Permissions::from_mode(0o755)).unwrap();
        let path = format!("{}:/usr/bin:/bin", folder.path().display());
        let words = [
            "-c",
            CONFIG_CHECK,
            "rmqtop",
            "",
            "",
            "",
            "no-such",
            "no-such",
        ];
        let said = Command::new("sh").env("PATH", path).args(words).output();
        let said = String::from_utf8(said.unwrap().stdout).unwrap();
        assert!(
            said.contains(&format!("checked keepalived {meant}\n")),
            "{said}"
        );
    }

    #[test]
    fn truncated_output_is_rejected() {
        assert_eq!(read("checked haproxy 0\n"), None);
        assert_eq!(read("checked haproxy\nend\n"), None);
    }
}
