//! Owns the lints for a member's rabbitmq.conf, and for mismatches between members or with HAProxy.
//! Settings in Erlang terms override that file; only their names are considered.

use super::document::Document;
use super::rules::{
    CUT_VALUE, DISK_LIMIT, GUEST, LARGE_SEGMENT, LintRule, MEMBERS_DIFFER, MEMORY_LIMIT,
    ONLY_LOCAL, OVERRIDDEN, PARTITIONS, PROXY_PROTOCOL, REFUSED, SHORT_HEARTBEAT, UNKNOWN_KEY,
};
use super::{ClusterFacts, Defect};
use crate::findings::Severity;
use rmqtop_model::syntax::rabbitmq::{HIDDEN, read, values};
use rmqtop_model::{ConfSetting, Line, MetadataStore, Proxy, Section};
use std::collections::BTreeMap;

/// The default of `disk_free_limit`, in bytes.
pub(super) const SMALL_DISK: u64 = 50_000_000;
/// The largest share of the memory that RabbitMQ's production checklist recommends.
const MEMORY: f64 = 0.7;
/// The shortest heartbeat that RabbitMQ's example file recommends, in seconds.
const HEARTBEAT: u64 = 6;
/// Settings that clients notice, with the default if it is the same in every release.
const SHARED: [(&str, Option<&str>); 9] = [
    ("auth_backends.1", None),
    ("cluster_partition_handling", Some("ignore")),
    ("consumer_timeout", None),
    ("default_queue_type", None),
    ("heartbeat", Some("60")),
    ("max_message_size", None),
    ("net_ticktime", Some("60")),
    ("proxy_protocol", Some("false")),
    ("queue_master_locator", None),
];

/// A setting that has no effect.
static IGNORED: LintRule = LintRule {
    severity: Severity::Info,
    ..PARTITIONS
};
/// A limit at which no client can publish.
static NO_MEMORY: LintRule = LintRule {
    severity: Severity::Critical,
    ..MEMORY_LIMIT
};

/// A member with its settings.
struct MemberSettings<'a> {
    /// The host or folder that its files share.
    owner: &'a str,
    says: BTreeMap<&'a str, Said<'a>>,
    /// The names of settings in its Erlang terms.
    terms: Vec<&'a str>,
}

/// An effective setting, with its file.
#[derive(Clone, Copy)]
struct Said<'a> {
    source: &'a Document,
    setting: ConfSetting<'a>,
}

impl Said<'_> {
    fn defect(&self, rule: &'static LintRule, words: impl Into<String>) -> Defect {
        let (source, setting) = (self.source, self.setting);
        source.defect(rule, setting.line, setting.key, words)
    }

    fn value(&self) -> Option<&str> {
        Some(self.setting.value).filter(|value| *value != HIDDEN)
    }
}

impl<'a> MemberSettings<'a> {
    fn all(sources: &[&'a Document], terms: &[&'a Document]) -> Vec<Self> {
        let mut members: Vec<Self> = Vec::new();
        for source in sources.iter().copied() {
            let owner = owner(&source.name);
            let own = terms.iter().filter(|it| self::owner(&it.name) == owner);
            let terms = || {
                let is_part = |c: char| !c.is_alphanumeric() && c != '_';
                own.flat_map(|it| it.text.split(is_part)).collect()
            };
            let at = members.iter().position(|it| it.owner == owner);
            let at = at.unwrap_or_else(|| {
                let says = BTreeMap::new();
                members.push(Self {
                    owner,
                    says,
                    terms: terms(),
                });
                members.len() - 1
            });
            let said = read(&source.text).settings.into_iter();
            let said = said.map(|setting| (setting.key, Said { source, setting }));
            if let Some(member) = members.get_mut(at) {
                member.says.extend(said);
            }
        }
        members
    }

    /// The setting, unless Erlang terms replace it.
    fn says(&self, key: &str) -> Option<Said<'a>> {
        let said = self.says.get(key).copied();
        said.filter(|_| !self.is_replaced(key))
    }

    fn is_replaced(&self, key: &str) -> bool {
        self.terms.contains(&key.split('.').next().unwrap_or(key))
    }
}

/// Whether a file is a list of Erlang terms, like advanced.config. In other files `[` starts a
/// section heading.
pub(super) fn is_terms(text: &str) -> bool {
    let mut lines = text.lines().map(str::trim_start);
    let first = lines.find(|line| !line.is_empty() && !line.starts_with('%'));
    let rest = first.and_then(|line| line.strip_prefix('['));
    rest.is_some_and(|rest| !rest.starts_with(char::is_alphanumeric))
}

/// The host that a file came from, or else its directory if it has a standard file name.
fn owner(name: &str) -> &str {
    if let Some((host, _)) = name.split_once(":/") {
        return host;
    }
    if let Some((folder, _)) = name.split_once("conf.d/") {
        return folder;
    }
    let files = ["rabbitmq.conf", "advanced.config", "rabbitmq.config"];
    let mut folders = files.iter().filter_map(|file| name.strip_suffix(file));
    folders.next().unwrap_or(name)
}

