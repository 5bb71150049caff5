//! Tests the parsing of responses: types, names, check results and node identity. The test bench is
//! in the parent module.

use super::*;
use crate::management::catalog;
use rmqtop_model::{Alarm, AlarmResource};

async fn view(overview: &str, nodes: &str) -> Result<BrokerReport, SourceFailure> {
    let server = serve("/api/overview", json(200, overview)).await;
    Mock::given(path("/api/nodes"))
        .respond_with(json(200, nodes))
        .mount(&server)
        .await;
    bench(&[&server.uri()]).broker().await
}

#[tokio::test]
async fn stopped_node_has_no_statistics() {
    let report = view(
        r#"{"node":"rabbit@node1","cluster_name":"c","rabbitmq_version":"4.3.6"}"#,
        r#"[{"name":"rabbit@node1","type":"disc","running":true,"mem_used":5},
            {"name":"rabbit@b","type":"ram","running":false,"being_drained":false,
             "cluster_links":[]}]"#,
    )
    .await
    .unwrap();
    let answered_by = report.answered_by.as_ref().unwrap();
    assert_eq!(answered_by.as_str(), "rabbit@node1");
    let stopped = &report.nodes[1];
    assert_eq!(stopped.running, Some(false));
    assert_eq!(stopped.node_type, Some(NodeType::Ram));
    assert_eq!(stopped.stats, None);
    assert_eq!(report.nodes[0].stats.as_ref().unwrap().memory_used, Some(5));
}

#[tokio::test]
async fn forgotten_node_is_dropped_from_partitions() {
    let cut_off_from = |name: &str| {
        format!(r#"[{{"name":"rabbit@a","partitions":["{name}"]}}, {{"name":"rabbit@b"}}]"#)
    };
    let partitions = async |name| {
        let report = view("{}", &cut_off_from(name)).await.unwrap();
        report.nodes[0].partitions.len()
    };
    assert_eq!(partitions("rabbit@b").await, 1);
    assert_eq!(partitions("rabbit@forgotten").await, 0);
}

#[tokio::test]
async fn wrongly_typed_value_does_not_affect_other_fields() {
    let report = view(
        r#"{"node":7,"object_totals":[],"listeners":"","disable_stats":"true"}"#,
        r#"[{"name":"rabbit@a","running":"true","partitions":"","mem_used":"12",
             "mem_limit":"memory_monitoring_disabled","disk_free":"NaN","fd_used":3.0,
             "uptime":-1,"run_queue":null,"proc_used":{},"applications":[],"mem_alarm":""},
            {"name":"not a node"}, [], null, 3,
            {"name":"rabbit@b","name":"rabbit@c"}]"#,
    )
    .await
    .unwrap();
    assert_eq!(report.answered_by, None);
    assert_eq!((report.nodes.len(), report.skipped_rows), (1, 5));
    let row = &report.nodes[0];
    let stats = row.stats.as_ref().unwrap();
    assert_eq!(row.running, Some(true));
    assert!(row.partitions.is_empty());
    assert_eq!(stats.memory_used, Some(12));
    assert_eq!(stats.fd_used, Some(3));
    let missing = [
        stats.memory_limit,
        stats.disk_free,
        stats.uptime_ms,
        stats.run_queue,
        stats.proc_used,
    ];
    assert_eq!(missing, [None; 5]);
    assert_eq!(stats.memory_alarm, None);
}

