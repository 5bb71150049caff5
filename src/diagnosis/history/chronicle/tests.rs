//! Nights in the words of the real programs, and what is made of them.

use super::Chronicle;
use crate::history::evidence::HistoryEvidence;
use jiff::Timestamp;
use rmqtop_model::HostLogs;
use rmqtop_model::PastRun;
use rmqtop_model::Window;
use rmqtop_model::{
    Access, DatedSamples, HostEntry, HostName, Inventory, Keepalived, NodeName, QueueFlow,
    QueuePast, SampleSeries, Samples, ServiceNames, VhostName,
};
use rmqtop_model::{IncidentKind, Model, Moment, Subject};
use rstest::rstest;
use std::time::Duration;

const START: i64 = 1_800_000_000;

fn at(second: i64) -> Timestamp {
    Timestamp::from_second(START + second).unwrap()
}

fn inventory() -> Inventory {
    let host = |name: &str| HostEntry {
        name: HostName::parse(name).unwrap(),
        machine: HostName::parse(name).unwrap(),
        address: name.to_owned(),
        addresses: Vec::new(),
        access: Access::Ssh,
        node: NodeName::parse(&format!("rabbit@{name}")).ok(),
        balancer: None,
        keepalived: if name == "c" {
            Keepalived::Absent
        } else {
            Keepalived::Expected
        },
        port: None,
        services: ServiceNames::default(),
    };
    Inventory {
        hosts: ["a", "b", "c"].map(host).into(),
        vips: vec![[10, 0, 0, 9].into()],
        ..Inventory::default()
    }
}

/// Each line is `SECOND HOST WRITER TEXT`. The clock of `c` is ten minutes ahead.
fn evidence(night: &str) -> HistoryEvidence {
    let logs = |host: &str| {
        let ahead = if host == "c" { 600 } else { 0 };
        let lines = night.lines().filter_map(|line| {
            let [second, own, writer, text] =
                <[&str; 4]>::try_from(line.trim().splitn(4, ' ').collect::<Vec<_>>()).ok()?;
            let time = at(second.parse::<i64>().unwrap() + ahead);
            let (stamp, epoch) = (time.strftime("%F %T.000000+00:00"), time.as_second());
            (own == host).then(|| match writer {
                "broker" => format!("line {stamp} [info] <0.{}.0> {text}\n", text.len()),
                "errors" => format!(
                    "example {epoch} {stamp} [error] <0.1.0> {text}\ncount {epoch} {epoch} \
                     {epoch} 20\n"
                ),
                "boot" => format!(
                    "boot {} {time}\nboot {1} {1}\n",
                    at(-9000),
                    at(text.parse::<i64>().unwrap() + ahead)
                ),
                _ => format!("syslog - {epoch} {writer} {text}\n"),
            })
        });
        let now = START + 9000 + ahead;
        let output = format!(
            "clock {now} +0000\nreach broker 1\nreach journal 1\nserver web/w 10.9.9.9:80\n{}next \
             {now}\n",
            lines.collect::<String>()
        );
        HostLogs::parse(
            host.into(),
            &output,
            Window {
                since: at(9000),
                until: at(9000),
            },
        )
        .unwrap()
    };
    HistoryEvidence {
        hosts: ["a", "b", "c"].map(logs).into(),
        ..HistoryEvidence::default()
    }
}

fn chronicle(evidence: &HistoryEvidence) -> Chronicle {
    Chronicle::reconstruct(
        &inventory(),
        Window {
            since: at(0),
            until: at(9000),
        },
        evidence,
    )
}

/// Such as `Crash c 10..30`.
fn outline(evidence: &HistoryEvidence) -> String {
    let second = |time: Timestamp| (time.as_second() - START).to_string();
    let incidents = chronicle(evidence).incidents.into_iter();
    incidents
        .map(|incident| {
            format!(
                "{:?} {} {}..{}",
                incident.kind,
                incident.host.unwrap_or("-".into()),
                second(incident.start),
                incident.end.map_or_default(second)
            )
        })
        .collect::<Vec<_>>()
        .join(", ")
}

