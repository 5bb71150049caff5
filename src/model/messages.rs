//! Owns a message fetched for inspection: where it was published, where and why it was dead-lettered,
//! and its body in readable form. It may hold secrets, so no journal or log ever gets it.

mod body;
pub(crate) mod export;
pub(crate) mod filter;
pub(crate) mod origin;
pub mod pairs;
mod tapped;

pub use body::Body;
pub(crate) use body::{Decoded, gunzipped};
pub use tapped::Tapped;

use crate::name::{MessageDigest, QueueName, VhostName};
use crate::text::{Shown, format};
use jiff::Timestamp;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};
use std::fmt;

/// How many bytes of a body are kept. Only the last message of a look is kept whole, so that any message
/// can be had whole, and a hundred large ones never are.
pub const SHOWN: usize = 64 << 10;
/// The entry among a message's properties that says how its body was decoded.
const GZIP: &str = "gzip";
/// The entry that a decoded body has if only its beginning is kept.
const CUT: &str = "cut";

/// The messages that were read at one time.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Looked {
    /// The vhost of the queue.
    pub vhost: VhostName,
    /// The queue.
    pub queue: QueueName,
    /// When they were read.
    pub at: Timestamp,
    /// The messages, the next one for a consumer first.
    pub messages: Vec<Message>,
    /// How many had no delivery left, and were replaced by copies.
    pub replaced: usize,
}

impl Looked {
    /// Whether only the first `SHOWN` bytes of this message's body were kept.
    pub fn is_cut(&self, message: &Message) -> bool {
        let last = self.messages.last().map(|it| it.number);
        message.bytes > SHOWN as u64 && last != Some(message.number) && message.gzip().is_none()
    }

    /// Says that some of the messages are no longer where they were.
    pub fn copies(&self) -> Option<String> {
        (self.replaced > 0).then(|| copies(self.replaced))
    }
}

/// Says that this many messages were replaced.
pub fn copies(replaced: usize) -> String {
    format!("{replaced} at the delivery limit: republished to the end of the queue")
}

/// A message.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct Message {
    /// Its position among the fetched messages, from 1; in a stream, its offset.
    pub number: u64,
    /// Finds it again, wherever it is in its queue.
    pub digest: MessageDigest,
    /// The exchange to which it was last published; empty for the default one.
    pub exchange: Shown,
    /// Its routing key.
    pub key: Shown,
    /// Whether it was delivered before.
    pub redelivered: bool,
    /// The properties that its publisher set: `content-type`, `message-id` and so on.
    pub properties: Vec<(Shown, Shown)>,
    /// Its headers, without the dead-letter headers.
    pub headers: Map<String, Value>,
    /// Where it was dead-lettered, the latest first.
    pub deaths: Vec<Death>,
    /// The length of its body.
    pub bytes: u64,
    /// Its body, or the beginning of it.
    pub body: Body,
}

/// Why a message left a queue for its dead-letter exchange.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Death {
    /// The queue that it left.
    pub queue: Shown,
    /// `rejected`, `expired`, `maxlen` or `delivery_limit`.
    pub reason: Shown,
    /// How often this happened there.
    pub count: u64,
    /// The exchange that had routed it to that queue.
    pub exchange: Shown,
    /// Its routing keys at that time.
    pub keys: Vec<Shown>,
    /// When it first happened there.
    pub at: Option<Timestamp>,
}

impl Message {
    /// Sets its body, or the first `most` bytes of it. Of a gzip body it shows the beginning, decoded.
    pub fn show(&mut self, body: &[u8], most: Option<usize>) {
        let Some(Decoded { bytes, is_whole }) = gunzipped(body) else {
            let start = most.and_then(|it| body.get(..it));
            self.body = Body::of(start.unwrap_or(body), body.len());
            return;
        };
        let start = bytes.get(..SHOWN).unwrap_or(&bytes);
        let length = bytes.len() + usize::from(!is_whole);
        let size = |length: usize| format::bytes(length as u64);
        let over = if is_whole { "" } else { "more than " };
        let words = format!("shown decoded, {over}{}", size(bytes.len()));
        self.properties.push((Shown::new(GZIP), Shown::new(&words)));
        if start.len() < length {
            let words = format!("after {}; queue-export saves all", size(SHOWN));
            self.properties.push((Shown::new(CUT), Shown::new(&words)));
        }
        self.body = Body::of(start, length);
    }

