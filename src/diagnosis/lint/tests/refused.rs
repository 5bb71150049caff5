//! Files that their programs refuse, files beyond the limits, and lines with secrets.

use super::source;
use crate::lint::cluster::Linted;
use crate::lint::shown;
use rmqtop_model::input;
use rstest::rstest;

const PROXY: &str = "defaults\nlisten a\n bind :1\n server a 10.0.0.1:1\nLINE\n";
const INSTANCE: &str =
    "vrrp_instance a {\n interface eth0\n virtual_router_id 5\n state BACKUP\nLINE\n}\n";
const BROKER: &str = "log.console = true\n\n\n\nLINE\n";
const TERMS: &str = "[{rabbit, [{a, \"]%\"}]},\n\n\n\nLINE\n";

fn lint(text: &str) -> Linted {
    Linted::of_files(vec![source("file", text)])
}

#[rstest]
#[case(PROXY, "default_backend b", "default_backend a")]
#[case(PROXY, "server rabbit@b 10.0.0.2:1", "server b 10.0.0.2:1 cookie chek")]
#[case(PROXY, "server a 10.0.0.2:1", "server b 10.0.0.2:1 inter 5sec")]
#[case(PROXY, "server b 10.0.0.2:1 chek", "no-such-keyword yet")]
#[case(PROXY, "mode TCP", "mode \"$MODE\"")]
#[case(PROXY, "timeout client 30d", "timeout client 24d")]
#[case(PROXY, "balence leastconn", "# was {{ balance }}")]
#[case(PROXY, "backend a", "backend b")]
#[case(
    INSTANCE,
    "virtual_ipaddress { <VIP>/24 }",
    "virtual_ipaddress { fd00::1/64 }"
)]
#[case(INSTANCE, "virtual_router_id 300", "priority 254")]
#[case(INSTANCE, "} nopreempt", "no_such_keyword")]
#[case(INSTANCE, "\u{a0}\u{a0}priority 5", "! \u{a0}")]
#[case(INSTANCE, "notify_master “/bin/x”", "notify_master \"/bin/x\"")]
#[case(INSTANCE, "priorty 5", "advert_int 0.5")]
#[case(
    BROKER,
    "management.listeners.port = 1",
    "management.listener.port = 1"
)]
#[case(
    BROKER,
    "cluster_partition_handling = pause-minority",
    "heartbeat = $(BEAT)"
)]
#[case(
    BROKER,
    "default_pass = plum#Orchard77",
    "default_pass = 'plum#Orchard77'"
)]
#[case(BROKER, "default_pass = 1234#56", "heartbeat = 30#seconds")]
#[case(
    BROKER,
    "management_db_cache_multiplier = 5",
    "management.db_cache_multiplier = 5"
)]
#[case(BROKER, "mqtt.no_such_key = 5", "other_plugin.key = 5")]
#[case(
    BROKER,
    "raft.segment_max_entries = 65536",
    "raft.segment_max_entries = 65535"
)]
#[case(
    TERMS,
    "{b, [{rabbitmq_mqtt, []}]}].",
    "{rabbitmq_mqtt, [{a, [{ra, 1}]}]}]."
)]
#[case(TERMS, "{b, []}]", "{b, [{{1, 2}, $]}]}].")]
#[case(TERMS, "{b, []},].", "{b, []}]. % end")]
fn a_wrong_line_is_reported_and_its_neighbour_is_not(
    #[case] file: &str,
    #[case] wrong: &str,
    #[case] right: &str,
) {
    let is_reported = |line| {
        let linted = lint(&file.replace("LINE", line));
        assert_eq!(linted.unread, [""; 0]);
        linted.defects.iter().any(|it| it.line == 5)
    };
    assert!(is_reported(wrong), "{wrong}");
    assert!(!is_reported(right), "{right}");
}

