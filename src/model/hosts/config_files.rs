//! Owns the configuration files on a host that runbooks edit, without their secrets. Line numbers are
//! those of the files, so that a line can be named even if its text never left the host.

mod related;

pub use related::Related;

use crate::name::{DataPath, Digest, HostName, Stamp};
use crate::readings::source::Payload;
use crate::readings::spec::Script;
use crate::text::Shown;
use rmqtop_scripts::read::CONFIG_FILES;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::str::FromStr;

/// The placeholder for a password in our part of a file.
pub const PASSWORD: &str = "<password>";

/// The placeholder for a password that differs from the configured one.
pub const OTHER_PASSWORD: &str = "<other-password>";

pub(crate) const SCRIPT: Script = Script {
    text: CONFIG_FILES,
    read: |text| read(text).map(Payload::ConfigFiles),
};

/// A file that runbooks edit.
#[derive(
    Debug,
    Clone,
    Copy,
    Default,
    PartialEq,
    Eq,
    PartialOrd,
    Ord,
    Hash,
    Serialize,
    Deserialize,
    strum::Display,
    strum::EnumString,
)]
#[serde(rename_all = "snake_case")]
pub enum ConfigKind {
    /// HAProxy's configuration.
    #[default]
    #[strum(to_string = "haproxy.cfg", serialize = "haproxy")]
    Haproxy,
    /// keepalived's configuration.
    #[strum(to_string = "keepalived.conf", serialize = "keepalived")]
    Keepalived,
    /// The names of other hosts.
    #[strum(to_string = "/etc/hosts", serialize = "hosts")]
    Hosts,
    /// Our rsyslog rules.
    #[strum(to_string = "/etc/rsyslog.d/20-rmqtop.conf", serialize = "rsyslog")]
    Rsyslog,
    /// Our logrotate rule for the log files.
    #[strum(to_string = "/etc/logrotate.d/rmqtop", serialize = "logrotate")]
    Logrotate,
    /// Our settings of a new broker.
    #[strum(
        to_string = "/etc/rabbitmq/conf.d/20-rmqtop.conf",
        serialize = "broker"
    )]
    Broker,
    /// Our kernel settings.
    #[strum(to_string = "/etc/sysctl.d/90-rmqtop.conf", serialize = "sysctl")]
    Sysctl,
}

impl ConfigKind {
    /// A single word for it, used in step ids.
    pub fn word(self) -> &'static str {
        match self {
            Self::Haproxy => "haproxy",
            Self::Keepalived => "keepalived",
            Self::Hosts => "hosts",
            Self::Rsyslog => "rsyslog",
            Self::Logrotate => "logrotate",
            Self::Broker => "broker",
            Self::Sysctl => "sysctl",
        }
    }

    /// Whether a host may lack this file.
    pub fn may_be_missing(self) -> bool {
        !matches!(self, Self::Haproxy | Self::Hosts)
    }
}

/// The configuration files of a host.
pub type ConfigFiles = BTreeMap<ConfigKind, ConfigFile>;

/// The files that a program reads; for rsyslog and logrotate, which read many, only ours.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ConfigFile {
    /// Their paths. For rsyslog and logrotate, the log files and the `imudp` input that others set
    /// up.
    pub given: Vec<Shown>,
    /// Its content, if it is a single file that can be read, and its program is installed.
    pub content: Option<FileContent>,
    /// What lints need beside it.
    #[serde(default)]
    pub related: Related,
}

/// A file.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct FileContent {
    /// Its real path, with links resolved.
    pub path: DataPath,
    /// The digest of the whole file, secrets included. A missing file has the digest of an empty
    /// one.
    pub digest: Digest,
    /// Whether there is a file.
    pub is_there: bool,
    /// Whether its program has read it since it was last changed.
    pub is_read: bool,
    /// Its lines, without secrets.
    pub lines: Vec<String>,
    /// The salted digests of the passwords in our part, in order, until they are compared. Written
    /// nowhere.
    #[serde(skip)]
    pub secrets: Vec<Digest>,
}

impl FileContent {
    /// Marks each password in our part whose digest is not this one.
    pub fn compare(&mut self, own: &Digest) {
        let places = self
            .lines
            .iter_mut()
            .filter(|line| line.ends_with(PASSWORD));
        let others = places
            .zip(&self.secrets)
            .filter(|(_, secret)| *secret != own);
        for (line, _) in others {
            *line = line.replace(PASSWORD, OTHER_PASSWORD);
        }
    }
}