    /// Keeps only the beginning of its body.
    pub fn cut(&mut self) {
        let beginning = self.body.beginning().collect();
        let (Body::Json(lines) | Body::Text(lines) | Body::Bytes(lines)) = &mut self.body;
        *lines = beginning;
    }

    pub fn is_cut_after_decoding(&self) -> bool {
        self.properties.iter().any(|(name, _)| name.raw() == CUT)
    }

    /// How its body was decoded.
    pub fn gzip(&self) -> Option<&Shown> {
        let own = self.properties.iter().find(|(name, _)| name.raw() == GZIP);
        own.map(|(_, words)| words)
    }

    /// Where the message was first dead-lettered; `None` if it never was.
    pub fn first_death(&self) -> Option<&Death> {
        let header = |name: &str| self.headers.get(name).and_then(Value::as_str);
        let (queue, reason) = (header(FIRST_QUEUE), header(FIRST_REASON));
        // If it was dead-lettered there again, that queue comes first.
        let is_first =
            |death: &&Death| Some(death.queue.raw()) == queue && Some(death.reason.raw()) == reason;
        let mut deaths = self.deaths.iter();
        deaths.find(is_first).or_else(|| self.deaths.last())
    }
}

/// The headers that name the first death.
const FIRST_QUEUE: &str = "x-first-death-queue";
const FIRST_REASON: &str = "x-first-death-reason";

/// Where a message was dead-lettered, from its `x-death` header.
pub fn deaths(header: Option<&Value>) -> Vec<Death> {
    let text = |value: Option<&Value>| Shown::new(value.and_then(Value::as_str).unwrap_or(""));
    let death = |death: &Value| Death {
        queue: text(death.get("queue")),
        reason: text(death.get("reason")),
        count: death.get("count").and_then(Value::as_u64).unwrap_or(1),
        exchange: text(death.get("exchange")),
        keys: match death.get("routing-keys").and_then(Value::as_array) {
            Some(keys) => keys.iter().map(|key| text(Some(key))).collect(),
            None => Vec::new(),
        },
        at: death
            .get("time")
            .and_then(Value::as_i64)
            .and_then(|seconds| Timestamp::from_second(seconds).ok()),
    };
    let list = header.and_then(Value::as_array);
    list.map_or_else(Vec::new, |list| list.iter().map(death).collect())
}

/// Where to start reading a stream.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(into = "String", try_from = "String")]
pub enum Start {
    /// At its oldest message.
    First,
    /// Far enough back that reading ends at the latest message.
    Last,
    /// At this offset.
    Offset(u64),
}

impl Start {
    /// Reads `first`, `last` or an offset.
    ///
    /// # Errors
    ///
    /// If the text is anything else.
    pub fn parse(text: &str) -> Result<Self, String> {
        match text {
            "first" => Ok(Self::First),
            "last" => Ok(Self::Last),
            _ => text.parse().map(Self::Offset).map_err(|_fault| {
                let typed = text.escape_debug();
                format!("`{typed}` is neither first, nor last, nor an offset")
            }),
        }
    }
}

impl fmt::Display for Start {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::First => f.write_str("first"),
            Self::Last => f.write_str("last"),
            Self::Offset(offset) => write!(f, "{offset}"),
        }
    }
}

impl From<Start> for String {
    fn from(start: Start) -> Self {
        start.to_string()
    }
}

impl TryFrom<String> for Start {
    type Error = String;

    fn try_from(text: String) -> Result<Self, String> {
        Self::parse(&text)
    }
}

#[cfg(test)]
mod tests {
    use super::{Body, Message, deaths};
    use crate::text::Shown;
    use rstest::rstest;
    use serde_json::json;

    #[rstest]
    #[case(b"{\"a\": [1]}", 10, "JSON", "{ \"a\": [ 1 ] }")]
    #[case(b"plain \xc3\xa9", 8, "text", "plain é")]
    // Cut in the middle of a character, or of an object.
    #[case(b"plain \xc3", 9, "text", "plain")]
    #[case(b"{\"a\": [1", 90, "text", "{\"a\": [1")]
    #[case(b"17", 2, "text", "17")]
    #[case(b"a\0\xff", 3, "bytes", "0000 61 00 ff a..")]
    #[case(b"", 0, "text", "")]
    fn a_body_is_shown_according_to_its_type(
        #[case] bytes: &[u8],
        #[case] length: usize,
        #[case] form: &str,
        #[case] start: &str,
    ) {
        let body = Body::of(bytes, length);
        assert_eq!((body.form(), body.start().as_str()), (form, start));
    }

