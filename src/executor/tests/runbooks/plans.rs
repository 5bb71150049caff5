//! Plans and refusals of `restart-app`, as the operator reads them.

use rmqtop_model::DocumentFormat;
use rmqtop_model::{
    Aim, FailureKind, Inventory, Moment, NodeName, Observation, QueueType, Reading, SourceFailure,
    SourceId, SourceKind,
};
use rmqtop_runbooks::documents;
use rmqtop_runbooks::{Action, Plan, Refusal, Repeats, Verdict, Ways};
use rmqtop_testkit::cluster::{self, Cluster, Life, node};
use rmqtop_testkit::doubles::Outlines;
use rmqtop_testkit::planning;
use rstest::rstest;
use std::collections::{BTreeMap, BTreeSet};
use std::io::Write;
use std::process::{Command, Stdio};
use std::time::Duration;

fn restart(index: usize) -> Action {
    Action::RestartApp { node: node(index) }
}

fn plan(cluster: &Cluster, index: usize) -> Result<Plan, Refusal> {
    let now = Moment::ORIGIN;
    planning::plan(&restart(index), &cluster.model(now), now)
}

fn verdicts(refusal: &Refusal) -> BTreeMap<&str, Verdict> {
    refusal
        .preflight
        .iter()
        .map(|check| (check.id.as_str(), check.verdict))
        .collect()
}

/// Everything that a stop can affect.
fn busy() -> Cluster {
    let mut cluster = Cluster::healthy()
        .with_queue("orders", QueueType::Quorum, &[2, 0, 1])
        .with_queue("invoices", QueueType::Classic, &[2])
        .with_queue("sessions", QueueType::Classic, &[2])
        .with_queue("elsewhere", QueueType::Classic, &[0]);
    cluster.queues[2].durable = false;
    cluster.connections = vec![5, 0, 37];
    cluster
}

#[test]
fn a_healthy_cluster_gets_a_plan() {
    let plan = plan(&busy(), 2).unwrap();
    insta::assert_snapshot!(
        "healthy",
        documents::plan(&plan, DocumentFormat::Text, Repeats::Whole)
    );
    insta::assert_snapshot!(
        "healthy_markdown",
        documents::plan(&plan, DocumentFormat::Markdown, Repeats::Whole)
    );
    insta::assert_json_snapshot!("healthy_json", plan);
}

#[test]
fn restarting_the_vip_holder_gives_a_warning() {
    let plan = plan(&Cluster::healthy(), 0).unwrap();
    let p10 = plan
        .preflight
        .iter()
        .find(|check| check.id == "P10")
        .unwrap();
    assert_eq!(p10.verdict, Verdict::Warning);
    let direct = "rabbit-node1 holds 192.168.0.200";
    assert!(
        plan.blast_radius()
            .iter()
            .any(|line| line.starts_with(direct))
    );
}

#[test]
fn a_second_stop_is_refused_and_names_the_affected_queues() {
    let cluster = busy().with_life(1, Life::AppStopped);
    let refusal = plan(&cluster, 2).unwrap_err();
    assert!(
        refusal.reason.contains("orders in vhost /"),
        "{}",
        refusal.reason
    );
    assert_eq!(verdicts(&refusal)["P5"], Verdict::Failed);
    assert_eq!(verdicts(&refusal)["P6"], Verdict::Failed);
    insta::assert_snapshot!(
        "second_stop",
        documents::refusal(&refusal, DocumentFormat::Text)
    );
    insta::assert_snapshot!(
        "second_stop_markdown",
        documents::refusal(&refusal, DocumentFormat::Markdown)
    );
}

#[test]
fn only_mnesia_allows_a_second_stop_if_nothing_is_replicated() {
    let mnesia = Cluster::healthy().with_life(1, Life::Down);
    let plan_made = plan(&mnesia, 2).unwrap();
    let p6 = plan_made
        .preflight
        .iter()
        .find(|check| check.id == "P6")
        .unwrap();
    assert_eq!(p6.verdict, Verdict::Warning);
    // The partition handling setting is unknown, so members in a minority might pause.
    assert!(
        p6.evidence[0].contains("pause_minority"),
        "{:?}",
        p6.evidence
    );

    let mut khepri = mnesia;
    khepri.version = "4.3.6".to_owned();
    khepri.khepri = Some(true);
    let refusal = plan(&khepri, 2).unwrap_err();
    assert!(
        refusal.reason.contains("rabbitmq_metadata"),
        "{}",
        refusal.reason
    );
}

