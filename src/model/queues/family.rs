//! Families: names that differ only by generated parts, such as process ids, UUIDs, counters and pod suffixes.
//! Applications, the Overview, findings, the timeline and plans all group by this rule.

use crate::name::VhostName;
use crate::text::Shown;
use regex::Regex;
use serde::{Deserialize, Serialize};
use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::sync::LazyLock;

/// Fewer queues than this are easier to read by their own names.
pub const SMALLEST: usize = 3;
/// The lengths of 128 random bits in base64, and of a Nano ID. Both may contain `-` and `_`.
const ID_LENGTHS: [usize; 2] = [22, 21];
/// So many random parts in one place show that a part of the same length there is random too.
const WITNESSES: usize = 4;

/// Queues that share a line.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct QueueGroup(pub Membership);

#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum Membership {
    Family(VhostName, Shown),
    /// They hold messages, and nothing enters or leaves them.
    Parked,
}

impl fmt::Display for QueueGroup {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.0 {
            Membership::Family(vhost, pattern) => write!(f, "queues {pattern} of vhost {vhost}"),
            Membership::Parked => f.write_str("parked queues"),
        }
    }
}

const fn is_vowel(byte: u8) -> bool {
    matches!(
        byte.to_ascii_lowercase(),
        b'a' | b'e' | b'i' | b'o' | b'u' | b'y'
    )
}

fn longest_run(text: &str, fits: impl Fn(u8) -> bool) -> usize {
    let runs = text.as_bytes().split(|byte| !fits(*byte));
    runs.map(<[u8]>::len).max().unwrap_or(0)
}

/// How often a character of one class stands beside one of the other.
fn switches(text: &str, one: fn(&u8) -> bool, other: fn(&u8) -> bool) -> usize {
    let pairs = text.bytes().zip(text.bytes().skip(1));
    pairs
        .filter(|(left, right)| (one(left) && other(right)) || (other(left) && one(right)))
        .count()
}

fn case_switches(text: &str) -> usize {
    switches(text, u8::is_ascii_lowercase, u8::is_ascii_uppercase)
}

/// The percentage of `text` that is in runs of small letters which could be spoken.
fn spoken_percent(text: &str) -> usize {
    let runs = text.split(|c: char| !c.is_ascii_lowercase());
    let spoken = runs.filter(|run| {
        run.len() >= 3 && run.bytes().filter(|byte| is_vowel(*byte)).count() * 4 >= run.len()
    });
    spoken.map(str::len).sum::<usize>() * 100 / text.len().max(1)
}

fn is_hex(word: &str) -> bool {
    word.bytes().all(|byte| byte.is_ascii_hexdigit())
}

/// Whether a word of letters and digits looks like a hash or a random id.
fn is_random(word: &str) -> bool {
    if word.len() < 4 || !word.bytes().all(|byte| byte.is_ascii_alphanumeric()) {
        return false;
    }
    let mixes = switches(word, u8::is_ascii_digit, u8::is_ascii_alphabetic);
    let hex_run = longest_run(word, |byte| byte.is_ascii_hexdigit());
    if is_hex(word) {
        return word.len() >= 8 || mixes >= 2 || (mixes == 1 && word.len() >= 6);
    }
    // Kubernetes draws its suffixes from an alphabet without vowels.
    let is_pod_suffix = word.len() >= 5
        && word
            .bytes()
            .all(|byte| b"bcdfghjklmnpqrstvwxz2456789".contains(&byte));
    let consonants = longest_run(word, |byte| byte.is_ascii_lowercase() && !is_vowel(byte));
    let is_jumbled = mixes >= 3
        || (word.len() >= 6 && (mixes >= 2 || case_switches(word) * 3 > word.len()))
        || (word.len() >= 8
            && consonants >= 5
            && word.bytes().filter(|byte| is_vowel(*byte)).count() * 5 < word.len());
    let is_long_id = word.len() >= 20 && mixes >= 3 && consonants >= 6;
    is_pod_suffix
        || is_long_id
        || (hex_run >= 12 && mixes >= 1)
        || (is_jumbled && spoken_percent(word) < 30)
}

/// Replaces the ids that contain separators.
fn without_ids(name: &str) -> Cow<'_, str> {
    static ID: LazyLock<Regex> = LazyLock::new(|| {
        let pattern = "X{8}([-_]X{4}){3}[-_]X{12}|X{2}(:X{2}){5}".replace('X', "[0-9a-fA-F]");
        Regex::new(&pattern).expect("a constant pattern")
    });
    for length in ID_LENGTHS {
        let parts = name
            .len()
            .checked_sub(length)
            .and_then(|at| name.split_at_checked(at));
        if let Some((head, tail)) = parts
            && !head.ends_with(char::is_alphanumeric)
            && tail
                .bytes()
                .all(|byte| byte.is_ascii_alphanumeric() || b"-_".contains(&byte))
            && (head == "amq.gen-" || (case_switches(tail) >= 2 && spoken_percent(tail) < 45))
        {
            return Cow::Owned(format!("{}*", ID.replace_all(head, "*")));
        }
    }
    ID.replace_all(name, "*")
}

