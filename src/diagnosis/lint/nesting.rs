//! Finds an application of advanced.config whose settings stand inside those of another, where nothing reads them.

use super::Defect;
use super::document::Document;
use super::rules::NESTED_APPLICATION;

/// The depth of a setting: `[{rabbit, [{`.
const SETTING: usize = 4;

pub(super) fn lint(document: &Document) -> Vec<Defect> {
    let lines = if document.host().is_some() {
        // `read/settings.sh` sends only the names of settings, and this word.
        let numbered = (1..).zip(document.text.lines());
        let marked = numbered.filter(|(_, line)| line.contains(" nested"));
        marked.map(|(number, _)| number).collect()
    } else {
        nested_lines(&document.text)
    };
    let words = "these settings have no effect: they stand inside those of another application";
    let defect = |line| document.defect(&NESTED_APPLICATION, line, "", words);
    lines.into_iter().map(defect).collect()
}

fn nested_lines(text: &str) -> Vec<usize> {
    let mut found = Vec::new();
    let mut depth = 0_usize;
    let mut quote = None;
    // What has followed the brace of a setting so far.
    let mut name: Option<String> = None;
    for (number, line) in (1..).zip(text.lines()) {
        let mut chars = line.chars();
        while let Some(c) = chars.next() {
            match (quote, c) {
                (Some(_), '\\') | (None, '$') => {
                    chars.next();
                }
                (Some(mark), _) if c == mark => quote = None,
                (Some(_), _) => {}
                (None, '%') => break,
                (None, '"' | '\'') => quote = Some(c),
                (None, '[' | '{') => {
                    depth += 1;
                    name = (depth == SETTING && c == '{').then(String::new);
                }
                (None, ']' | '}') => depth = depth.saturating_sub(1),
                (None, ',') => {
                    if name.take().is_some_and(|name| is_application(name.trim())) {
                        found.push(number);
                    }
                }
                (None, _) => {
                    if let Some(name) = &mut name {
                        name.push(c);
                    }
                }
            }
        }
    }
    found
}

fn is_application(name: &str) -> bool {
    name.starts_with("rabbitmq_") || ["rabbit", "kernel", "mnesia", "osiris", "ra"].contains(&name)
}