#[test]
fn an_alarm_anywhere_forbids_the_stop() {
    let mut cluster = Cluster::healthy();
    cluster.alarms = vec![0];
    let refusal = plan(&cluster, 2).unwrap_err();
    assert_eq!(verdicts(&refusal)["P4"], Verdict::Failed);
    assert!(
        refusal.reason.contains("rabbit@rabbit-node1"),
        "{}",
        refusal.reason
    );
}

#[test]
fn an_unknown_alarm_state_forbids_the_stop() {
    let mut cluster = Cluster::healthy();
    cluster.statless = vec![1];
    cluster.mute = vec![(SourceKind::Alarms, 0)];
    let refusal = plan(&cluster, 2).unwrap_err();
    assert_eq!(verdicts(&refusal)["P4"], Verdict::CannotTell);
    assert_eq!(
        refusal.reason,
        "whether rabbit@rabbit-node2 has an alarm is not known"
    );
}

/// A member that has just started reports no statistics for some seconds.
#[test]
fn the_health_check_reports_alarms_if_the_statistics_do_not() {
    let mut cluster = Cluster::healthy();
    cluster.statless = vec![1];
    let calm = plan(&cluster, 2).unwrap();
    let check = calm
        .preflight
        .iter()
        .find(|check| check.id == "P4")
        .unwrap();
    assert_eq!(check.verdict, Verdict::Passed);

    cluster.alarms = vec![1];
    let refusal = plan(&cluster, 2).unwrap_err();
    assert_eq!(verdicts(&refusal)["P4"], Verdict::Failed);
}

#[test]
fn the_last_server_of_a_load_balancer_is_not_stopped() {
    let mut cluster = Cluster::healthy();
    cluster.maint = vec![0, 1];
    let refusal = plan(&cluster, 2).unwrap_err();
    assert_eq!(verdicts(&refusal)["P11"], Verdict::Failed);
    assert!(
        refusal.reason.contains("rabbit-node1 and rabbit-node2"),
        "{}",
        refusal.reason
    );
}

#[test]
fn an_unresponsive_load_balancer_forbids_the_stop() {
    let mut cluster = Cluster::healthy();
    cluster.mute = vec![(SourceKind::Haproxy, 1)];
    let refusal = plan(&cluster, 2).unwrap_err();
    assert_eq!(verdicts(&refusal)["P11"], Verdict::CannotTell);
}

#[test]
fn quorum_is_estimated_but_never_assumed_if_its_check_times_out() {
    let mut cluster = busy();
    cluster.mute = vec![(SourceKind::QuorumCritical, 2)];
    let refusal = plan(&cluster, 2).unwrap_err();
    assert_eq!(verdicts(&refusal)["P5"], Verdict::CannotTell);

    // The list of queues shows a loss, which is enough to refuse and say why.
    cluster.lives[1] = Life::AppStopped;
    let refusal = plan(&cluster, 2).unwrap_err();
    assert_eq!(verdicts(&refusal)["P5"], Verdict::Failed);
    assert!(refusal.reason.contains("orders"), "{}", refusal.reason);
}

#[test]
fn a_stale_source_is_named_with_its_age() {
    let cluster = Cluster::healthy();
    let mut model = cluster.model(Moment::ORIGIN);
    let now = Moment::ORIGIN.later(Duration::from_secs(16));
    // Every source answers again, except the management API of node 1.
    let mut later = cluster.clone();
    later.mute = vec![(SourceKind::Management, 0)];
    for observation in later.look(&cluster::EVERYTHING, now) {
        model.apply(observation);
    }
    let refusal = planning::plan(&restart(2), &model, now).unwrap_err();
    assert_eq!(
        refusal.reason,
        "the management answer of rabbit-node1 is 16 s old, and now fails: no answer within 10 s"
    );
    let silent = Moment::ORIGIN.later(Duration::from_secs(120));
    let refusal = planning::plan(&restart(2), &model, silent).unwrap_err();
    assert_eq!(verdicts(&refusal)["P1"], Verdict::Failed);
}

