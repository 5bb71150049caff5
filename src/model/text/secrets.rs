//! Masks secrets in text that others wrote: logs, the output of commands, a broker's errors, the command line. All
//! such text passes through here before it is shown, stored or passed on.

use regex::{Captures, Regex};
use std::borrow::Cow;
use std::sync::LazyLock;

const MARK: &str = "…";
/// A term that is never closed hides no more than this many further lines.
const MOST_LINES: usize = 30;

/// Every pattern below contains one of these words. Most lines have none, and are not searched further.
const SIGNS: [&str; 13] = [
    "://",
    "pass",
    "secret",
    "token",
    "eyj",
    "response",
    "auth info",
    "authorization",
    "hash",
    "amqp_params",
    "mqtt_",
    "internal_user",
    "plain\"",
];

/// What stands before a secret: the tag of an Erlang record that has one by position, the words before a client's
/// answer at its login, an option, or a key.
static LEAD: LazyLock<Regex> = LazyLock::new(|| {
    pattern(concat!(
        r"(?<record>\{(?:amqp_params_[a-z]+|mqtt_(?:frame|packet)_connect|internal_user),)",
        r#"|(?<answer>response |auth info |PLAIN">>, *)"#,
        r"|(?<option>--password +)",
        r"|(?i-u:pass(?:word|phrase|code|wd)(?:_hash)?|[_.]pass|secret(?:_key)?|token|authorization|cookie hash)",
        r#"[\\"'>]* *(?:=>|[,:=]) *(?:Basic |Bearer |longstr, *)?"#,
    ))
});
static JWT: LazyLock<Regex> = LazyLock::new(|| pattern(r"eyJ[A-Za-z0-9_-]{8,}\.[A-Za-z0-9_.-]+"));
static URL: LazyLock<Regex> = LazyLock::new(|| pattern(r#"://(?:[^ "]*@)?([^ "?]*)(?:\?[^ "]*)?"#));

fn pattern(text: &str) -> Regex {
    Regex::new(text).expect("a constant pattern")
}

/// The text without its secrets.
pub fn mask(text: &str) -> String {
    let mut masker = Masker {
        open: None,
        has_begun: true,
    };
    let lines: Vec<_> = text.split('\n').map(|line| masker.mask(line)).collect();
    lines.join("\n")
}

/// Masks only the logins and queries of URLs, for prose of our own that speaks of passwords.
pub fn mask_urls(text: &str) -> Cow<'_, str> {
    URL.replace_all(text, "://$1")
}

/// An argument of the command line with `***` for what may be the password of a URL. People paste those without
/// a scheme, and without percent-encoding.
pub fn mask_argument(text: &str) -> String {
    static LOGIN: LazyLock<Regex> =
        LazyLock::new(|| pattern(r"(?s)^([^:]*://)?([^:]*):(.*)@([^@]*)$"));
    let masked = LOGIN.replace(text, |parts: &Captures<'_>| {
        // Without a password, the colon of the scheme has matched.
        if parts.get(1).is_none() && parts[3].starts_with("//") {
            return text.to_owned();
        }
        let scheme = parts.get(1).map_or("", |scheme| scheme.as_str());
        format!("{scheme}{}:***@{}", &parts[2], &parts[4])
    });
    masked.into_owned()
}

/// Masks a stream line by line. Erlang breaks a term over lines, so a secret may be far from its key.
#[derive(Debug, Default)]
pub struct Masker {
    /// The secret that the last line began or announced.
    open: Option<Term>,
    /// Unset while the stream may still be in the middle of a term whose start was cut off.
    has_begun: bool,
}

/// A quoted or bracketed value, as far as it has been read.
#[derive(Debug, Default)]
struct Term {
    depth: usize,
    quote: Option<char>,
    lines: usize,
    /// The bracket of a record, whose tag stays visible.
    closing: &'static str,
}

