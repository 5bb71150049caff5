//! Filters on single messages. `tests/filters` compares them with another implementation on a real broker.

use super::Verdict::{No, Unknown, Yes};
use super::{Candidate, DeadLetters, Doubt, MessageFilter, Value, Verdict, json};
use crate::messages::{Message, deaths};
use flate2::Compression;
use flate2::write::{DeflateEncoder, GzEncoder, ZlibEncoder};
use jiff::Timestamp;
use rstest::rstest;
use std::io::Write;

const BODY: &str = r#"{"id" : "A-1017", "name":"M\u00fcller, J\u2019", "big":9007199254740993, "twice":1, "twice":2,
    "items":[{"sku":"a","n":170},{"sku":"b"}], "inner":"{\"a\":1}", "at":"2025-06-15T17:00:00+02:00"}"#;
const HEADERS: &str =
    r#"{"tenant":"acme","tries":3,"a.b":{"c:d":[1,2]},"Zone":"eu","ms":1750000000000}"#;

fn parse(typed: &str) -> Result<MessageFilter, String> {
    let now = Timestamp::from_second(1_750_003_600).unwrap();
    MessageFilter::parse(typed, now).map_err(|error| error.to_string())
}

fn judge(typed: &str, (body, encoding): (&[u8], &str), died_in: &str) -> Verdict {
    let death = serde_json::json!([{ "queue": died_in, "reason": "rejected" }]);
    let head = Message {
        deaths: deaths(Some(&death)),
        ..Message::default()
    };
    let Some(Value::Table(headers)) = json::parse(HEADERS) else {
        unreachable!();
    };
    let text = |text: &str| Value::Text(text.to_owned());
    let message = Candidate {
        head: &head,
        key: text("order.new"),
        properties: vec![
            ("message-id", text("aB3x")),
            ("content-encoding", text(encoding)),
            ("delivery-mode", Value::number(2)),
            ("timestamp", Value::number(1_750_000_000)),
        ],
        headers,
        body,
    };
    parse(typed).unwrap().judge(&message)
}

#[rstest]
#[case("acme", Yes)]
#[case("tenant: acme", Yes)]
#[case("any:persistent", No)]
#[case("=A-1017", Yes)]
#[case(r#"body:"id": "A-1017""#, Yes)]
#[case(r#"body:id":"a-1017","name"#, Yes)]
#[case("body:MÜLLER, j", Yes)]
#[case(r"body:M\u00FCller", Yes)]
#[case("body:Müller,J", No)]
#[case("body:2019", No)]
#[case(r#"body:~"name": "m.ller"#, Yes)]
#[case("body:=A-101", No)]
#[case("body.id:=a-1017", No)]
#[case(r#"body.id:="A-1017""#, Yes)]
#[case("body.big:=9007199254740992", No)]
#[case("body.big:>9007199254740992", Yes)]
#[case("body.items.sku:=b", Yes)]
#[case("body.items[0].sku:=b", No)]
#[case("body.items[].n:17", No)]
#[case("body.items.n:=1.7e2", Yes)]
#[case(r#"body.items:={ "sku": "b" }"#, Yes)]
#[case("body.at:<2025-06-15 15:01", Yes)]
#[case("body.twice:=1", Unknown(Doubt::Twice))]
#[case("body.inner.a:=1", Unknown(Doubt::JsonInString))]
#[case("body.ID:x", Unknown(Doubt::OtherCase))]
#[case("key:=order", No)]
#[case("key:~^order\\.", Yes)]
#[case("key:-f onw", Yes)]
#[case(r#"exchange:="""#, Yes)]
#[case("header.tenant:ACME", Yes)]
#[case("header.other:>2", No)]
#[case("header.zone:eu", Unknown(Doubt::OtherCase))]
#[case("header.tenant:>2", Unknown(Doubt::NotNumber))]
#[case("header.ms:>2020-01-01", Unknown(Doubt::NotTime))]
#[case(r#"header.a.b."c:d":>=2"#, Yes)]
#[case("message_id:=aB3x", Yes)]
#[case("message-id:=Ab3X", No)]
#[case("delivery-mode:persistent", Yes)]
#[case("size:<1k", Yes)]
#[case("timestamp:>1749999999", Yes)]
#[case("timestamp:2025-06-15", Yes)]
#[case("timestamp:<59m ago", Yes)]
#[case("age:>1h", No)]
#[case("age:>=1h", Yes)]
#[case("reason:expired", No)]
#[case("died:=rejected in orders eu", Yes)]
#[case("died:=rejected in orders", No)]
fn a_filter_tests_the_value_that_it_names(#[case] typed: &str, #[case] verdict: Verdict) {
    let judge = |typed: &str| judge(typed, (BODY.as_bytes(), ""), "orders eu");
    assert_eq!(judge(typed), verdict);
    if typed != "tenant: acme" {
        assert_eq!(judge(&format!("!{typed}")), verdict.negated());
    }
}

