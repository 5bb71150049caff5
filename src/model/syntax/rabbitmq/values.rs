//! The settings of rabbitmq.conf that RabbitMQ rejects: misspelt keys, and values of the wrong type.

use super::{ConfSetting, HIDDEN};
use crate::syntax::keywords::{RABBITMQ, has, near_miss};

/// The keys of every series and its bundled plugins; `*` stands for any one part. `tests/schemas/check` writes them.
const KEYS: &str = include_str!("keys.txt");

/// A key that no release has.
#[derive(Debug, PartialEq, Eq)]
pub struct UnknownKey {
    /// The key that has its words, with other separators.
    pub meant: Option<&'static str>,
}

fn is_known(key: &str) -> bool {
    KEYS.lines().any(|known| {
        let mut parts = key.split('.');
        let mut wanted = known.split('.');
        wanted.all(|wanted| {
            parts
                .next()
                .is_some_and(|part| wanted == "*" || wanted == part)
        }) && parts.next().is_none()
    })
}

/// `None` also for a key that may belong to another vendor's plugin, which would begin with a name of its own.
pub fn unknown(key: &str) -> Option<UnknownKey> {
    let is_plain = |c: char| c.is_ascii_alphanumeric() || "._-".contains(c);
    if !key.chars().all(is_plain) || is_known(key) {
        return None;
    }
    let meant = KEYS.lines().find(|known| {
        known.len() == key.len() && known.split(['.', '_']).eq(key.split(['.', '_', '-']))
    });
    let is_foreign = key.split_once('.').is_some_and(|(head, _)| {
        KEYS.lines()
            .all(|known| known.split('.').next() != Some(head))
    });
    (meant.is_some() || !is_foreign).then_some(UnknownKey { meant })
}

/// Whether a `#` in the middle of the value on this line begins a comment. Newer releases take single quotes.
pub fn is_cut_short(setting: &ConfSetting<'_>, line: &str) -> bool {
    let Some((before, after)) = line.split_once('#') else {
        return false;
    };
    let is_inside =
        !before.ends_with(char::is_whitespace) && after.starts_with(|c: char| !c.is_whitespace());
    let is_secret = setting.key.contains("pass") || setting.key.contains("secret");
    let is_complete = setting.value.parse::<f64>().is_ok() || has("true false", setting.value);
    is_inside && !setting.value.starts_with('\'') && (is_secret || !is_complete)
}

/// Whether it gives a segment of a quorum queue more entries than its index of 16 bits can count.
pub fn overfills_segment(setting: &ConfSetting<'_>) -> bool {
    let is_too_large = |entries: u64| entries > u16::MAX.into();
    has(
        "raft.segment_max_entries quorum_queue.segment_max_entries",
        setting.key,
    ) && setting.value.parse().is_ok_and(is_too_large)
}

/// Why RabbitMQ does not start with this setting.
pub fn objection(setting: &ConfSetting<'_>) -> Option<String> {
    if !is_known(setting.key)
        && let Some(words) = misspelt(setting.key)
    {
        return Some(words);
    }
    Some(format!("`{}` takes {}", setting.key, wanted(setting)?))
}

/// Compares the key up to its first unknown part.
pub(crate) fn misspelt(key: &str) -> Option<String> {
    let mut starts = key
        .match_indices('.')
        .take(3)
        .filter_map(|(at, _)| key.get(..at))
        .chain([key]);
    starts.find_map(|start| {
        Some(format!(
            "`{start}` is not a key, but `{}` is",
            near_miss(&[RABBITMQ], start)?
        ))
    })
}

/// What the value should be, if it is not.
fn wanted(setting: &ConfSetting<'_>) -> Option<&'static str> {
    let value =
        Some(setting.value.trim_matches('\'')).filter(|it| *it != HIDDEN && !it.contains('$'))?;
    let is_port = |text: &str| text.parse::<u16>().is_ok();
    let (fits, wanted) = match setting.key {
        "cluster_partition_handling" => (
            has("ignore pause_minority autoheal pause_if_all_down", value),
            "ignore, pause_minority, autoheal or pause_if_all_down",
        ),
        "proxy_protocol" | "log.console" | "ssl_options.fail_if_no_peer_cert" => {
            (has("true false", value), "true or false")
        }
        "ssl_options.verify" => (
            has("verify_peer verify_none", value),
            "verify_peer or verify_none",
        ),
        "log.console.level" | "log.file.level" => (
            has(
                "debug info notice warning error critical alert emergency none",
                value,
            ),
            "a level such as info or warning",
        ),
        "heartbeat"
        | "channel_max"
        | "frame_max"
        | "net_ticktime"
        | "consumer_timeout"
        | "handshake_timeout"
        | "max_message_size"
        | "collect_statistics_interval" => (
            value.parse::<i64>().is_ok(),
            "a whole number without a unit",
        ),
        "vm_memory_high_watermark.relative" => (
            value.parse().is_ok_and(|it: f64| it <= 1.0),
            "a fraction such as 0.6",
        ),
        "disk_free_limit.relative" => (value.parse::<f64>().is_ok(), "a number such as 1.5"),
        "management.tcp.port" | "management.ssl.port" | "management.listener.port" => {
            (is_port(value), "a port")
        }
        key if key.starts_with("listeners.tcp.") || key.starts_with("listeners.ssl.") => (
            value.rsplit(':').next().is_some_and(is_port),
            "PORT or ADDRESS:PORT",
        ),
        _ => return None,
    };
    (!fits).then_some(wanted)
}

#[cfg(test)]
mod tests {
    use super::{KEYS, objection};
    use crate::syntax::rabbitmq::{HIDDEN, read};

    #[test]
    fn no_key_of_any_release_is_taken_for_a_typing_error() {
        for key in KEYS.lines() {
            let line = format!("{} = {HIDDEN}", key.replace('*', "a"));
            assert_eq!(objection(&read(&line).settings[0]), None);
        }
    }
}