const KILLED: &str = "
    10 c systemd rabbitmq-server.service: Main process exited, code=killed, status=9/KILL
    10 a broker rabbit on node 'rabbit@c' down
    20 a haproxy Server mq/c is DOWN, reason: Layer4 connection problem, check duration: 0ms.
    21 c systemd Starting rabbitmq-server.service - RabbitMQ Messaging Server...
    30 c broker Server startup complete; 3 plugins started.
    38 a haproxy Server mq/c is UP, reason: Layer4 check passed\n";
const REFUSED: &str = "15 a errors Error on AMQP connection <0.1.0> (1.1.1.1:1 -> 1.1.1.2:2, \
                       state: starting): PLAIN login refused: user 'app' - invalid credentials\n";
const VHOST_STOPS: &str = "10 b broker Closing all connections in vhost 'v' on node 'rabbit@b' \
                           because the vhost is stopping\n";
const DIVERGED: &str = "200 a broker Mnesia(rabbit@a): ** ERROR ** mnesia_event got \
                        {inconsistent_database, running_partitioned_network, rabbit@c}\n";
const SILENT: &str = "
    100 a broker node 'rabbit@c' down: net_tick_timeout
    101 b broker node 'rabbit@c' down: net_tick_timeout
    200 a broker node 'rabbit@c' up
    200 b broker node 'rabbit@c' up\n";

