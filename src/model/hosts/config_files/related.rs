//! Owns what belongs to keepalived.conf but is never edited: the commands in it, the shell scripts
//! that they name, and keepalived's options. A script may hold any secret, so only words from a
//! fixed list leave the host; every other word becomes `…`, and the rest of a line after an open
//! quote `……`. Also the parts of a haproxy.cfg that consists of several files, which are not edited either.

use super::ConfigFile;
use crate::text::Shown;
use serde::{Deserialize, Serialize};

/// What lints need beside a file.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Related {
    /// Lines of the file, by number, in more detail than its content has them.
    pub commands: Vec<(usize, String)>,
    /// The scripts that it names and the options of its program, or its parts, with their lines.
    pub files: Vec<(Shown, Vec<String>)>,
}

impl ConfigFile {
    /// Its files with their lines, if it consists of several and all could be read.
    pub fn parts(&self) -> Option<&[(Shown, Vec<String>)]> {
        let parts = self.related.files.as_slice();
        (self.given.len() > 1 && parts.len() == self.given.len()).then_some(parts)
    }

    /// All its lines, in the order in which its program reads them.
    pub fn text(&self) -> Option<String> {
        let Some(parts) = self.parts() else {
            return Some(self.content.as_ref()?.lines.join("\n"));
        };
        let parts: Vec<String> = parts.iter().map(|(_, lines)| lines.join("\n")).collect();
        Some(parts.join("\n"))
    }
}

impl Related {
    /// Takes a line of the script's output; `None` if it is not understood.
    pub(super) fn take(&mut self, line: &str) -> Option<()> {
        if let Some(content) = line.strip_prefix('+') {
            self.files.last_mut()?.1.push(content.to_owned());
        } else if let Some(path) = line.strip_prefix("related ") {
            self.files.push((Shown::new(path), Vec::new()));
        } else if line == "crlf" {
            self.files.last_mut()?.1.last_mut()?.push('\r');
        } else {
            let (number, text) = line.strip_prefix("command ")?.split_once(' ')?;
            self.commands.push((number.parse().ok()?, text.to_owned()));
        }
        Some(())
    }

    /// The lines of the file with its commands.
    pub fn completed(&self, lines: &[String]) -> Vec<String> {
        let each = (1..).zip(lines).map(|(number, line)| {
            let command = self.commands.iter().find(|(at, _)| *at == number);
            command.map_or(line, |(_, command)| command).clone()
        });
        each.collect()
    }
}

#[cfg(test)]
mod tests {
    use crate::hosts::config_files::{self, ConfigKind, Related};
    use std::process::Command;

    /// Runs the function on a host with this check script, and returns the lines of each file.
    fn on_host(script: &str) -> (Vec<String>, Vec<Vec<String>>) {
        let folder = tempfile::tempdir().unwrap();
        let at = folder.path().to_str().unwrap();
        let conf = format!(
            "vrrp_script up {{\n  script \"{at}/up --key canary | wc -l\" # canary\n  timeout 3\n}}\n\
             notify \"/usr/sbin/service haproxy stop\"\n"
        );
        let options = "# canary\nKEY=canary\nDAEMON_ARGS=\"-D -i canary -S 0\"\n";
        for (name, text) in [
            ("conf", conf.as_str()),
            ("up", script),
            ("options", options),
        ] {
            std::fs::write(folder.path().join(name), text).unwrap();
        }
        let text = format!(
            "LC_ALL=C; export LC_ALL; root=\nsystemctl() {{ echo '{at}/options (ignore_errors=yes)'; }}\n\
             {}related {at}/conf unit",
            rmqtop_scripts::lib::KEEPALIVED_COMMANDS
        );
        let said = Command::new("sh").args(["-c", &text]).output().unwrap();
        let said = String::from_utf8(said.stdout).unwrap().replace(at, "");
        assert!(!said.contains("canary"), "{said}");
        let mut related = Related::default();
        for line in said.lines() {
            assert_eq!(related.take(line), Some(()), "{line}");
        }
        let conf = related.completed(&vec![String::new(); 5]);
        (conf, related.files.into_iter().map(|it| it.1).collect())
    }

    #[test]
    fn only_known_words_leave_the_host() {
        let (conf, files) = on_host(
            "#!/bin/bash\r\n# canary\nKEY='canary;(1'\ncurl -u a:canary canary||exit 1\n\
             if [ ${ps -C haproxy --no-header |wc -l} -eq 0 ] ; then\necho \"canary\ncanary\"\n",
        );
        let script = [
            "#!/bin/bash\r",
            "",
            "…'…'",
            "curl -u … …||exit 1",
            "if [ ${ps -C haproxy --no-header |wc -l} -eq 0 ] ; then",
            "echo ……",
            "………",
        ];
        assert_eq!(
            files,
            [&script[..], &["", "", "DAEMON_ARGS=\"… -S 0\""][..]]
        );
        let expected = [
            "",
            "  script \"/up … … | wc -l\"",
            "  timeout 3",
            "",
            "notify \"/usr/sbin/service haproxy stop\"",
        ];
        assert_eq!(conf, expected);
    }

    #[test]
    fn other_programs_than_shell_scripts_are_left_out() {
        for script in ["#!/usr/bin/python3\nexit(1)\n", "\x7fELF\0\0\n"] {
            assert_eq!(on_host(script).1.len(), 1);
        }
    }

    #[test]
    fn every_file_of_haproxy_is_read_without_its_secrets() {
        let folder = tempfile::tempdir().unwrap();
        let at = folder.path().display();
        std::fs::create_dir(folder.path().join("d")).unwrap();
        for (name, text) in [
            ("main", "defaults\n"),
            ("d/b.cfg", "listen b\n  stats auth a:canary\n"),
            ("d/a.cfg", "listen a"),
            ("d/.hidden.cfg", "listen hidden\n"),
            ("last", "listen last\n"),
        ] {
            std::fs::write(folder.path().join(name), text).unwrap();
        }
        let script = format!(
            "systemctl() {{ case $* in *ExecStart*lb) echo '{{ argv[]=haproxy -f {at}/main -f {at}/d/ \
             -- {at}/last ; }}' ;; esac; }}\n{}",
            rmqtop_scripts::read::CONFIG_FILES
        );
        let words = ["-c", &script, "rmqtop", "", "", "salt", "lb", "no-such"];
        let said = Command::new("sh").args(words).output();
        let said = String::from_utf8(said.unwrap().stdout).unwrap();
        let files = config_files::read(&said).unwrap();
        assert_eq!(
            files[&ConfigKind::Haproxy].text().unwrap(),
            "defaults\nlisten a\nlisten b\n  stats auth …\nlisten last"
        );
    }
}
