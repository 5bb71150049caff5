//! Interprets what `ssh` prints when it cannot connect or loses a connection. Its exit status is
//! always 255, so the text is all there is.

use rmqtop_model::FailureKind;

/// A phrase in ssh's output and the failure it means; the first match counts.
const MARKS: [(&str, FailureKind); 22] = [
    (
        "REMOTE HOST IDENTIFICATION HAS CHANGED",
        FailureKind::HostKey,
    ),
    ("host key is known for", FailureKind::HostKey),
    ("Host key verification failed", FailureKind::HostKey),
    ("Permission denied (", FailureKind::Login),
    ("Too many authentication failures", FailureKind::Login),
    ("not responding", FailureKind::Timeout),
    ("timed out", FailureKind::Timeout),
    ("Connection refused", FailureKind::Refused),
    ("No route to host", FailureKind::Unreachable),
    ("Network is unreachable", FailureKind::Unreachable),
    ("Host is down", FailureKind::Unreachable),
    ("Could not resolve hostname", FailureKind::Unreachable),
    // The operator's own ssh set-up. It says nothing about the host, and only a person can fix it.
    ("Bad configuration option", FailureKind::Local),
    ("bad configuration options", FailureKind::Local),
    ("Bad owner or permissions", FailureKind::Local),
    ("Can't open user config file", FailureKind::Local),
    ("no argument after keyword", FailureKind::Local),
    ("Unsupported option", FailureKind::Local),
    ("Missing argument", FailureKind::Local),
    ("Connection reset", FailureKind::Lost),
    ("Connection closed", FailureKind::Lost),
    ("Broken pipe", FailureKind::Lost),
];

fn find(log: &str) -> Option<(FailureKind, String)> {
    let (mark, kind) = MARKS.iter().find(|(mark, _)| log.contains(mark))?;
    let line = log.lines().find(|line| line.contains(mark))?.trim();
    let line = line.strip_prefix("ssh: ").unwrap_or(line);
    Some((*kind, line.trim_matches('@').trim().to_owned()))
}

/// Why a connection could not be made.
pub(super) fn why_refused(log: &str) -> (FailureKind, String) {
    match find(log) {
        Some((FailureKind::HostKey, _)) => (FailureKind::HostKey, host_key(log)),
        Some((FailureKind::Login, line)) => {
            (FailureKind::Login, format!("the login was refused: {line}"))
        }
        Some((FailureKind::Local, line)) => {
            let text = format!("the ssh configuration on this machine cannot be used: {line}");
            (FailureKind::Local, text)
        }
        Some(found) => found,
        None => {
            let last = log.lines().rfind(|line| !line.trim().is_empty());
            let text = last.unwrap_or("ssh ended without a message");
            (FailureKind::Lost, text.trim().to_owned())
        }
    }
}

/// Whether the host accepted the connection, but its SSH server answered too late.
pub(super) fn was_too_slow(log: &str) -> bool {
    log.contains("timed out") && !log.contains("connect to host")
}

/// What `ssh` logs when a forwarded connection was not made: `channel 3: open failed: connect failed:
/// Connection refused`.
const NOT_OPENED: &str = ": open failed: ";

/// Why a forwarded connection was not made; `None` if that is not logged.
pub(super) fn why_closed(log: &str) -> Option<(FailureKind, String)> {
    let line = log.lines().rfind(|line| line.contains(NOT_OPENED))?;
    let (_, reason) = line.split_once(NOT_OPENED)?;
    let reason = reason.trim();
    let Some(reason) = reason.strip_prefix("connect failed: ") else {
        // "administratively prohibited: open failed"
        let text = format!(
            "its SSH server refuses to forward the connection ({reason}); see AllowTcpForwarding \
             and PermitOpen in its sshd_config"
        );
        return Some((FailureKind::Forward, text));
    };
    let kind = find(reason).map_or(FailureKind::Unreachable, |(kind, _)| kind);
    let reason = if kind == FailureKind::Refused {
        "connection refused"
    } else {
        reason
    };
    Some((kind, reason.to_owned()))
}

/// Why a connection ended.
pub(super) fn why_lost(log: &str) -> (FailureKind, String) {
    // Failures of forwarded ports do not explain why the connection ended.
    let own = log.lines().filter(|line| !line.contains(NOT_OPENED));
    let own: Vec<&str> = own.collect();
    match find(&own.join("\n")) {
        Some((kind, line)) => (kind, format!("the connection was lost: {line}")),
        None => (FailureKind::Lost, "the connection was lost".to_owned()),
    }
}

