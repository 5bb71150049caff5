//! Exports survive a round trip, an editor and a kill, and replace no file.

use super::record::Record;
use super::{ExportReader, ExportWriter, FileError, check};
use crate::amqp::short_strings::StandIns;
use rmqtop_commands::{ExportFile, MessageMove};
use rstest::rstest;
use serde_json::{Value, json};
use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::path::Path;

const FORMAT_1: &str = include_str!("../../../../tests/fixtures/messages/format-1.jsonl");

fn origin(path: &Path, exported: &str) -> (MessageMove, ExportFile) {
    let call = json!({ "vhost": "/", "from": "orders", "to": "own_queue", "count": 1 });
    let file = json!({ "path": path, "exported": exported, "queue_type": "classic" });
    (
        serde_json::from_value(call).unwrap(),
        serde_json::from_value(file).unwrap(),
    )
}

fn record((call, file): &(MessageMove, ExportFile)) -> [Record; 1] {
    [Record::new(
        (&call.vhost, Some(&call.from), file),
        (String::new(), "k".to_owned()),
        b"body",
    )]
}

#[test]
fn format_1_is_read_and_written_exactly() {
    let ((call, file), stand_ins) = (
        origin(Path::new(""), "2026-01-01T00:00:00Z"),
        StandIns::default(),
    );
    for line in FORMAT_1.lines() {
        let delivery = Record::parse(line.as_bytes())
            .unwrap()
            .delivery(&stand_ins)
            .unwrap();
        let again = json!(Record::of(
            (&call.vhost, Some(&call.from), &file),
            &delivery,
            &stand_ins
        ));
        assert_eq!(again, serde_json::from_str::<Value>(line).unwrap());
    }
}

#[rstest]
#[case(
    "\u{feff}{\"body\":\"a\"}\r\n\r\n  \n{\"body_base64\":\"AA==\"}",
    Ok(2)
)]
#[case(
    "{\"body\":\"a\"}\n\n{\"body\":\"secret",
    Err("line 3: it ends too early")
)]
#[case(r#"{"body":17}"#, Err("line 1: the field body needs a string"))]
#[case(r#"{"bdoy":"secret"}"#, Err("line 1: the field bdoy is unknown"))]
#[case(r#"{"body":"","headers":["secret"]}"#, Err("headers needs an object"))]
#[case("{\"body\":\"\"}\n[]", Err("line 2: it is not a JSON object"))]
#[case(
    "\u{feff} [\n{\"body\":\"],\\\"\\\\\"},\n {\"body\":[1,{}]}\n]\n",
    Ok(2)
)]
#[case(r#"[{"body":""},"secret"]"#, Err("element 2: it is not a JSON object"))]
#[case(r#"[{"body":""},{"body":""}"#, Err("element 2: the array has no end"))]
#[case(r#"[{"body":""}] [{"body":"secret"}]"#, Err("text follows"))]
#[case(
    r#"[{"payload":"secret","payload_bytes":9}]"#,
    Err("only 6 of its 9 bytes")
)]
#[case("{}", Err("either body or body_base64"))]
#[case("{\"format\":2,\"new\":1}", Err("a later rmqtop"))]
#[case("{\"body\":\"\",\"headers\":{\"a\":{\"int8\":300}}}", Err("header 1"))]
#[case(
    "{\"body\":\"\",\"properties\":{\"priority\":\"secret\"}}",
    Err("property priority")
)]
#[case(
    "{\"body\":\"\",\"properties\":{\"expiration\":\"secret\"}}",
    Err("milliseconds")
)]
fn a_file_is_checked_whole_and_never_quoted(
    #[case] text: &str,
    #[case] expected: Result<u64, &str>,
) {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("f");
    fs::write(&path, text).unwrap();
    match (check(&path), expected) {
        (Ok(found), Ok(messages)) => {
            assert_eq!(found.queues[&None].messages, messages);
            assert_eq!(
                found.digest,
                ExportReader::open(&path).unwrap().digest().unwrap()
            );
        }
        (Err(error), Err(words)) => {
            let error = error.to_string();
            assert!(
                error.contains(words) && !error.contains("secret"),
                "{error}"
            );
        }
        (found, _) => panic!("{found:?}"),
    }
}