/// A proxy answers every path with an empty list: this must not look like a healthy node without
/// queues.
#[tokio::test]
async fn json_array_is_rejected_where_an_object_is_expected() {
    for overview in ["[]", r#" ["rabbit@node1","c","4.3.6"]"#] {
        let failure = view(overview, "[]").await.unwrap_err();
        assert_eq!(failure.kind, FailureKind::Malformed);
        let message = failure.message.raw();
        assert!(message.contains("expected an object: ["), "{message}");
    }
    let overview = r#"{"object_totals":[7,7,7,7]}"#;
    let report = view(overview, r#"[["rabbit@node2","disc",true]]"#)
        .await
        .unwrap();
    assert_eq!((report.nodes.len(), report.skipped_rows), (0, 1));
    assert!(!format!("{:?}", report.objects).contains('7'));
}

#[tokio::test]
async fn names_from_the_broker_are_safe_to_show() {
    let body = r#"[{"name":"a\u001b]52;c;x\u0007","vhost":"/\u202e"}]"#;
    let server = serve(QUEUES, json(200, body)).await;
    let page = bench(&[&server.uri()]).queues().await;
    assert_eq!(page.rows[0].name.to_string(), "a\\x1b]52;c;x\\x07");
    assert_eq!(page.rows[0].name.0.raw(), "a\u{1b}]52;c;x\u{7}");
    assert_eq!(page.rows[0].vhost.to_string(), "/\\u{202e}");
}

#[tokio::test]
async fn the_quorum_check_succeeds_fails_or_is_unknown() {
    let check = "/api/health/checks/node-is-quorum-critical";
    let critical = r#"{"status":"failed","reason":"There are quorum queues that would lose their quorum",
        "queues":[{"name":"orders","virtual_host":"/","readable_name":"queue 'orders'"}]}"#;
    let cases = [
        (200, r#"{"status":"ok"}"#, Ok(())),
        (200, r"{}", Err(FailureKind::Malformed)),
        (
            503,
            r#"{"status":"failed","reason":"x"}"#,
            Err(FailureKind::Server),
        ),
        (
            503,
            r#"{"status":"failed","queues":[]}"#,
            Err(FailureKind::Server),
        ),
        (404, "", Err(FailureKind::Absent)),
        (405, "", Err(FailureKind::Absent)),
    ];
    for (status, body, expected) in cases {
        let server = serve_as("rabbit@node1", check, json(status, body)).await;
        let verdict = bench(&[&server.uri()]).quorum().await;
        assert_eq!(
            verdict.map_err(|failure| failure.kind),
            expected.map(|()| QuorumVerdict::Safe),
            "{status} {body}"
        );
    }
    let server = serve_as("rabbit@node1", check, json(503, critical)).await;
    let Ok(QuorumVerdict::Critical(members)) = bench(&[&server.uri()]).quorum().await else {
        panic!("not critical");
    };
    assert_eq!(members[0].to_string(), "orders in vhost /");
}

/// The format of `rabbit_mgmt_wm_health_check_virtual_hosts`, the same from 3.10 to 4.3.
#[tokio::test]
async fn stopped_virtual_hosts_are_named() {
    let check = "/api/health/checks/virtual-hosts";
    let down =
        r#"{"status":"failed","reason":"Some virtual hosts are down","virtual-hosts":["a","b c"]}"#;
    let none = r#"{"status":"failed","virtual-hosts":[]}"#;
    let cases: [(u16, &str, Result<&str, FailureKind>); 4] = [
        (200, r#"{"status":"ok"}"#, Ok("")),
        (503, down, Ok("a, b c")),
        (503, none, Err(FailureKind::Server)),
        (200, r#"{"status":"failed"}"#, Err(FailureKind::Malformed)),
    ];
    for (status, body, expected) in cases {
        let server = serve_as("rabbit@node1", check, json(status, body)).await;
        let down = bench(&[&server.uri()]).vhosts_down().await;
        let down = down.map_err(|failure| failure.kind).map(|names| {
            let names: Vec<String> = names.into_iter().map(|name| name.0.to_string()).collect();
            names.join(", ")
        });
        assert_eq!(down, expected.map(str::to_owned), "{status} {body}");
    }
}

#[rstest::rstest]
#[case::new(r#"[{"name":"a"}]"#, 0)]
#[case::in_use(r#"[{"name":"a","recv_oct":9}]"#, 1)]
#[tokio::test]
async fn only_an_unused_virtual_host_gets_longer_to_start(
    #[case] listed: &str,
    #[case] stopped: usize,
) {
    let check = "/api/health/checks/virtual-hosts";
    let server = serve_as("rabbit@node1", check, json(200, r#"{"status":"ok"}"#)).await;
    Mock::given(path(check))
        .respond_with(json(503, r#"{"status":"failed","virtual-hosts":["a"]}"#))
        .up_to_n_times(2)
        .with_priority(1)
        .mount(&server)
        .await;
    Mock::given(path("/api/vhosts"))
        .respond_with(json(200, listed))
        .mount(&server)
        .await;
    let down = bench(&[&server.uri()]).vhosts_down().await.unwrap();
    assert_eq!(down.len(), stopped);
}

#[tokio::test]
async fn responses_from_the_wrong_node_are_rejected() {
    let check = "/api/health/checks/node-is-quorum-critical";
    let safe = json(200, r#"{"status":"ok"}"#);
    let server = serve_as("rabbit@other", check, safe.clone()).await;
    Mock::given(path("/api/nodes"))
        .respond_with(json(200, "[]"))
        .mount(&server)
        .await;
    let bench = bench(&[&server.uri()]);
    let failures = [
        bench.quorum().await.unwrap_err(),
        bench.broker().await.unwrap_err(),
    ];
    for failure in failures {
        assert_eq!(failure.kind, FailureKind::Malformed);
        let expected = format!(
            "{} is the management API of rabbit@other, not of rabbit@node1: the address or the \
             node name of node1 in your configuration is wrong",
            server.uri()
        );
        assert_eq!(failure.message.raw(), expected);
    }
    // If the node can no longer give its name, the last known name is used.
    server.reset().await;
    for at in [check, "/api/cluster-name"] {
        let answer = json(200, r#"{"status":"ok","name":"c"}"#);
        Mock::given(path(at))
            .respond_with(answer)
            .mount(&server)
            .await;
    }
    let failure = bench.quorum().await.unwrap_err();
    assert_eq!(failure.kind, FailureKind::Malformed, "{failure}");
}

#[tokio::test]
async fn verdict_is_accepted_if_node_name_is_hidden_not_if_lookup_fails() {
    let check = "/api/health/checks/node-is-quorum-critical";
    let safe = json(200, r#"{"status":"ok"}"#);
    let server = serve_as("", check, safe.clone()).await;
    let verdict = bench(&[&server.uri()]).quorum().await;
    assert_eq!(verdict, Ok(QuorumVerdict::Safe));
    let server = serve(check, safe).await;
    let failure = bench(&[&server.uri()]).quorum().await.unwrap_err();
    assert_eq!(failure.kind, FailureKind::Absent, "{failure}");
}

#[tokio::test]
async fn debug_output_never_contains_the_password() {
    let server = serve(QUEUES, json(200, "[]")).await;
    let bench = bench(&[&server.uri()]);
    bench.queues().await;
    assert!(!format!("{:?}", bench.api).contains(PASSWORD));
}

#[tokio::test]
async fn a_node_delayed_by_a_silent_peer_still_reports_on_itself() {
    let server = serve("/api/cluster-name", json(200, r#"{"name":"c"}"#)).await;
    let late = json(200, "{}").set_delay(Duration::from_secs(3600));
    for held_up in ["/api/overview", "/api/nodes"] {
        Mock::given(path(held_up))
            .respond_with(late.clone())
            .mount(&server)
            .await;
    }
    let report = hasty(&[&server.uri()]).broker().await.unwrap();
    assert_eq!(report.cluster_name.as_ref().unwrap().raw(), "c");
    assert_eq!(report.version, None);
    assert_eq!(report.nodes.len(), 1);
    assert_eq!(report.nodes[0].running, Some(true));
    assert_eq!(report.nodes[0].stats, None);
}

/// With an unresponsive peer, 4.3 stalls when counting the queues, 3.10 when listing them.
#[tokio::test]
async fn queue_listing_fails_fast_while_a_silent_peer_stalls_the_node() {
    let late = json(200, "[]").set_delay(Duration::from_secs(3600));
    let count = json(
        200,
        r#"{"node":"rabbit@node1","object_totals":{"queues":1}}"#,
    );
    for counts in [false, true] {
        let server = serve(WHOAMI, json(200, "{}")).await;
        let overview = if counts { &count } else { &late };
        for (at, answer) in [
            ("/api/overview", overview),
            ("/api/nodes", &late),
            (QUEUES, &late),
        ] {
            Mock::given(path(at))
                .respond_with(answer.clone())
                .mount(&server)
                .await;
        }
        let outcome = hasty(&[&server.uri()])
            .ask(SourceKind::Queues)
            .await
            .outcome;
        assert_eq!(
            outcome.unwrap_err().to_string(),
            "node1 answers, but is waiting for a silent or overloaded member"
        );
        assert_eq!(asked(&server).await.contains(&QUEUES.to_owned()), counts);
    }
}

/// If only the list is slow, it is awaited.
#[tokio::test]
async fn a_slow_list_is_awaited() {
    let server = serve(WHOAMI, json(200, "{}")).await;
    let count = json(
        200,
        r#"{"node":"rabbit@node1","object_totals":{"queues":0}}"#,
    );
    let slow = json(200, "[]").set_delay(Duration::from_millis(300));
    for (at, answer) in [
        ("/api/overview", &count),
        ("/api/nodes", &json(200, "[]")),
        (QUEUES, &slow),
    ] {
        Mock::given(path(at))
            .respond_with(answer.clone())
            .mount(&server)
            .await;
    }
    assert!(hasty(&[&server.uri()]).queues().await.is_whole());
}

/// Bodies as written by `rabbit_mgmt_wm_health_check_alarms`.
#[tokio::test]
async fn alarm_check_needs_an_explicit_ok_or_a_503_with_alarms() {
    let ask = async |status, body| {
        let server = serve("/api/health/checks/alarms", json(status, body)).await;
        bench(&[&server.uri()])
            .ask(SourceKind::Alarms)
            .await
            .outcome
    };
    assert_eq!(
        ask(200, r#"{"status":"ok"}"#).await.unwrap(),
        Payload::Alarms(Vec::new())
    );
    let raised = ask(
        503,
        r#"{"status":"failed","reason":"There are alarms in effect in the cluster",
            "alarms":[{"node":"rabbit@node2","resource":"disk"},
                      {"node":"rabbit@node1","resource":"memory"}]}"#,
    );
    let alarm = |node, resource| Alarm {
        node: NodeName::parse(node).unwrap(),
        resource,
    };
    assert_eq!(
        raised.await.unwrap(),
        Payload::Alarms(vec![
            alarm("rabbit@node2", AlarmResource::Disk),
            alarm("rabbit@node1", AlarmResource::Memory),
        ])
    );
    for (status, body) in [
        (200, r#"{"status":"failed"}"#),
        (200, "{}"),
        (503, r#"{"status":"failed","alarms":[]}"#),
        (
            503,
            r#"{"status":"failed","alarms":[{"resource":"memory"}]}"#,
        ),
        (503, "<html>busy</html>"),
    ] {
        assert!(ask(status, body).await.is_err(), "{status} {body}");
    }
}

/// Shortened rows from 3.10.8, right after the queues were declared. A classic queue lives on the
/// node where it was declared; the replicas of other types are not known yet.
#[tokio::test]
async fn the_replicas_of_a_new_queue_are_unknown() {
    let body = r#"{"total_count":3,"items":[
        {"name":"c","node":"rabbit@a","type":"classic","vhost":"/"},
        {"name":"q","node":"rabbit@a","type":"quorum","vhost":"/"},
        {"name":"s","node":"rabbit@a","type":"stream","vhost":"/"}]}"#;
    let server = serve("/api/queues", json(200, body)).await;
    let page = bench(&[&server.uri()]).queues().await;
    let members: Vec<usize> = page.rows.iter().map(|row| row.members.len()).collect();
    assert_eq!(members, [1, 0, 0]);
}

/// Seen on 4.3, while the consumer of the quorum queue took every message at once.
#[tokio::test]
async fn a_quorum_queues_capacity_of_zero_is_no_measurement() {
    let body = r#"[
        {"name":"c","type":"classic","vhost":"/","consumers":1,"consumer_capacity":0.0},
        {"name":"q","type":"quorum","vhost":"/","consumers":1,"consumer_capacity":0.0}]"#;
    let server = serve("/api/queues", json(200, body)).await;
    let page = bench(&[&server.uri()]).queues().await;
    let shares: Vec<_> = page.rows.iter().map(|row| row.figures().capacity).collect();
    assert_eq!(shares, [Some(0.0), None]);
}

/// A queue of 3.10.8 while its mirrors are being created, shortened.
#[tokio::test]
async fn a_queue_with_a_repeated_field_is_still_read() {
    let body = r#"{"total_count":2,"items":[
        {"vhost":"/","name":"q1","type":"classic","node":"rabbit@a","policy":"ha-all",
         "effective_policy_definition":{"ha-mode":"all"},"operator_policy":null,
         "slave_nodes":["rabbit@b"],"synchronised_slave_nodes":[],
         "synchronised_slave_nodes":["rabbit@b"],"state":"syncing","sync_messages":7},
        {"vhost":"/","name":"q2","name":"q3","effective_policy_definition":[]}]}"#;
    let server = serve("/api/queues", json(200, body)).await;
    let page = bench(&[&server.uri()]).queues().await;
    assert_eq!((page.rows.len(), page.skipped_rows), (1, 1));
    let row = &page.rows[0];
    assert_eq!(row.online.len(), 1, "both lists must have it");
    assert_eq!(row.policy.as_ref().unwrap().as_str(), "ha-all");
    assert_eq!(
        row.effective.as_ref().unwrap().as_str(),
        r#"{"ha-mode":"all"}"#
    );
    assert_eq!(
        (row.operator_policy.as_ref(), row.figures().synced),
        (None, Some(7))
    );
}

#[tokio::test]
async fn user_tags_may_be_a_list_or_a_string() {
    for body in [
        r#"{"name":"ops","tags":["monitoring","policymaker"]}"#,
        r#"{"name":"ops","tags":"monitoring,policymaker"}"#,
    ] {
        let server = serve("/api/whoami", json(200, body)).await;
        let user = match bench(&[&server.uri()]).ask(SourceKind::User).await.outcome {
            Ok(Payload::User(user)) => user,
            other => panic!("{other:?}"),
        };
        assert!(user.has_any(&["policymaker"]) && !user.has_any(&["administrator"]));
    }
    let server = serve("/api/whoami", json(200, r#"{"name":"ops"}"#)).await;
    let silent = bench(&[&server.uri()]).ask(SourceKind::User).await.outcome;
    assert_eq!(silent.unwrap_err().kind, FailureKind::Malformed);
}

/// What 3.10.8 returns for up to two minutes after the leader of a quorum queue moves off a node
/// that lost its replica: first the current list, then the one the former leader reported.
#[tokio::test]
async fn first_of_two_member_lists_is_used() {
    let page = r#"{"items":[{"leader":"rabbit@b","members":["rabbit@b","rabbit@c"],
        "members":["rabbit@a","rabbit@b","rabbit@c"],"name":"orders","node":"rabbit@a",
        "online":["rabbit@b"],"online":["rabbit@a","rabbit@b","rabbit@c"],"type":"quorum",
        "vhost":"/"}],"total_count":1}"#;
    let server = serve(QUEUES, json(200, page)).await;
    let page = bench(&[&server.uri()]).queues().await;
    assert_eq!((page.total, page.skipped_rows), (Some(1), 0));
    let names = |nodes: &[NodeName]| nodes.iter().map(NodeName::to_string).collect::<Vec<_>>();
    assert_eq!(names(&page.rows[0].members), ["rabbit@b", "rabbit@c"]);
    assert_eq!(names(&page.rows[0].online), ["rabbit@b"]);
    assert_eq!(page.rows[0].leader.as_ref().unwrap().as_str(), "rabbit@b");
}

/// The output of 4.0.5 for seconds after a member started: the second list is the leader's last
/// report.
#[tokio::test]
async fn duplicate_field_does_not_drop_the_row() {
    let server = MockServer::start().await;
    Mock::given(path(QUEUES))
        .respond_with(json(
            200,
            r#"{"total_count":1,"items":[
                {"name":"q","vhost":"/","type":"quorum","leader":"rabbit@a",
                 "members":["rabbit@a","rabbit@b","rabbit@c"],
                 "online":["rabbit@a","rabbit@b","rabbit@c"],"online":["rabbit@a","rabbit@b"],
                 "messages":3,"messages":4}]}"#,
        ))
        .mount(&server)
        .await;
    let page = bench(&[&server.uri()]).queues().await;
    assert_eq!((page.total, page.skipped_rows), (Some(1), 0));
    let row = &page.rows[0];
    let online: Vec<&str> = row.online.iter().map(NodeName::as_str).collect();
    assert_eq!(online, ["rabbit@a", "rabbit@b"], "both lists must have it");
    assert_eq!((row.members.len(), row.figures().messages), (3, Some(3)));
}

#[tokio::test]
async fn a_user_who_is_deleted_meanwhile_does_not_fail_the_catalog() {
    let server = MockServer::start().await;
    let users = || Mock::given(path("/api/users"));
    let crash = users().respond_with(json(500, "")).up_to_n_times(1);
    crash.mount(&server).await;
    let list = users().respond_with(json(200, r#"[{"name":"app","tags":[]}]"#));
    list.mount(&server).await;
    let others = Mock::given(any()).respond_with(json(200, "[]"));
    others.mount(&server).await;
    let bench = bench(&[&server.uri()]);
    let catalog = catalog::all(&bench.api, &host("node1"), Some(0)).await;
    assert_eq!(catalog.unwrap().users.unwrap().len(), 1);
}
