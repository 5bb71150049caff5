//! Checks the rules against the files of the article on which rmqtop is based, and against others.

mod haproxy;
mod keepalived;
mod mutated;
mod refused;

use super::{Defect, Kind, Source, all, rules, shown};
use proptest::prelude::*;
use rstest::rstest;

fn source(name: &str, text: &str) -> Source {
    Source {
        name: name.to_owned(),
        text: text.to_owned(),
    }
}

fn found(defects: &[Defect]) -> Vec<(&str, usize, &str)> {
    let defects = defects.iter();
    defects
        .map(|defect| (defect.file.as_str(), defect.line, defect.rule.id))
        .collect()
}

const CHECK: &str = "#!/bin/bash\n\n#\nif [ ${ps -C haproxy --no-header |wc -l} -eq 0 ] ; then\n#\n\
    haproxy -f /etc/haproxy/haproxy.cfg\nfi\n\n#\nsleep 3\n\n#\n\
    if [ ${ps -C haproxy --no-header |wc -l} -eq 0 ] ; then\nsystemctl stop keepalived\nfi\n";

fn article() -> Vec<Source> {
    vec![
        source(
            "haproxy.cfg",
            include_str!("../../../tests/lint/haproxy.cfg"),
        ),
        source("node1.conf", include_str!("../../../tests/lint/node1.conf")),
        source("node2.conf", include_str!("../../../tests/lint/node2.conf")),
        source("/etc/keepalived/haproxy_check.sh", CHECK),
        source(
            "keepalived",
            include_str!("../../../tests/lint/sysconfig-keepalived"),
        ),
    ]
}

/// The expected list was written before the rules.
#[test]
fn article_files_have_exactly_the_expected_defects() {
    let expected = [
        ("haproxy.cfg", 2, "L12"),
        ("haproxy.cfg", 41, "L4"),
        ("haproxy.cfg", 45, "L5"),
        ("haproxy.cfg", 47, "L7"),
        ("haproxy.cfg", 47, "L6"),
        ("haproxy.cfg", 56, "L10"),
        ("haproxy.cfg", 56, "L11"),
        ("node1.conf", 7, "L18"),
        ("node1.conf", 31, "L15"),
        ("node1.conf", 36, "L14"),
        ("node2.conf", 7, "L18"),
        ("/etc/keepalived/haproxy_check.sh", 4, "L16"),
        ("/etc/keepalived/haproxy_check.sh", 6, "L16"),
        ("/etc/keepalived/haproxy_check.sh", 13, "L16"),
        ("/etc/keepalived/haproxy_check.sh", 14, "L16"),
        ("keepalived", 14, "L9"),
    ];
    let defects = all(&article());
    assert_eq!(found(&defects), expected);
    let of = |id: &str| defects.iter().find(|defect| defect.rule.id == id).unwrap();
    assert_eq!(
        of("L15").words,
        "weight 10 cannot move the VIP: the host whose check fails keeps priority 100, and the other has 60"
    );
    let fixed = of("L16").better.as_deref().unwrap();
    assert_eq!(
        fixed,
        "if [ $(ps -C haproxy --no-header |wc -l) -eq 0 ] ; then"
    );
}

/// Without the other host's file, it is unknown whether a weight could move the VIP.
#[test]
fn lints_that_need_the_other_host_are_skipped_without_it() {
    let sources = article();
    let (first, second) = (sources[1].clone(), sources[2].clone());
    let first = all(&[first]);
    assert_eq!(
        found(&first),
        [("node1.conf", 7, "L18"), ("node1.conf", 36, "L14")]
    );
    assert_eq!(found(&all(&[second])), [("node2.conf", 7, "L18")]);
}

const GOOD: &str = "global\n    stats socket /run/haproxy/admin.sock level admin\n    log /dev/log local0\ndefaults\n    mode tcp\n    \
    timeout client 3h\n    timeout server 3h\n    default-server check on-marked-down shutdown-sessions\n\n\
    listen mq\n    bind :5670\n    balance leastconn\n    option tcp-check\n    tcp-check send x\n    \
    tcp-check expect string y\n    server a 10.0.0.1:5672\n";