/// The old version of a file that a run replaced.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Replaced {
    /// Which file.
    pub kind: ConfigKind,
    /// On which host.
    pub host: HostName,
    /// Its path.
    pub path: DataPath,
    /// Part of the name of the old version, to distinguish it from others.
    pub stamp: Stamp,
    /// The digest of the old one.
    pub digest: Digest,
}

/// `None` if the output has no end.
fn read(text: &str) -> Option<ConfigFiles> {
    let mut files = ConfigFiles::new();
    let mut file: Option<(ConfigKind, Raw)> = None;
    for line in text.lines() {
        if let Some(kind) = line.strip_prefix("of ") {
            files.extend(file.take().map(Raw::done));
            file = Some((ConfigKind::from_str(kind).ok()?, Raw::default()));
            continue;
        }
        if line == "end" {
            files.extend(file.take().map(Raw::done));
            return Some(files);
        }
        let (_, raw) = file.as_mut()?;
        if let Some(content) = line.strip_prefix(['|', '~']) {
            raw.lines.push(content.to_owned());
            continue;
        }
        match line.split_once(' ').unwrap_or((line, "")) {
            ("file", given) => raw.given.push(Shown::new(given)),
            ("at", at) => raw.path = DataPath::parse(at).ok(),
            ("digest", digits) => raw.digest = Digest::parse(digits).ok(),
            ("secret", digits) => raw.secrets.extend(Digest::parse(digits).ok()),
            ("absent", "") => raw.is_absent = true,
            ("unread", "") => raw.is_unread = true,
            _ => raw.related.take(line)?,
        }
    }
    None
}

#[derive(Default)]
struct Raw {
    given: Vec<Shown>,
    path: Option<DataPath>,
    digest: Option<Digest>,
    is_absent: bool,
    is_unread: bool,
    lines: Vec<String>,
    secrets: Vec<Digest>,
    related: Related,
}

impl Raw {
    fn done((kind, raw): (ConfigKind, Self)) -> (ConfigKind, ConfigFile) {
        let known = raw.path.zip(raw.digest);
        let content = known.map(|(path, digest)| FileContent {
            path,
            digest,
            is_there: !raw.is_absent,
            is_read: !raw.is_unread,
            lines: raw.lines,
            secrets: raw.secrets,
        });
        let file = ConfigFile {
            given: raw.given,
            content,
            related: raw.related,
        };
        (kind, file)
    }
}

#[cfg(test)]
mod tests {
    use super::{ConfigFiles, ConfigKind, OTHER_PASSWORD, PASSWORD, read};
    use crate::name::Digest;
    use rmqtop_scripts::read::CONFIG_FILES;
    use std::process::Command;

    /// Runs the script as if the file at `path` contained `text`.
    fn on_host(path: &str, text: &str) -> (String, ConfigFiles) {
        let file = tempfile::NamedTempFile::new().unwrap();
        std::fs::write(file.path(), text).unwrap();
        let script = CONFIG_FILES.replace(path, file.path().to_str().unwrap());
        let words = [
            "-c",
            &script,
            "rmqtop",
            "",
            "",
            "salt",
            "no-such-unit",
            "no-such",
        ];
        let said = Command::new("sh").args(words).output().unwrap();
        let said = String::from_utf8(said.stdout).unwrap();
        let files = read(&said).unwrap();
        (said, files)
    }

    #[test]
    fn no_secret_leaves_the_host_and_every_line_keeps_its_number() {
        let text = "userlist u\n  user a insecure-password canary\n# canary\nlisten mq\n  bind :5671 # keep\n\
                    listen s\n  option httpchk GET / canary\n  tcp-check send canary\n  mode tcp\n\
                    # rmqtop: begin prod: x\nlisten auth-pass\n    # token\n# rmqtop: end prod\n";
        let (said, files) = on_host("/etc/haproxy/haproxy.cfg", text);
        assert!(!said.contains("canary"), "{said}");
        let content = files[&ConfigKind::Haproxy].content.clone().unwrap();
        assert_eq!(content.lines.len(), text.lines().count());
        assert_eq!(content.lines[2], "#");
        assert_eq!(content.lines[4], "  bind :5671 # keep");
        assert_eq!(content.lines[8], "  mode tcp");
        // Our own part comes through unchanged.
        let ours: Vec<&str> = text.lines().skip(9).collect();
        assert_eq!(content.lines[9..], ours);
    }

