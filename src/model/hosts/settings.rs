//! Owns what decides how the programs of a host start: the broker's files without their secrets, and
//! the settings of the kernel, `SELinux` and the Erlang cookie that matter to them.

use crate::readings::source::Payload;
use crate::readings::spec::Script;
use crate::text::Shown;
use rmqtop_scripts::read::SETTINGS;
use serde::{Deserialize, Serialize};

pub(crate) const SCRIPT: Script = Script {
    text: SETTINGS,
    read: |text| read(text).map(Payload::Settings),
};

/// The settings that decide how a host's programs start. Missing values are `None`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct SettingsReport {
    /// The files of its broker, in the order in which it reads them, with their lines.
    pub files: Vec<(Shown, Vec<String>)>,
    /// Whether a program may listen on an IPv4 address that the host does not have.
    pub listens_anywhere: Option<bool>,
    /// Whether a program may listen on an IPv6 address that the host does not have.
    pub listens_anywhere_v6: Option<bool>,
    /// `None` on a host without `SELinux`.
    pub selinux: Option<Selinux>,
    /// The Erlang cookie file, unless something overrides it.
    pub cookie: Option<CookieFile>,
    /// Whether `bootstrap` generated the password of the monitoring user here.
    #[serde(default)]
    pub has_monitor_password: bool,
    /// The port that is set for AMQP without TLS.
    pub amqp_port: Option<u16>,
    /// The port that is set for Erlang's distribution.
    pub erlang_port: Option<u16>,
}

/// How `SELinux` is set.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Selinux {
    /// Whether it is enforcing now.
    pub is_enforcing: bool,
    /// Whether it will be enforcing after the next boot.
    pub will_enforce: Option<bool>,
    /// Whether HAProxy may connect to any port.
    pub lets_haproxy_connect: Option<bool>,
}

/// The owner and mode of the Erlang cookie.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct CookieFile {
    /// Its owner.
    pub owner: Shown,
    /// Its permissions.
    pub mode: u32,
    /// The user of the broker's service.
    pub user: Option<Shown>,
}

/// `None` if the output has no end.
fn read(text: &str) -> Option<SettingsReport> {
    let mut report = SettingsReport::default();
    let (mut enforcing, mut configured, mut connects) = (None, None, None);
    for line in text.lines() {
        if let Some(content) = line.strip_prefix('|') {
            report.files.last_mut()?.1.push(content.to_owned());
            continue;
        }
        let (word, rest) = line.split_once(' ').unwrap_or((line, ""));
        let is_on = rest.starts_with('1');
        match word {
            "monitor" => report.has_monitor_password = is_on,
            "amqp" => report.amqp_port = rest.parse().ok(),
            "erlang" => report.erlang_port = rest.parse().ok(),
            "nonlocal4" => report.listens_anywhere = Some(is_on),
            "nonlocal6" => report.listens_anywhere_v6 = Some(is_on),
            "enforcing" => enforcing = Some(is_on),
            "connects" => connects = Some(is_on),
            "selinux" => configured = Some(rest.trim() == "enforcing"),
            "cookie" => report.cookie = cookie(rest),
            "file" => report.files.push((Shown::new(rest), Vec::new())),
            "end" => {
                report.selinux = enforcing.map(|is_enforcing| Selinux {
                    is_enforcing,
                    will_enforce: configured,
                    lets_haproxy_connect: connects,
                });
                return Some(report);
            }
            _ => {}
        }
    }
    None
}

fn cookie(text: &str) -> Option<CookieFile> {
    let mut words = text.split_whitespace();
    Some(CookieFile {
        owner: words.next().map(Shown::new)?,
        mode: u32::from_str_radix(words.next()?, 8).ok()?,
        user: words.next().map(Shown::new),
    })
}

#[cfg(test)]
mod tests {
    use super::read;
    use rmqtop_scripts::read::SETTINGS;
    use std::process::Command;