#[rstest]
#[case::good("", "", &[])]
#[case::closed_between_heartbeats("timeout client 3h", "timeout client 30s", &[(6, "L8")])]
#[case::closed_soon("timeout client 3h", "timeout client 60000", &[(6, "L8")])]
#[case::an_old_keyword("timeout client 3h", "clitimeout 60s", &[(6, "L8"), (6, "LN1")])]
#[case::an_old_keyword_overrides("timeout server 3h", "timeout server 5s\n    srvtimeout 3h", &[(8, "LN1")])]
#[case::a_tunnel_counts("timeout client 3h", "timeout client 30s\n    timeout tunnel 3h", &[])]
#[case::http("mode tcp", "mode http", &[(10, "LN13")])]
#[case::no_check("10.0.0.1:5672", "10.0.0.1:5672 no-check", &[(16, "LN7")])]
#[case::an_operator_may_not_drain("level admin", "", &[(2, "L12")])]
#[case::in_a_second_global("level admin", "level user\nglobal\n    stats socket /run/b.sock level admin", &[])]
#[case::no_timeouts("timeout client 3h\n    timeout server 3h", "retries 3", &[(9, "LN5")])]
#[case::a_probe_without_an_answer("tcp-check expect string y", "", &[(14, "LN4"), (16, "L6")])]
#[case::a_comment_is_no_setting("balance leastconn", "# balance leastconn\n    server b 10.0.0.2:5672", &[(10, "L5")])]
#[case::no_limit("timeout client 3h\n    timeout server 3h", "timeout client 0\n    timeout server 0", &[(10, "LN5")])]
#[case::the_nearest_check("option tcp-check", "option httpchk\n    option tcp-check", &[])]
#[case::settings_add_up("option tcp-check", "default-server inter 5s\n    option tcp-check", &[])]
#[case::tls_passes_through(":5670", ":5671\n    mode tcp", &[(11, "L4")])]
#[case::tls(":5670", ":5671 ssl crt /a.pem", &[])]
#[case::known_password("defaults\n", "listen stats\n    mode http\n    bind :1936\n    stats enable\n    \
    stats auth admin:admin\n    stats show-legends\n\ndefaults\n", &[(8, "L10")])]
#[case::not_amqp("10.0.0.1:5672", "10.0.0.1:3306 no-check", &[])]
fn proxy_is_linted_by_its_effective_settings(
    #[case] old: &str,
    #[case] new: &str,
    #[case] expected: &[(usize, &str)],
) {
    let defects = all(&[source("a", &GOOD.replace(old, new))]);
    let found: Vec<(usize, &str)> = defects.iter().map(|it| (it.line, it.rule.id)).collect();
    assert_eq!(found, expected);
}

/// A frontend and its backend are checked together, whichever comes first.
#[test]
fn backend_is_linted_together_with_its_frontends() {
    let text = "frontend in\n    bind :5672\n    timeout client 20s\n    default_backend mq\n\
        backend mq\n    balance leastconn\n    option httpchk\n    timeout server 3h\n    \
        server a 10.0.0.1 check on-marked-down shutdown-sessions\n";
    assert_eq!(found(&all(&[source("a", text)])), [("a", 3, "L8")]);
}

const INSTANCE: &str = "vrrp_script up {\n  script \"/usr/bin/pgrep -x haproxy\"\n}\nvrrp_instance a {\n  \
    state BACKUP\n  nopreempt\n  virtual_router_id 5\n  priority 100\n  track_script {\n    up\n  }\n  \
    virtual_ipaddress {\n    10.0.0.9/24\n  }\n}\n";