#[rstest]
#[case::one_crash(&[KILLED], "Crash c 10..30")]
#[case::out_of_memory(&[KILLED, "9 c kernel Out of memory: Killed process 7 (beam.smp) total-vm:1kB"], "OutOfMemory c 9..30")]
#[case::another_victim(&[KILLED, "9 c kernel Out of memory: Killed process 7 (java) total-vm:1kB"], "HostTrouble c 9..9, Crash c 10..30")]
#[case::a_crashed_channel(&[KILLED, "12 a errors Error on AMQP connection <0.1.0> (1.1.1.1:1 -> 1.1.1.2:2, vhost: '/', user: 'u', state: running), channel 1: {{{{badmatch,true},"], "Crash c 10..30")]
#[case::its_recovery(&[KILLED, "29 c errors Queue q in vhost / dropped 0/0/0 persistent messages"], "Crash c 10..30")]
#[case::a_coincidence(&[KILLED, REFUSED], "Crash c 10..30, ClientErrors - 15..15")]
#[case::a_new_password(&[REFUSED, "5 b broker Successfully changed password for user 'app'"], "Change - 5..15")]
#[case::descriptors(&["10 b errors File operation error: emfile.\n11 b errors Restarting crashed queue 'q' in vhost 'v'."], "DescriptorAlarm b 10..10")]
#[case::idle_timeout(&["10 a haproxy 1.1.1.1:1 [t] mq mq/c 1/0/120023 561 cD 1/1/1/1/0 0/0\n10 c errors closing AMQP connection <0.1.0> (1.1.1.1:1 -> 1.1.1.2:2, vhost: '/', user: 'u'): client unexpectedly closed TCP connection"], "IdleTimeout a 10..10")]
#[case::paused_holder(&["13 b Keepalived (VI_1) Entering MASTER STATE\n34 a Keepalived A thread timer expired 24.3 seconds ago\n34 b Keepalived (VI_1) Entering BACKUP STATE"], "Frozen a 10..34")]
#[case::long_after_a_move(&["10 a Keepalived (VI_1) Entering BACKUP STATE\n10 b Keepalived (VI_1) Entering MASTER STATE\n90 c errors closing AMQP connection <0.1.0> (1.1.1.1:1 -> 1.1.1.2:2, vhost: '/', user: 'u'): client unexpectedly closed TCP connection"], "VipMove b 10..10, Disconnects - 90..90")]
#[case::vhost_down(&[VHOST_STOPS, "27 b broker Started message store of type persistent for vhost 'v'"], "VhostDown b 10..27")]
#[case::vhost_deleted(&[VHOST_STOPS, "9 a broker Deleting vhost 'v'"], "Change - 9..9")]
#[case::address_deleted(&["10 a Keepalived (VI_1) Entering BACKUP STATE\n11 a Keepalived (VI_1) Entering MASTER STATE"], "VipMove a 10..11")]
#[case::another_password(&[REFUSED, "5 b broker Successfully changed password for user 'web'"], "Change - 5..5, ClientErrors - 15..15")]
#[case::frozen(&[SILENT], "Unreachable c 38..200")]
#[case::partition(&[SILENT, "99 c broker node 'rabbit@a' down: net_tick_timeout\n200 c broker node 'rabbit@a' up"], "Partition c 37..200")]
#[case::still_split(&[SILENT, DIVERGED], "Partition c 38..")]
#[case::split_until_a_restart(&[SILENT, DIVERGED, "900 c broker RabbitMQ is asked to stop...\n905 c broker Starting RabbitMQ 3.10\n910 c broker Server startup complete"], "Partition c 38..910")]
#[case::one_witness(&["100 a broker node 'rabbit@b' down: net_tick_timeout\n101 a broker node 'rabbit@c' down: net_tick_timeout"], "Unreachable a 38..")]
#[case::attempts(&["10 a systemd Stopping haproxy.service\n11 a systemd Started haproxy.service\n12 a systemd haproxy.service: Main process exited, code=exited, status=1/FAILURE\n13 a systemd Started haproxy.service\n14 a systemd haproxy.service: Main process exited, code=exited, status=1/FAILURE"], "Stop a 10..")]
#[case::a_crash_loop(&["10 a systemd haproxy.service: Main process exited, code=exited, status=139/n/a\n11 a systemd Started haproxy.service\n20 a systemd haproxy.service: Main process exited, code=exited, status=139/n/a\n21 a systemd Started haproxy.service"], "Crash a 10..21")]
#[case::password_and_tags(&[REFUSED, "5 b broker Successfully changed password for user 'app'\n5 b broker Successfully set user tags for user 'app' to []"], "Change - 5..15")]
#[case::dns(&["10 a haproxy Server mq/c is going DOWN for maintenance (DNS NX status).\n50 a haproxy Server mq/c ('c') is UP/READY (resolves again)."], "ServerDown c 10..50")]
#[case::a_reload_mends_nothing(&["10 a Keepalived VRRP_Script(chk) failed\n20 a Keepalived VRRP_Script(chk) considered unsuccessful on reload"], "CheckFailed a 10..")]
#[case::unrecovered(&["10 b broker Unable to recover vhost <<\"v\">> data. Reason eacces"], "VhostDown b 10..")]
#[case::power_cut(&[SILENT, "95 c boot 190"], "HostDown c 95..190")]
#[case::reboot(&["5 c systemd-logind System is rebooting.\n6 c broker RabbitMQ is asked to stop...\n9 c boot 40\n60 c broker Server startup complete"], "Reboot c 5..60")]
#[case::two_masters(&["10 b Keepalived (VI_1) Entering MASTER STATE\n50 b Keepalived (VI_1) Entering BACKUP STATE"], "VipSplit b 10..50")]
#[case::a_web_server(&["10 a haproxy Server web/w is DOWN, reason: Layer4 timeout, check duration: 1ms."], "")]
#[case::from_before(&["-50 a broker disk resource limit alarm set on node 'rabbit@a'.\n-40 a broker Created user 'x'"], "DiskAlarm a -50..")]
#[case::a_name_is_no_event(&["5 a broker Created user 'memory resource limit alarm set on node rabbit@a'"], "Change - 5..5")]
fn each_fault_is_one_incident(#[case] night: &[&str], #[case] expected: &str) {
    assert_eq!(outline(&evidence(&night.concat())), expected);
}