    #[test]
    fn cut_lines_are_marked_and_keep_what_restricts_access() {
        let rows = [
            ("stats admin if LOCALHOST", "stats admin if …"),
            ("stats admin if TRUE # canary", "stats admin if TRUE"),
            (
                "tcp-request connection reject unless canary",
                "tcp-request connection reject …",
            ),
            ("log-format \"canary %ci\"", "log-format …"),
            ("setenv MODE http", "setenv MODE http"),
            ("setenv KEY canary", "setenv KEY …"),
        ];
        let text = rows.map(|row| row.0).join("\n");
        let (_, files) = on_host("/etc/haproxy/haproxy.cfg", &text);
        let content = files[&ConfigKind::Haproxy].content.clone().unwrap();
        assert_eq!(content.lines, rows.map(|row| row.1));
    }

    #[test]
    fn only_the_instances_in_keepalived_conf_leave_the_host() {
        let text = "$SECRET=canary\n$LONG= \\\n  canary\n! canary\nglobal_defs {\n  smtp_server canary\n}\n\
                    vrrp_script chk {\n  script \"/bin/haproxy-check canary {\"\n}\nvrrp_instance VI_1 {\n\
                    \x20 priority 100 # canary\n  authentication {\n    auth_pass canary\n  }\n\
                    \x20 virtual_ipaddress {\n    10.0.0.9/24 dev eth0\n  }\n  track_script {\n    chk\n    up weight -5\n  }\n}\n";
        let (said, files) = on_host("/etc/keepalived/keepalived.conf", text);
        assert!(!said.contains("canary"), "{said}");
        let content = files[&ConfigKind::Keepalived].content.clone().unwrap();
        let expected = "$\n$\n\n\nglobal_defs {\n  smtp_server\n}\nvrrp_script chk {\n  script haproxy\n}\n\
                        vrrp_instance VI_1 {\n  priority 100\n  authentication {\n    auth_pass\n  }\n\
                        \x20 virtual_ipaddress {\n    10.0.0.9/24 dev eth0\n  }\n  track_script {\n    chk\n    up weight -5\n  }\n}\n";
        assert_eq!(content.lines.join("\n") + "\n", expected);
    }

    #[test]
    fn a_password_in_our_part_stays_on_the_host() {
        let marked = |text: &str| format!("# rmqtop: begin prod: x\n{text}\n# rmqtop: end prod\n");
        let cases = [
            (
                "/etc/haproxy/haproxy.cfg",
                ConfigKind::Haproxy,
                "    stats auth mon:'can ary # 1'",
                "    stats auth mon:<password>",
            ),
            (
                "/etc/keepalived/keepalived.conf",
                ConfigKind::Keepalived,
                "        auth_pass can-ary",
                "        auth_pass <password>",
            ),
        ];
        for (path, kind, line, shown) in cases {
            let (said, files) = on_host(path, &marked(line));
            assert!(!said.contains("ary"), "{said}");
            let mut content = files[&kind].content.clone().unwrap();
            assert_eq!(content.lines[1], shown);
            assert!(shown.ends_with(PASSWORD));
            let word = line.rsplit(['\t', ':']).next().unwrap();
            let word = word.strip_prefix("        auth_pass ").unwrap_or(word);
            assert_eq!(content.secrets, [Digest::of(&format!("salt{word}"))]);
            let kept = serde_json::to_string(&content).unwrap();
            assert!(!kept.contains(&String::from(content.secrets[0].clone())));
            content.compare(&content.secrets[0].clone());
            assert_eq!(content.lines[1], shown);
            content.compare(&Digest::of("saltother"));
            assert_eq!(content.lines[1], shown.replace(PASSWORD, OTHER_PASSWORD));
        }
    }

    #[test]
    fn truncated_output_is_rejected() {
        assert_eq!(read("of haproxy\nfile /etc/haproxy/haproxy.cfg\n"), None);
        let several = "of haproxy\nfile /etc/haproxy/a.cfg\nfile /etc/haproxy/b.cfg\nend\n";
        let file = &read(several).unwrap()[&ConfigKind::Haproxy];
        assert_eq!((file.given.len(), &file.content), (2, &None));
    }
}
