//! `history`, `logs` and `check` with nothing but a log file.

use rstest::rstest;
use std::process::Command;

const CLIENT: &str = "<0.7.0> (10.0.0.7:4 -> 10.0.0.1:5672, vhost: '/', user: 'erp')";

/// All that rmqtop prints for `mq1.log`, without a configuration.
fn told(log: &[u8], words: &str) -> String {
    let home = tempfile::tempdir().unwrap();
    std::fs::write(home.path().join("mq1.log"), log).unwrap();
    let output = Command::new(env!("CARGO_BIN_EXE_rmqtop"))
        .env_clear()
        .env("HOME", home.path())
        .env("TZ", "UTC")
        .current_dir(&home)
        .args(words.split(' '))
        .args(["--broker-log", "mq1.log"])
        .output()
        .unwrap();
    String::from_utf8([output.stdout, output.stderr].concat())
        .unwrap()
        .split_whitespace()
        .collect::<Vec<_>>()
        .join(" ")
}

fn entry(second: i64, level: &str, text: &str) -> String {
    let at = jiff::Timestamp::from_second(1_700_000_000 + second)
        .unwrap()
        .strftime("%F %T.000001+00:00");
    text.lines()
        .map(|line| format!("{at} [{level}] <0.7.0> {line}\n"))
        .collect::<Vec<_>>()
        .concat()
}

fn start(second: i64) -> String {
    entry(second, "info", "\n Starting RabbitMQ 3.13.7 on Erlang 26")
}

fn failed_boot(second: i64) -> String {
    start(second)
        + &entry(
            second + 1,
            "error",
            "Feature flags: `stream_queue`: required feature flag not enabled! It must be enabled before upgrading RabbitMQ.",
        )
        + &entry(
            second + 2,
            "error",
            "\nBOOT FAILED\n===========\nError during startup: {error,failed_to_initialize_feature_flags_registry}",
        )
}

fn every(seconds: i64, level: &str, text: &str) -> String {
    (0..120)
        .map(|turn| entry(turn * seconds, level, text))
        .collect()
}