#[rstest]
#[case::both_start("9 b Keepalived Starting Keepalived v2.3", None)]
#[case::the_other_starts_later("300 b Keepalived Starting Keepalived v2.3", None)]
#[case::the_other_restarts(
    "8 b Keepalived Stopping\n9 b Keepalived Starting Keepalived v2.3",
    Some("b")
)]
fn the_first_holder_took_the_vip_from_nobody(#[case] other: &str, #[case] former: Option<&str>) {
    let own =
        "9 a Keepalived Starting Keepalived v2.3\n12 a Keepalived (VI_1) Entering MASTER STATE";
    let told = chronicle(&evidence(&format!("{own}\n{other}")));
    let logged = told
        .changes
        .iter()
        .filter_map(|change| change.kind.logged());
    let moves = logged.filter(|change| change.kind.is_of_vip());
    let peers: Vec<_> = moves.map(|change| change.peer.clone()).collect();
    assert_eq!(peers, [former.map(Into::into)]);
}

#[rstest]
#[case::its_member("rabbit@c", 9000, &[IncidentKind::Crash])]
#[case::its_witness("rabbit@a", 9000, &[])]
#[case::seen_by_the_console_itself("rabbit@c", 5, &[])]
fn the_log_of_changes_begins_with_what_the_logs_say(
    #[case] node: &str,
    #[case] first_look: i64,
    #[case] kinds: &[IncidentKind],
) {
    let mut model = Model::new(inventory());
    model.follow_changes(Moment::new(Duration::ZERO, at(first_look)));
    model
        .changes
        .learn_earlier(&chronicle(&evidence(KILLED)).changes);
    let member = [Subject::Node(NodeName::parse(node).unwrap())];
    let logged = model
        .changes_of(&member)
        .filter_map(|change| change.kind.logged());
    assert_eq!(logged.map(|change| change.kind).collect::<Vec<_>>(), kinds);
}

#[rstest]
#[case::a_reload("5 a systemd Reloaded haproxy.service", 1)]
#[case::long_before("-100 a systemd Reloaded haproxy.service", 0)]
#[case::afterwards("16 a systemd Reloaded haproxy.service", 0)]
#[case::a_start("5 a systemd Starting haproxy.service", 0)]
#[case::another_user("5 b broker Created user 'web'", 0)]
fn a_symptom_lists_the_changes_just_before_it(#[case] change: &str, #[case] listed: usize) {
    let told = chronicle(&evidence(&format!("{REFUSED}{change}")));
    let errors = told
        .incidents
        .iter()
        .find(|incident| incident.kind == IncidentKind::ClientErrors);
    assert_eq!(errors.unwrap().just_before.len(), listed);
}

#[test]
fn sudo_names_who_stopped_a_broker() {
    let night = "4 a sudo ops ran systemctl stop rabbitmq-server\n5 a systemd Stopping \
                 rabbitmq-server.service";
    let told = chronicle(&evidence(night));
    assert_eq!(
        told.incidents.first().unwrap().cause.as_deref(),
        Some("ops ran systemctl stop rabbitmq-server")
    );
    assert_eq!(
        told.coverage.clocks,
        ["the clock of c is 10m ahead; its times are corrected"]
    );
}

#[rstest]
#[case::a_gap(&[9, 9, 9, 9, 4, 0, 0, 0, 9], "TrafficGap - 50..80")]
#[case::a_late_sample(&[9, 9, 9, 9, 9, 0, 18, 9], "")]
#[case::after_a_peak(&[1, 1, 1, 90, 90, 90, 90, 90, 1, 1, 1], "")]
#[case::before_the_start(&[0, 0, 0, 0, 0, 0, 0, 0, 9], "")]
fn only_a_steady_flow_has_gaps(#[case] rates: &[u8], #[case] expected: &str) {
    let mut evidence = HistoryEvidence::default();
    let samples = Samples {
        published: counter(rates.iter().map(|rate| u64::from(*rate) * 10)),
        ..Samples::default()
    };
    evidence.traffic.flows.insert(None, vec![dated(samples)]);
    assert_eq!(outline(&evidence), expected);
}