#[rstest]
#[case::good("", "", &[])]
#[case::pipe("haproxy\"", "haproxy | wc -l\"", &[(2, "LN30")])]
#[case::needs_bash("/usr/bin/pgrep -x haproxy", "</dev/tcp/127.0.0.1/80", &[(2, "L16")])]
#[case::has_bash("/usr/bin/pgrep -x haproxy", "bash -c '</dev/tcp/127.0.0.1/80'", &[])]
#[case::no_interface("nopreempt", "nopreempt\n  interface # yours", &[(7, "LN46")])]
#[case::no_address("10.0.0.9/24", "# yours", &[(12, "LN46")])]
#[case::an_address_for_one_host("10.0.0.9/24", "@a 10.0.0.9/24", &[])]
#[case::unknown_script("    up", "    down", &[(10, "LN22")])]
#[case::a_brace("haproxy\"\n}", "haproxy\"", &[(3, "LN23")])]
#[case::an_include("    up", "    down\n  }\n}\ninclude /etc/more.conf\nx {\n  y {", &[])]
#[case::master("BACKUP", "MASTER", &[(5, "LN21")])]
#[case::no_check("  track_script {\n    up\n  }\n", "", &[(4, "LN25")])]
#[case::long_password("nopreempt", "nopreempt\n  authentication {\n    auth_pass canary-7f3a\n  }", &[(8, "LN20")])]
fn finds_defects_in_a_vrrp_instance(
    #[case] old: &str,
    #[case] new: &str,
    #[case] expected: &[(usize, &str)],
) {
    let defects = all(&[source("a", &INSTANCE.replacen(old, new, 1))]);
    let found: Vec<(usize, &str)> = defects.iter().map(|it| (it.line, it.rule.id)).collect();
    assert_eq!(found, expected);
}

#[rstest]
#[case::as_it_should_be("", "", &[])]
#[case::address("10.0.0.9/24", "10.0.0.8/24", &["a has different addresses"])]
#[case::weight("}\nvrrp_instance", "  weight 5\n}\nvrrp_instance",
    &["weight 5 cannot move the VIP: the host whose check fails keeps priority 100, and the other has 100"])]
#[case::interval("priority 100", "priority 90\n  advert_int 3", &["a has a different advert_int"])]
fn finds_mismatches_between_hosts_that_share_a_vip(
    #[case] old: &str,
    #[case] new: &str,
    #[case] expected: &[&str],
) {
    let other = source("b", &INSTANCE.replacen(old, new, 1));
    let defects = all(&[source("a", INSTANCE), other]);
    let words: Vec<&str> = defects.iter().map(|defect| defect.words.as_str()).collect();
    assert_eq!(words, expected);
}

#[test]
fn file_kind_is_detected_from_content() {
    let kind = |text: &str| source("x", text).kind();
    assert_eq!(kind("listen a\n  bind {{ port }}\n"), Kind::Template);
    assert_eq!(kind("# head\n  listen a\n"), Kind::Haproxy);
    assert_eq!(kind("local0.* /var/log/keepalived.log\n"), Kind::Other);
    assert_eq!(kind("DAEMON_ARGS='-S 1'\n"), Kind::Options);
    assert_eq!(kind("# x\nlisteners.tcp.default = 5672\n"), Kind::Rabbitmq);
    assert_eq!(kind("net.ipv4.ip_nonlocal_bind = 1\n"), Kind::Other);
    assert_eq!(kind("%% x\n[{rabbit, []}].\n"), Kind::Terms);
    assert_eq!(kind("::1 localhost\n10.0.0.1 a # b\n"), Kind::Hosts);
}

#[test]
fn rules_are_found_by_their_other_ids() {
    let ids = ["l7", "n20", "LN10", "7", "N19"].map(|id| rules::find(id).map(|it| it.id));
    assert_eq!(ids, [Some("L7"), Some("LN20"), Some("L12"), None, None]);
}

#[test]
fn secrets_are_redacted() {
    for line in [
        "  auth_pass canary",
        "stats auth admin:canary",
        "http-check send hdr Authorization canary",
        "default_pass = canary",
        "default_pass=canary",
        "auth_ldap.dn_lookup_bind.password = canary",
    ] {
        assert!(!shown(line).contains("canary"), "{}", shown(line));
    }
    assert_eq!(shown("  bind :5671"), "  bind :5671");
}