impl Masker {
    /// The next line without its secrets.
    pub fn mask<'a>(&mut self, line: &'a str) -> Cow<'a, str> {
        let text = line.trim_start();
        if text.is_empty() {
            return Cow::Borrowed(line);
        }
        if !self.has_begun && text.starts_with("<<\"") {
            return Cow::Borrowed(MARK);
        }
        self.has_begun = true;
        let open = self.open.take().filter(|term| term.continues_in(line));
        if open.is_none() && !has_sign(line) {
            return Cow::Borrowed(line);
        }
        let line = mask_urls(line);
        let mut masked = String::new();
        let mut rest: &str = &line;
        if let Some(term) = open {
            let (indent, text) = rest.split_at(rest.len() - rest.trim_start().len());
            masked.push_str(indent);
            rest = self.hide(term, text, &mut masked);
        }
        while let Some(lead) = LEAD.captures(rest) {
            let (before, after) = rest.split_at(lead.get_match().end());
            masked.push_str(before);
            rest = self.hide_value(&lead, after, &mut masked);
        }
        masked.push_str(rest);
        Cow::Owned(JWT.replace_all(&masked, MARK).into_owned())
    }

    /// Hides the secret that `lead` announces at the start of `text`, if there is one. Returns what follows it.
    fn hide_value<'a>(
        &mut self,
        lead: &Captures<'_>,
        text: &'a str,
        masked: &mut String,
    ) -> &'a str {
        if lead.name("record").is_some() {
            let fields = Term {
                depth: 1,
                closing: "}",
                ..Term::default()
            };
            return self.hide(fields, text, masked);
        }
        if text.starts_with(MARK) {
            return text;
        }
        if text.trim().is_empty() {
            self.open = Some(Term::default());
            return text;
        }
        let (word, rest) = text.split_at(text.find(char::is_whitespace).unwrap_or(text.len()));
        let (is_term, is_word) = if lead.name("answer").is_some() {
            (
                text.starts_with("<<") || text.starts_with('['),
                word.contains("=="),
            )
        } else {
            (begins_term(text), assigns(lead))
        };
        if is_term {
            self.hide(Term::default(), text, masked)
        } else if is_word {
            masked.push_str(MARK);
            rest
        } else {
            text
        }
    }

    /// Hides `text` up to the end of `term`. Returns what follows it.
    fn hide<'a>(&mut self, mut term: Term, text: &'a str, masked: &mut String) -> &'a str {
        masked.push_str(MARK);
        if let Some(end) = term.end_in(text) {
            masked.push_str(term.closing);
            return text.split_at(end).1;
        }
        term.lines += 1;
        self.open = Some(term);
        ""
    }
}

impl Term {
    fn continues_in(&self, line: &str) -> bool {
        let is_inside = self.depth > 0 || self.quote.is_some();
        let is_indented = line.starts_with(|c: char| c.is_whitespace() || c.is_ascii_digit());
        self.lines <= MOST_LINES && (begins_term(line.trim_start()) || is_inside && is_indented)
    }

    /// Reads on, and returns the offset after its last character if that is in `text`.
    fn end_in(&mut self, text: &str) -> Option<usize> {
        let mut chars = text.char_indices();
        while let Some((at, c)) = chars.next() {
            match (self.quote, c) {
                (_, '\\') => {
                    chars.next();
                }
                (Some(quote), _) if quote == c => self.quote = None,
                (None, '"' | '\'') => self.quote = Some(c),
                (None, '{' | '[' | '<') => self.depth += 1,
                (None, '>') if text.split_at(at).0.ends_with('=') => {}
                (None, '}' | ']' | '>') => self.depth = self.depth.saturating_sub(1),
                _ => {}
            }
            if self.depth == 0 && self.quote.is_none() {
                return Some(at + c.len_utf8());
            }
        }
        None
    }
}

fn has_sign(line: &str) -> bool {
    let lower = line.to_ascii_lowercase();
    SIGNS.iter().any(|sign| lower.contains(sign))
}

fn begins_term(text: &str) -> bool {
    text.starts_with("<<") || text.starts_with(['"', '\'', '[', '{'])
}

/// Whether a plain word after this lead is a value. It is not in `wrong password, closing`, in
/// `rabbit_password:hash/2`, or after a quoted name as in `queue 'token': timeout`.
fn assigns(lead: &Captures<'_>) -> bool {
    let text = lead.get_match().as_str();
    let has_sign = text.contains('=') || text.contains(": ") || text.contains("\\\":");
    lead.name("option").is_some() || has_sign && !text.contains('\'')
}
