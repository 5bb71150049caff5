//! What real brokers logged about faulty clients, passed through the hosts' selection and the reader.

use super::*;
use jiff::{SignedDuration, Timestamp};
use rstest::rstest;
use std::process::Command;

const OLD: &str = include_str!("../../../../tests/fixtures/3.10/client_errors.txt");
const NEW: &str = include_str!("../../../../tests/fixtures/4.3/client_errors.txt");
const MISSING: &str =
    "operation basic.consume caused a channel exception not_found: no queue 'mails' in vhost '/'";
pub(crate) const NOW: Timestamp = Timestamp::constant(1_800_000_000, 0);

fn selected(log: &str) -> String {
    let file = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(&file, log).unwrap();
    let script = ". ../scripts/lib/select_entries.sh; select_entries < \"$0\"";
    let output = Command::new("sh")
        .args(["-c", script])
        .arg(file.path())
        .output();
    String::from_utf8(output.unwrap().stdout).unwrap()
}

fn findings_at(log: &str, now: Timestamp) -> Vec<FindingReport> {
    found(&having_read(log, now))
}

pub(crate) fn having_read(log: &str, now: Timestamp) -> Scene {
    let output = format!(
        "log\n{}clock {} +0000\nend\n",
        selected(log),
        now.as_second()
    );
    let read = SourceKind::Admission.spec().script.unwrap().read;
    let mut cluster = healthy();
    cluster.sees(0, read(&output).unwrap());
    cluster
}

pub(crate) fn stamp(age: i64) -> String {
    let at = NOW - SignedDuration::from_secs(age);
    at.strftime("%F %T%.6f+00:00").to_string()
}

/// A login of the application `name`, and its error, at each of these ages.
pub(crate) fn errors(name: &str, why: &str, ages: &[i64]) -> String {
    let entries = ages.iter().map(|age| {
        let (at, ends) = (stamp(*age), format!("10.0.0.7:{age} -> 10.0.0.1:5672"));
        format!(
            "{at} [info] <0.1.0> connection <0.1.0> ({ends} - {name}): user 'app' authenticated \
             and granted access to vhost '/'\n{at} [error] <0.2.0> Channel error on connection \
             <0.1.0> ({ends}, vhost: '/', user: 'app'), channel 1:\n{at} [error] <0.2.0> {why}\n"
        )
    });
    entries.collect::<Vec<_>>().concat()
}

fn warnings(log: &str) -> Vec<FindingReport> {
    let mut all = findings_at(log, NOW);
    all.retain(|finding| finding.severity > Severity::Info);
    all
}

/// The findings just after the last entry with these words.
fn findings_after(log: &str, words: &str) -> Vec<FindingReport> {
    let (before, after) = log.split_at(log.rfind(words).unwrap());
    let time: Timestamp = before
        .lines()
        .last()
        .unwrap()
        .split_at(32)
        .0
        .parse()
        .unwrap();
    let log = format!("{before}{}\n", after.lines().next().unwrap());
    findings_at(&log, time + SignedDuration::from_secs(1))
}