proptest! {
    /// Any text can be checked, and every defect points at a line of it.
    #[test]
    fn lints_never_panic(
        words in proptest::collection::vec(
            proptest::sample::select(vec![
                "listen", "frontend", "backend", "defaults", "global", "a", "bind", ":5671", "server", "x:5672",
                "check", "stats", "enable", "timeout", "client", "5s", "\n", "\n", "from", "{", "}", "vrrp_instance",
                "vrrp_script", "track_script", "weight", "-5", "state", "MASTER", "${ps a}", "#!/bin/sh\r", "é", "\"",
                "heartbeat = 5", "loopback_users=none", "default_pass", "=", "10.0.0.1", "[", "default_backend", "sleep", "fi", "virtual_ipaddress", "priority", "9999999999999999999",
            ]),
            0..60,
        ),
    ) {
        let text = words.join(" ");
        for text in [text.clone(), format!("#!{text}"), format!("global_defs {{}}\n{text}")] {
            for defect in all(&[source("a", &text), source("b", &text)]) {
                let length = source("a", &text).line(defect.line).chars().count();
                prop_assert!(defect.columns.end <= length, "{defect:?}");
            }
        }
    }
}

const CHECKED: &str = "vrrp_script up {\n  script \"/etc/haproxy_up\"\n  interval 4\n}\n\
    vrrp_instance a {\n  notify \"/etc/mail.sh\"\n  track_script {\n    up\n  }\n  virtual_router_id 1\n}\n";

#[test]
fn a_script_that_nothing_tracks_has_no_defects() {
    let script = || source("/etc/haproxy_up", "#!/bin/sh\npidof haproxy || echo down");
    let on_it = |conf: &str| {
        let defects = all(&[source("conf", conf), script()]);
        defects.iter().filter(|it| it.file != "conf").count()
    };
    assert_eq!(on_it(CHECKED), 1);
    assert_eq!(on_it(&CHECKED.replace("    up\n", "")), 0);
}

#[test]
fn a_script_that_a_shell_runs_needs_no_first_line() {
    let conf = CHECKED.replace("/etc/haproxy_up", "/bin/sh /etc/haproxy_up");
    let script = source("/etc/haproxy_up", "pidof haproxy\n");
    assert_eq!(found(&all(&[source("conf", &conf), script])), []);
}

#[test]
fn a_notify_script_is_not_taken_for_a_check_with_a_longer_name() {
    let conf = CHECKED.replace("/etc/mail.sh", "/etc/up");
    let notify = source("/etc/up", "#!/bin/sh\nsystemctl start haproxy\n");
    let defects = all(&[source("conf", &conf), notify]);
    assert_eq!(found(&defects), [("/etc/up", 2, "LN26")]);
}