#[test]
fn a_crash_after_a_start_is_no_failed_start() {
    let night = [10, 20].map(|at| {
        format!(
            "{at} a systemd haproxy.service: Main process exited, code=killed, status=11/SEGV\n{} \
             a systemd Started haproxy.service\n",
            at + 1
        )
    });
    let told = chronicle(&evidence(&night.concat()));
    assert_eq!(
        told.incidents.first().unwrap().consequences,
        ["it crashed again 1 time"]
    );
}

#[rstest]
#[case::a_missing_binding(&[0, 0, 0, 20, 0, 20, 0, 0], "MessagesLost - 30..60")]
#[case::still_missing(&[0, 0, 0, 20, 20], "MessagesLost - 30..")]
#[case::a_habit(&[20, 20, 20, 20, 20], "")]
#[case::late_replies(&[0, 0, 0, 1, 2, 0], "")]
fn dropped_messages_are_told_if_they_had_queues_before(
    #[case] dropped: &[u64],
    #[case] expected: &str,
) {
    let mut evidence = HistoryEvidence::default();
    let samples = Samples {
        published: counter(dropped.iter().map(|_| 50)),
        dropped: counter(dropped.iter().copied()),
        ..Samples::default()
    };
    evidence.traffic.flows.insert(None, vec![dated(samples)]);
    assert_eq!(outline(&evidence), expected);
}

#[rstest]
#[case::just_before(55, "/", "ClientErrors - 55..55, QueueStalled - 60..")]
#[case::within_its_first_sample(75, "/", "QueueStalled - 60.., ClientErrors - 75..75")]
#[case::long_before(5, "/", "ClientErrors - 5..5, QueueStalled - 60..")]
#[case::elsewhere(55, "shop", "ClientErrors - 55..55, QueueStalled - 60..")]
fn an_error_that_names_no_queue_hides_none(
    #[case] second: i64,
    #[case] vhost: &str,
    #[case] expected: &str,
) {
    let mut evidence = evidence(&format!(
        "{second} a errors Channel error on connection <0.1.0> (1.1.1.1:1 -> 1.1.1.2:2, vhost: \
         '{vhost}', user: 'u'), channel 1: operation basic.ack caused a channel exception \
         precondition_failed: unknown delivery tag 101"
    ));
    let finished = || counter([50; 6].into_iter().chain([0; 6]));
    evidence.traffic.queues.push(QueuePast {
        queue: QueueFlow {
            vhost: VhostName::new("/"),
            ..QueueFlow::default()
        },
        recent: dated(Samples {
            ready: SampleSeries(vec![0, 0, 0, 0, 0, 0, 0, 50, 100, 150, 200, 250, 300, 300]),
            published: counter([50; 12].into_iter()),
            finished: finished(),
            delivered: finished(),
            ..Samples::default()
        }),
        hour: DatedSamples::default(),
    });
    assert_eq!(outline(&evidence), expected);
}

#[test]
fn a_loss_that_two_series_date_differently_is_told_once() {
    let mut evidence = HistoryEvidence::default();
    let series = [[0, 0, 0, 20, 20, 20, 0], [0, 0, 0, 0, 30, 30, 0]].map(|dropped| {
        dated(Samples {
            published: counter([50; 7].into_iter()),
            dropped: counter(dropped.into_iter()),
            ..Samples::default()
        })
    });
    evidence.traffic.flows.insert(None, series.into());
    assert_eq!(outline(&evidence), "MessagesLost - 30..60");
}

#[test]
fn a_habit_that_a_restarted_member_forgot_is_no_loss() {
    let mut evidence = HistoryEvidence::default();
    let samples = Samples {
        published: counter([50; 6].into_iter()),
        dropped: counter([0, 0, 0, 20, 20, 20].into_iter()),
        ..Samples::default()
    };
    evidence.traffic.flows.insert(None, vec![dated(samples)]);
    let restart = Some(at(500));
    evidence.traffic.starts.insert("rabbit@c".into(), restart);
    assert_eq!(outline(&evidence), "Start c 500..500");
}

