//! Why a program does not start. The errors are those that real programs printed.

use super::*;
use rmqtop_diagnosis::findings::needs;
use rmqtop_model::ServiceLife;
use rstest::rstest;

const DATA: &str = "/var/lib/rabbitmq/mnesia/rabbit@rabbit-node3";
const CONFIG: &str = "said Error during startup: {error,failed_to_prepare_configuration}";
const MISSPELT: &str = "refused key\t/etc/rabbitmq/rabbitmq.conf\t2\tconsumer_timout";
const PORT: &str = "said Failed to start Ranch listener {acceptor,{0,0,0,0,0,0,0,0},15672} for reason \
    eaddrinuse (address already in use)\nsockets\nlistens 22 1 sshd";
const DENIED: &str = "said {file_error, \"DATA/quorum/rabbit@rabbit-node3/names.dets\", eacces}";
const FULL: &str = "said {error,{file_error,\"LATEST.LOG\",enospc}}";
const PLUGINS: &str = "plugins /etc/rabbitmq/enabled_plugins";
const UNLOADABLE: &str = "said Exception during startup: \
    throw:{plugin_built_with_incompatible_erlang,\"acme_audit\"} rabbit_plugins:prepare_dir_plugin/1, line 433";
const CRASHED: &str = "said Error during startup: {error, {acme_audit, {bad_return, \
    {{acme_app,start,[normal,[]]}, {'EXIT', {undef, [{rabbit_gone,call,[],[]}]}}}}}}";

fn answers(scene: &mut Scene, member: usize, kind: SourceKind, text: &str) {
    let read = kind.spec().script.unwrap().read;
    scene.sees(member, read(&format!("{text}\nend\n")).unwrap());
}

/// The third member has failed to start, and its unit is in this state.
fn failed(unit: UnitState, report: &str) -> Scene {
    let mut scene = healthy();
    scene.service_stopped(2);
    let life = ServiceLife {
        sub_state: Shown::new(if unit == UnitState::Activating {
            "auto-restart"
        } else {
            "dead"
        }),
        result: Shown::new("exit-code"),
        restarts: 3,
        ..ServiceLife::default()
    };
    let units = ServiceReport {
        rabbitmq: Some(unit),
        broker: Some(life),
        runtimes: Some(Vec::new()),
        listening: Some(Vec::new()),
        ..services(2)
    };
    scene.sees(2, Payload::Services(units));
    let report =
        format!("of broker\nfailed start exit-code\n{report}\ndata DATA\naccount rabbitmq");
    answers(
        &mut scene,
        2,
        SourceKind::StartFailure,
        &report.replace("DATA", DATA),
    );
    scene
}

fn the(id: &str, scene: &Scene) -> FindingReport {
    found(scene).into_iter().find(|it| it.id == id).unwrap()
}