pub(super) fn lint(
    sources: &[&Document],
    terms: &[&Document],
    proxies: &[&Document],
    known: &ClusterFacts,
) -> Vec<Defect> {
    let mut defects: Vec<Defect> = sources.iter().flat_map(|it| lines(it)).collect();
    let members = MemberSettings::all(sources, terms);
    for member in &members {
        defects.extend(partitions(member, known));
        defects.extend(limits(member));
        defects.extend(doors(member));
    }
    if let Some((first, others)) = members.split_first() {
        let differ = others.iter().flat_map(|other| differ(first, other, known));
        defects.extend(differ);
        let greets = proxies
            .iter()
            .filter_map(|proxy| proxy.in_force(|all| greeting(proxy, all, &members)));
        defects.extend(greets);
    }
    defects
}

/// Lines that have no effect, or more effect than intended.
fn lines(source: &Document) -> Vec<Defect> {
    let config = read(&source.text);
    // RabbitMQ tells the format of a file by its extension.
    let file = source.name.rsplit('/').next();
    if matches!(file, Some("rabbitmq.config" | "advanced.config")) {
        let words = "RabbitMQ does not start: a `.config` file holds Erlang terms, and `key = value` belongs in rabbitmq.conf";
        let first = config.settings.first().map_or(1, |setting| setting.line);
        return vec![source.defect(&REFUSED, first, "", words)];
    }
    let refused = config.refused.iter().map(|line| {
        // A host sends this sign alone for a line that it cannot decode.
        let words = if source.line(*line) == "\u{fffd}" {
            "this line is not UTF-8: RabbitMQ does not start"
        } else {
            "RabbitMQ does not start with this line: it is neither `key = value` nor a comment"
        };
        source.defect(&REFUSED, *line, "", words)
    });
    let all = &config.settings;
    let mut earlier = BTreeMap::new();
    let overridden = all.iter().filter_map(|next| {
        let setting = earlier.insert(next.key, next)?;
        let words = format!("line {} sets this again, and the last line wins", next.line);
        Some(source.defect(&OVERRIDDEN, setting.line, setting.key, words))
    });
    let mut defects: Vec<Defect> = refused.chain(overridden).collect();
    defects.extend(
        earlier
            .values()
            .filter_map(|setting| of_setting(source, setting)),
    );
    defects
}

fn of_setting(source: &Document, setting: &ConfSetting<'_>) -> Option<Defect> {
    let ConfSetting { line, key, .. } = *setting;
    let (rule, words) = if let Some(objection) = values::objection(setting) {
        (&REFUSED, format!("{objection}: RabbitMQ does not start"))
    } else if let Some(unknown) = values::unknown(key) {
        let hint = unknown
            .meant
            .map_or_default(|meant| format!("; it has `{meant}`"));
        (
            &UNKNOWN_KEY,
            format!("RabbitMQ has no such key, and does not start with it{hint}"),
        )
    } else if values::overfills_segment(setting) {
        (
            &LARGE_SEGMENT,
            "a segment holds at most 65535 entries".to_owned(),
        )
    } else if values::is_cut_short(setting, source.line(line)) {
        (
            &CUT_VALUE,
            "the value ends at the `#`, where a comment begins".to_owned(),
        )
    } else {
        return None;
    };
    Some(source.defect(rule, line, key, words))
}

fn partitions(member: &MemberSettings<'_>, known: &ClusterFacts) -> Option<Defect> {
    let said = member.says("cluster_partition_handling")?;
    if known.store == Some(MetadataStore::Khepri) {
        let words = "Khepri, this cluster's metadata store, ignores this setting";
        return Some(said.defect(&IGNORED, words));
    }
    // One of two members is not a majority: with pause_minority both would stop.
    let has_majority = known.members.is_empty() || known.members.len() > 2;
    (has_majority && said.value() == Some("ignore")).then(|| {
        let words =
            "after a network partition both sides keep running separately, unless the metadata \
             store is Khepri";
        said.defect(&PARTITIONS, words)
            .better("cluster_partition_handling = pause_minority")
    })
}

fn limits(member: &MemberSettings<'_>) -> Vec<Defect> {
    let share = member.says("vm_memory_high_watermark.relative");
    let memory = share.and_then(|said| {
        let share: f64 = said.value()?.parse().ok()?;
        if share <= 0.0 {
            let words = "at 0 the memory alarm is always on, and no client can publish";
            return Some(said.defect(&NO_MEMORY, words));
        }
        (share > MEMORY).then(|| {
            let words = "this leaves the system less than 30 % of the memory";
            said.defect(&MEMORY_LIMIT, words)
        })
    });
    // RabbitMQ ignores the absolute limit if there is a relative one.
    let is_relative = member.says("disk_free_limit.relative").is_some();
    let disk = member.says("disk_free_limit.absolute");
    let disk = disk
        .filter(|said| !is_relative && said.setting.bytes().is_some_and(|size| size <= SMALL_DISK));
    let disk = disk.map(|said| {
        let words = "publishers are blocked only when the disk is almost full";
        said.defect(&DISK_LIMIT, words)
    });
    let beat = member.says("heartbeat").and_then(|said| {
        let seconds: u64 = said.value()?.parse().ok()?;
        let words = "below 6 seconds live connections are closed whenever the network is busy";
        (1..HEARTBEAT)
            .contains(&seconds)
            .then(|| said.defect(&SHORT_HEARTBEAT, words))
    });
    memory.into_iter().chain(disk).chain(beat).collect()
}

