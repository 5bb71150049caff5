//! Owns the queries to a host whose role in the cluster is not known yet. The scripts are constants
//! and only read. Only the lines of haproxy.cfg that matter leave the host: binds, servers,
//! statistics page and socket, and never a password.

use crate::shell::argv::Argv;
use rmqtop_scripts::read::{HAPROXY_OUTLINE, SURROUNDINGS};

pub(crate) fn surroundings() -> Argv {
    Argv::new("sh", ["-c", SURROUNDINGS])
}

pub(crate) fn haproxy() -> Argv {
    Argv::new("sh", ["-c", HAPROXY_OUTLINE])
}

#[cfg(test)]
mod tests {
    use rmqtop_scripts::read::{HAPROXY_OUTLINE, SURROUNDINGS};
    use std::process::Command;

    fn shell(script: &str) -> String {
        let said = Command::new("sh").args(["-c", script]).output().unwrap();
        String::from_utf8(said.stdout).unwrap()
    }

    #[test]
    fn scripts_complete_on_a_host_without_the_programs() {
        let text = shell(SURROUNDINGS);
        assert!(text.starts_with("uid "), "{text}");
        assert!(text.ends_with("end\n"), "{text}");
        assert!(shell(HAPROXY_OUTLINE).ends_with("end\n"));
    }

    /// Runs the script on a made-up /proc, in which every unit has the main process 1.
    /// Processes 6 and 7 belong to an ordinary user.
    #[test]
    fn a_unit_counts_only_if_it_is_made_for_the_program() {
        let root = tempfile::tempdir().unwrap();
        for (pid, name, cgroup) in [
            ("1", "cron", "cron.service"),
            ("2", "keepalived", "cron.service"),
            ("3", "haproxy", "keepalived.service"),
            ("4", "haproxy", "lb.service"),
            ("5", "beam.smp", "session-1.scope"),
            ("6", "beam.smp", "session-2.scope"),
            ("7", "beam.smp", "web.service/rabbitmq.service"),
        ] {
            let process = root.path().join(pid);
            std::fs::create_dir(&process).unwrap();
            std::os::unix::fs::symlink(name, process.join("exe")).unwrap();
            let uid = if pid > "5" { 54321 } else { 0 };
            for (file, text) in [
                ("status", format!("Uid:\t{uid}\t{uid}\t{uid}\t{uid}\n")),
                ("comm", format!("{name}\n")),
                ("cgroup", format!("0::/system.slice/{cgroup}\n")),
                ("cmdline", "beam\0-s\0rabbit\0boot\0".to_owned()),
                ("environ", "A=secret\0RABBITMQ_NODENAME=a@mq1\0".to_owned()),
            ] {
                std::fs::write(process.join(file), text).unwrap();
            }
        }
        let systemd = "systemctl() { case $* in *MainPID*) echo 1 ;; \
                       *ExecStart*lb.service) echo path=/usr/sbin/haproxy ;; esac; }; \
                       sudo() { false; }\n";
        let script = SURROUNDINGS.replace("/proc/", &format!("{}/", root.path().display()));
        let text = shell(&format!("{systemd}{script}"));
        let found = "broker 5\nnode a@mq1\nprocess beam.smp\nprocess haproxy\nprocess keepalived\n\
                     unit haproxy lb runs\nend\n";
        assert!(text.ends_with(found), "{text}");
    }

    /// Runs the script on a temporary file.
    #[test]
    fn haproxy_passwords_never_leave_the_host() {
        let file = tempfile::NamedTempFile::new().unwrap();
        let text = "global\n  stats socket /run/h.sock level admin\nuserlist u\n  user a insecure-password canary\n\
                    listen mq\n  bind :5671 ssl crt /etc/canary.pem\n  server a b:5672 check sni str(canary)\n\
                    frontend s\n  stats auth admin:canary\n  stats uri /s\n  http-request set-header A canary\n";
        std::fs::write(file.path(), text).unwrap();
        let path = file.path().to_str().unwrap();
        let of_file = HAPROXY_OUTLINE.replace("${given:-/etc/haproxy/haproxy.cfg}", path);
        let said = shell(&of_file);
        assert!(!said.contains("canary"), "{said}");
        for line in [
            "|stats socket /run/h.sock level admin",
            "|stats auth admin",
            "|bind :5671 ssl",
            "|server a b:5672",
            "|stats uri /s",
        ] {
            assert!(said.lines().any(|found| found == line), "{line} of {said}");
        }
        assert_eq!(said.lines().count(), text.lines().count() + 2);
    }
}
