//! Reads the entries in which a broker complains of a client. Their texts are in `catalogue/clients.rs`. Used by `tally`.

use crate::logs::catalogue::LogText;
use crate::logs::catalogue::clients::{
    EXCUSES, GREETINGS, OPENINGS, REASONS, ROUTINE, STATE_DUMPS,
};
use crate::logs::lines::Level;
use crate::logs::reader::entries::{Entry, cut, pattern};
use crate::name::VhostName;
use crate::text::Shown;
use regex::Regex;
use serde::{Deserialize, Serialize};
use std::sync::LazyLock;

/// Why a broker closed a channel or a connection.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum ErrorReason {
    InequivalentArgument,
    InvalidDeclaration,
    UnknownExchangeType,
    /// The broker no longer permits the feature by default.
    Deprecated,
    Unsupported,
    LimitReached,
    NotFound,
    /// A passive declaration or a conditional deletion, whose failure is an answer.
    Probe,
    AccessRefused,
    ResourceLocked,
    ExclusiveConsumer,
    ConsumerTimeout,
    MissedHeartbeats,
    /// The client does not read its socket.
    SendTimeout,
    UnknownDeliveryTag,
    ProtocolViolation,
    MessageTooLarge,
    InvalidMessage,
    QueueCrashed,
    /// Its node or its process is down, which the management API shows too.
    QueueDown,
    QueueHung,
    Negotiation,
    CredentialExpired,
    TlsOnPlainPort,
    TlsAlert,
    /// Something connects and does not speak AMQP.
    NotAmqp,
    /// The TCP connection ended without `connection.close`.
    Dropped,
    /// An operator or a script closed the connection.
    Closed,
    /// Any other exception of the protocol.
    Other,
    /// Any other warning or error of the broker, which need not be a client's fault.
    Remark,
}

impl ErrorReason {
    /// For an error as a client prints it, such as `NOT_FOUND - no queue 'orders'`.
    pub fn of_quote(error: &str) -> Option<Self> {
        let rest = ErrorObject::find(error).map(|(.., rest)| rest);
        let plain = without_names(rest.as_deref().unwrap_or(error));
        let plain = plain.replace(" - ", ": ").to_lowercase();
        let is_in = |sign: &&str| plain.contains(&sign.to_lowercase());
        let row = REASONS.iter().find(|(_, signs)| signs.iter().any(is_in));
        row.map(|(reason, _)| *reason)
    }
}

/// How much of the broker's words is kept.
const QUOTED: usize = 400;

#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum ErrorObject {
    Queue(Shown),
    Exchange(Shown),
}

/// What an entry says about a connection.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct LoggedClient {
    /// Its name in the management API: `192.168.0.1:51854 -> 192.168.0.12:5672`.
    pub connection: Option<Shown>,
    /// The name that the application gave to it.
    pub application: Option<Shown>,
    pub user: Option<Shown>,
    pub vhost: Option<VhostName>,
}

/// One complaint.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ClientFault {
    pub reason: ErrorReason,
    pub client: LoggedClient,
    /// The AMQP method, such as `queue.declare`.
    pub operation: Option<Shown>,
    pub object: Option<ErrorObject>,
    /// The broker's explanation.
    pub words: Shown,
    /// The same without names and numbers, which tells kinds of errors apart.
    pub wording: String,
}

pub fn between<'a>(text: &'a str, before: &str, after: &str) -> Option<&'a str> {
    Some(text.split_once(before)?.1.split_once(after)?.0)
}

impl ErrorObject {
    pub fn name(&self) -> &Shown {
        match self {
            Self::Queue(name) | Self::Exchange(name) => name,
        }
    }