/// Checks who may connect, and from where.
fn doors(member: &MemberSettings<'_>) -> Vec<Defect> {
    let anywhere = [
        ("loopback_users", "none"),
        ("loopback_users.guest", "false"),
    ];
    let mut anywhere = anywhere.iter().filter_map(|(key, value)| {
        let said = member.says(key)?;
        (said.value() == Some(*value)).then_some(said)
    });
    // If the default user has another name, guest never existed.
    let has_other = member.is_replaced("default_user")
        || member
            .says("default_user")
            .is_some_and(|said| said.value() != Some("guest"));
    let guest = anywhere.next().filter(|_| !has_other).map(|said| {
        let words = "if the user guest still exists, it may connect from any host";
        said.defect(&GUEST, words)
    });
    let all = |head: &'static str| {
        let says = member.says.iter();
        says.filter(move |(key, _)| key.starts_with(head))
            .map(|(_, said)| *said)
    };
    let is_elsewhere = ["tcp_listeners", "ssl_listeners"]
        .iter()
        .any(|term| member.terms.contains(term));
    let is_local = |said: Said<'_>| {
        let begins = ["127.", "::1", "[::1]", "localhost:", "unix:", "local:"];
        begins.iter().any(|it| said.setting.value.starts_with(it))
    };
    let has_tls = all("listeners.ssl").next().is_some() || is_elsewhere;
    let listener = all("listeners.tcp.").next();
    let listener = listener.filter(|_| !has_tls && all("listeners.tcp.").all(is_local));
    let listener = listener.map(|said| {
        let words = "only programs on this host can connect to the broker";
        said.defect(&ONLY_LOCAL, words)
    });
    guest.into_iter().chain(listener).collect()
}

/// Settings that differ between members in ways that clients would notice.
fn differ(
    first: &MemberSettings<'_>,
    other: &MemberSettings<'_>,
    known: &ClusterFacts,
) -> Vec<Defect> {
    let has_no_effect = |key: &str| {
        key == "cluster_partition_handling" && known.store == Some(MetadataStore::Khepri)
    };
    let shared = SHARED.iter().filter(|(key, _)| !has_no_effect(key));
    let differ = shared.filter_map(|(key, default)| {
        if first.is_replaced(key) || other.is_replaced(key) {
            return None;
        }
        let (one, two) = (first.says(key), other.says(key));
        let value = |said: Option<Said<'_>>| match said {
            Some(said) => said.value().map(str::to_owned),
            None => default.map(str::to_owned),
        };
        let (here, there) = (value(two)?, value(one)?);
        let (place, elsewhere, value) = match (two, one) {
            (Some(two), _) => (two, first, there.clone()),
            (None, one) => (one?, other, here.clone()),
        };
        let owner = elsewhere.owner.trim_end_matches('/');
        let words = format!("{key} is {value} on {owner}");
        (here != there).then(|| place.defect(&MEMBERS_DIFFER, words))
    });
    differ.collect()
}

/// Checks that HAProxy and the brokers agree on the PROXY protocol, provided that all brokers are
/// set alike.
fn greeting(
    proxy: &Document,
    sections: &[Section],
    members: &[MemberSettings<'_>],
) -> Option<Defect> {
    let expects = |member: &MemberSettings<'_>| {
        let said = member.says("proxy_protocol");
        said.is_some_and(|said| said.value() == Some("true"))
    };
    let expected = expects(members.first()?);
    let is_clear =
        |it: &MemberSettings<'_>| expects(it) == expected && !it.is_replaced("proxy_protocol");
    if !members.iter().all(is_clear) {
        return None;
    }

    let is_amqp = |line: &&Line| {
        let address = line.word(2).unwrap_or_default();
        [":5672", ":5671"]
            .iter()
            .any(|port| address.ends_with(port))
    };
    let server = Proxy::all(sections).iter().find_map(|it| {
        it.servers()
            .find(|line| is_amqp(line) && it.sends_proxy_header(line) != expected)
    })?;
    let words = if expected {
        "the brokers expect the PROXY protocol, and refuse every client that comes through this server"
    } else {
        "the brokers do not expect the PROXY protocol, and refuse every client that comes through this \
         server"
    };
    Some(proxy.defect(&PROXY_PROTOCOL, server.number, "", words))
}
