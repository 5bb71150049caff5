//! Reads the files that people edit: up to a limit, and however their editor saved them.

use std::io::{self, Read};
use std::path::{Path, PathBuf};

const MB: u64 = 1_000_000;

/// The largest configuration or theme, in MB.
pub const TOML_MB: u64 = 1;
/// The largest secret, certificate or linted file, in MB.
pub const FILE_MB: u64 = 4;
/// The largest export of definitions, in MB.
pub const EXPORT_MB: u64 = 64;
/// The largest journal, in MB.
pub const JOURNAL_MB: u64 = 100;

/// How a file was saved. Other programs are less forgiving than rmqtop.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Encoding {
    Utf8,
    Utf8WithBom,
    Utf16,
}

/// A decoded file. Bytes of a legacy encoding have become U+FFFD.
#[expect(missing_debug_implementations, reason = "it may hold a secret")]
pub struct DecodedFile {
    pub text: String,
    pub encoding: Encoding,
    /// The first line with such bytes.
    pub legacy_line: Option<usize>,
}

#[derive(Debug, thiserror::Error)]
enum InputError {
    #[error("it is larger than the limit of {0} MB")]
    TooLarge(u64),
    #[error("line {0} is not UTF-8; save the file as UTF-8")]
    Legacy(usize),
    #[error("it has NUL bytes, like UTF-16 without a byte order mark; save the file as UTF-8")]
    Nul,
    #[error("line {line} has {name} (U+{code:04X}); {advice}")]
    Character {
        line: usize,
        name: &'static str,
        code: u32,
        advice: &'static str,
    },
}

impl From<InputError> for io::Error {
    fn from(error: InputError) -> Self {
        Self::new(io::ErrorKind::InvalidData, error)
    }
}

pub fn read(path: impl AsRef<Path>, limit_mb: u64) -> io::Result<DecodedFile> {
    decode(&read_bytes(path, limit_mb)?)
}

pub fn read_from(from: impl Read, limit_mb: u64) -> io::Result<DecodedFile> {
    decode(&read_bytes_from(from, limit_mb)?)
}

/// A file as it is. One that is too large is refused without being read.
pub fn read_bytes(path: impl AsRef<Path>, limit_mb: u64) -> io::Result<Vec<u8>> {
    let file = std::fs::File::open(path)?;
    check_size(file.metadata()?.len(), limit_mb)?;
    read_bytes_from(file, limit_mb)
}

fn read_bytes_from(from: impl Read, limit_mb: u64) -> io::Result<Vec<u8>> {
    let mut content = Vec::new();
    from.take(limit_mb * MB + 1).read_to_end(&mut content)?;
    check_size(content.len() as u64, limit_mb)?;
    Ok(content)
}

/// Fails with an error that names the limit.
pub fn check_size(bytes: u64, limit_mb: u64) -> io::Result<()> {
    if bytes > limit_mb * MB {
        return Err(InputError::TooLarge(limit_mb).into());
    }
    Ok(())
}

/// The text is UTF-8, unless a byte order mark says otherwise.
fn decode(content: &[u8]) -> io::Result<DecodedFile> {
    let (text, used, is_damaged) = encoding_rs::UTF_8.decode(content);
    if text.contains('\0') {
        return Err(InputError::Nul.into());
    }
    let encoding = if used != encoding_rs::UTF_8 {
        Encoding::Utf16
    } else if encoding_rs::Encoding::for_bom(content).is_some() {
        Encoding::Utf8WithBom
    } else {
        Encoding::Utf8
    };
    let mut legacy_line = None;
    if is_damaged {
        let index = text
            .lines()
            .position(|line| line.contains(char::REPLACEMENT_CHARACTER));
        legacy_line = index.map(|index| index + 1);
    }
    Ok(DecodedFile {
        text: text.into_owned(),
        encoding,
        legacy_line,
    })
}

impl DecodedFile {
    /// The text, unless any of it could not be decoded.
    pub fn exact(self) -> io::Result<String> {
        self.legacy_line
            .map_or(Ok(self.text), |line| Err(InputError::Legacy(line).into()))
    }

    /// The text of a TOML file. Only its comments may be in a legacy encoding.
    pub fn toml(self) -> io::Result<String> {
        let text = self
            .text
            .trim_end_matches('\u{1a}')
            .replace("\r\n", "\n")
            .replace('\r', "\n");
        let is_damaged = |line: &str| {
            self.legacy_line.is_some()
                && code_of(line).any(|(c, _)| c == char::REPLACEMENT_CHARACTER)
        };
        match text.lines().position(is_damaged) {
            Some(index) => Err(InputError::Legacy(index + 1).into()),
            None => pasted_character(&text).map_or(Ok(text), |error| Err(error.into())),
        }
    }

    /// The first line, which is all that counts in a password file.
    pub fn first_line(self) -> io::Result<String> {
        if self.legacy_line == Some(1) {
            return Err(InputError::Legacy(1).into());
        }
        Ok(self
            .text
            .split(['\r', '\n'])
            .next()
            .unwrap_or_default()
            .to_owned())
    }
}

