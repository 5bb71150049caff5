//! The simple commands in a line of a shell script, as far as check scripts need it.

/// Shell words that can precede a command.
const BEFORE: [&str; 13] = [
    "if", "then", "elif", "else", "do", "while", "until", "!", "{", "time", "sudo", "exec",
    "command",
];

/// Splits a line into commands, and says whether a quote stays open. A quoted string is one word;
/// comments are dropped.
pub fn split(line: &str) -> (Vec<Vec<String>>, bool) {
    let (mut all, mut words, mut word) = (Vec::new(), Vec::new(), String::new());
    let mut quote = None;
    for c in line.chars() {
        match (quote, c) {
            (Some(open), c) if c == open => quote = None,
            (None, '"' | '\'') => quote = Some(c),
            (None, '#') if word.is_empty() => break,
            (None, ' ' | '\t' | '\r') => words.extend(taken(&mut word)),
            (None, ';' | '&' | '|' | '(' | ')' | '`') => {
                words.extend(taken(&mut word));
                all.push(std::mem::take(&mut words));
            }
            (_, c) => word.push(c),
        }
    }
    words.extend(taken(&mut word));
    all.push(words);
    (all, quote.is_some())
}

/// The commands of a line, without the shell's words before them.
pub fn commands(line: &str) -> Vec<Vec<String>> {
    let bare = split(line).0.into_iter().map(|words: Vec<String>| {
        let words = words
            .into_iter()
            .skip_while(|word| BEFORE.contains(&word.as_str()));
        words.collect::<Vec<String>>()
    });
    bare.filter(|words| !words.is_empty()).collect()
}

fn taken(word: &mut String) -> Option<String> {
    let word = std::mem::take(word);
    (!word.is_empty()).then_some(word)
}

/// The name of a program without its directory.
pub fn name(word: &str) -> &str {
    word.rsplit('/').next().unwrap_or(word)
}

/// Whether a command applies one of these verbs to a service, in any form that scripts use.
pub fn orders(words: &[String], verbs: &[&str], program: &str) -> bool {
    let words: Vec<&str> = words.iter().map(String::as_str).collect();
    let is_verb = |word: &&str| verbs.contains(word);
    let is_it = |word: &&str| word.trim_end_matches(".service") == program;
    match words.as_slice() {
        [tool, rest @ ..] if name(tool) == "systemctl" => {
            rest.iter().any(&is_verb) && rest.iter().any(is_it)
        }
        [tool, unit, verb, ..] if name(tool) == "service" => is_it(unit) && is_verb(verb),
        [script, verb, ..] if script.contains("init.d/") => {
            name(script) == program && is_verb(verb)
        }
        [tool, rest @ ..] if ["pkill", "killall"].contains(&name(tool)) => {
            verbs.contains(&"stop") && !rest.contains(&"-0") && rest.iter().any(is_it)
        }
        [tool, rest @ ..] if name(tool) == program => {
            verbs.contains(&"start") && rest.contains(&"-f") && !rest.contains(&"-c")
        }
        _ => false,
    }
}
