//! Owns a configuration that HAProxy reads from several files. They are judged as one, because a
//! proxy inherits the `defaults` of an earlier file; each defect then goes back to its own file.

use super::{Defect, Kind, Source};
use rmqtop_model::IntoTree;
use rmqtop_model::syntax::haproxy::sections;
use std::collections::BTreeSet;

/// The files of one HAProxy, in the order in which it reads them.
pub(super) struct Joined(pub(super) Vec<Source>);

impl Joined {
    /// Puts their whole in the place of files that are parts of one configuration: only one of them has
    /// a `global` section, and no proxy is defined twice. Those of several hosts are not.
    pub(super) fn gather(sources: &mut Vec<Source>) -> Option<Self> {
        let parts = sources.iter().filter(|it| it.kind() == Kind::Haproxy);
        let parts: Vec<&Source> = parts.collect();
        // Otherwise a last line would run into the next file.
        if parts.len() < 2 || !parts.iter().all(|it| it.text.ends_with('\n')) {
            return None;
        }
        let (mut mains, mut others, mut proxies) = (Vec::new(), Vec::new(), BTreeSet::new());
        for part in parts {
            let all = sections(&part.text);
            let is_proxy = |kind| matches!(kind, "listen" | "frontend" | "backend");
            let own = all.iter().filter(|it| is_proxy(it.kind()));
            let own = own.map(|it| (it.kind().to_owned(), it.name().map(str::to_owned)));
            let own: BTreeSet<_> = own.into_set();
            if !proxies.is_disjoint(&own) {
                return None;
            }
            proxies.extend(own);
            let is_main = all.iter().any(|it| it.kind() == "global");
            if is_main { &mut mains } else { &mut others }.push(part.clone());
        }
        let [main] = mains.as_slice() else {
            return None;
        };
        sources.retain(|it| others.iter().all(|other| other.name != it.name));
        let place = sources.iter_mut().find(|it| it.name == main.name);
        let joined = Self([mains, others].concat());
        *place? = joined.whole();
        Some(joined)
    }

    /// The text of all files, under the name of the first.
    pub(super) fn whole(&self) -> Source {
        Source {
            name: self.name().to_owned(),
            text: self.0.iter().map(|part| part.text.as_str()).collect(),
        }
    }

    /// Puts the files in the place of the whole.
    pub(super) fn split(self, sources: &mut Vec<Source>, defects: &mut [Defect]) {
        for defect in defects.iter_mut().filter(|it| it.file == self.name()) {
            let (file, line) = self.place(defect.line);
            (defect.file, defect.line) = (file.to_owned(), line);
            // The words may begin with another line of the same section.
            let other = defect.words.strip_prefix("line ");
            if let Some((number, rest)) = other.and_then(|it| it.split_once(' '))
                && let Ok(number) = number.parse()
            {
                defect.words = format!("line {} {rest}", self.place(number).1);
            }
        }
        if let Some(at) = sources.iter().position(|it| it.name == self.name()) {
            sources.splice(at..=at, self.0);
        }
    }

    fn name(&self) -> &str {
        self.0.first().map_or("", |first| &first.name)
    }

    /// The file that has this line of the whole, and its number there.
    fn place(&self, line: usize) -> (&str, usize) {
        let mut left = line;
        for part in &self.0 {
            let length = part.text.lines().count();
            if left <= length {
                return (&part.name, left);
            }
            left -= length;
        }
        (self.name(), line)
    }
}