    /// The first one in a text with its virtual host, and the rest of that text.
    pub(super) fn find(text: &str) -> Option<(Self, VhostName, String)> {
        static NAMED: LazyLock<Regex> =
            LazyLock::new(|| pattern("(queue|exchange) '(.*?)' in vhost '(.*?)'"));
        let (all, [kind, name, vhost]) = NAMED.captures(text)?.extract();
        let object = match kind {
            "queue" => Self::Queue(name.into()),
            _ => Self::Exchange(name.into()),
        };
        Some((object, VhostName::new(vhost), text.replacen(all, "", 1)))
    }
}

impl LoggedClient {
    /// Reads `… (A:1 -> B:2 - name, vhost: 'v', user: 'u')`, or a part of it.
    pub fn parse(header: &str) -> Self {
        static ENDS: LazyLock<Regex> = LazyLock::new(|| {
            pattern(concat!(
                r#"([^ ("]+:[0-9]+ -> [^ ]+:[0-9]+)"#,
                r"(?: - (.*?)(?:, (?:vhost|user|state|duration): | \(duration: | of user '|\)?:? *$))?"
            ))
        });
        let ends = ENDS.captures(header);
        let part = |number| Some(Shown::new(&cut(ends.as_ref()?.get(number)?.as_str(), 100)));
        let field = |name| Some(header.rsplit_once(name)?.1.split_once('\'')?.0);
        let user = field(", user: '").or_else(|| field(" of user '"));
        // Before a login the broker has no user, and calls it that.
        let is_known = |name: &&str| *name != "none";
        Self {
            connection: part(1),
            application: part(2).filter(|name| !name.is_empty()),
            user: user.filter(is_known).map(Shown::new),
            vhost: field(", vhost: '").filter(is_known).map(VhostName::new),
        }
    }

    /// Reads `connection …: user 'u' authenticated and granted access to vhost 'v'`.
    pub(crate) fn parse_login(line: &str) -> Option<Self> {
        let (before, vhost) = line.rsplit_once("' authenticated and granted access to vhost '")?;
        let (header, user) = before.rsplit_once(": user '")?;
        Some(Self {
            user: Some(user.into()),
            vhost: Some(VhostName::new(vhost.trim_end().strip_suffix('\'')?)),
            ..Self::parse(header)
        })
    }

    /// Adds what the login of the same connection says.
    pub(super) fn complete(&mut self, login: &Self) {
        self.application = self.application.take().or(login.application.clone());
        self.user = self.user.take().or(login.user.clone());
        self.vhost = self.vhost.take().or(login.vhost.clone());
    }

    pub fn is_rmqtop(&self) -> bool {
        let name = self.application.as_ref();
        name.is_some_and(|name| name.raw().starts_with("rmqtop"))
    }

    pub(crate) fn is_canary(&self) -> bool {
        let name = self.application.as_ref();
        name.is_some_and(|name| name.raw().starts_with("rmqtop canary"))
    }

    /// The address of the client, or of its load balancer.
    pub fn peer(&self) -> Option<&str> {
        let (from, _) = self.connection.as_ref()?.raw().split_once(" -> ")?;
        Some(from.rsplit_once(':')?.0)
    }
}

/// The part of an entry that names the connection, and the part that says why.
pub(super) fn split(entry: &Entry) -> Option<(&str, String)> {
    static HEADER: LazyLock<Regex> =
        LazyLock::new(|| pattern(r"^(.*?(?:\), channel [0-9]+|[)>']):)[ ,]*(.+)"));
    let (first, rest) = entry.lines.split_first()?;
    let first = first.trim();
    let rest: Vec<&str> = rest.iter().take(4).map(|line| line.trim()).collect();
    if !rest.is_empty() {
        return Some((first, rest.join(" ")));
    }
    Some(match HEADER.captures(first) {
        Some(parts) => {
            let (_, [header, why]) = parts.extract();
            (header, why.to_owned())
        }
        None => (first, first.to_owned()),
    })
}

