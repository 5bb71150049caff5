//! Checks the rules for haproxy.cfg with one change at a time to a good file of 16 lines.

use super::{GOOD, source};
use crate::lint::all;
use rstest::rstest;

const CHECK: &str = "option tcp-check\n    tcp-check send x\n    tcp-check expect string y\n    \
    server a 10.0.0.1:5672";

fn found(text: &str) -> Vec<(usize, &'static str)> {
    let defects = all(&[source("a", text)]);
    defects.iter().map(|it| (it.line, it.rule.id)).collect()
}

/// The added lines begin at line 17, in the proxy of the brokers.
#[rstest]
#[case::dead_branch(".if 0\ntimeout client 5s\n.endif", &[])]
#[case::live_branch(".if 0\n.else\ntimeout client 5s\n.endif", &[(19, "L8")])]
#[case::open_branch(".if defined(TEST)\ntimeout client 5s\n.else\ntimeout client 1h\n.endif", &[])]
#[case::beside_an_open_branch("timeout client 5s\n.if defined(TEST)\nretries 1\n.endif", &[(17, "L8")])]
#[case::unknown_tunnel("timeout client 5s\ntimeout tunnel \"$IDLE\"", &[])]
#[case::unknown_mode("mode \"$MODE\"\noption forwardfor", &[])]
#[case::open_quote("description it's", &[(17, "LN1")])]
#[case::cut_quote("description \"a …", &[])]
#[case::removed("reqadd X", &[(17, "LN1")])]
#[case::removed_but_guarded(".if version_before(2.5)\nnbproc 2\n.endif", &[])]
#[case::address_in_the_head("listen web :80", &[(17, "LN1")])]
#[case::bad_name("backend a/b", &[(17, "LN1")])]
#[case::named_defaults("defaults d\nbackend b from d", &[])]
#[case::http_option("option forwardfor", &[(17, "LN2")])]
#[case::rules_without_option("backend b\nhttp-check expect status 200", &[(18, "LN2")])]
#[case::rules_with_option("backend b\noption httpchk\nhttp-check expect status 200", &[])]
#[case::overridden("timeout queue 1s\ntimeout check 2s\ntimeout queue 3s", &[(17, "LN6")])]
#[case::repeated("balance leastconn", &[])]
#[case::epmd("backend b\nserver a a:4369\nserver b b:4369", &[(18, "LN8")])]
#[case::one_node("backend b\nserver a a:15692", &[])]
#[case::clear_password("userlist u\nuser a insecure-password b", &[(18, "LN11")])]
#[case::password_from_outside("userlist u\nuser a insecure-password \"$B\"", &[])]
#[case::log_target("log global\nglobal\nlog /dev/log local0", &[])]
#[case::placeholder("server b <node2>:5672", &[(17, "LN14")])]
#[case::curly("log-tag “mq”", &[(17, "LN15")])]
#[case::curly_as_text("log-tag \"“mq”\" # “mq”", &[])]
#[case::uneven("frontend f\nbind :1\ntimeout client 1h\ndefault_backend mq", &[(19, "LN16")])]
#[case::even_in_effect("frontend f\nbind :1\ntimeout client 9h\ndefault_backend mq", &[])]
#[case::backup("server b b:5672 backup", &[(17, "LN17")])]
#[case::backup_is_left("server b b:5672 backup\nserver c c:5672 on-marked-up shutdown-backup-sessions", &[])]
#[case::few("maxconn 32", &[(17, "LN18")])]
#[case::no_limit("server b b:5672 maxconn 0", &[])]
#[case::few_for_a_neighbour("listen web\nmaxconn 32", &[])]
fn added_lines_are_judged(#[case] more: &str, #[case] expected: &[(usize, &str)]) {
    assert_eq!(found(&format!("{GOOD}{more}\n")), expected);
}

/// The check begins at line 13.
#[rstest]
#[case::http_to_amqp("option httpchk", "", &[(13, "LN3")])]
#[case::no_login("option httpchk GET /api/health/checks/alarms", "port 15672", &[(13, "LN3")])]
#[case::login("option httpchk GET /api/overview\nhttp-check send hdr Authorization x", "port 15672", &[(14, "LN11")])]
#[case::public("option httpchk GET /api/health/checks/is-in-service", "port 15672", &[])]
#[case::refusal_expected("option httpchk GET /api/overview\nhttp-check expect status 401", "port 15672", &[])]
#[case::hidden("option httpchk GET /api/overview\nhttp-check send …", "port 15672", &[])]
#[case::another_program("option httpchk GET /api/overview", "port 9000", &[])]
#[case::another_connection("option httpchk\nhttp-check connect …", "", &[])]
#[case::only_listens("option tcp-check\ntcp-check expect string AMQP", "", &[(13, "LN3")])]
fn finds_checks_that_cannot_pass(
    #[case] check: &str,
    #[case] settings: &str,
    #[case] expected: &[(usize, &str)],
) {
    let new = format!("{check}\nserver a 10.0.0.1:5672 {settings}");
    assert_eq!(found(&GOOD.replace(CHECK, &new)), expected);
}

#[test]
fn variables_of_the_file_are_expanded() {
    let text = GOOD.replace("global\n", "global\n    setenv MODE http\n");
    let text = text.replace("mode tcp", "mode \"${MODE}\"");
    assert_eq!(found(&text), [(11, "LN13")]);
}

#[test]
fn the_last_line_needs_a_line_break() {
    assert_eq!(found(GOOD.trim_end()), [(16, "LN1")]);
}

/// The lines as they come from a host.
#[rstest]
#[case::anyone("stats admin if TRUE", &[(6, "LN9")])]
#[case::only_some("stats admin if …", &[(4, "L10")])]
#[case::guarded("stats admin if TRUE\ntcp-request connection reject …", &[])]
fn hidden_conditions_restrict_the_page(#[case] more: &str, #[case] expected: &[(usize, &str)]) {
    let page = "listen s\nbind :1936\nmode http\nstats enable\nstats show-legends";
    assert_eq!(found(&format!("{page}\n{more}\n")), expected);
}

#[test]
fn a_log_needs_a_target() {
    let text = GOOD.replace("    log /dev/log local0", "") + "log global\n";
    let found: Vec<_> = all(&[source("a", &text)])
        .iter()
        .map(|it| (it.line, it.rule.id))
        .collect();
    assert_eq!(found, [(17, "LN12")]);
}