#[rstest]
#[case(
    "x-message-ttl",
    "A1",
    "billing (user app) declared the queue orders",
    "without x-message-ttl, or roll"
)]
#[case(
    "arg 'type'",
    "A1",
    "with type = fanout, but it existed with type = topic",
    "with type = topic"
)]
#[case(
    "x-delayed-message",
    "A1",
    "delayer",
    "enable rabbitmq_delayed_message_exchange"
)]
#[case(
    "no queue 'mails'",
    "A2",
    "mailer (user app) consumed from the queue mails",
    "declare the queue mails"
)]
#[case(
    "no exchange",
    "A2",
    "checkout (user app) published to the exchange events",
    "declare the exchange"
)]
#[case(
    "resource_locked",
    "A2",
    "second (user app) could not use the queue private",
    "its own queue name"
)]
#[case(
    "missed heartbeats",
    "A3",
    "resizer (user app) was cut off",
    "another thread"
)]
#[case("unknown delivery tag", "A4", "acker (user app) acknowledged", "once")]
#[case(
    "message size",
    "A5",
    "uploader (user app) published a message of 17.8 MB",
    "max_message_size = 33554432"
)]
#[case(
    "user_id property",
    "A5",
    "faker (user app) published",
    "user_id property"
)]
fn a_real_error_is_named_with_its_remedy(
    #[values(OLD, NEW)] log: &str,
    #[case] words: &str,
    #[case] id: &str,
    #[case] title: &str,
    #[case] remedy: &str,
) {
    // The faulty clients ran side by side under one user, so this takes the errors of one.
    let lines: Vec<&str> = log.lines().collect();
    let own = (0..lines.len()).filter(|at| {
        let is_it = |line: &&str| line.contains(words);
        !lines[*at].contains("[error]")
            || is_it(&lines[*at])
            || lines.get(at + 1).is_some_and(is_it)
    });
    let log = own.map(|at| lines[at]).collect::<Vec<_>>().join("\n");
    let all = findings_after(&log, words);
    assert_eq!(all.len(), 1, "{all:#?}");
    assert_eq!(
        (all[0].id.as_str(), all[0].severity),
        (id, Severity::Warning)
    );
    assert!(all[0].title.contains(title), "{all:#?}");
    assert!(all[0].evidence[0].starts_with("3 times"), "{all:#?}");
    assert!(all[0].causes[0].contains(remedy), "{all:#?}");
}

#[rstest]
#[case(NEW, "Restarting crashed", "A9", "fragile")]
#[case(NEW, "delivery acknowledgement on", "A4", "qq")]
#[case(OLD, "delivery acknowledgement on", "A4", "app")]
fn the_queue_is_named_where_the_log_has_it(
    #[case] log: &str,
    #[case] words: &str,
    #[case] id: &str,
    #[case] queue: &str,
) {
    let all = findings_after(log, words);
    assert!(
        all.iter()
            .any(|it| it.id == id && it.subject.name() == queue),
        "{all:#?}"
    );
}

#[rstest]
#[case::once(&[1], false)]
#[case::many_clients_at_once(&[2, 2, 2, 1, 1, 1], false)]
#[case::it_repeats(&[5, 3, 1], true)]
#[case::every_minute(&[170, 110, 50], true)]
#[case::it_has_stopped(&[24, 22, 20], false)]
#[case::a_stray_one_after_a_series(&[88, 86, 84, 82, 20], false)]
#[case::far_apart(&[2000, 1000, 1], false)]
fn only_errors_that_go_on_count(#[case] ages: &[i64], #[case] is_reported: bool) {
    assert_eq!(
        warnings(&errors("mailer", MISSING, ages)).len(),
        usize::from(is_reported)
    );
}

#[test]
fn a_consumer_timeout_counts_over_an_hour() {
    let why = "operation none caused a channel exception precondition_failed: delivery \
               acknowledgement on channel 1 timed out. Timeout value used: 1800000 ms.";
    assert_eq!(warnings(&errors("reports", why, &[3000, 1150]))[0].id, "A4");
    assert_eq!(
        warnings(&errors("reports", why, &[40, 20, 1])),
        [],
        "one batch of workers"
    );
}

#[rstest]
#[case::a_look(
    "job",
    "operation queue.declare caused a channel exception not_found: no queue 'q' in vhost '/'"
)]
#[case::celery(
    "celery",
    "operation basic.publish caused a channel exception not_found: no exchange \
     'reply.celery.pidbox' in vhost '/'"
)]
#[case::a_standby(
    "job",
    "operation basic.consume caused a channel exception access_refused: queue 'q' in vhost '/' in \
     exclusive use"
)]
#[case::tidying(
    "job",
    "operation queue.delete caused a channel exception precondition_failed: queue 'q' in vhost \
     '/' in use"
)]
#[case::a_short_job("job", "client unexpectedly closed TCP connection")]
#[case::our_own("rmqtop canary vip", MISSING)]
fn a_healthy_habit_is_no_warning(#[case] name: &str, #[case] why: &str) {
    let all = findings_at(&errors(name, why, &[11, 9, 7, 5, 3, 1]), NOW);
    let severities: Vec<Severity> = all.iter().map(|it| it.severity).collect();
    assert_eq!(
        severities,
        Vec::from_iter((!name.starts_with("rmqtop")).then_some(Severity::Info))
    );
}

