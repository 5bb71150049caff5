//! Members near a limit or heading for one, and hosts with different releases or clocks.

use super::*;
use rmqtop_model::{MachineReport, NodeStats, Observation, SourceId, Version};
use rstest::rstest;

#[rstest]
#[case(14_999, None)]
#[case(15_000, Some(Severity::Warning))]
#[case(17_600, Some(Severity::Critical))]
fn reports_a_member_that_is_running_out_of_file_descriptors(
    #[case] used: u64,
    #[case] severity: Option<Severity>,
) {
    let mut cluster = healthy();
    for number in 0..3 {
        let mut report = view(number, VERSION, &[]);
        report.nodes[1].stats.as_mut().unwrap().fd_used = Some(used);
        cluster.sees(number, Payload::Management(report));
    }
    let found = found(&cluster);
    let told = found.iter().map(|it| (it.id.as_str(), it.severity));
    assert_eq!(
        told.collect::<Vec<_>>(),
        Vec::from_iter(severity.map(|it| ("N7", it)))
    );
    let about = |it: &FindingReport| it.title.starts_with("rabbit@rabbit-node2 uses ");
    assert!(found.iter().all(about), "{found:?}");
}

#[test]
fn an_unfinished_upgrade_is_reported() {
    let mut cluster = healthy();
    for number in 0..3 {
        let mut report = view(number, VERSION, &[]);
        report.nodes[2].stats.as_mut().unwrap().version = Some(Version::parse("3.10.25"));
        if number == 2 {
            report.version = Some(Version::parse("3.10.25"));
        }
        cluster.sees(number, Payload::Management(report));
    }
    let found = found(&cluster);
    let [finding] = found.as_slice() else {
        panic!("{found:?}");
    };
    assert_eq!(
        (finding.id.as_str(), finding.severity),
        ("N6", Severity::Info)
    );
    assert_eq!(
        finding.title,
        "the members run different releases: 3.10.25 and 3.10.8"
    );
}

#[test]
fn changed_limit_is_reported_as_the_cause_of_its_alarm() {
    let mut cluster = healthy();
    for by in 0..3 {
        let mut report = view(by, VERSION, &[]);
        for (at, node) in report.nodes.iter_mut().enumerate() {
            let stats = node.stats.as_mut().unwrap();
            stats.memory_alarm = Some(at == 1);
            stats.memory_used = Some(160_000_000);
            stats.memory_limit = Some(if at == 1 { 25_000_000 } else { 10_000_000_000 });
        }
        cluster.sees(by, Payload::Management(report));
    }
    assert_eq!(
        found(&cluster)[0].causes,
        ["its watermark is 25.0 MB, but 10.0 GB on the other members"]
    );
}

/// The N8 findings after the second member has had these values, one every `step` seconds.
fn forecast(
    values: impl IntoIterator<Item = u64>,
    step: u64,
    set: fn(&mut NodeStats, u64),
) -> Vec<FindingReport> {
    let mut cluster = Scene::unseen();
    for value in values {
        cluster.passes(Duration::from_secs(step));
        for by in 0..3 {
            let mut report = view(by, VERSION, &[]);
            set(report.nodes[1].stats.as_mut().unwrap(), value);
            cluster.sees(by, Payload::Management(report));
        }
    }
    found(&cluster)
        .into_iter()
        .filter(|it| it.id == "N8")
        .collect()
}

fn megabytes_left(stats: &mut NodeStats, left: u64) {
    stats.disk_free_limit = Some(50_000_000);
    stats.disk_free = Some((50 + left) * 1_000_000);
}

#[test]
fn a_disk_that_fills_steadily_is_reported_with_the_time_left() {
    let found = forecast(
        (0..=10).map(|minute| 3000 - 100 * minute),
        60,
        megabytes_left,
    );
    assert_eq!(found.len(), 1);
    assert_eq!(
        found[0].title,
        "at this rate rabbit@rabbit-node2 will reach its disk limit in about 20m"
    );
}

#[test]
fn leaking_file_descriptors_are_reported_with_the_time_left() {
    let used = (0..=10).map(|minute| 500 * minute);
    let found = forecast(used, 60, |stats, used| stats.fd_used = Some(used));
    assert_eq!(
        found[0].title,
        "at this rate rabbit@rabbit-node2 will run out of file descriptors in about 30m"
    );
    assert_eq!(found[0].evidence, ["15000 left, 500 fewer every minute"]);
}

#[rstest]
#[case::too_little_history((0..10).map(|at| 3000 - 100 * at).collect(), 60)]
#[case::hours_left((0..=10).map(|at| 3000 - 10 * at).collect(), 60)]
#[case::one_jump((0..=10).map(|at| if at < 5 { 9000 - at } else { 1000 - at }).collect(), 60)]
#[case::freed_in_between((0..=10).map(|at| 1000 - 100 * (at % 6)).collect(), 60)]
#[case::gaps((0..=10).map(|at| 1100 - 100 * at).collect(), 300)]
fn no_forecast_is_made_without_a_steady_and_fast_decline(
    #[case] left: Vec<u64>,
    #[case] step: u64,
) {
    assert_eq!(forecast(left, step, megabytes_left), []);
}

#[rstest]
#[case::one_is_ahead(&[0, 90, 1], 0, Some("the clock of rabbit-node2 is 90 s ahead of that of rabbit-node1"))]
#[case::within_the_slack(&[0, 2, 1], 0, None)]
#[case::only_this_machine_is_off(&[300, 300, 301], 0, None)]
#[case::a_slow_answer(&[-4, 0, 0], 4, None)]
#[case::only_one_is_known(&[90], 0, None)]
fn the_clocks_of_the_hosts_are_compared_with_each_other(
    #[case] offsets: &[i64],
    #[case] took: u64,
    #[case] title: Option<&str>,
) {
    let mut cluster = healthy();
    for (member, ahead) in offsets.iter().enumerate() {
        let report = MachineReport {
            clock: Some(cluster.now.wall + jiff::SignedDuration::from_secs(*ahead)),
            ..MachineReport::default()
        };
        cluster.model.apply(Observation {
            source: SourceId::new(SourceKind::Machine, host(member)),
            at: cluster.now,
            took: Duration::from_secs(took),
            outcome: Ok(Payload::Machine(report)),
        });
    }
    let titles: Vec<String> = found(&cluster).into_iter().map(|it| it.title).collect();
    assert_eq!(titles, Vec::from_iter(title));
}

#[test]
fn an_untested_release_gets_one_notice() {
    for (release, notices) in [("3.7.28", 1), ("3.8.0", 0), ("4.4.9", 0), ("4.5.0", 1)] {
        let mut cluster = healthy();
        for number in 0..3 {
            cluster.sees(number, Payload::Management(view(number, release, &[])));
        }
        let found = found(&cluster);
        let untested = found.iter().filter(|it| it.id == "N11");
        let severities: Vec<_> = untested.map(|it| it.severity).collect();
        assert_eq!(severities, vec![Severity::Info; notices], "{release}");
    }
}