/// Its management plugin is off, or it has different users. The other members' reports are enough
/// unless the plan acts on this member.
#[rstest]
#[case::closed(FailureKind::Refused)]
#[case::another_password(FailureKind::Unauthorized)]
fn a_member_without_management_does_not_block_other_restarts(#[case] kind: FailureKind) {
    let cluster = Cluster::healthy();
    let now = Moment::ORIGIN;
    let mut model = cluster.model(now);
    model.apply(Observation {
        source: SourceId::new(
            SourceKind::Management,
            cluster.inventory().hosts[0].name.clone(),
        ),
        at: now,
        took: Duration::ZERO,
        outcome: Err(SourceFailure::new(kind, "as it is")),
    });
    planning::plan(&restart(2), &model, now).unwrap();
    let refusal = planning::plan(&restart(0), &model, now).unwrap_err();
    let p1 = refusal.preflight.iter().find(|it| it.id == "P1").unwrap();
    assert_eq!(p1.verdict, Verdict::Failed);
    // The sources that are current are no evidence against the plan.
    assert_eq!(p1.evidence.len(), 1, "{:?}", p1.evidence);
    assert!(p1.evidence[0].ends_with("as it is"));
}

/// A busy host gets a second chance. A refused login and a costly list do not.
#[rstest]
#[case(SourceKind::Services, FailureKind::Timeout, true)]
#[case(SourceKind::Services, FailureKind::Unauthorized, false)]
#[case(SourceKind::Queues, FailureKind::Timeout, false)]
fn only_a_late_answer_is_requested_again(
    #[case] source: SourceKind,
    #[case] why: FailureKind,
    #[case] again: bool,
) {
    let (cluster, now) = (Cluster::healthy(), Moment::ORIGIN);
    let mut model = cluster.model(now);
    for mut observation in cluster.look(&cluster::EVERYTHING, now) {
        if observation.source.kind == source {
            observation.outcome = Err(SourceFailure::new(why, "as it is"));
            model.apply(observation);
        }
    }
    let refusal = planning::plan(&restart(2), &model, now).unwrap_err();
    assert_eq!(verdicts(&refusal)["P1"], Verdict::Failed);
    assert_eq!(refusal.may_pass, again, "{refusal}");
}

#[test]
fn no_answer_is_expected_from_a_member_that_is_down() {
    let plan = plan(&Cluster::healthy().with_life(2, Life::HostDead), 1).unwrap();
    let p1 = plan
        .preflight
        .iter()
        .find(|check| check.id == "P1")
        .unwrap();
    assert!(
        p1.evidence.iter().any(|line| line
            == "the management answer of rabbit-node3 is missing, as expected: rabbit@rabbit-node3 is unreachable"),
        "{:?}",
        p1.evidence
    );
}

#[test]
fn an_unknown_member_is_refused_and_known_ones_are_listed() {
    let action = Action::RestartApp {
        node: NodeName::parse("rabbit@elsewhere").unwrap(),
    };
    let now = Moment::ORIGIN;
    let refusal = planning::plan(&action, &Cluster::healthy().model(now), now).unwrap_err();
    assert!(refusal.reason.contains("rabbit@elsewhere"));
    assert!(
        refusal
            .advice()
            .unwrap()
            .contains("rabbit@rabbit-node1, rabbit@rabbit-node2")
    );
}

#[test]
fn a_member_that_is_down_is_not_restarted() {
    let refusal = plan(&Cluster::healthy().with_life(2, Life::Down), 2).unwrap_err();
    assert!(!refusal.preflight.is_empty());
    assert!(
        refusal
            .advice()
            .unwrap()
            .contains("start-node rabbit@rabbit-node3")
    );
}

#[test]
fn a_stopped_app_is_only_started() {
    let plan = plan(&busy().with_life(2, Life::AppStopped), 2).unwrap();
    let mut outlines = Outlines::default();
    outlines.plan("already stopped", &plan);
    insta::assert_snapshot!("already_stopped", outlines.text());
}

/// On 4.0 it is unknown whether the store is Mnesia or Khepri until the feature flags have been
/// read.
#[test]
fn an_unknown_metadata_store_forbids_the_stop() {
    let mut cluster = Cluster::healthy();
    cluster.version = "4.0.5".to_owned();
    let now = Moment::ORIGIN;
    let mut model = cluster.model(now);
    model.metadata_store = Reading::default();
    let refusal = planning::plan(&restart(2), &model, now).unwrap_err();
    assert_eq!(verdicts(&refusal)["P2"], Verdict::CannotTell);
}

#[test]
fn a_single_node_cluster_is_verified_through_its_host() {
    let mut cluster = Cluster::of(1);
    cluster.balancers.clear();
    let plan = plan(&cluster, 0).unwrap();
    let mut outlines = Outlines::default();
    outlines.plan("one member", &plan);
    insta::assert_snapshot!("cluster_of_one", outlines.text());
}