#[rstest]
#[case(&[CONFIG, MISSPELT, "checked"], "`consumer_timout` is not a key, but `consumer_timeout` is", "remove line 2 of /etc/rabbitmq/rabbitmq.conf")]
#[case(&[CONFIG, "refused unreadable\t/etc/rabbitmq/a b"], "cannot read /etc/rabbitmq/a b", "`chown rabbitmq '/etc/rabbitmq/a b'`")]
#[case(&[CONFIG, "checked"], "its configuration is invalid", "correct the setting")]
#[case(&[PORT, "listens 15672 2279 socat"], "socat (process 2279) already listens on its port 15672", "stop socat")]
#[case(&[DENIED, "unwritable root DATA/quorum"], "root owns", "`chown -R rabbitmq: /var/lib/rabbitmq/mnesia`")]
#[case(&["cookie 1 644 20 /var/lib/rabbitmq/.erlang.cookie"], "has mode 644", "chmod 400")]
#[case(&[FULL, "space 100 4096 9 9 DATA"], "is full", "free space")]
#[case::no_log_on_a_full_disk(&["space 900000 4096 0 9 DATA"], "no inodes left", "--inodes")]
#[case(&["said ERROR: epmd error for host rabbit-node3: nxdomain"], "cannot resolve rabbit-node3", "/etc/hosts")]
#[case(&["said {error,emfile}", "descriptors 40"], "its service's limit is 40", "LimitNOFILE")]
#[case::a_full_disk_outranks_an_unknown_error(&["said {error,never_seen}", "space 100 4096 9 9 DATA"], "is full", "free space")]
#[case(&["masked"], "masked", "`systemctl unmask rabbitmq-server`")]
#[case(&["said {not_a_dets_file,\"DATA/msg_stores/vhosts/A/recovery.dets\"}"], "recovery.dets is damaged", "recovery.dets.damaged")]
#[case(&["said WAL in coordination: record failed CRC check"], "coordination are damaged", "/coordination")]
#[case(&[UNLOADABLE, PLUGINS], "the plugin acme_audit cannot be loaded", "remove acme_audit from the list in /etc/rabbitmq/enabled_plugins")]
#[case(&["said Error during startup: {error,{missing_dependencies,[acme_lib],[acme_audit]}}", PLUGINS], "acme_audit needs acme_lib", "install acme_lib, or remove acme_audit")]
#[case(&[CRASHED, PLUGINS], "the plugin acme_audit fails to start", "remove acme_audit")]
#[case(&["said Exception during startup: error:undef rabbit_gone:call/0 args: [] acme_app:go/0, line 1", "blames acme_audit"], "the plugin acme_audit fails to start", "remove acme_audit")]
#[case(&["said Error during startup: {error, {malformed_enabled_plugins_file, \"/etc/rabbitmq/enabled_plugins\"}}", PLUGINS], "enabled_plugins is not one list", "`[rabbitmq_management].`")]
#[case(&["said Error during startup: {error,not_json}", "definitions /etc/defs.json"], "/etc/defs.json are not valid JSON", "correct /etc/defs.json")]
#[case(&["said Error during startup: {error,<<…>>}", "definitions /etc/defs.json"], "/etc/defs.json are rejected", "correct /etc/defs.json")]
#[case(&["said Error during startup: {error, {failed_to_initialize_feature_flags_registry, {disabled_required_feature_flag, classic_queue_type_delivery_support}}}"], "feature flag classic_queue_type_delivery_support", "the former release")]
#[case(&["said Exception during startup: throw:{bad_config_entry_decoder,missing_…"], "cannot decrypt", "advanced.config")]
#[case(&["said failed to open log file at '/srv/none/r.log', reason: permission denied"], "cannot write its log /srv/none/r.log", "`log.file`")]
#[case(&["said Error during startup: {error, {invalid_host,\"nohost\", [{inet,{error,nxdomain}}, {inet6,{error,nxdomain}}]}}"], "listen on nohost", "make nohost resolve")]
#[case(&["said Exception during startup: exit:{error,\"Authentication/authorization backends require plugins to be enabled; see logs for details\"}"], "`auth_backends`", "add that plugin")]
#[case(&["said Exception during startup: error:{badmatch,{error,enoent}} rabbit_peer_discovery_k8s:send_event/3, line 222"], "peer discovery", "`cluster_formation`")]
#[case(&["refused shell\t/etc/rabbitmq/rabbitmq-env.conf\t2"], "line 2 of /etc/rabbitmq/rabbitmq-env.conf", "correct or remove line 2")]
#[case(&["said Error during startup: {error, {could_not_write_file, \"DATA/cluster_nodes.config\", erofs}}", "unwritable rabbitmq DATA", "readonly /var/lib/rabbitmq"], "mounted read-only", "rabbit-node3, run `mount -o remount,rw /var/lib/rabbitmq`")]
#[case(&["said ERROR: epmd error for host rabbit-node3: timeout (timed out)", "resolves", "elsewhere 10.9.9.9"], "own name rabbit-node3 to 10.9.9.9", "/etc/hosts")]
#[case(&["said Error during startup: {error,never_seen}"], "fails with: Error during startup: {error,never_seen}", "`journalctl -u rabbitmq-server`")]
fn the_cause_and_its_repair_are_named_whatever_systemd_does(
    #[case] report: &[&str],
    #[case] cause: &str,
    #[case] repair: &str,
    #[values(UnitState::Activating, UnitState::Failed, UnitState::Inactive)] unit: UnitState,
) {
    let finding = the("N1", &failed(unit, &report.join("\n")));
    assert!(finding.causes[0].contains(cause), "{finding:#?}");
    let next = finding
        .causes
        .iter()
        .find(|it| it.contains("next: "))
        .unwrap();
    assert!(
        next.starts_with("next: on rabbit-node3, ") && next.contains(repair),
        "{next}"
    );
    assert!(
        next.ends_with("then `rmqtop run start-node rabbit@rabbit-node3`"),
        "{next}"
    );
    assert_eq!(finding.runbook, None);
}