#[rstest]
#[case::attempts([0, 20, 40].map(failed_boot).concat(), &["1 incident", "failed to start", "feature flag stream_queue", "3 starts failed", "enable_feature_flag all"])]
#[case::unreadable_plugins_file(entry(0, "info", "RabbitMQ is asked to stop...") + &start(9) + &entry(10, "error", "\nBOOT FAILED\n===========\nError during startup: {error,{cannot_read_enabled_plugins_file,\"/etc/rabbitmq/enabled_plugins\",eacces}}"), &["stopped and did not start again", "access to /etc/rabbitmq/enabled_plugins"])]
#[case::undated("BOOT FAILED\n===========\nERROR: epmd error for host mq-a: nxdomain (non-existing domain)\n".to_owned(), &["cannot resolve mq-a", "/etc/hosts", "have no dates"])]
#[case::stuck(every(30, "warning", "Error while waiting for Mnesia tables: {timeout_waiting_for_tables,['rabbit@mq2','rabbit@mq1'],[rabbit_user]}"), &["1 incident", "its peers: mq2", "no end"])]
#[case::slow_errors(every(200, "error", "closing AMQP connection <0.7.0> (10.0.0.7:4 -> 10.0.0.1:5672):\nmissed heartbeats from client, timeout: 60s"), &["1 incident", "120 connections broke"])]
#[case::line_by_line(["BOOT FAILED", "Exception during startup:", " rabbit_password:hash/2 line 25", "error:notsup"].map(|line| format!("2021-11-23 04:37:54.238 [error] <0.271.0> {line}\n")).concat(), &["1 incident", "crypto library"])]
#[case::cut_off(entry(0, "error", "** Node rabbit@mq2 not responding **") + &entry(1, "error", "** Node rabbit@mq3 not responding **"), &["1 incident", "mq1 lost contact with mq2 and mq3"])]
#[case::console_of_3_8(["BOOT FAILED", "ERROR: distribution port 25672 in use by another node: rabbit@PC", "Supervisor <0.7.0> had child prelaunch: {dist_port_already_used,25672}"].map(|line| format!("14:55:36.652 [error] {line}\n")).concat(), &["1 incident", "rabbit@PC is already running"])]
#[case::echo_of_a_cut(entry(0, "error", "** Node rabbit@mq2 not responding **") + &entry(0, "warning", "Management delegate query returned errors:\n[{exit,{nodedown,rabbit@mq2}}]"), &["1 incident from 2023-11-14 22:12"])]
#[case::closed_channel(entry(0, "error", &format!("Channel error on connection {CLIENT}, channel 2:\noperation none caused a channel exception precondition_failed: delivery acknowledgement on channel 2 timed out. Timeout value used: 1800000 ms")) + &entry(1, "error", &format!("Error on AMQP connection {CLIENT}, channel 2:\n operation basic.cancel caused a connection exception channel_error: \"expected 'channel.open'\"")), &["1 incident", "1 consumer of user erp timed out", "expected 'channel.open'"])]
#[case::damaged_segment(entry(0, "error", "** State machine '%2F_q' terminating\n** Last event = {cast,go}\n** Reason for termination = error:{case_clause,{'EXIT',ra_log_segment_crc_check_failure}}"), &["a file of a quorum queue is damaged", "replica-repair"])]
#[case::unknown_crash(entry(0, "error", "** Generic server <0.9.0> terminating\n** Last message in was go\n** Reason for termination ==\n** {badmatch,{error,eisdir},<<\"hunter2\">>}"), &["logged an error:", "reason: badmatch, eisdir read:"])]
#[case::connection_limit(entry(0, "error", &format!("Error on AMQP connection {CLIENT}, channel 0:\n operation none caused a connection exception not_allowed: \"access to vhost '/' refused for user 'erp': connection limit (8) is reached\"")), &["a limit on connections is used up"])]
#[case::ciphers(entry(0, "notice", "TLS server: In state hello at tls_handshake.erl:354 generated SERVER ALERT: Fatal - Insufficient Security\n - no_suitable_ciphers"), &["no cipher or signature algorithm in common", "ssl_options.ciphers"])]
#[case::import_binds_what_is_down(boot_ending_with("Error during startup: {error,<<\"{resources_missing,[{absent,{amqqueue}}]}\">>}"), &["bind a queue or an exchange that is missing or down", "load_definitions"])]
#[case::no_kubernetes(start(0) + &entry(1, "error", "Failed to fetch a list of nodes from Kubernetes API: {failed_connect,[{inet,[inet],nxdomain}]}") + &entry(2, "error", "\nBOOT FAILED\n===========\nError during startup: {error,discovery_failed}"), &["failed to start", "no list of pods", "cluster_formation.k8s"])]
#[case::no_epmd_on_a_peer(boot_ending_with("Error during startup: {error,no_running_cluster_nodes}\n  * unable to connect to epmd (port 4369) on mq2: nxdomain"), &["cannot reach epmd on the host that its log names", "mq2"])]
#[case::denied_feature(boot_ending_with("Error during startup: {error,{failed_to_deny_deprecated_features,[global_qos]}}"), &["global_qos", "deprecated_features.permit.NAME"])]
#[case::still_failing([0, 1, 2].map(|second| entry(second, "error", "Failed to fetch a list of nodes from Kubernetes API: 403")).concat(), &["no end", "service account"])]
#[case::alarm_of_another_name(entry(0, "info", "Free disk space is insufficient. Free bytes: 14336000. Limit: 50000000") + &entry(0, "warning", "disk resource limit alarm set on node rabbit@machine."), &["14.3 MB free", "remedy: free space"])]
fn a_log_is_explained(#[case] log: String, #[case] expected: &[&str]) {
    let told = told(log.as_bytes(), "history");
    for words in expected {
        assert!(told.contains(words), "{words}: {told}");
    }
}

fn boot_ending_with(error: &str) -> String {
    start(0) + &entry(9, "error", &format!("\nBOOT FAILED\n===========\n{error}"))
}

#[rstest]
#[case::missing_peer(
    boot_ending_with(
        "Error during startup: {error,{timeout_waiting_for_tables,['rabbit@mq2'],[rabbit_user]}}\nrabbit@mq2:\n  * unable to connect to epmd (port 4369) on mq2: nxdomain (non-existing domain)"
    ),
    "mq2",
    "cannot resolve"
)]
#[case::slow_disk(
    boot_ending_with(
        "Error during startup: {error,{timeout,{gen_batch_server,call,[ra_coordination_log_meta,leader_call]}}}"
    ),
    "gen_batch_server",
    "all members"
)]
#[case::denied_by_a_setting(
    boot_ending_with(
        "Error during startup: {error,{failed_to_deny_deprecated_features,[transient_nonexcl_queues]}}"
    ),
    "transient_nonexcl_queues",
    "ha-mode"
)]
#[case::printed_before_it_is_logged(start(0) + "BOOT FAILED\n" + &entry(9, "error", "\nBOOT FAILED\n===========\nError during startup: {error,unheard_of}"), "unheard_of", "2 starts")]
fn an_unproved_reason_is_quoted_and_not_interpreted(
    #[case] log: String,
    #[case] quoted: &str,
    #[case] guessed: &str,
) {
    let told = told(log.as_bytes(), "history");
    assert!(told.contains(quoted) && !told.contains(guessed), "{told}");
}

fn inconsistent(reason: &str) -> String {
    let error = format!(
        "\nBOOT FAILED\n===========\nError during startup: {{error,\n    {{inconsistent_cluster,\n        \"{reason}\"}}}}"
    );
    told(
        (start(0) + &entry(1, "error", &error)).as_bytes(),
        "history",
    )
}