/// The character that makes this TOML invalid, if it only looks like a valid one. Web pages and word
/// processors put those in, and the parser's own error would blame something else.
fn pasted_character(text: &str) -> Option<InputError> {
    if text.is_ascii() {
        return None;
    }
    let at = toml::from_str::<toml::Table>(text).err()?.span()?.start;
    let index = text.get(..at)?.matches('\n').count();
    let mut bare = code_of(text.lines().nth(index)?).filter(|(_, is_quoted)| !is_quoted);
    bare.find_map(|(c, _)| {
        let (name, advice) = match c {
            '\u{a0}' | '\u{202f}' => ("a no-break space", "type a plain space"),
            '\u{ad}' | '\u{200b}'..='\u{200f}' | '\u{2060}' | '\u{feff}' => {
                ("an invisible character", "type the line again")
            }
            '“' | '”' | '„' | '‘' | '’' => ("a curly quote", "type a plain \""),
            '＝' | '，' | '［' | '］' | '＂' | '＃' => {
                ("a full-width sign", "type it in ASCII")
            }
            _ if c.is_whitespace() && !c.is_ascii() => ("an unusual space", "type a plain space"),
            _ => return None,
        };
        Some(InputError::Character {
            line: index + 1,
            name,
            code: c.into(),
            advice,
        })
    })
}

/// The characters before the comment of a line, each with whether it is in quotes.
fn code_of(line: &str) -> impl Iterator<Item = (char, bool)> {
    let (mut quote, mut is_escaped) = (None, false);
    line.chars().map_while(move |c| {
        match (quote, c) {
            _ if is_escaped => is_escaped = false,
            (Some('"'), '\\') => is_escaped = true,
            (None, '"' | '\'') => quote = Some(c),
            (Some(open), c) if open == c => quote = None,
            _ => {}
        }
        (quote.is_some() || c != '#').then_some((c, quote.is_some()))
    })
}

/// A path as typed: `~` is the home folder, and a relative path begins at `folder`.
pub fn path(folder: &Path, typed: impl AsRef<Path>) -> PathBuf {
    let typed = typed.as_ref();
    let in_home = ["~", "$HOME", "${HOME}"]
        .iter()
        .find_map(|home| typed.strip_prefix(home).ok());
    in_home
        .and_then(|rest| Some(etcetera::home_dir().ok()?.join(rest)))
        .unwrap_or_else(|| folder.join(typed))
}

/// A path from a flag or a form. No shell has expanded `--config=~/file`.
pub fn typed_path(typed: impl AsRef<Path>) -> PathBuf {
    path(Path::new(""), typed)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[rstest::rstest]
    #[case(b"\xef\xbb\xbfpw\r\n")]
    #[case(b"\xff\xfep\0w\0\r\0\n\0")]
    #[case(b"\xfe\xff\0p\0w")]
    #[case(b"pw\n# \xc3\xdc\xc2\xeb\n")]
    fn a_password_is_the_same_however_it_was_saved(#[case] saved: &[u8]) {
        assert_eq!(decode(saved).unwrap().first_line().unwrap(), "pw");
    }

    #[test]
    fn utf16_without_a_byte_order_mark_is_named() {
        assert!(decode(b"p\0w\0").is_err_and(|error| error.to_string().contains("UTF-16")));
    }

    #[test]
    fn only_a_comment_may_be_in_a_legacy_encoding() {
        assert!(decode(b"a = 'x' # \xc3\xdc\n").unwrap().toml().is_ok());
        let error = decode(b"# \xc3\xdc\na = \"#\xc3\xdc\"\n")
            .unwrap()
            .toml()
            .unwrap_err();
        assert!(error.to_string().starts_with("line 2 is not UTF-8"));
    }

    #[rstest::rstest]
    #[case("a = 1\nport\u{a0}= 1\n", Some("line 2 has a no-break space (U+00A0)"))]
    #[case("a = “x”\n", Some("line 1 has a curly quote (U+201C)"))]
    #[case("a\u{200b} = 1\n", Some("line 1 has an invisible character (U+200B)"))]
    #[case("a = \"\"\"\nx\u{a0}y\"\"\" # \u{a0}\n", None)]
    #[case("a = 'x\u{a0}' oops\n", None)]
    fn a_pasted_character_is_named_only_if_it_is_the_fault(
        #[case] text: &str,
        #[case] words: Option<&str>,
    ) {
        let error = decode(text.as_bytes())
            .unwrap()
            .toml()
            .err()
            .map(|it| it.to_string());
        assert_eq!(error.as_ref().and_then(|it| it.split(';').next()), words);
    }

    #[test]
    fn an_endless_file_is_refused() {
        assert!(read("/dev/zero", FILE_MB).is_err_and(|it| it.to_string().contains("4 MB")));
    }
}
