//! Owns the mistakes in the grammar of a shell script. Only a part of that grammar is known here, so
//! a script with anything unclear in it is not judged.

use crate::lint::Defect;
use crate::lint::document::Document;
use crate::lint::rules::BAD_CHECK;
use rmqtop_model::syntax::shell::{name, split};

/// Shell words after which a command begins.
const OPENING: [&str; 9] = [
    "if", "then", "elif", "else", "do", "while", "until", "!", "{",
];

/// The commands of a shell script, each with its line, without here-documents. `None` if it is in
/// another language, or if it is unclear what is quoted.
fn commands(source: &Document) -> Option<Vec<(usize, Vec<String>)>> {
    let text = &source.text;
    let is_shell = match text.lines().next()?.strip_prefix("#!") {
        Some(line) => {
            let mut words = line.split_whitespace();
            words.any(|word| ["sh", "bash", "dash"].contains(&name(word)))
        }
        None => name(&source.name).rsplit('.').next() == Some("sh"),
    };
    if !is_shell || text.contains("\\\"") || text.contains("\\'") {
        return None;
    }
    let (mut all, mut end) = (Vec::new(), None);
    for (number, line) in (1..).zip(text.lines()) {
        if end.is_some() {
            end.take_if(|end| *end == line.trim());
            continue;
        }
        let (commands, is_open) = split(line);
        if is_open {
            return None;
        }
        if commands.iter().flatten().any(|word| word.contains("<<")) {
            let (_, rest) = line.split_once("<<")?;
            let word = rest.trim_start_matches('-').split_whitespace().next()?;
            end = Some(word.trim_matches(['"', '\'']));
        }
        all.extend(commands.into_iter().map(|words| (number, words)));
    }
    end.is_none().then_some(all)
}

/// The outermost `if` that is never closed.
pub(super) fn open_if(source: &Document) -> Option<Defect> {
    let (mut open, mut conditions, mut branches) = (Vec::new(), 0_usize, 0_usize);
    for (number, words) in commands(source)? {
        for word in words.iter().take_while(|it| OPENING.contains(&it.as_str())) {
            open.extend((word == "if").then_some(number));
            conditions += usize::from(word == "if" || word == "elif");
            branches += usize::from(word == "then");
        }
        for _ in words.iter().filter(|word| *word == "fi") {
            open.pop();
        }
    }
    // An `if` without `then` may be a word of some text.
    let line = open.first().filter(|_| conditions == branches)?;
    let words = "a `fi` is missing: the shell stops at this `if` with a syntax error";
    Some(source.defect(&BAD_CHECK, *line, "", words))
}

/// Conditions such as `[ping`, in which the bracket is part of the next word.
pub(super) fn joined_brackets(source: &Document) -> Vec<Defect> {
    let joined = |(number, words): (usize, Vec<String>)| {
        // Elsewhere it may be a pattern of `case`.
        let first = words.iter().position(|it| !OPENING.contains(&it.as_str()));
        let word = words.get(first.filter(|at| *at > 0)?)?;
        let rest = word.strip_prefix('[')?.trim_start_matches('[');
        let words = "`[` needs a space after it: the shell finds no such command, and the test \
                     always fails";
        (!rest.is_empty()).then(|| source.defect(&BAD_CHECK, number, word, words))
    };
    let all = commands(source).into_iter().flatten();
    all.filter_map(joined).collect()
}