/// keepalived sees only the exit status of the script.
#[rstest]
#[case::good("#!/bin/sh\npgrep -x haproxy", &[])]
#[case::a_branch_that_fails("#!/bin/sh\nif ! pidof haproxy; then\n  exit 1\nfi", &[])]
#[case::a_test_at_the_end("#!/bin/sh\nif [ -e /run/haproxy ]; then\n  kill -0 5\nfi", &[])]
#[case::only_words("#!/bin/sh\n# not echo \"systemctl stop keepalived\"\necho \"systemctl stop keepalived\" haproxy\nexit 1", &[])]
#[case::asks_systemd("#!/bin/sh\nsystemctl is-active --quiet haproxy", &[])]
#[case::asks_the_service("#!/bin/sh\nservice haproxy status", &[])]
#[case::says_so_on_success("#!/bin/sh\npgrep -x haproxy && echo ok", &[])]
#[case::stops_at_a_failure("#!/bin/sh -e\npgrep -x haproxy\necho ok", &[])]
#[case::says_either("#!/bin/sh\npgrep -x haproxy && echo up || echo down", &[2])]
#[case::never_fails("#!/bin/sh\nif ! pidof haproxy; then\n  logger down\nfi\nexit 0", &[5])]
#[case::says_something("#!/bin/sh\npidof haproxy || echo down", &[2])]
#[case::finds_itself("#!/bin/sh\nps aux | grep haproxy", &[2])]
#[case::finds_the_script("#!/bin/sh\nps aux | grep -v grep | grep haproxy", &[2])]
#[case::finds_a_part("#!/bin/sh\npgrep haproxy", &[2])]
#[case::ends_keepalived("#!/bin/sh\npidof haproxy || /etc/init.d/keepalived stop\nfalse", &[2])]
#[case::fails_by_ending_keepalived("#!/bin/sh\nif ! pidof haproxy; then\n  systemctl stop keepalived\nfi", &[3])]
#[case::open_if("#!/bin/sh\nif ! pidof haproxy; then\nif true; then\n  echo\nfi", &[2])]
#[case::if_in_a_text("#!/bin/sh\ncat <<E\nif so; then\nE\necho '\nif so; then\n'\npidof haproxy", &[])]
#[case::another_language("#!/usr/bin/lua\nif [a then\n  os.exit(1)\nend", &[])]
#[case::joined_bracket("#!/bin/sh\nif [pidof haproxy]; then\n  exit 0\nfi\nexit 1", &[2])]
#[case::brackets("#!/bin/bash\nif [[ -e a ]]; then\ncase $1 in\n[ab]) exit 1 ;;\nesac\nfi", &[])]
#[case::too_slow("#!/bin/sh\nsleep 5\npgrep -x haproxy", &[2])]
#[case::does_not_start("pgrep -x haproxy", &[1])]
fn finds_defects_in_a_check_script(#[case] text: &str, #[case] expected: &[usize]) {
    let sources = [source("conf", CHECKED), source("/etc/haproxy_up", text)];
    let defects = all(&sources);
    let defects = defects.iter().filter(|defect| defect.file != "conf");
    let lines: Vec<usize> = defects.map(|defect| defect.line).collect();
    assert_eq!(lines, expected);
    let notify = source(
        "/etc/mail.sh",
        "#!/bin/sh\nsystemctl stop keepalived haproxy\n",
    );
    let defects = all(&[source("conf", CHECKED), notify]);
    assert_eq!(found(&defects), [("/etc/mail.sh", 2, "LN26")]);
    let installs = source("/root/install.sh", "#!/bin/sh\nsystemctl restart haproxy\n");
    assert_eq!(all(&[source("conf", CHECKED), installs]).len(), 0);
}

const MEMBER: &str = "listeners.tcp.default = 5672\nheartbeat = 30\ncluster_partition_handling = pause_minority\n\
    vm_memory_high_watermark.relative = 0.6\ndisk_free_limit.absolute = 4GB\ndefault_user = admin\n";

/// Based on RabbitMQ's production checklist, its example file, and lines that a real node rejected.
#[rstest]
#[case::good("", "", &[])]
#[case::the_default_of_tests("4GB", "50MB", &[(5, "L25")])]
#[case::a_relative_limit_counts("4GB", "50MB\ndisk_free_limit.relative = 1.0", &[])]
#[case::no_memory_for_the_system("0.6", "0.9", &[(4, "LN36")])]
#[case::short("heartbeat = 30", "heartbeat = 3", &[(2, "LN38")])]
#[case::none("heartbeat = 30", "heartbeat = 0", &[])]
#[case::split_brain("pause_minority", "ignore", &[(3, "L21")])]
#[case::no_setting("heartbeat = 30", "heartbeat 30", &[(2, "LN1")])]
#[case::twice("heartbeat = 30", "heartbeat = 3\nheartbeat = 30", &[(2, "LN6")])]
#[case::only_here("default = 5672", "local = 127.0.0.1:5672", &[(1, "LN39")])]
#[case::tls_from_outside("default = 5672", "local = 127.0.0.1:5672\nlisteners.ssl.default = 5671", &[])]
#[case::guest("default_user = admin", "loopback_users = none", &[(6, "LN37")])]
#[case::no_guest("heartbeat = 30", "loopback_users.guest = false", &[])]
fn finds_defects_in_rabbitmq_conf(
    #[case] old: &str,
    #[case] new: &str,
    #[case] expected: &[(usize, &str)],
) {
    let defects = all(&[source("rabbitmq.conf", &MEMBER.replace(old, new))]);
    let found: Vec<(usize, &str)> = defects.iter().map(|it| (it.line, it.rule.id)).collect();
    assert_eq!(found, expected);
}