#[rstest]
#[case(&[CONFIG, "changed", "checked"])]
#[case(&[PORT])]
#[case(&[UNLOADABLE, "changed"])]
#[case(&[CRASHED, "changed"])]
#[case(&[DENIED])]
#[case(&[FULL, "space 900000 4096 9 9 DATA"])]
#[case(&["said Error during startup: {error,never_seen}", "changed"])]
fn the_cause_ends_with_its_repair(
    #[case] report: &[&str],
    #[values(UnitState::Activating, UnitState::Failed)] unit: UnitState,
) {
    let finding = the("N1", &failed(unit, &report.join("\n")));
    assert!(
        finding.causes[0].ends_with("seems to be gone"),
        "{finding:#?}"
    );
    assert_eq!(finding.command().unwrap(), "start-node rabbit@rabbit-node3");
}

#[rstest]
#[case("WAL: record failed CRC check during recovery. Unable to recover WAL data safely")]
#[case("{unknown_wal_file_format,<<…>>,0} dir => \"DATA/quorum/rabbit@rabbit-node3\"")]
#[case("{format_8_no_longer_supported, \"DATA/quorum/rabbit@rabbit-node3/meta.dets\"}")]
fn damaged_quorum_files_get_new_replicas(#[case] error: &str) {
    let finding = the(
        "N1",
        &failed(UnitState::Activating, &format!("said {error}")),
    );
    assert_eq!(
        finding.command().unwrap(),
        "replica-repair rabbit@rabbit-node3"
    );
    assert!(
        finding.evidence.contains(&error.replace("DATA", DATA)),
        "{finding:#?}"
    );
}

#[rstest]
#[case::where_the_broker_cannot_check("", true)]
#[case::the_broker_knows_better("checked", false)]
fn what_lint_knows_counts(#[case] check: &str, #[case] counts: bool) {
    let mut scene = failed(UnitState::Inactive, check);
    let settings = "file /etc/rabbitmq/rabbitmq.conf\n|heartbeat = 60\n|consumer_timout = …";
    answers(&mut scene, 2, SourceKind::Settings, settings);
    let finding = the("N1", &scene);
    let is_named = finding.causes[0].starts_with("line 2 of /etc/rabbitmq/rabbitmq.conf");
    assert_eq!((is_named, finding.runbook.is_none()), (counts, counts));
}

#[test]
fn a_missing_interface_of_keepalived_is_named() {
    let mut scene = healthy();
    scene.sees(1, Payload::Keepalived(keepalived(1, Daemon::Failed)));
    let check = "checked keepalived 5\n\
        said keepalived (/etc/keepalived/keepalived.conf: Line 29) WARNING - interface eth7 for \
        vrrp_instance VI_1 doesn't exist\n\
        said keepalived Non-existent interface specified in configuration";
    answers(&mut scene, 1, SourceKind::ConfigCheck, check);
    let finding = the("V1", &scene);
    assert_eq!(
        finding.causes[0],
        "line 29 of /etc/keepalived/keepalived.conf names the interface eth7, which does not exist"
    );
    assert_eq!(finding.runbook, None);
}

#[test]
fn a_healthy_cluster_is_not_inspected() {
    let due = |scene: &Scene| needs::due(&scene.model, scene.now);
    assert!(!due(&healthy()).contains(&SourceKind::StartFailure));
    assert!(due(healthy().service_stopped(2)).contains(&SourceKind::StartFailure));
}