    #[rstest]
    #[case(10, "shown decoded, 10 B")]
    #[case(100_000, "shown decoded, 100 kB")]
    #[case(5_000_000, "more than")]
    fn a_gzip_body_is_shown_decoded_within_a_limit(#[case] length: usize, #[case] says: &str) {
        let mut packed = flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::fast());
        std::io::Write::write_all(&mut packed, &vec![b'x'; length]).unwrap();
        let mut message = Message::default();
        message.show(&packed.finish().unwrap(), None);
        assert_eq!(
            message.body.lines()[0].raw().len(),
            length.min(super::SHOWN)
        );
        assert!(message.gzip().unwrap().raw().contains(says));
        assert_eq!(message.is_cut_after_decoding(), length > super::SHOWN);
    }

    #[test]
    fn a_zlib_body_is_shown_decoded_and_text_that_begins_like_one_is_not() {
        let mut packed =
            flate2::write::ZlibEncoder::new(Vec::new(), flate2::Compression::default());
        std::io::Write::write_all(&mut packed, b"add 2 3").unwrap();
        for (body, shown) in [
            (packed.finish().unwrap(), "add 2 3"),
            (b"x^2 + y^2".to_vec(), "x^2 + y^2"),
        ] {
            let mut message = Message::default();
            message.show(&body, None);
            assert_eq!(message.body.lines()[0].raw(), shown);
        }
    }

    #[test]
    fn a_screen_gets_only_the_beginning_of_a_whole_body() {
        let shown = |bytes: &[u8]| Body::of(bytes, bytes.len()).beginning().collect::<Vec<_>>();
        assert_eq!(shown(&vec![b'x'; 200_000])[0].raw().len(), super::SHOWN);
        assert_eq!(
            shown(&vec![0; 200_000]).len(),
            super::SHOWN / super::body::HEX
        );
        assert_eq!(shown(b"a\n\nb").len(), 3);
    }

    #[test]
    fn json_keeps_its_digits_and_keys() {
        let text = r#"{"z":12345678901234567.890,"a":[ ],"z":[{"k":" ,\"{\\"}]}"#;
        let body = Body::of(text.as_bytes(), text.len());
        let lines: Vec<&str> = body.lines().iter().map(Shown::raw).collect();
        let expected = r#"{
  "z": 12345678901234567.890,
  "a": [],
  "z": [
    {
      "k": " ,\"{\\"
    }
  ]
}"#;
        assert_eq!(lines.join("\n"), expected);
    }

    /// The header as 4.3.6 writes it for a message that died in `paid`, then twice in `retry`.
    #[test]
    fn the_first_death_shows_where_a_message_came_from() {
        let header = json!([
            {"count": 2, "exchange": "dlx", "queue": "retry", "reason": "expired",
             "routing-keys": ["paid"], "time": 1_797_704_807},
            {"count": 1, "exchange": "orders", "queue": "paid", "reason": "rejected",
             "routing-keys": ["eu.paid"], "time": 1_797_704_800}
        ]);
        let mut message = Message {
            deaths: deaths(Some(&header)),
            ..Message::default()
        };
        assert_eq!(message.first_death().unwrap().exchange.raw(), "orders");
        message.deaths.reverse();
        let headers = json!({"x-first-death-queue": "paid", "x-first-death-reason": "rejected"});
        message.headers = headers.as_object().unwrap().clone();
        let first = message.first_death().unwrap();
        assert_eq!(
            (first.queue.raw(), first.keys[0].raw()),
            ("paid", "eu.paid")
        );
        assert_eq!(Message::default().first_death(), None);
    }

    #[test]
    fn a_hex_dump_gives_its_bytes_back() {
        let bytes: Vec<u8> = (0..=255).chain(*b" 20  a").collect();
        assert_eq!(Body::of(&bytes, bytes.len()).dumped(), Some(bytes));
    }
}