#[test]
fn a_run_is_not_given_the_changes_around_it() {
    let night = ["ui", "app", "jobs", "monitor"]
        .map(|user| format!("10 a broker Successfully changed password for user '{user}'\n"));
    let mut evidence = evidence(&night.concat());
    evidence.runs.push(PastRun {
        title: "user-set app".to_owned(),
        author: "root".to_owned(),
        start: at(10),
        end: at(11),
        targets: vec!["app".into()],
    });
    let outline = outline(&evidence);
    assert_eq!(outline.matches("Change").count(), 3, "{outline}");
}

fn counter(rises: impl Iterator<Item = u64>) -> SampleSeries {
    SampleSeries(
        [0].into_iter()
            .chain(rises)
            .scan(0, |sum, rise| {
                *sum += rise;
                Some(*sum)
            })
            .collect(),
    )
}

fn dated(samples: Samples) -> DatedSamples {
    DatedSamples {
        end: START + i64::try_from(samples.published.0.len() - 1).unwrap() * 10,
        step: 10,
        samples,
    }
}

/// Each phase has its steps, and for each of those how many messages arrive, can be finished, and are rejected.
#[rstest]
#[case::missing(&[(6, [50, 50, 0]), (6, [50, 0, 0]), (6, [50, 999, 0])], "QueueStalled - 60..120")]
#[case::still_missing(&[(6, [50, 50, 0]), (6, [50, 0, 0])], "QueueStalled - 60..")]
#[case::slow(&[(6, [50, 50, 0]), (6, [50, 10, 0]), (6, [50, 999, 0])], "Backlog - 60..130")]
#[case::rejecting(&[(6, [50, 50, 0]), (6, [50, 30, 20]), (6, [50, 50, 0])], "MessagesLost - 60..120")]
#[case::always_rejecting(&[(20, [50, 30, 20])], "")]
#[case::a_burst(&[(6, [50, 99, 0]), (1, [500, 99, 0]), (16, [50, 99, 0])], "")]
#[case::batches(&[(6, [50, 0, 0]), (1, [50, 999, 0]), (6, [50, 0, 0]), (1, [50, 999, 0])], "")]
#[case::a_job_ends(&[(6, [50, 50, 0]), (9, [0, 0, 0])], "")]
fn a_queue_tells_what_its_application_did(
    #[case] phases: &[(usize, [u64; 3])],
    #[case] expected: &str,
) {
    let mut ready = vec![0];
    let mut steps = Vec::new();
    for [arrived, most, rejected] in phases.iter().flat_map(|(times, step)| vec![*step; *times]) {
        let waiting: u64 = ready.last().unwrap() + arrived - rejected;
        steps.push((arrived, waiting.min(most), rejected));
        ready.push(waiting.saturating_sub(most));
    }
    ready.push(*ready.last().unwrap());
    let recent = dated(Samples {
        ready: SampleSeries(ready),
        published: counter(steps.iter().map(|step| step.0)),
        finished: counter(steps.iter().map(|step| step.1)),
        delivered: counter(steps.iter().map(|step| step.1 + step.2)),
        ..Samples::default()
    });
    let mut evidence = HistoryEvidence::default();
    evidence.traffic.queues.push(QueuePast {
        queue: QueueFlow::default(),
        recent,
        hour: DatedSamples::default(),
    });
    assert_eq!(outline(&evidence), expected);
}

#[test]
fn the_instance_of_another_service_is_not_the_vip() {
    let night = "9 b Keepalived (VI_1) Entering BACKUP STATE (init)\n12 b Keepalived (WEB) \
                 Entering MASTER STATE\n12 a Keepalived (WEB) Entering BACKUP STATE";
    let told = chronicle(&evidence(night));
    let titles: Vec<&str> = told
        .incidents
        .iter()
        .map(|incident| incident.title.as_str())
        .collect();
    assert_eq!(titles, ["the VIP of WEB moved to b"]);
}
