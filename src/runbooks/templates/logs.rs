//! Owns a host's rsyslog and logrotate rules for HAProxy and keepalived: one log file each,
//! whatever syslog facility they use. The rules apply per host, not per cluster.

use super::{Edit, Marks};

/// A program with a log file of its own.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Log {
    /// The prefix of its program name in syslog.
    pub program: &'static str,
    /// Its file.
    pub path: &'static str,
}

/// What rsyslog listens to, besides the host's own syslog socket.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Input {
    /// Nothing else.
    AsItIs,
    /// Messages that programs on the host send to 127.0.0.1 over UDP.
    Loopback,
}

/// Only what rsyslog needs to receive messages from programs on its own host.
const RECEIVE: [&str; 2] = [
    "module(load=\"imudp\")",
    "input(type=\"imudp\" address=\"127.0.0.1\" port=\"514\")",
];

/// The edit to our rsyslog rules that writes each of `logs`; `None` if they are up to date.
///
/// Later rules still get every message, since one may forward them to another machine. The short
/// form of the action respects the host's default mode and group for log files.
pub(crate) fn rsyslog(lines: &[String], logs: &[Log], input: Input) -> Option<Edit> {
    let receive = RECEIVE.iter().filter(|_| input == Input::Loopback);
    let mut body: Vec<String> = receive.map(ToString::to_string).collect();
    body.extend(logs.iter().flat_map(|Log { program, path }| {
        let rule = format!(":programname, startswith, \"{program}\" {{");
        [rule, format!("    {path}"), "}".to_owned()]
    }));
    ours(lines, body)
}

/// The edit to our logrotate rule that rotates each of `logs`; `None` if it is up to date.
pub(crate) fn logrotate(lines: &[String], logs: &[Log]) -> Option<Edit> {
    let paths: Vec<&str> = logs.iter().map(|log| log.path).collect();
    if paths.is_empty() {
        return ours(lines, Vec::new());
    }
    let rule = "    daily\n    rotate 14\n    missingok\n    notifempty\n    compress\n    delaycompress\n    \
                sharedscripts\n    postrotate\n        systemctl kill -s HUP rsyslog.service\n    endscript\n}";
    let begin = format!("{} {{", paths.join(" "));
    let body = std::iter::once(begin).chain(rule.lines().map(str::to_owned));
    ours(lines, body.collect())
}

fn ours(lines: &[String], body: Vec<String>) -> Option<Edit> {
    let marks = Marks::of("this host");
    let drop: Vec<usize> = marks.range(lines).collect();
    if body.is_empty() && drop.is_empty() {
        return None;
    }
    Edit::of(lines, drop, marks.around("logs-setup", body))
}

#[cfg(test)]
mod tests {
    use super::{Input, Log, logrotate, rsyslog};

    const LOGS: [Log; 2] = [
        Log {
            program: "haproxy",
            path: "/var/log/haproxy.log",
        },
        Log {
            program: "Keepalived",
            path: "/var/log/keepalived.log",
        },
    ];

    #[test]
    fn rules_are_written_once_and_respect_existing_ones() {
        let first = rsyslog(&[], &LOGS, Input::Loopback).unwrap();
        assert!(first.text.iter().any(|line| line.contains("127.0.0.1")));
        assert_eq!(rsyslog(&first.text, &LOGS, Input::Loopback), None);
        // The HAProxy package has since installed its own rule.
        let [_, keepalived] = LOGS;
        let second = rsyslog(&first.text, &[keepalived], Input::AsItIs).unwrap();
        assert_eq!(second.drop.len(), first.text.len());
        assert!(!second.text.iter().any(|line| line.contains("haproxy")));
    }

    #[test]
    fn writes_nothing_if_no_rule_is_missing() {
        assert_eq!(rsyslog(&[], &[], Input::AsItIs), None);
        assert_eq!(logrotate(&[], &[]), None);
        let rule = logrotate(&[], &LOGS).unwrap();
        assert_eq!(
            rule.text[1],
            "/var/log/haproxy.log /var/log/keepalived.log {"
        );
        assert_eq!(logrotate(&rule.text, &LOGS), None);
    }
}