#[rstest]
#[case(
    "not_allowed: no such thing at amqp://ops:hunter2@mq/ with password=hunter2",
    "A8",
    "no such thing at amqp://mq/"
)]
#[case(
    "not_found: no queue 'missed heartbeats \u{1b}]0;x' in vhost '/'",
    "A2",
    "\\x1b"
)]
#[case(
    "internal_error: \"Feature `transient_nonexcl_queues` is deprecated.\"",
    "A1",
    "used transient_nonexcl_queues"
)]
fn any_reason_is_quoted_safely(#[case] why: &str, #[case] id: &str, #[case] title: &str) {
    let why = format!("operation basic.consume caused a channel exception {why}");
    let all = warnings(&errors("app", &why, &[5, 3, 1]));
    assert!(all[0].id == id && all[0].title.contains(title), "{all:#?}");
    assert!(!format!("{all:?}").contains("hunter2"), "{all:#?}");
}

#[test]
fn a_client_is_not_blamed_for_a_virtual_host_that_was_down() {
    let why = "{handshake_error,opening, {amqp_error,internal_error, \"access to vhost '/' \
               refused for user 'guest': vhost '/' is down\", 'connection.open'}}";
    let found = findings_at(&errors("job", why, &[11, 9, 7, 5, 3, 1]), NOW);
    assert!(found.is_empty(), "{found:#?}");
}

#[test]
fn a_client_is_not_blamed_for_an_internal_error() {
    let why = "operation basic.get caused a connection exception internal_error: badarg";
    let found = warnings(&errors("job", why, &[11, 9, 7, 5, 3, 1]));
    assert!(
        found[0].causes[0].contains("be the broker's:"),
        "{found:#?}"
    );
}

#[test]
fn a_refusal_is_read_whatever_its_names_say() {
    let why = "operation queue.declare caused a channel exception access_refused: configure \
               access to queue 'login refused' in vhost '/' refused for user 'o'brien'";
    let found = warnings(&errors("job", why, &[11, 9, 7, 5, 3, 1]));
    assert_eq!(found[0].id, "S14", "{found:#?}");
    assert!(found[0].title.contains("the user o'brien "), "{found:#?}");
}

/// The entries of a log as the time, the level, the process and the lines.
fn reformatted(log: &str, form: fn(&str, &str, &str, &str) -> String) -> String {
    let mut entries: Vec<(&str, String)> = Vec::new();
    for line in log.lines() {
        let (head, text) = line.split_once("> ").unwrap();
        match entries.last_mut().filter(|(last, _)| *last == head) {
            Some((_, lines)) => lines.extend(["\n", text]),
            None => entries.push((head, text.to_owned())),
        }
    }
    let entries = entries.iter().map(|(head, text)| {
        let (level, process) = head.split_at(34).1.split_once("] ").unwrap();
        form(head.split_at(32).0, level, &format!("{process}>"), text) + "\n"
    });
    entries.collect()
}

fn each_line(text: &str, prefix: &str) -> String {
    format!("{prefix}{}", text.replace('\n', &format!("\n{prefix}")))
}

fn as_3_8(at: &str, level: &str, process: &str, text: &str) -> String {
    format!("{} [{level}] {process} {text}", at.split_at(23).0)
}