    /// Runs the script on a host with these files.
    fn on_host(conf: &str, terms: &str) -> (String, Vec<Vec<String>>) {
        let folder = tempfile::tempdir().unwrap();
        std::fs::write(folder.path().join("rabbitmq.conf"), conf).unwrap();
        std::fs::write(folder.path().join("advanced.config"), terms).unwrap();
        let script = SETTINGS.replace("/etc/rabbitmq", folder.path().to_str().unwrap());
        let words = ["-c", &script, "rmqtop", "rabbit@a", "no-such-unit"];
        let said = Command::new("sh").args(words).output().unwrap();
        let said = String::from_utf8(said.stdout).unwrap();
        let files = read(&said).unwrap().files;
        (said, files.into_iter().map(|(_, lines)| lines).collect())
    }

    #[test]
    fn no_secret_leaves_the_host_and_every_line_keeps_its_number() {
        let conf = "# canary\ndefault_pass = canary # canary\n\nheartbeat = 30 # canary\r\ncanary\n\
                    auth_ldap.dn_lookup_bind.password=canary\nssl_options.password =\n\
                    loopback_users.guest = false # rmqtop: accept LN37 a lab\n";
        let terms = "[{rabbit, [{default_pass, <<\"canary\">>},\n %% {heartbeat, 5},\n \
                     {cluster_partition_handling, autoheal}]}].\n";
        let (said, files) = on_host(conf, terms);
        assert!(!said.contains("canary"), "{said}");
        let expected = [
            "",
            "default_pass = …",
            "",
            "heartbeat = 30",
            "…",
            "auth_ldap.dn_lookup_bind.password = …",
            "ssl_options.password =",
            "loopback_users.guest = false # rmqtop: accept LN37 a lab",
        ];
        assert_eq!(files[0], expected);
        assert_eq!(files[1], ["[", "", " cluster_partition_handling"]);
    }

    #[test]
    fn a_comment_within_a_password_and_a_nested_plugin_are_marked() {
        let terms = "[{rabbit, [{a, [{ra, 1}]},\n{rabbitmq_mqtt, []}]},\n{rabbitmq_stomp, []}].\n";
        let (said, files) = on_host("default_pass = canary#canary\n", terms);
        assert!(!said.contains("canary"), "{said}");
        assert_eq!(files[0], ["default_pass = …#…"]);
        assert_eq!(files[1], ["[", " nested", ""]);
    }

    #[test]
    fn truncated_output_is_rejected() {
        let text = "nonlocal4 1\nnonlocal6 0\nenforcing 0\nselinux enforcing\nconnects 0 0\n\
                    cookie rabbitmq 400 rabbitmq\nend\n";
        let report = read(text).unwrap();
        assert_eq!(report.listens_anywhere, Some(true));
        assert_eq!(report.listens_anywhere_v6, Some(false));
        assert_eq!(report.selinux.unwrap().will_enforce, Some(true));
        assert_eq!(report.cookie.unwrap().mode, 0o400);
        assert_eq!(read(text.trim_end_matches("end\n")), None);
    }

    #[rstest::rstest]
    #[case("", "", None, None)]
    #[case("listeners.tcp.default = 5673 # second\n", "", Some(5673), None)]
    #[case(
        "listeners.tcp.1 = ::1:5673\n",
        "DIST_PORT=4000",
        Some(5673),
        Some(4000)
    )]
    #[case("listeners.tcp.1 = 5673\n", "NODE_PORT=5674", Some(5674), Some(25674))]
    #[case(
        "distribution.listener.port_range.min = 4001\n",
        "DIST_PORT=4000",
        None,
        Some(4001)
    )]
    fn ports_come_from_the_files_and_the_environment(
        #[case] conf: &str,
        #[case] variable: &str,
        #[case] amqp: Option<u16>,
        #[case] erlang: Option<u16>,
    ) {
        let folder = tempfile::tempdir().unwrap();
        std::fs::write(folder.path().join("rabbitmq.conf"), conf).unwrap();
        std::fs::write(folder.path().join("rabbitmq-env.conf"), variable).unwrap();
        let script = SETTINGS.replace("/etc/rabbitmq", folder.path().to_str().unwrap());
        let words = ["-c", &script, "rmqtop", "rabbit@a", "no-such-unit"];
        let said = Command::new("sh").args(words).output().unwrap();
        let report = read(&String::from_utf8(said.stdout).unwrap()).unwrap();
        assert_eq!((report.amqp_port, report.erlang_port), (amqp, erlang));
    }
}
