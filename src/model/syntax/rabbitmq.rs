//! Owns the language of rabbitmq.conf (the cuttlefish grammar): one `key = value` per line, and
//! comments that start with `#`.

pub mod values;

/// The placeholder for a value that was redacted on its host.
pub const HIDDEN: &str = "…";

/// The key prefixes that identify such a file.
const HEADS: &[&str] = &[
    "auth_http",
    "auth_ldap",
    "auth_oauth2",
    "classic_queue",
    "collect_statistics_interval",
    "definitions",
    "deprecated_features",
    "frame_max",
    "management_agent",
    "mqtt",
    "prometheus",
    "queue_leader_locator",
    "quorum_queue",
    "raft",
    "stomp",
    "tcp_listen_options",
    "web_mqtt",
    "web_stomp",
    "auth_backends",
    "auth_mechanisms",
    "channel_max",
    "cluster_formation",
    "cluster_name",
    "cluster_partition_handling",
    "consumer_timeout",
    "default_pass",
    "default_queue_type",
    "default_user",
    "default_vhost",
    "disk_free_limit",
    "heartbeat",
    "listeners",
    "load_definitions",
    "loopback_users",
    "management",
    "max_message_size",
    "net_ticktime",
    "proxy_protocol",
    "queue_master_locator",
    "ssl_options",
    "vm_memory_high_watermark",
];

/// A line `key = value`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ConfSetting<'a> {
    /// The line number, from 1.
    pub line: usize,
    /// The key as written: `listeners.tcp.default`.
    pub key: &'a str,
    /// The value, without a trailing comment.
    pub value: &'a str,
}

/// The parsed contents of a file.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct RabbitmqConfig<'a> {
    /// Its settings; if a key is repeated, the last one wins.
    pub settings: Vec<ConfSetting<'a>>,
    /// Lines that are neither a setting nor a comment: a node does not start with them.
    pub refused: Vec<usize>,
}

/// Reads a file.
pub fn read(text: &str) -> RabbitmqConfig<'_> {
    let mut config = RabbitmqConfig::default();
    for (line, text) in (1..).zip(text.lines()) {
        let text = text.split('#').next().unwrap_or_default().trim();
        // Included files are not read.
        if text.is_empty() || text.split_whitespace().next() == Some("include") {
            continue;
        }
        let pair = text.split_once('=');
        let pair = pair.map(|(key, value)| (key.trim(), value.trim()));
        let is_key = |key: &str| !key.is_empty() && !key.contains(char::is_whitespace);
        match pair.filter(|(key, value)| is_key(key) && !value.is_empty()) {
            Some((key, value)) => config.settings.push(ConfSetting { line, key, value }),
            None => config.refused.push(line),
        }
    }
    config
}

/// Whether this is a RabbitMQ file: kernel settings and others have the same syntax.
pub fn is_rabbitmq_conf(text: &str) -> bool {
    let config = read(text);
    let mut heads = config.settings.iter().map(ConfSetting::head);
    let is_log = |it: &ConfSetting<'_>| {
        [
            "log.console",
            "log.file.level",
            "log.default.level",
            "log.connection.",
        ]
        .iter()
        .any(|key| it.key.starts_with(key))
    };
    heads.any(|head| HEADS.contains(&head)) || config.settings.iter().any(is_log)
}

impl ConfSetting<'_> {
    /// The first part of its key.
    pub fn head(&self) -> &str {
        self.key.split('.').next().unwrap_or_default()
    }

    /// Its value as a number of bytes: `50MB`, `2GiB`, `1073741824`.
    pub fn bytes(&self) -> Option<u64> {
        let digits = self
            .value
            .trim_end_matches(|c: char| c.is_ascii_alphabetic());
        let unit = self.value.get(digits.len()..)?.to_lowercase();
        let (base, power): (u64, u32) = match unit.as_str() {
            "" => (1, 0),
            "k" | "ki" | "kib" => (1024, 1),
            "m" | "mi" | "mib" => (1024, 2),
            "g" | "gi" | "gib" => (1024, 3),
            "t" | "ti" | "tib" => (1024, 4),
            "kb" => (1000, 1),
            "mb" => (1000, 2),
            "gb" => (1000, 3),
            "tb" => (1000, 4),
            _ => return None,
        };
        let number: u64 = digits.trim().parse().ok()?;
        number.checked_mul(base.checked_pow(power)?)
    }
}

#[cfg(test)]
mod tests {
    use super::{is_rabbitmq_conf, read};

    /// A real node rejected these invalid lines, and used the last of several values.
    #[test]
    fn a_line_is_a_setting_a_comment_or_an_error() {
        let text = "# a = b\r\nheartbeat = 33\r\n\nheartbeat=44 # more\nheartbeat\nheartbeat =\nheart beat = 5\n";
        let config = read(text);
        let said = config.settings.iter();
        let said: Vec<_> = said.map(|it| (it.line, it.key, it.value)).collect();
        assert_eq!(said, [(2, "heartbeat", "33"), (4, "heartbeat", "44")]);
        assert_eq!(config.refused, [5, 6, 7]);
    }

    #[test]
    fn parses_sizes_with_units() {
        let bytes = |value: &str| read(&format!("a = {value}")).settings[0].bytes();
        assert_eq!(bytes("50MB"), Some(50_000_000));
        assert_eq!(bytes("2GiB"), Some(2_147_483_648));
        assert_eq!(bytes("1000"), Some(1000));
        assert_eq!(bytes("0.4"), None);
        assert_eq!(bytes("99999999999TB"), None);
    }

    #[test]
    fn kernel_settings_are_not_mistaken_for_rabbitmq_conf() {
        assert!(is_rabbitmq_conf("listeners.tcp.default = 5672\n"));
        assert!(!is_rabbitmq_conf("net.ipv4.ip_nonlocal_bind = 1\n"));
        assert!(!is_rabbitmq_conf("local0.* /var/log/haproxy.log\n"));
    }
}