/// On Mnesia with nothing replicated the last running member may be restarted; members that are
/// down cannot confirm its state.
#[test]
fn the_host_confirms_the_stop_if_no_peer_is_running() {
    let mut cluster = Cluster::healthy()
        .with_life(0, Life::Down)
        .with_life(1, Life::Down);
    cluster.balancers.clear();
    let plan = plan(&cluster, 2).unwrap();
    let text = documents::plan(&plan, DocumentFormat::Text, Repeats::Whole);
    assert!(
        text.contains("done when: the host of rabbit@rabbit-node3 reports it as app stopped"),
        "{text}"
    );
    assert!(!text.contains("the other members see"), "{text}");
}

#[test]
fn the_fingerprint_changes_only_with_relevant_state() {
    let now = Moment::ORIGIN;
    let of = |cluster: &Cluster| plan(cluster, 2).unwrap().fingerprint;
    let calm = of(&Cluster::healthy());
    let mut cluster = busy();
    cluster.queues.retain(|queue| queue.name != "orders");
    assert_eq!(of(&cluster), calm, "counters do not count");
    let later = now.later(Duration::from_secs(3));
    let aged = planning::plan(&restart(2), &Cluster::healthy().model(now), later).unwrap();
    assert_eq!(aged.fingerprint, calm, "ages do not count");
    assert_ne!(of(&Cluster::healthy().with_life(1, Life::Down)), calm);
    let mut moved = Cluster::healthy();
    moved.holder = Some(1);
    assert_ne!(of(&moved), calm);
    let mut newer = Cluster::healthy();
    newer.version = "3.10.25".to_owned();
    assert_ne!(of(&newer), calm);
}

/// If the operator is not root, the script uses sudo as rmqtop does.
#[test]
fn the_script_uses_sudo_where_rmqtop_does() {
    let plan = plan(&Cluster::untold(), 2).unwrap();
    let ways = Ways {
        ssh: &BTreeMap::new(),
        ssh_config: None,
        sudo: &BTreeSet::from([plan.steps[0].host.clone()]),
        inventory: &Inventory::default(),
    };
    let script = documents::script::for_plan(&plan, ways, &Aim::default());
    let sent = script.lines().filter(|line| line.starts_with("ssh "));
    let sent: Vec<&str> = sent.collect();
    assert_eq!(sent.len(), 2, "{script}");
    assert!(
        sent.iter()
            .all(|line| line.contains("'sudo -n -- rabbitmqctl ")),
        "{script}"
    );
}

/// A hostile name stays inside its comment, and the commands reach the remote shell unchanged.
#[test]
fn the_script_is_quoted() {
    let mut cluster = busy();
    cluster.untold = vec![0, 1];
    cluster.queues[1].name = "x\nrm -rf /tmp/x; $(id) 'q'".to_owned();
    let plan = plan(&cluster, 2).unwrap();
    let ssh = BTreeMap::from([(plan.steps[0].host.clone(), "root@192.168.0.14".to_owned())]);
    let script = documents::script::for_plan(
        &plan,
        Ways {
            ssh: &ssh,
            ssh_config: Some(std::path::Path::new("/etc/my ssh/config")),
            sudo: &BTreeSet::new(),
            inventory: &Inventory::default(),
        },
        &Aim::default(),
    );
    insta::assert_snapshot!("script", script);
    let commands: Vec<&str> = script
        .lines()
        .filter(|line| !line.is_empty() && !line.starts_with('#'))
        .collect();
    assert_eq!(
        commands,
        [
            "set -eu",
            "ssh -F '/etc/my ssh/config' -- root@192.168.0.14 'rabbitmqctl -n rabbit@rabbit-node3 -t 110 --silent stop_app'",
            "ssh -F '/etc/my ssh/config' -- root@192.168.0.14 'rabbitmqctl -n rabbit@rabbit-node3 -t 290 --silent start_app'",
        ]
    );
    assert!(sh_accepts(&script));
}

fn sh_accepts(script: &str) -> bool {
    let mut sh = Command::new("sh")
        .arg("-n")
        .stdin(Stdio::piped())
        .spawn()
        .unwrap();
    let mut stdin = sh.stdin.take().unwrap();
    stdin.write_all(script.as_bytes()).unwrap();
    drop(stdin);
    sh.wait().unwrap().success()
}