fn host_key(log: &str) -> String {
    if log.contains("HAS CHANGED") {
        let place = log
            .lines()
            .find_map(|line| line.trim().strip_prefix("Offending "))
            .map_or_default(|rest| format!(" ({})", rest.trim()));
        format!(
            "the host key has changed{place}; nothing is sent to it until its new key is \
             verified and put into known_hosts"
        )
    } else {
        "the host key is unknown; nothing is sent to it until the key is verified and put into \
         known_hosts"
            .to_owned()
    }
}

#[cfg(test)]
mod tests {
    use super::{why_closed, why_lost, why_refused};
    use rmqtop_model::FailureKind;

    #[test]
    fn connection_failures_are_classified() {
        // The lines are from OpenSSH 9.2.
        let cases = [
            (
                "ssh: connect to host h port 22: Connection refused\r\n",
                FailureKind::Refused,
            ),
            (
                "ssh: connect to host h port 22: Connection timed out",
                FailureKind::Timeout,
            ),
            (
                "Connection timed out during banner exchange",
                FailureKind::Timeout,
            ),
            (
                "ssh: connect to host h port 22: No route to host",
                FailureKind::Unreachable,
            ),
            (
                "ssh: Could not resolve hostname h: Name or service not known",
                FailureKind::Unreachable,
            ),
            (
                "root@h: Permission denied (publickey,password).",
                FailureKind::Login,
            ),
            (
                "No ED25519 host key is known for h and you have requested strict checking.\n\
                 Host key verification failed.",
                FailureKind::HostKey,
            ),
            (
                "kex_exchange_identification: Connection closed by remote host",
                FailureKind::Lost,
            ),
            ("something new", FailureKind::Lost),
            ("", FailureKind::Lost),
        ];
        for (log, kind) in cases {
            assert_eq!(why_refused(log).0, kind, "{log}");
        }
    }

    #[test]
    fn local_ssh_config_errors_are_not_blamed_on_the_host() {
        let cases = [
            "/x: line 1: Bad configuration option: foo\n/x: terminating, 1 bad configuration options",
            "Bad owner or permissions on /root/.ssh/config",
            "Can't open user config file /x: No such file or directory",
            "/x line 3: no argument after keyword \"port\"",
        ];
        for log in cases {
            let (kind, words) = why_refused(log);
            // `NotConfigured` would mean that the host has no SSH configured, which is not a
            // finding.
            assert_eq!(kind, FailureKind::Local, "{log}");
            assert!(!kind.proves_host_alive() && !kind.suggests_host_dead());
            let line = log.lines().next().unwrap_or_default();
            assert!(words.ends_with(line), "{words}");
            assert!(
                words.contains("ssh configuration on this machine"),
                "{words}"
            );
        }
    }

    #[test]
    fn changed_host_key_is_reported_with_its_known_hosts_line() {
        let log = "@@@@\n@    WARNING: REMOTE HOST IDENTIFICATION HAS CHANGED!     @\n@@@@\n\
                   Offending ED25519 key in /root/.ssh/known_hosts:3\n\
                   Host key verification failed.\n";
        let (kind, words) = why_refused(log);
        assert_eq!(kind, FailureKind::HostKey);
        assert!(
            words.contains("ED25519 key in /root/.ssh/known_hosts:3"),
            "{words}"
        );
    }

    #[test]
    fn a_refused_port_is_distinguished_from_disabled_forwarding() {
        let cases = [
            (
                "channel 2: open failed: connect failed: Connection refused\r\n",
                FailureKind::Refused,
                "connection refused",
            ),
            (
                "channel 2: open failed: connect failed: No route to host\r\n",
                FailureKind::Unreachable,
                "No route to host",
            ),
            (
                "channel 2: open failed: administratively prohibited: open failed\r\n",
                FailureKind::Forward,
                "AllowTcpForwarding",
            ),
        ];
        for (log, kind, words) in cases {
            let (found, text) = why_closed(log).unwrap();
            assert_eq!(found, kind, "{log}");
            assert!(text.contains(words), "{text}");
            assert_eq!(
                why_lost(log),
                (FailureKind::Lost, "the connection was lost".to_owned()),
                "it does not explain the end of the connection itself"
            );
        }
        assert_eq!(why_closed("Timeout, server h not responding."), None);
    }

    #[test]
    fn a_dead_host_is_a_timeout() {
        let (kind, words) = why_lost("Timeout, server 192.168.0.12 not responding.\r\n");
        assert_eq!(kind, FailureKind::Timeout);
        assert_eq!(
            words,
            "the connection was lost: Timeout, server 192.168.0.12 not responding."
        );
    }
}