#[test]
fn erlang_terms_override_rabbitmq_conf() {
    let member = source(
        "a/rabbitmq.conf",
        &MEMBER.replace("pause_minority", "ignore"),
    );
    let terms = |folder: &str| {
        let text = "[{rabbit, [{cluster_partition_handling, autoheal}]}].\n";
        source(&format!("{folder}/advanced.config"), text)
    };
    assert_eq!(found(&all(&[member.clone(), terms("a")])), []);
    let others = all(&[member, terms("b")]);
    assert_eq!(found(&others), [("a/rabbitmq.conf", 3, "L21")]);
}

#[test]
fn a_config_file_must_hold_erlang_terms() {
    let renamed = all(&[source("a/rabbitmq.config", MEMBER)]);
    let rules: Vec<_> = renamed.iter().map(|defect| defect.rule.id).collect();
    assert_eq!(rules, ["LN1"]);
}

/// A file in conf.d belongs to the same member, and takes precedence.
#[rstest]
#[case::alike("b/rabbitmq.conf", "heartbeat = 30", &[])]
#[case::other("b/rabbitmq.conf", "heartbeat = 20", &[("b/rabbitmq.conf", 1, "LN42")])]
#[case::the_default("b/rabbitmq.conf", "proxy_protocol = false", &[("a/rabbitmq.conf", 2, "LN42")])]
#[case::a_part("a/conf.d/10.conf", "heartbeat = 20", &[])]
fn finds_settings_that_differ_between_members(
    #[case] name: &str,
    #[case] line: &str,
    #[case] expected: &[(&str, usize, &str)],
) {
    let text = MEMBER.replace(
        "cluster_partition_handling = pause_minority",
        "channel_max = 50",
    );
    let defects = all(&[source("a/rabbitmq.conf", &text), source(name, line)]);
    assert_eq!(found(&defects), expected);
}

#[rstest]
#[case::neither("", "", &[])]
#[case::both("proxy_protocol = true\n", " send-proxy-v2", &[])]
#[case::only_the_broker("proxy_protocol = true\n", "", &[("a", 16, "LN40")])]
#[case::only_haproxy("", " send-proxy", &[("a", 16, "LN40")])]
fn haproxy_and_brokers_must_agree_on_the_proxy_protocol(
    #[case] setting: &str,
    #[case] word: &str,
    #[case] expected: &[(&str, usize, &str)],
) {
    let proxy = GOOD.replace("10.0.0.1:5672", &format!("10.0.0.1:5672{word}"));
    let member = source("rabbitmq.conf", &format!("{MEMBER}{setting}"));
    assert_eq!(found(&all(&[source("a", &proxy), member])), expected);
}

#[rstest]
#[case::alike("10.0.0.1 a\n10.0.0.2 b", &[])]
#[case::other("10.0.0.1 a\n10.0.0.3 b", &[("two", 2, "LN41")])]
#[case::debian("127.0.1.1 b\n10.0.0.1 a", &[])]
#[case::two_networks("10.0.0.3 b\n10.0.0.2 b", &[])]
#[case::another_family("fd00::2 b\n10.0.0.1 a", &[])]
fn finds_hosts_files_that_disagree_on_an_address(
    #[case] text: &str,
    #[case] expected: &[(&str, usize, &str)],
) {
    let first = source("one", "127.0.0.1 localhost\n10.0.0.1 a\n10.0.0.2 b\n");
    let defects = all(&[first.clone(), source("two", text)]);
    assert_eq!(found(&defects), expected);
    // The file that differs is reported, whatever its position.
    let defects = all(&[
        source("two", text),
        first.clone(),
        source("three", &first.text),
    ]);
    assert_eq!(found(&defects), expected);
}
