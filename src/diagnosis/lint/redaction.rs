//! What may be printed of a line: words that rmqtop knows, and the values of settings that hold no secret.
//! Everything else is left out, because a malformed line can have a password anywhere.

use rmqtop_model::syntax::keywords::{
    BALANCE, BLOCKS, GLOBAL, INSTANCE, OPTIONS, PROXY, RABBITMQ, SCRIPT, SECTIONS, SERVER,
    TIMEOUTS, has, near_miss,
};
use rmqtop_model::text::values;

/// More words that say nothing about a site.
const OTHERS: &str = "\
    --no-header --no-headers TRUE admin appsession auth auth_pass auth_type aux ax clitimeout contimeout crt \
    del dev do done echo elif else enable exit expect fi grep haproxy if include insecure-password ip \
    keepalived killall label level local0 local1 local2 local3 local4 local5 local6 local7 none \
    notification_email_from pgrep pidof pkill ps restart send send-binary service show-legends \
    shutdown-backup-sessions shutdown-sessions sleep smtp_server socket srvtimeout start stop sudo systemctl \
    then uri wc";

/// The words after which one value is printed.
const BEFORE_VALUES: &str = "\
    advert_int backend balance bind client clitimeout connect contimeout default_backend defaults dev \
    downinter exit fall fastinter frontend inter interface interval level listen log maxconn mode nbproc \
    notify notify_backup notify_fault notify_master notify_stop port priority queue rise script server sleep \
    smtp_server socket srvtimeout state tunnel unicast_src_ip use_backend virtual_router_id vrrp_instance \
    vrrp_script vrrp_sync_group weight";

/// The first parts of the keys of rabbitmq.conf whose values are printed.
const PUBLIC_KEYS: &str = "\
    auth_backends channel_max cluster_partition_handling consumer_timeout default_queue_type disk_free_limit \
    heartbeat listeners loopback_users max_message_size net_ticktime proxy_protocol queue_master_locator \
    vm_memory_high_watermark";

const VOCABULARY: [&str; 12] = [
    SECTIONS, PROXY, GLOBAL, SERVER, TIMEOUTS, OPTIONS, BALANCE, BLOCKS, INSTANCE, SCRIPT,
    RABBITMQ, OTHERS,
];

/// A line as it may be printed: up to its first word that could be a secret, and without its comment.
pub fn shown(line: &str) -> String {
    line.split('\n')
        .map(one_line)
        .collect::<Vec<_>>()
        .join("\n")
}

fn one_line(line: &str) -> String {
    let public = setting(line).unwrap_or_else(|| public_words(line));
    let (shown, rest) = line.split_at_checked(public).unwrap_or_default();
    if rest.trim().is_empty() || (rest.trim_start().starts_with('#') && public > 0) {
        shown.to_owned()
    } else {
        format!("{shown} …")
    }
}

/// How much of a line of rabbitmq.conf is public; `None` for a line of another file.
fn setting(line: &str) -> Option<usize> {
    let rest = line.trim_start().trim_start_matches(|c: char| {
        c.is_ascii_lowercase() || c.is_ascii_digit() || "._".contains(c)
    });
    let key = line.strip_suffix(rest)?.trim_start();
    let head = key.split('.').next()?;
    let Some(value) = rest.trim_start().strip_prefix('=').map(str::trim_start) else {
        return has(RABBITMQ, key).then_some(line.len() - rest.len());
    };
    let word = value
        .split([' ', '\t', '#'])
        .next()
        .filter(|it| has(PUBLIC_KEYS, head) && is_plain(it));
    let is_key = key.contains('.') || has(RABBITMQ, key) || near_miss(&[RABBITMQ], key).is_some();
    is_key.then(|| line.len() - word.map_or(rest.len(), |word| value.len() - word.len()))
}

/// Whether a value is a name, number, address or path, and not a login, URL or assignment.
fn is_plain(value: &str) -> bool {
    let is_port = |it: &str| it.chars().all(|c| c.is_ascii_digit() || c == '-');
    !value.contains(['=', '?', '\\', '#'])
        && value
            .rsplit_once(':')
            .is_none_or(|(host, port)| is_port(port) && !host.contains('@'))
}

fn public_words(line: &str) -> usize {
    let (mut end, mut public, mut values) = (0, 0, 0_u8);
    let mut is_script = false;
    for part in line.split_inclusive(char::is_whitespace) {
        end += part.len();
        let (word, is_first) = (part.trim(), public == 0);
        if word.is_empty() {
            continue;
        }
        let bare = word.trim_matches(|c| "[]{}()$|;&`".contains(c));
        let is_known =
            (bare.is_empty() && word.len() <= 2) || VOCABULARY.iter().any(|list| has(list, bare));
        let is_flag = (bare.len() == 2 && bare.starts_with('-')) || has("-eq -ne -ef 0 1", bare);
        let is_start =
            is_first && (values::ip(word).is_ok() || near_miss(&VOCABULARY, word).is_some());
        if !(is_known || is_flag || is_start || (values > 0 && is_plain(word))) {
            break;
        }
        public = end - (part.len() - word.len());
        // A password may be a keyword itself: `auth_pass keepalived`.
        if is_script || has("auth auth_pass insecure-password echo send -p -u", word) {
            break;
        }
        is_script = word == "script" || word.starts_with("notify");
        values = if is_first && word == "server" {
            2
        } else {
            values
                .saturating_sub(1)
                .max(has(BEFORE_VALUES, word).into())
        };
    }
    public
}