/// The words of a name, and each character between them.
fn pieces(mut name: &str) -> impl Iterator<Item = &str> {
    std::iter::from_fn(move || {
        let word = name
            .find(|c: char| !c.is_alphanumeric())
            .unwrap_or(name.len());
        let (piece, rest) = name.split_at_checked(word.max(name.chars().next()?.len_utf8()))?;
        name = rest;
        Some(piece)
    })
}

/// What stays of a word with a generated part. A version such as `v2` was chosen by somebody.
fn stem(word: &str) -> Option<&str> {
    let letters = word.trim_end_matches(|c: char| c.is_ascii_digit());
    if word == "*" || is_random(word) {
        return Some("");
    }
    (letters.len() < word.len() && letters != "v" && !letters.ends_with('V')).then_some(letters)
}

/// `suspect` is the position of a piece that counts as generated, whatever it looks like.
fn starred(name: &str, suspect: Option<usize>) -> String {
    let mut pattern = String::with_capacity(name.len());
    for (place, piece) in pieces(name).enumerate() {
        let Some(stem) = (suspect == Some(place))
            .then_some("")
            .or_else(|| stem(piece))
        else {
            pattern.push_str(piece);
            continue;
        };
        pattern.push_str(stem);
        // Generated parts in a row share one star.
        let bare = pattern.trim_end_matches(['-', '_', '.', ':', '#', '/', ' ']);
        if bare.ends_with('*') {
            pattern.truncate(bare.len());
        } else {
            pattern.push('*');
        }
    }
    pattern
}

/// The name with `*` for its generated parts.
pub fn pattern(name: &str) -> String {
    starred(&without_ids(name), None)
}

/// The pattern of each name. Some random ids happen to look like words; their siblings in the same scope, which is a
/// user or a virtual host, give them away.
pub fn patterns<S: Ord>(names: &[(S, &str)]) -> Vec<String> {
    let bare: Vec<Cow<'_, str>> = names.iter().map(|(_, name)| without_ids(name)).collect();
    let own: Vec<String> = bare.iter().map(|name| starred(name, None)).collect();
    let all = || {
        names
            .iter()
            .map(|(scope, _)| scope)
            .zip(bare.iter().zip(&own))
    };
    let mut witnesses: BTreeMap<_, BTreeMap<&str, BTreeSet<&str>>> = BTreeMap::new();
    for (scope, (name, pattern)) in all() {
        for word in pieces(name).filter(|word| pattern.contains('*') && is_random(word)) {
            let alike = witnesses
                .entry((scope, word.len(), is_hex(word)))
                .or_default();
            alike.entry(pattern).or_default().insert(word);
        }
    }
    all()
        .map(|(scope, (name, pattern))| {
            let adopted = pieces(name).enumerate().find_map(|(place, word)| {
                let alike = witnesses.get(&(scope, word.len(), is_hex(word)))?;
                let wider = starred(name, Some(place));
                // A pattern with fewer words could be another application's.
                let is_in_place = pieces(&wider).count()
                    >= pieces(pattern).count() - usize::from(stem(word).is_some());
                let is_proven = alike.get(wider.as_str())?.len() >= WITNESSES && wider != "*";
                (is_proven && is_in_place && wider != *pattern).then_some(wider)
            });
            adopted.unwrap_or_else(|| pattern.clone())
        })
        .collect()
}

/// One thing, or a family of them.
#[derive(Debug)]
pub struct FamilyGroup<'a, T> {
    /// `None` for a thing that stands alone.
    pub pattern: Option<Shown>,
    pub first: &'a T,
    pub members: Vec<&'a T>,
}

/// Groups `things`, in the order of each group's first member. `key` gives the scope and the name.
pub fn group<'a, T, S: Ord>(
    things: &'a [T],
    key: impl Fn(&'a T) -> (S, &'a str),
) -> Vec<FamilyGroup<'a, T>> {
    let names: Vec<(S, &str)> = things.iter().map(key).collect();
    let patterns = patterns(&names);
    let keyed = || {
        names
            .iter()
            .map(|(scope, _)| scope)
            .zip(&patterns)
            .zip(things)
    };
    let mut families: BTreeMap<_, Vec<&T>> = BTreeMap::new();
    for (key, thing) in keyed() {
        families.entry(key).or_default().push(thing);
    }
    keyed()
        .filter_map(|(key, first)| {
            if families.get(&key)?.len() < SMALLEST {
                return Some(FamilyGroup {
                    pattern: None,
                    first,
                    members: vec![first],
                });
            }
            Some(FamilyGroup {
                pattern: Some(Shown::new(key.1)),
                first,
                members: families.remove(&key)?,
            })
        })
        .collect()
}

