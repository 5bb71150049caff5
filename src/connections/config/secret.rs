//! Owns the sources of passwords and tokens, and reads them. The value is never printed, logged or
//! put into an argv.

use rmqtop_model::input::{self, FILE_MB};
use rmqtop_model::{DecodedFile, Shown};
use secrecy::{ExposeSecret, SecretString};
use std::os::unix::fs::MetadataExt;
use std::path::PathBuf;
use std::process::ExitStatus;
use std::sync::Arc;
use std::time::Duration;

/// Where a password comes from.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum SecretSource {
    /// An environment variable.
    Env(String),
    /// A file only its owner can read.
    File(PathBuf),
    /// The first line of a command's output.
    Command(Vec<String>),
    /// An OAuth 2 bearer token, which takes the place of user and password: the first line of a
    /// command's output.
    Token(Vec<String>),
    /// `guest`, which a broker accepts only from its own host; used when nothing is configured and
    /// the local broker is monitored.
    Guest,
    /// Typed by a person, for this process only.
    Typed(Typed),
}

/// A typed password. Two are equal only if they are clones of the same one.
#[derive(Debug, Clone)]
pub struct Typed(Arc<SecretString>);

impl Typed {
    /// Wraps a password that was just typed.
    pub fn new(password: SecretString) -> Self {
        Self(Arc::new(password))
    }
}

impl PartialEq for Typed {
    fn eq(&self, other: &Self) -> bool {
        Arc::ptr_eq(&self.0, &other.0)
    }
}

impl Eq for Typed {}

/// Why a password could not be read.
#[derive(Debug, thiserror::Error)]
pub enum SecretError {
    /// The variable is not set.
    #[error("the environment variable {0} is not set; export it, or use password_file")]
    Unset(String),
    /// The variable holds nothing usable.
    #[error("the environment variable {0} is empty or not text")]
    Empty(String),
    /// The file could not be read.
    #[error("cannot read the password file {path}")]
    File {
        /// Which file.
        path: PathBuf,
        /// Why.
        #[source]
        source: std::io::Error,
    },
    /// The file can be read by others.
    #[error("the password file {path} has mode {mode:o}; allow only its owner: chmod 600 {path}")]
    Open {
        /// Which file.
        path: PathBuf,
        /// Its permission bits.
        mode: u32,
    },
    /// The file begins with an empty line.
    #[error("the first line of the password file {0} is empty")]
    Blank(PathBuf),
    /// The command could not be started.
    #[error("cannot run the {program}")]
    Start {
        /// The kind of command and its program, such as `password command pass`.
        program: Shown,
        /// Why.
        #[source]
        source: std::io::Error,
    },
    /// The command failed.
    #[error("the {program} failed ({status}){}", after_colon(said))]
    Failed {
        /// The program.
        program: Shown,
        /// Its exit status.
        status: ExitStatus,
        /// The first line it wrote to its standard error; may be empty.
        said: Shown,
    },
    /// The command succeeded but printed nothing.
    #[error("the {program} printed nothing{}", after_colon(said))]
    Silent {
        /// The program.
        program: Shown,
        /// The first line it wrote to its standard error; may be empty.
        said: Shown,
    },
    /// The command took too long and was killed.
    #[error("the {program} did not end within {} s and was killed", limit.as_secs_f32())]
    Late {
        /// The program.
        program: Shown,
        /// The time limit.
        limit: Duration,
    },
    /// Reading the password was interrupted.
    #[error("reading the password was interrupted")]
    Ended,
    /// The source is a command, which the caller must run.
    #[error("the {0} was not run")]
    NotRun(Shown),
}

/// Why keepalived would not use this password as it is; `None` if it would.
pub(crate) fn vrrp_flaw(password: &SecretString) -> Option<&'static str> {
    let text = password.expose_secret();
    let fits = |c: char| c.is_ascii_alphanumeric() || "._-+=:,/".contains(c);
    if text.len() > 8 {
        Some("it has more than 8 characters, and keepalived ignores the rest")
    } else if !text.chars().all(fits) {
        Some("keepalived.conf takes only letters, digits and . _ - + = : , / in it")
    } else {
        None
    }
}

fn after_colon(said: &Shown) -> String {
    if said.is_empty() {
        String::new()
    } else {
        format!(": {said}")
    }
}

impl SecretSource {
    /// The environment variable that should hold the password but is not set.
    pub fn unset_variable(&self) -> Option<&str> {
        match self {
            Self::Env(name) => std::env::var_os(name).is_none().then_some(name),
            Self::File(_) | Self::Command(_) | Self::Token(_) | Self::Guest | Self::Typed(_) => {
                None
            }
        }
    }

    /// Whether it is a token, which is sent without a user.
    pub fn is_token(&self) -> bool {
        matches!(self, Self::Token(_))
    }

    /// The command that prints the secret, if there is one, and its name for error messages.
    pub fn command(&self) -> Option<(&[String], Shown)> {
        let (words, prints) = match self {
            Self::Command(words) => (words, "password"),
            Self::Token(words) => (words, "token"),
            Self::Env(_) | Self::File(_) | Self::Guest | Self::Typed(_) => return None,
        };
        let program = words.first().map_or("", String::as_str);
        Some((words, Shown::new(&format!("{prints} command {program}"))))
    }

    /// Reads the password. Only the first line counts, without its line end. Commands are run by
    /// `sources`, which can wait without delaying anything else.
    ///
    /// # Errors
    ///
    /// If there is no password; the error says where it was expected.
    pub fn read(&self) -> Result<SecretString, SecretError> {
        match self {
            Self::Env(name) => {
                let value =
                    std::env::var_os(name).ok_or_else(|| SecretError::Unset(name.clone()))?;
                match value.into_string() {
                    Ok(text) if !text.is_empty() => Ok(SecretString::from(text)),
                    _ => Err(SecretError::Empty(name.clone())),
                }
            }
            Self::File(path) => read_file(path),
            Self::Command(_) | Self::Token(_) => {
                let named = self.command().map(|(_, program)| program);
                Err(SecretError::NotRun(named.unwrap_or_default()))
            }
            Self::Guest => Ok(SecretString::from("guest")),
            Self::Typed(Typed(password)) => Ok(SecretString::clone(password)),
        }
    }
}

fn read_file(path: &PathBuf) -> Result<SecretString, SecretError> {
    let fault = |source| SecretError::File {
        path: path.clone(),
        source,
    };
    let mode = std::fs::metadata(path).map_err(fault)?.mode() & 0o777;
    if mode & 0o077 != 0 {
        return Err(SecretError::Open {
            path: path.clone(),
            mode,
        });
    }
    let text = input::read(path, FILE_MB)
        .and_then(DecodedFile::first_line)
        .map_err(fault)?;
    match text.lines().next() {
        Some(line) if !line.is_empty() => Ok(SecretString::from(line)),
        Some(_) | None => Err(SecretError::Blank(path.clone())),
    }
}