#[rstest]
#[case(b"\xef\xbb\xbfdefaults\n", 1, "BOM")]
#[case(b"\xff\xfed\0e\0f\0a\0u\0l\0t\0s\0\n\0", 1, "UTF-16")]
#[case(b"heartbeat = 60\n# \xc3\xdc\n", 2, "not UTF-8")]
fn an_encoding_that_the_program_refuses_is_named(
    #[case] saved: &[u8],
    #[case] line: usize,
    #[case] cause: &str,
) {
    let linted = Linted::of_saved(vec![(
        "file".to_owned(),
        input::read_from(saved, 1).unwrap(),
    )]);
    assert!(
        linted
            .defects
            .iter()
            .any(|it| it.line == line && it.words.contains(cause))
    );
}

#[rstest]
#[case(format!("defaults\nglobal\n setenv A x\n{}", " setenv A \"$A$A\"\n".repeat(40)), "16384 bytes")]
#[case(INSTANCE.replace("LINE", &"~SEQ(i,1,30000) ".repeat(20)), "200000 lines")]
#[case(INSTANCE.replace("LINE", &"a {".repeat(40)), "32 nested")]
#[case(INSTANCE.replace("LINE", "include more.conf"), "file:5: the files of this `include`")]
#[case(INSTANCE.replace("LINE", "include file"), "16 levels")]
fn what_was_not_read_is_named(#[case] text: String, #[case] words: &str) {
    let unread = lint(&text).unread.concat();
    assert!(unread.contains(words), "{unread}");
}

#[test]
fn a_fault_after_many_comments_is_found() {
    let text = "# note\n".repeat(21_000) + &INSTANCE.replace("LINE", "priority 300");
    assert!(lint(&text).defects.iter().any(|it| it.line == 21_005));
}

#[test]
fn the_host_that_wins_by_its_weight_is_the_one_that_preempts() {
    let weighted = "vrrp_script c {\n script /bin/true\n weight 10\n}\n".to_owned()
        + &INSTANCE.replace("LINE", "priority 95\n track_script { c }");
    let linted = Linted::of_files(vec![
        source("peer", &INSTANCE.replace("LINE", "priority 100")),
        source("weighted", &weighted),
    ]);
    assert_eq!(
        linted
            .defects
            .iter()
            .find(|it| it.rule.id == "L14")
            .unwrap()
            .file,
        "weighted"
    );
}

#[rstest]
#[case("check-haproxy.sh", "ps ax | grep -w \"[h]aproxy\"", true)]
#[case("check_haproxy.sh", "ps ax | grep -w \"[h]aproxy\"", false)]
#[case("check.sh", "pidof haproxy || ip addr del 10.0.0.9/32 dev eth0", true)]
fn a_check_that_finds_itself_or_removes_the_vip_is_reported(
    #[case] name: &str,
    #[case] line: &str,
    #[case] is_wrong: bool,
) {
    let linted = Linted::of_files(vec![source(name, &format!("#!/bin/sh\n{line}\n"))]);
    assert_eq!(!linted.defects.is_empty(), is_wrong);
}

#[test]
fn no_unknown_word_is_printed() {
    for line in [
        "script \"/bin/curl -u ops:hunter22 x | grep UP\"",
        "default_pass:hunter22",
        "default_pass hunter22==",
        "hunter22",
        "hunter22=",
        "mode tcp # hunter22",
        "server a ops:hunter22@b:1",
        "server a b:1 check agent-send hunter22",
        "heartbeat = 5 hunter22",
        "script PW=hunter22",
        "{pass, <<\"hunter22\">>}]",
        "mysql -phunter22",
    ] {
        assert!(!shown(line).contains("hunter"), "{}", shown(line));
    }
    assert_eq!(shown(" auth_pass keepalived"), " auth_pass …");
    let public =
        "  server mq1 10.0.0.1:5672 check inter 5s rise 2 on-marked-down shutdown-sessions";
    assert_eq!(shown(public), public);
}