#[test]
fn a_body_that_was_not_read_whole_is_never_said_to_lack_something() {
    fn packed<W: Write>(mut encoder: W, length: usize) -> W {
        encoder
            .write_all(&[&vec![b'x'; length], b"acme".as_slice()].concat())
            .unwrap();
        encoder
    }
    let level = Compression::fast();
    let gzip = |length| {
        packed(GzEncoder::new(Vec::new(), level), length)
            .finish()
            .unwrap()
    };
    let zlib = |length| {
        packed(ZlibEncoder::new(Vec::new(), level), length)
            .finish()
            .unwrap()
    };
    let bare = packed(DeflateEncoder::new(Vec::new(), level), 99_999)
        .finish()
        .unwrap();
    let short = |mut body: Vec<u8>| {
        body.truncate(body.len() - 3);
        body
    };
    for (body, encoding, verdict) in [
        (gzip(99), "gzip:UTF-8", No),
        (zlib(99_999), "utf-8", No),
        (bare, "deflate", No),
        (b"\xffacme".to_vec(), "", No),
        (b"other".to_vec(), "UTF-8", Yes),
        (b"other".to_vec(), "br", Unknown(Doubt::Undecodable)),
        (b"other".to_vec(), "deflate", Unknown(Doubt::Undecodable)),
        (short(gzip(99)), "", Unknown(Doubt::Undecodable)),
        (short(zlib(99)), "deflate", Unknown(Doubt::Undecodable)),
        (gzip(5 << 20), "", Unknown(Doubt::Cut)),
        (zlib(5 << 20), "deflate", Unknown(Doubt::Cut)),
        (b"a\0c\0m\0e\0".to_vec(), "", Unknown(Doubt::Binary)),
        (br#"{"\u0061cme"#.to_vec(), "", Unknown(Doubt::NotJson)),
    ] {
        let judged = judge("!body:acme", (&body, encoding), "orders");
        assert_eq!(judged, verdict, "{encoding}, {} bytes", body.len());
    }
}

#[rstest]
#[case::empty(&["!", "body:", "key:!", "~", "  ", "key:= ", "!key:=", r#"key:"""#], "say what")]
#[case::header(&["!headers.tenant:a", "heder.tenant:a", "header tenant: a"], "`header.tenant`")]
#[case::property(&["messageId:a", "properties.message_id:a", "mesage-id:a"], "`message-id`")]
#[case::unknown(&["!tenant:acme", "tenant:!acme", "!$.id:17", "!http://a"], "is no field")]
#[case::colon(&["!header.tenant=acme", "!size>100", "!timestamp>2026-01-01T10:00"], "a colon")]
#[case::twice(&["!key:!a", "!!a"], "twice")]
#[case::operator(&["!key:==a", "!key:=~a", "!header.n:=>5"], "operators")]
#[case::path(&["!body.:a", "!body.a..b:a", "!body.$.a:a", "!header.[\"a\"]:a"], "a path")]
#[case::time(&["timestamp:>2h", "!timestamp:2026-03", "age:2h", "age:>1M", "age:>5"], "age:>2h")]
#[case::number(&["!size:big", "priority:~1", "header.n:>many"], "number")]
#[case::reason(&["!reason:expird"], "reasons")]
fn what_was_probably_meant_otherwise_is_refused(#[case] all: &[&str], #[case] says: &str) {
    for typed in all {
        let error = parse(typed).unwrap_err();
        assert!(error.contains(says), "{typed}: {error}");
    }
}

#[test]
fn other_text_with_a_colon_is_a_search() {
    for typed in [
        "urn:order:17",
        "http://a",
        "page:2",
        "error: timeout",
        "type=a",
        "!12:30",
        r#"!"id":17"#,
        "!it failed: why",
        "!any:type:a",
    ] {
        let understood = parse(typed).unwrap().to_string();
        assert!(
            understood.contains("body, exchange"),
            "{typed}: {understood}"
        );
    }
}

#[rstest]
#[case("age:>1h", "whose timestamp is before 2025-06-15T15:06:40Z")]
#[case(
    "timestamp:!>1750000000",
    "whose timestamp is missing or not after 2025-06-15T15:06:40Z"
)]
#[case("key:!=a", "whose routing key is not exactly `a`")]
#[case("!body:a", "without `a` in their body")]
fn a_plan_says_how_it_was_understood(#[case] typed: &str, #[case] words: &str) {
    assert_eq!(parse(typed).unwrap().to_string(), words);
}

#[test]
fn the_filter_of_a_group_of_dead_letters_chooses_only_that_group() {
    let queues = ["a", "A", "a ", "a:b", "\"a\"", "a\t\\\"😀", "a\\x09"];
    for queue in queues {
        let died = format!("rejected in {queue}").as_str().into();
        let filter = DeadLetters { died, count: 1 }.filter();
        assert!(!filter.contains('\t'));
        for other in queues {
            assert_eq!(
                judge(&filter, (b"", ""), other),
                (other == queue).into(),
                "{filter}"
            );
        }
    }
}

#[rstest]
#[case("!body:acme", true)]
#[case("key:=a", true)]
#[case("!key:=a", false)]
#[case("header.n:!1", false)]
#[case("age:>2h", false)]
#[case("!headers.tenant:acme", false)]
fn an_older_run_goes_on_unless_its_filter_now_means_more(#[case] typed: &str, #[case] does: bool) {
    assert_eq!(MessageFilter::parse_earlier(typed).is_ok(), does);
}
