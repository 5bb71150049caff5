//! Owns what decides how the programs of a host start: the broker's files without their secrets, and
//! the settings of the kernel, `SELinux` and the Erlang cookie that matter to them.

use super::files::environment;
use super::{Payload, Script};
use crate::model::text::Shown;
use serde::{Deserialize, Serialize};

/// One line for each fact, with its name first, and the files after them. Of rabbitmq.conf only the
/// values that a rule compares leave the host, of Erlang terms only the names of such settings.
const TEXT: &str = concat!(
    environment!(),
    r#"say() { if [ -r "$2" ]; then echo "$1 $(head -n 1 "$2")"; fi; }
if [ -s /var/lib/rmqtop/monitor.password ]; then echo 'monitor 1'; fi
say nonlocal4 /proc/sys/net/ipv4/ip_nonlocal_bind
say nonlocal6 /proc/sys/net/ipv6/ip_nonlocal_bind
say enforcing /sys/fs/selinux/enforce
say connects /sys/fs/selinux/booleans/haproxy_connect_any
if [ -r /etc/selinux/config ]; then sed -n 's/^SELINUX=/selinux /p' /etc/selinux/config; fi
cookie="$(getent passwd rabbitmq | cut -d : -f 6)/.erlang.cookie"
if [ -f "$cookie" ] &&
    ! grep -qsE '^[^#]*(ERLANG_COOKIE=|-setcookie)' /etc/rabbitmq/rabbitmq-env.conf /etc/default/rabbitmq-server; then
    echo "cookie $(stat -L -c '%U %a' "$cookie") $(systemctl show "$service" --property=User --value)"
fi
show() {
    if [ ! -f "$1" ]; then return; fi
    if [ ! -r "$1" ]; then exit 77; fi
    echo "file ${1#"$box_root"}"
    awk "$2" "$1"
}
# The environment overrides the files for AMQP, and they override it for Erlang.
set_in_files() {
    cat "$box_root$new" "$box_root${others:-/etc/rabbitmq/conf.d}"/*.conf 2> /dev/null |
        sed -n "s/^[[:space:]]*$1[[:space:]]*=[[:space:]]*\([^#[:space:]]*\).*/\1/p" | tail -n 1 | sed 's/.*://' | grep .
}
main=$(set_to CONFIG_FILE)
main=${main:-/etc/rabbitmq/rabbitmq}
# A node that finds the old format does not read the new one.
case $main in *.conf) old= ;; *) old=${main%.config}.config ;; esac
main=${main%.conf}
new=${main%.config}.conf
if [ -n "$old" ] && [ -f "$box_root$old" ]; then new=; fi
# The files of a container that is stopped cannot be seen.
if [ -n "$box_root" ] && [ ! -d "$box_root/etc" ]; then exit 69; fi
others=$(set_to CONFIG_FILES)
port=$(set_to NODE_PORT | grep -x '[1-9][0-9]*')
echo "amqp ${port:-$(set_in_files 'listeners\.tcp\.[^=[:space:]]*')}"
erlang=$(set_in_files 'distribution\.listener\.port_range\.min' || set_to DIST_PORT)
echo "erlang ${erlang:-${port:+$((port + 20000))}}"
for file in "$box_root$new" "$box_root${others:-/etc/rabbitmq/conf.d}"/*.conf; do
    show "$file" '
    {
        sub(/\r$/, "")
        accepted = match($0, /# rmqtop: accept .*/) ? substr($0, RSTART) : ""
        sub(/#.*/, "")
        gsub(/^[ \t]+|[ \t]+$/, "")
        at = index($0, "=")
        key = at ? substr($0, 1, at - 1) : ""
        sub(/[ \t]+$/, "", key)
        if ($0 == "") shown = ""
        else if (!at) shown = $1 == "include" ? "include …" : "…"
        else if (substr($0, at + 1) ~ /^[ \t]*$/) shown = key " ="
        else if (key ~ /^(listeners|loopback_users|disk_free_limit|vm_memory_high_watermark|auth_backends)(\.|$)/ ||
            key ~ /^(cluster_name|cluster_partition_handling|consumer_timeout|default_queue_type|default_user)$/ ||
            key ~ /^(channel_max|heartbeat|max_message_size|net_ticktime|proxy_protocol|queue_master_locator)$/)
            shown = $0
        else shown = key " = …"
        print "|" shown (shown != "" && accepted != "" ? " " : "") accepted
    }'
done
advanced=$(set_to ADVANCED_CONFIG_FILE)
for file in "$box_root$old" "$box_root${advanced:-/etc/rabbitmq/advanced.config}"; do
    show "$file" '
    BEGIN { known = "auth_backends|cluster_partition_handling|consumer_timeout|default_queue_type|default_user" \
        "|disk_free_limit|heartbeat|loopback_users|max_message_size|net_ticktime|proxy_protocol" \
        "|queue_master_locator|ssl_listeners|tcp_listeners|vm_memory_high_watermark" }
    {
        sub(/%.*/, "")
        shown = NR == 1 ? "[" : ""
        while (match($0, known)) {
            shown = shown " " substr($0, RSTART, RLENGTH)
            $0 = substr($0, RSTART + RLENGTH)
        }
        print "|" shown
    }'
done
echo end
"#
);

pub(super) const SCRIPT: Script = Script {
    text: TEXT,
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
    use super::{TEXT, read};
    use std::process::Command;

    /// Runs the script on a host with these files.
    fn on_host(conf: &str, terms: &str) -> (String, Vec<Vec<String>>) {
        let folder = tempfile::tempdir().unwrap();
        std::fs::write(folder.path().join("rabbitmq.conf"), conf).unwrap();
        std::fs::write(folder.path().join("advanced.config"), terms).unwrap();
        let script = TEXT.replace("/etc/rabbitmq", folder.path().to_str().unwrap());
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
        let script = TEXT.replace("/etc/rabbitmq", folder.path().to_str().unwrap());
        let words = ["-c", &script, "rmqtop", "rabbit@a", "no-such-unit"];
        let said = Command::new("sh").args(words).output().unwrap();
        let report = read(&String::from_utf8(said.stdout).unwrap()).unwrap();
        assert_eq!((report.amqp_port, report.erlang_port), (amqp, erlang));
    }
}