/// A regular expression that matches the `chosen` names and no other of `all`, if a short one does.
pub fn regex<'a>(chosen: &BTreeSet<&str>, all: impl Iterator<Item = &'a str>) -> Option<String> {
    const MOST_EXCEPTIONS: usize = 5;
    let pairs = chosen.first()?.chars().zip(chosen.last()?.chars());
    let prefix: String = pairs
        .map_while(|(one, other)| (one == other).then_some(one))
        .collect();
    let lengths = chosen
        .iter()
        .map(|name| name.chars().count() - prefix.chars().count());
    let shape = format!(
        "{}.{{{},{}}}$",
        regex::escape(&prefix),
        lengths.clone().min()?,
        lengths.max()?
    );
    let compiled = Regex::new(&format!("^{shape}")).ok()?;
    let others: Vec<String> = all
        .filter(|name| compiled.is_match(name) && !chosen.contains(name))
        .map(regex::escape)
        .collect();
    match others.len() {
        0 => Some(format!("^{shape}")),
        1..=MOST_EXCEPTIONS => Some(format!("^(?!{}$){shape}", others.join("$)(?!"))),
        _ => None,
    }
}

/// The names of queues for a sentence, with `reply_* x60` for a family. Each has its virtual host if that is given.
pub fn summary(queues: &[(Option<&VhostName>, &str)]) -> Vec<String> {
    let words = |group: FamilyGroup<'_, (Option<&VhostName>, &str)>| {
        let (vhost, name) = *group.first;
        let name = match group.pattern {
            Some(pattern) => format!("{pattern} x{}", group.members.len()),
            None => Shown::new(name).to_string(),
        };
        match vhost.filter(|vhost| vhost.0.raw() != "/") {
            Some(vhost) => format!("{name} in vhost {vhost}"),
            None => name,
        }
    };
    group(queues, |queue| *queue)
        .into_iter()
        .map(words)
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn generated_parts_become_stars() {
        for (name, expected) in [
            (
                "nova-compute:10108:036df465-e711-4f70-bdbe-82302c6d5210",
                "nova-compute:*",
            ),
            (
                "rabbitConnectionFactory#211e2fa:17",
                "rabbitConnectionFactory#*",
            ),
            ("amq.gen-90_zrRWvpFH3m0J1QpH40A", "amq.gen-*"),
            ("amq.gen--0_zrRWvpFH3m0J1Qp-40A", "amq.gen-*"),
            ("api-7d9f8b6c5d-xkzqp", "api-*"),
            ("compute.cmp001.example", "compute.cmp*.example"),
            (
                "mqtt-subscription-thermostat-00328ce57bbcqos1",
                "mqtt-subscription-thermostat-*",
            ),
            (
                "host_Shop_bus_9fyyyyrmbrjxbhu1bdpx3cgcrq",
                "host_Shop_bus_*",
            ),
            ("sensor/aa:bb:0c:dd:e1:ff", "sensor/*"),
            ("job.01ARZ3NDEKTSV4RRFFQ69G5FAV.done", "job.*.done"),
            ("bestellung-größe-12", "bestellung-größe-*"),
        ] {
            assert_eq!(pattern(name), expected);
        }
    }

    #[test]
    fn chosen_names_stay() {
        for name in [
            "billing-v2",
            "Shop.CustomerOrderSubmitted",
            "OrderPlacedV2",
            "oauth2proxy",
            "s3uploader",
            "log4j",
            "b2b.facade",
            "ORDERS_EU_WEST_priority",
            "nightschedule",
            "SAPToCRMSyncQueue",
            "",
            "订单",
        ] {
            assert_eq!(pattern(name), name);
        }
    }

    #[test]
    fn siblings_give_an_id_away_only_in_their_scope() {
        let names = [
            "c-k3j9x2qb",
            "c-9x8w7zzt",
            "c-q1w2r3t4",
            "c-zz5x0p1m",
            "c-amonitur",
            "c-backup",
        ];
        let mut scoped: Vec<_> = names.iter().map(|name| (1, *name)).collect();
        scoped.push((2, "c-amonitur"));
        assert_eq!(
            patterns(&scoped),
            ["c-*", "c-*", "c-*", "c-*", "c-*", "c-backup", "c-amonitur"]
        );
    }

    #[test]
    fn virtual_hosts_are_never_merged() {
        let vhosts = ["t1", "t2"].map(VhostName::new);
        let [one, other] = vhosts.each_ref().map(Some);
        let queues = [(one, "q.1"), (other, "q.2"), (one, "q.3"), (one, "q.4")];
        assert_eq!(summary(&queues), ["q.* x3 in vhost t1", "q.2 in vhost t2"]);
    }

    #[test]
    fn a_regex_spares_the_names_that_were_not_chosen() {
        let all = ["job.a1", "job.b22", "job.c3", "orders"];
        assert_eq!(
            regex(&["job.a1", "job.b22"].into(), all.into_iter()).unwrap(),
            r"^(?!job\.c3$)job\..{2,3}$"
        );
    }
}
