//! Members near an Erlang VM limit, and members on different releases.

use super::*;
use rmqtop::model::broker::Version;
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
    let about = |it: &Finding| it.title.starts_with("rabbit@rabbit-node2 uses ");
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
        ["somebody changed its watermark: it is 25.0 MB, but 10.0 GB on the other members"]
    );
}