#[rstest]
#[case::release_3_8(as_3_8)]
#[case::docker_and_3_8(|at: &str, level: &str, process: &str, text: &str| each_line(&as_3_8(at, level, process, text), &format!("{} ", at.replace(' ', "T"))))]
#[case::json(|at: &str, level: &str, process: &str, text: &str| serde_json::json!({"time": at, "level": level, "msg": text, "pid": process}).to_string())]
#[case::compose(|at: &str, level: &str, process: &str, text: &str| each_line(text, &format!("mq-1  | \u{1b}[38;5;160m{at} [{level}] {process} ")))]
#[case::kubectl(|at: &str, level: &str, process: &str, text: &str| each_line(text, &format!("[pod/mq-0/rabbitmq] {} {at} [{level}] {process} ", at.replace(' ', "T"))))]
#[case::one_line(|at: &str, level: &str, process: &str, text: &str| format!("{at} [{level}] {process} {}", text.replace('\n', ", ")))]
#[case::journald(|at: &str, _: &str, _: &str, text: &str| format!("{}+0000 mq rabbitmq-server[7]: {}", at.split_at(19).0.replace(' ', "T"), text.replace('\n', "\n    ")))]
fn every_form_of_a_log_gives_the_same_finding(#[case] form: fn(&str, &str, &str, &str) -> String) {
    let log = errors("mailer", MISSING, &[5, 3, 1]);
    let plain = warnings(&log);
    assert_eq!(
        (plain.len(), &warnings(&reformatted(&log, form))),
        (1, &plain)
    );
}

#[test]
fn a_flood_is_thinned_and_hides_nothing() {
    let mut log = String::new();
    for age in (1..6).rev() {
        log += &errors("mailer", MISSING, &[age]);
        log += &errors("flood", &MISSING.replace("mails", "flooded"), &[age]).repeat(1500);
        for number in 0..1500 {
            log += &errors(
                "flood",
                &MISSING.replace("mails", &format!("q{age}x{number}")),
                &[age],
            );
        }
    }
    assert!(selected(&log).lines().count() < 100);
    let all = warnings(&log);
    let seen: Vec<_> = all
        .iter()
        .map(|it| (it.subject.name(), it.evidence[0].split(' ').next().unwrap()))
        .collect();
    assert_eq!(
        seen,
        [("flooded".to_owned(), "7500"), ("mails".to_owned(), "5")]
    );
}

#[test]
fn a_finding_keeps_its_subject_while_others_come_and_go() {
    let own = errors("mailer", MISSING, &[9, 7, 5]);
    let both = errors("other", &MISSING.replace("mails", "a"), &[14, 12, 10]) + &own;
    assert_eq!(warnings(&both)[1], warnings(&own)[0]);
}

#[rstest]
#[case::all_are_older_than_the_fault(900, Severity::Info)]
#[case::one_has_failed_anew(80, Severity::Warning)]
fn missed_heartbeats_go_on_only_if_a_new_connection_misses_them(
    #[case] opened: i64,
    #[case] severity: Severity,
) {
    let mut entries = Vec::new();
    for (port, (login, end)) in [(1000, 100), (opened, 50), (950, 10)]
        .into_iter()
        .enumerate()
    {
        let ends = format!("10.0.0.7:{port} -> 10.0.0.1:5672 - search");
        entries.push((
            login,
            format!(
                "[info] <0.{port}.0> connection <0.{port}.0> ({ends}): user 'app' authenticated \
                 and granted access to vhost '/'"
            ),
        ));
        entries.push((
            end,
            format!("[error] <0.{port}.0> closing AMQP connection <0.{port}.0> ({ends}):"),
        ));
        entries.push((
            end,
            format!("[error] <0.{port}.0> missed heartbeats from client, timeout: 10s"),
        ));
    }
    entries.sort_by_key(|(age, _)| -age);
    let lines: Vec<String> = entries
        .iter()
        .map(|(age, text)| format!("{} {text}\n", stamp(*age)))
        .collect();
    let all = findings_at(&lines.concat(), NOW);
    assert_eq!(
        (all[0].id.as_str(), all[0].severity),
        ("A3", severity),
        "{all:#?}"
    );
}
