//! Owns which settings are in force in a proxy of haproxy.cfg: its own, and those that it inherits from
//! `defaults` and `default-server`.

use super::{Line, Section};
use crate::syntax::limits::DEPTH;
use std::collections::BTreeMap;
use std::time::Duration;

/// A proxy with the `defaults` from which it inherits, the nearest first.
#[derive(Debug, Clone)]
pub struct Proxy<'a> {
    /// Its own section.
    pub own: &'a Section,
    /// The `defaults` sections that it inherits from.
    pub defaults: Vec<&'a Section>,
}

impl<'a> Proxy<'a> {
    /// The proxies among the sections of a file.
    pub fn all(all: &'a [Section]) -> Vec<Self> {
        let mut named: BTreeMap<&str, &'a Section> = BTreeMap::new();
        for section in all.iter().rev().filter(|it| it.kind() == "defaults") {
            named.extend(section.name().map(|name| (name, section)));
        }
        let parent = |section: &Section| named.get(section.head.value_of("from")?).copied();
        let (mut proxies, mut above) = (Vec::new(), None);
        for own in all {
            if own.kind() == "defaults" {
                above = Some(own);
            } else if matches!(own.kind(), "listen" | "frontend" | "backend") {
                let first = if own.head.value_of("from").is_some() {
                    parent(own)
                } else {
                    above
                };
                proxies.push(Self {
                    own,
                    defaults: std::iter::successors(first, |it| parent(it))
                        .take(DEPTH)
                        .collect(),
                });
            }
        }
        proxies
    }

    /// The line in force among those that begin with these words.
    pub fn says(&self, words: &[&str]) -> Option<&'a Line> {
        let begins = |line: &&Line| {
            (0..)
                .zip(words)
                .all(|(at, word)| line.word(at) == Some(*word))
        };
        let all = std::iter::once(&self.own).chain(&self.defaults);
        let mut found = all.filter_map(|section| section.lines.iter().rfind(begins));
        found.next()
    }

    /// The line that sets the timeout of a side, such as `client`, and its value. Before 2.1,
    /// `clitimeout` and `srvtimeout` do so too.
    pub fn timeout(&self, side: &str) -> Option<(&'a Line, &'a str)> {
        let sets = |line: &'a Line| {
            let at = match (line.keyword(), side) {
                ("clitimeout", "client") | ("srvtimeout", "server") => 1,
                ("timeout", _) if line.word(1) == Some(side) => 2,
                _ => return None,
            };
            Some((line, line.word(at)?))
        };
        let mut all = std::iter::once(&self.own).chain(&self.defaults);
        all.find_map(|section| section.lines.iter().rev().find_map(sets))
    }

    /// The lines of its servers.
    pub fn servers(&self) -> impl Iterator<Item = &'a Line> {
        let servers = self.own.lines.iter();
        servers.filter(|line| ["server", "server-template"].contains(&line.keyword()))
    }

    /// The lines that give a server its settings, the nearest first: its own, all `default-server`
    /// lines above it, and those of the `defaults`.
    fn lines_of(&self, server: &'a Line) -> impl Iterator<Item = &'a Line> {
        let above = self
            .own
            .lines
            .iter()
            .rev()
            .filter(|line| line.number < server.number);
        let inherited = self
            .defaults
            .iter()
            .flat_map(|section| section.lines.iter().rev());
        let defaults = above
            .chain(inherited)
            .filter(|line| line.keyword() == "default-server");
        std::iter::once(server).chain(defaults)
    }

    /// Whether a server has this setting.
    pub fn has(&self, server: &'a Line, word: &str) -> bool {
        self.lines_of(server).any(|line| line.has(word))
    }

    /// The value of a server's setting.
    pub fn value(&self, server: &'a Line, word: &str) -> Option<&'a str> {
        self.lines_of(server).find_map(|line| line.value_of(word))
    }

    /// The longest time until a server that refuses connections is DOWN (configuration manual 5.2:
    /// `inter`, `fastinter`, `fall`); `None` without a check, or if a setting cannot be read.
    pub fn detection(&self, server: &'a Line) -> Option<Duration> {
        let value = |word| self.value(server, word);
        let usual = value("inter").unwrap_or("2s");
        let failing = duration(value("fastinter").unwrap_or(usual))?;
        let fall: u32 = value("fall").unwrap_or("3").parse().ok()?;
        let all = duration(usual)?.checked_add(failing.checked_mul(fall.checked_sub(1)?)?);
        all.filter(|_| self.has(server, "check") && !server.has("no-check"))
    }

    /// Its `bind` lines.
    pub fn binds(&self) -> impl Iterator<Item = &'a Line> {
        self.own.all("bind")
    }

    /// Whether it speaks HTTP.
    pub fn is_http(&self) -> bool {
        self.says(&["mode"]).and_then(|mode| mode.word(1)) == Some("http")
    }

    /// Whether HAProxy begins connections to this server with a PROXY header.
    pub fn sends_proxy_header(&self, server: &'a Line) -> bool {
        let mut words = self
            .lines_of(server)
            .flat_map(|line| line.words.iter().rev());
        words
            .find(|it| it.text.trim_start_matches("no-").starts_with("send-proxy"))
            .is_some_and(|it| !it.text.starts_with("no-"))
    }
}

/// A time as HAProxy reads it: milliseconds, unless it has a unit.
pub fn duration(text: &str) -> Option<Duration> {
    let digits = text.trim_end_matches(|c: char| c.is_ascii_alphabetic());
    let number: u64 = digits.parse().ok()?;
    let unit = match text.get(digits.len()..)? {
        "us" => return Some(Duration::from_micros(number)),
        "" | "ms" => 1,
        "s" => 1000,
        "m" => 60_000,
        "h" => 3_600_000,
        "d" => 86_400_000,
        _ => return None,
    };
    Some(Duration::from_millis(number.checked_mul(unit)?))
}

#[cfg(test)]
mod tests {
    use super::Proxy;
    use crate::syntax::haproxy::sections;

    #[test]
    fn detection_time_uses_the_nearest_setting() {
        let all = sections(
            "defaults\n default-server fall 2\nlisten mq\n server usual a:1 check\n \
             default-server inter 5s\n server article b:1 check fall 3\n \
             server quick c:1 check fastinter 1000\n server unchecked d:1\n \
             server variable e:1 check inter \"$EVERY\"\n",
        );
        let proxy = Proxy::all(&all).remove(0);
        let seconds = proxy
            .servers()
            .map(|it| Some(proxy.detection(it)?.as_secs()));
        assert_eq!(
            seconds.collect::<Vec<_>>(),
            [Some(4), Some(15), Some(6), None, None]
        );
    }
}