#[test]
fn a_node_that_its_peer_does_not_list_may_have_the_only_data() {
    let told = inconsistent(
        "Node rabbit@mq1 thinks it's clustered with node rabbit@mq2, but rabbit@mq2 disagrees",
    );
    assert!(
        told.contains("may have the only copy: keep its data"),
        "{told}"
    );
    assert!(!told.contains("reset it"), "{told}");
}

#[test]
fn another_mnesia_protocol_needs_no_reset() {
    let told = inconsistent(
        "Mnesia protocol negotiation failed. Local version: {8,5}. Remote version {8,3}",
    );
    assert!(told.contains("install the Erlang release"), "{told}");
    assert!(
        !told.contains("rejoin") && !told.contains("no longer count"),
        "{told}"
    );
}

#[test]
fn the_starts_of_several_pods_are_no_crashes() {
    let pod = |number: i64| {
        (start(number * 30)
            + &entry(
                number * 30 + 5,
                "info",
                "Server startup complete; 3 plugins started.",
            ))
            .replace("2023-", &format!("[pod/mq-{number}/rabbitmq] 2023-"))
    };
    let told = told([0, 1, 2].map(pod).concat().as_bytes(), "history");
    assert!(
        told.contains("the broker on mq-2 started") && !told.contains("crash"),
        "{told}"
    );
}

#[test]
fn time_that_was_not_read_is_not_quiet() {
    let log = every(60, "info", "accepting AMQP connection <0.7.0>");
    let later = told(log.as_bytes(), "history --since 1h");
    assert!(later.contains("it is not known what happened"), "{later}");
    let partly = told(log.as_bytes(), "history --since 2023-11-14");
    assert!(
        partly.contains("no incident from 2023-11-14 22:13 to 2023-11-15 00:12"),
        "{partly}"
    );
}

#[rstest]
fn every_command_reads_every_form(
    #[values(
        "history",
        "logs --faults",
        "--url http://guest:guest@127.0.0.1:1 check",
        "--url http://guest:guest@127.0.0.1:1 history"
    )]
    words: &str,
) {
    let log = failed_boot(0);
    let mut packed = Vec::new();
    std::io::copy(
        &mut flate2::read::GzEncoder::new(log.as_bytes(), flate2::Compression::fast()),
        &mut packed,
    )
    .unwrap();
    for form in [
        packed,
        format!("\u{feff}{log}")
            .encode_utf16()
            .flat_map(u16::to_le_bytes)
            .collect(),
    ] {
        let told = told(&form, words);
        assert!(told.contains("stream_queue"), "{told}");
    }
}

#[test]
fn prometheus_gets_a_status_when_nothing_answers() {
    let told = told(
        b"",
        "--url http://guest:guest@127.0.0.1:1 check --format prometheus",
    );
    assert!(told.contains("rmqtop_status{cluster=\"\"} 3"), "{told}");
}

#[rstest]
#[case::every_line_has_a_head(entry(0, "error", CRASHED_LINK))]
#[case::as_3_8_writes_it(format!("2021-11-23 04:37:54.238 [error] <0.7.0> {CRASHED_LINK}\n"))]
#[case::json(serde_json::json!({"time": 1_700_000_000, "level": "error", "pid": "<0.7.0>", "msg": CRASHED_LINK}).to_string())]
#[case::every_line_has_the_engines_time(format!("[error] <0.7.0> {CRASHED_LINK}").lines().map(|line| format!("2023-11-14T22:13:20Z {line}\n")).collect::<Vec<_>>().concat())]
fn the_password_of_a_crashed_link_is_masked(#[case] log: String) {
    let all = told(log.as_bytes(), "logs") + &told(log.as_bytes(), "logs --format json");
    assert!(
        all.contains("econnrefused") && !all.contains("hunter2"),
        "{all}"
    );
}

const CRASHED_LINK: &str = "Shovel failed: {{amqp_params_network,<<\"ops\">>,\n    <<\"hunter2\">>,<<\"/\">>,\"mq2\",\n    \
                            5672,[#Fun<amqp_uri.12.1>]},\n  econnrefused}";

#[rstest]
#[case::csv("\"Time\",\"Line\"\n\"1700000000\",\"{}\"\n")]
#[case::without_a_heading("1700000000,mq1,\"{}\"\n")]
#[case::in_columns("2023-11-14T22:13:20Z;warning;<0.7.0>;memory resource limit alarm set\n")]
#[case::json("{\"message\":\"{}\"}\n")]
fn a_log_viewers_export_is_refused(#[case] form: &str) {
    let alarm = entry(
        0,
        "warning",
        "memory resource limit alarm set on node rabbit@mq1.",
    );
    let export = form.replace("{}", alarm.trim_end());
    for command in ["history", "logs"] {
        let text = told(export.as_bytes(), command);
        assert!(text.contains("not a RabbitMQ log"), "{command}: {text}");
    }
}