/// A text without its names, numbers and ids.
fn shape(text: &str) -> String {
    static VARIABLE: LazyLock<Regex> = LazyLock::new(|| {
        pattern(r#"<<.*?>>|'[^']*'|"[^"]*"|[A-Za-z0-9_.@-]*[0-9@][A-Za-z0-9_.@-]*"#)
    });
    VARIABLE
        .replace_all(text, "")
        .chars()
        .filter(|letter| letter.is_alphabetic())
        .take(120)
        .collect()
}

/// The text outside single quotes.
fn without_names(text: &str) -> String {
    text.split('\'').step_by(2).collect()
}

impl ClientFault {
    /// `None` if the entry is about something else.
    pub fn parse(entry: &Entry) -> Option<Self> {
        let first = entry.lines.first()?.trim();
        if first.starts_with("Restarting crashed queue") {
            let reason = Some(ErrorReason::QueueCrashed);
            return Some(Self::new(LoggedClient::default(), first, reason));
        }
        // The broker is the client here, as for a shovel or LDAP.
        if first.starts_with("TLS client") {
            return Self::remark(entry);
        }
        if (first.starts_with("TLS ") || first.starts_with("{tls_alert"))
            && first.contains(" ALERT: Fatal")
        {
            let alert = first.get(first.rfind(" ALERT")?.saturating_sub("SERVER".len())..)?;
            let reason = Some(ErrorReason::TlsAlert);
            return Some(Self::new(LoggedClient::default(), alert, reason));
        }
        let is_routine = entry.level.is_some_and(|level| level <= Level::Info);
        let mut lines = entry.lines.iter().take(2);
        if is_routine || lines.any(|line| GREETINGS.iter().any(|words| line.contains(words))) {
            return None;
        }
        if !OPENINGS.iter().any(|words| first.starts_with(words)) {
            return Self::remark(entry).filter(|_| entry.level >= Some(Level::Warning));
        }
        let (header, why) = split(entry)?;
        // Only the first sentence of a STOMP error is about this client.
        let why = between(&why, "Detail: \"", "\\n")
            .filter(|_| header.starts_with("STOMP error"))
            .map_or_else(|| why.clone(), |detail| format!("STOMP: {detail}"));
        let why = why.trim_end_matches(" Server private detail: none");
        let is_amqp = header.contains("AMQP");
        // An orderly close has no explanation.
        if is_amqp && why == first {
            return None;
        }
        let is_forced = header.starts_with("Closing AMQP");
        let mut fault = Self::new(
            LoggedClient::parse(header),
            why,
            is_forced.then_some(ErrorReason::Closed),
        );
        let has = |words: &str| fault.wording.contains(words);
        #[expect(clippy::wildcard_enum_match_arm, reason = "only these have excuses")]
        let is_excused = match fault.reason {
            ErrorReason::Closed => EXCUSES.iter().any(|words| why.contains(words)),
            ErrorReason::Other | ErrorReason::Remark => {
                without_names(why).contains("vhost  is down")
                    || ROUTINE.iter().any(|sign| why.contains(sign))
            }
            _ => false,
        };
        let is_refusal = has("refused")
            || header.starts_with("STOMP error")
            || header.starts_with("Closing session");
        if fault.reason == ErrorReason::Remark && (is_refusal || header.contains(", state: ")) {
            fault.reason = ErrorReason::Other;
        }
        if fault.reason == ErrorReason::Remark {
            fault.wording = shape(why);
        }
        (!is_excused).then_some(fault)
    }

    /// An entry that is known only by its shape.
    fn remark(entry: &Entry) -> Option<Self> {
        let words: Vec<&str> = entry
            .lines
            .iter()
            .take(4)
            .flat_map(|line| line.split_whitespace())
            .collect();
        let text = words.join(" ");
        if text.is_empty() || ROUTINE.iter().any(|sign| text.contains(sign)) {
            return None;
        }
        // A crash report goes on with the state of its process, which may hold messages and logins.
        let text = STATE_DUMPS.iter().fold(text.as_str(), |text, mark| {
            text.split(mark).next().unwrap_or(text)
        });
        let mut fault = Self::new(LoggedClient::parse(text), text, Some(ErrorReason::Remark));
        fault.client.user = fault
            .client
            .user
            .or_else(|| between(text, "HTTP access denied: user '", "'").map(Shown::new));
        Some(Self {
            object: None,
            wording: shape(text),
            ..fault
        })
    }

    fn new(mut client: LoggedClient, why: &str, known: Option<ErrorReason>) -> Self {
        static EXCEPTION: LazyLock<Regex> = LazyLock::new(|| {
            pattern("^operation ([^ ]+) caused a (?:channel|connection) exception ([a-z_]+): (.*)")
        });
        static BINARY: LazyLock<Regex> = LazyLock::new(|| pattern("<<[^>]{30,}(?:>>)?"));
        let exception = EXCEPTION.captures(why).map(|parts| parts.extract::<3>().1);
        let [operation, code, words] = exception.unwrap_or(["none", "", why]);
        // A long binary may be a message or a login.
        let words = BINARY.replace_all(words.trim_matches('"'), "<<…>>");
        let (object, rest) = match ErrorObject::find(&words) {
            Some((object, vhost, rest)) => {
                client.vhost = Some(vhost);
                (Some(object), rest)
            }
            None => (None, words.to_string()),
        };
        let plain = format!("{code}: {}", without_names(&rest));
        let mut rows = REASONS.iter();
        let row = rows.find(|(_, signs)| signs.iter().any(|sign| plain.contains(sign)));
        let is_question = matches!(
            operation.split_once('.'),
            Some((_, "declare" | "delete" | "purge" | "unbind"))
        );
        let reason = match known.or(row.map(|(reason, _)| *reason)) {
            Some(ErrorReason::NotFound) if is_question => ErrorReason::Probe,
            Some(reason) => reason,
            None if operation == "basic.publish" && code == "precondition_failed" => {
                ErrorReason::InvalidMessage
            }
            None if code.is_empty() => ErrorReason::Remark,
            None => ErrorReason::Other,
        };
        let letters = plain.chars().filter(|letter| !letter.is_ascii_digit());
        Self {
            reason,
            client,
            operation: (operation != "none").then(|| operation.into()),
            object,
            words: Shown::new(&cut(&words, QUOTED)),
            wording: letters.take(100).collect(),
        }
    }

    pub(super) fn mentions(&self, signs: &[&str]) -> bool {
        signs.iter().any(|sign| self.words.raw().contains(sign))
    }

    pub fn says(&self, text: LogText) -> bool {
        text.is_in(self.words.raw())
    }

    /// Whether a proxy has put its header before a client's first bytes.
    pub fn has_proxy_header(&self) -> bool {
        self.reason == ErrorReason::NotAmqp && self.words.raw().contains("PROXY")
    }

    pub fn sets_alarm(&self) -> bool {
        self.mentions(&["resource limit alarm set"])
    }

    /// Whether it says that a member got no answer from others.
    pub fn misses_peers(&self) -> bool {
        self.says(LogText::PeersSilent)
    }

    pub fn lacks_descriptors(&self) -> bool {
        self.says(LogText::NoDescriptors)
    }

    /// Whether the broker itself failed, or was stopping.
    pub fn is_internal(&self) -> bool {
        ["{{", "internal_error", "shutdown", "noproc", "timeout"]
            .iter()
            .any(|sign| self.wording.contains(sign))
    }

    /// The users, virtual hosts and objects in the broker's words.
    pub fn quoted_names(&self) -> impl Iterator<Item = Shown> {
        let words = self.words.raw();
        words
            .split('\'')
            .skip(1)
            .step_by(2)
            .chain(between(words, "vhost ", " not found"))
            .map(Shown::new)
    }

    /// The whole number after these words of the broker.
    pub(super) fn number_after(&self, words: &str) -> Option<u64> {
        let (_, rest) = self.words.raw().split_once(words)?;
        rest.split(|letter: char| !letter.is_ascii_digit())
            .next()?
            .parse()
            .ok()
    }
}