#[test]
fn only_the_same_plan_goes_on_with_a_file_and_drops_a_cut_line() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("f");
    let own = origin(&path, "1");
    ExportWriter::appending(&own.1)
        .unwrap()
        .write(record(&own))
        .unwrap();
    let line = fs::read_to_string(&path).unwrap();
    assert_eq!(
        fs::metadata(&path).unwrap().permissions().mode() & 0o777,
        0o600
    );
    fs::write(
        &path,
        format!("{line}{{\"format\":1,{}", "x".repeat(200_000)),
    )
    .unwrap();
    assert!(matches!(
        ExportWriter::appending(&origin(&path, "2").1),
        Err(FileError::Exists(_))
    ));
    ExportWriter::appending(&own.1)
        .unwrap()
        .write(record(&own))
        .unwrap();
    assert_eq!(fs::read_to_string(&path).unwrap(), line.repeat(2));
}

#[test]
fn a_copy_appears_whole_or_not_at_all() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("f");
    let (own, files) = (origin(&path, "1"), || {
        fs::read_dir(folder.path()).unwrap().count()
    });
    ExportWriter::whole(&own.1)
        .unwrap()
        .write(record(&own))
        .unwrap();
    assert_eq!(files(), 0);
    let mut writer = ExportWriter::whole(&own.1).unwrap();
    fs::write(&path, "theirs").unwrap();
    assert!(matches!(writer.complete(), Err(FileError::Exists(_))));
    assert_eq!(
        (files(), fs::read_to_string(&path).unwrap()),
        (1, "theirs".to_owned())
    );
}

#[rstest]
#[case(
    r#"{"body":{"z":12345678901234567890.10,"a":1}}"#,
    json!({ "body": r#"{"z":12345678901234567890.10,"a":1}"# })
)]
#[case(
    r#"{"payload":"/w==","payload_encoding":"base64","payload_bytes":1,"properties":[],"redelivered":true}"#,
    json!({ "body_base64": "/w==", "properties": {} })
)]
#[case(
    r#"{"payload":"é","payload_bytes":2,"properties":{"priority":1,"headers":{"x-death":[{"time":5}]}}}"#,
    json!({ "body": "é", "properties": { "priority": 1 },
        "headers": { "x-death": [{ "table": { "time": { "timestamp": 5 } } }] } })
)]
fn other_forms_of_a_message_are_read(#[case] line: &str, #[case] expected: Value) {
    let record = json!(Record::parse(line.as_bytes()).unwrap());
    for (field, value) in expected.as_object().unwrap() {
        assert_eq!(&record[field], value, "{field}");
    }
}

#[rstest]
#[case::only_a_body(r#"{"body":""}"#, Some(2))]
#[case::other_properties(
    r#"{"format":1,"body":"","properties":{"delivery_mode":null}}"#,
    Some(2)
)]
#[case::written_as_transient(r#"{"body":"","properties":{"delivery_mode":1}}"#, Some(1))]
#[case::exported(
    r#"{"exported":"2026-01-01T00:00:00Z","body":"","properties":{}}"#,
    None
)]
#[case::from_the_api(r#"{"payload":"","redelivered":false,"properties":[]}"#, None)]
fn only_a_line_that_no_broker_gave_becomes_persistent(
    #[case] line: &str,
    #[case] mode: Option<u8>,
) {
    let mut record = Record::parse(line.as_bytes()).unwrap();
    record.default_to_persistent();
    let delivery = record.delivery(&StandIns::default()).unwrap();
    assert_eq!(*delivery.properties.delivery_mode(), mode);
}
