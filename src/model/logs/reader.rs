//! Owns the source that reads new lines from the logs of a host, and what its lines mean.
//!
//! The broker writes a file. What `HAProxy` and keepalived send to syslog is in systemd's journal,
//! together with what systemd says about all three; some hosts write `HAProxy`'s lines to a file only
//! (`log 127.0.0.1`, or its chroot without the journal's socket).

pub mod entries;
pub mod lines;

use crate::readings::source::Payload;
use crate::readings::spec::Script;
use rmqtop_scripts::read::LOGS;

pub(crate) const SCRIPT: Script = Script {
    text: LOGS,
    read: |text| lines::read(text).map(Payload::Logs),
};

#[cfg(test)]
mod tests {
    use super::lines;
    use rmqtop_scripts::read::LOGS;
    use std::path::Path;
    use std::process::Command;

    /// Runs the script on a test log, as a node's host would.
    fn run(log: &Path, place: &str) -> String {
        let shell = format!(
            "systemctl() {{ echo Environment=RABBITMQ_LOGS={}; }}\n{LOGS}",
            log.display()
        );
        let services = ["sh", "a@b", "none-1", "", "none-2", "none-3", place];
        let output = Command::new("sh")
            .args(["-c", &shell])
            .args(services)
            .output();
        String::from_utf8(output.unwrap().stdout).unwrap()
    }

    #[test]
    fn a_log_that_is_not_found_is_named() {
        let folder = tempfile::tempdir().unwrap();
        let page = lines::read(&run(&folder.path().join("a.log"), "")).unwrap();
        let place = format!("no log at {}/a.log", folder.path().display());
        assert!(page.closed[0].raw().contains(&place), "{page:?}");
    }

    #[test]
    fn syslog_names_are_asked_for_only_while_the_service_is_not_active() {
        let shell = format!(
            "systemctl() {{ case $* in *lb) echo ActiveState=active ;; *) echo inactive ;; esac; }}\n\
             journalctl() {{ echo \"$*\"; }}\n{LOGS}"
        );
        let arguments = ["-c", &shell, "sh", "", "mq", "", "lb", "vrrp.service", ""];
        let output = Command::new("sh").args(arguments).output().unwrap();
        let text = String::from_utf8(output.stdout).unwrap();
        for asked in [
            " _SYSTEMD_UNIT=mq.service + UNIT=mq.service\n",
            " _SYSTEMD_UNIT=lb.service + UNIT=lb.service\n",
            " UNIT=vrrp.service + SYSLOG_IDENTIFIER=Keepalived + SYSLOG_IDENTIFIER=Keepalived_vrrp ",
        ] {
            assert!(text.contains(asked), "{asked} in {text}");
        }
    }

    #[test]
    fn programs_of_other_services_and_of_containers_are_left_out() {
        let rows = [
            ("keepalived.service", true),
            ("rc-local.service", true),
            ("session-4.scope", true),
            ("neutron-l3-agent.service", false),
            ("keepalived@dmz.service", false),
            ("docker-0a1b.scope", false),
        ];
        for (unit, is_shown) in rows {
            let shell = format!(
                "systemctl() {{ :; }}\n\
                 journalctl() {{ echo '{{\"_SYSTEMD_UNIT\":\"{unit}\",\"MESSAGE\":\"marked\"}}'; }}\n{LOGS}"
            );
            let arguments = ["-c", &shell, "sh", "", "mq", "", "lb", "keepalived", ""];
            let output = Command::new("sh").args(arguments).output().unwrap();
            let text = String::from_utf8(output.stdout).unwrap();
            assert_eq!(text.contains("marked"), is_shown, "{unit}: {text}");
        }
    }

    #[test]
    fn the_script_continues_where_it_stopped() {
        let folder = tempfile::tempdir().unwrap();
        let log = folder.path().join("a.log");
        let lines = |text: &str| -> Vec<String> {
            let all = text.lines().filter(|line| !line.starts_with("entry"));
            all.filter_map(|line| line.strip_prefix("file broker ").map(str::to_owned))
                .collect()
        };
        let place = |text: &str| text.lines().next_back().unwrap().split_at(5).1.to_owned();
        let many: Vec<String> = (0..300).map(|n| format!("line {n}\n")).collect();
        let many = many.concat();
        std::fs::write(&log, format!("{many}half a")).unwrap();
        let first = run(&log, "");
        assert_eq!(
            (lines(&first).len(), lines(&first)[0].as_str()),
            (200, "line 100")
        );
        std::fs::write(&log, format!("{many}half a line\nand one\n")).unwrap();
        let second = run(&log, &place(&first));
        assert_eq!(lines(&second), ["half a line", "and one"]);
        assert_eq!(lines(&run(&log, &place(&second))), Vec::<String>::new());
        // A new file in its place is read from its beginning.
        std::fs::rename(&log, folder.path().join("old.log")).unwrap();
        std::fs::write(&log, "new\n").unwrap();
        assert_eq!(lines(&run(&log, &place(&second))), ["new"]);
        let much = format!("{}\n", "x".repeat(300)).repeat(1000);
        std::fs::write(&log, format!("{many}{much}")).unwrap();
        let after = run(&log, &place(&first));
        assert!(
            after.contains("gap broker") && lines(&after).len() == 200,
            "{after}"
        );
    }
}
