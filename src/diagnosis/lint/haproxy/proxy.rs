//! A proxy with its `default-server` lines at hand, so that a question about one of a thousand servers does
//! not read the lines of all the others.

use rmqtop_model::{Line, Section};

pub(super) struct Proxy<'a> {
    parsed: rmqtop_model::Proxy<'a>,
    /// The nearest first.
    default_servers: Vec<&'a Line>,
}

impl<'a> std::ops::Deref for Proxy<'a> {
    type Target = rmqtop_model::Proxy<'a>;

    fn deref(&self) -> &Self::Target {
        &self.parsed
    }
}

impl<'a> Proxy<'a> {
    pub(super) fn all(sections: &'a [Section]) -> Vec<Self> {
        rmqtop_model::Proxy::all(sections)
            .into_iter()
            .map(|parsed| {
                let lines = std::iter::once(&parsed.own)
                    .chain(&parsed.defaults)
                    .flat_map(|it| it.lines.iter().rev());
                Self {
                    default_servers: lines
                        .filter(|it| it.keyword() == "default-server")
                        .collect(),
                    parsed,
                }
            })
            .collect()
    }

    fn lines_of(&self, server: &'a Line) -> impl Iterator<Item = &'a Line> {
        std::iter::once(server).chain(
            self.default_servers
                .iter()
                .copied()
                .filter(|it| it.number < server.number),
        )
    }

    pub(super) fn has(&self, server: &'a Line, word: &str) -> bool {
        self.lines_of(server).any(|line| line.has(word))
    }

    pub(super) fn value(&self, server: &'a Line, word: &str) -> Option<&'a str> {
        self.lines_of(server).find_map(|line| line.value_of(word))
    }
}
