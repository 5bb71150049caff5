//! Checks the rules for keepalived.conf with one change at a time to a good file of 15 lines.

use super::{INSTANCE, article, found, source};
use crate::lint::all;
use crate::lint::cluster::Linted;
use rstest::rstest;

const END: &str = "/24\n  }\n}\n";
const COMMAND: &str = "/usr/bin/pgrep -x haproxy";

fn of(text: &str) -> Vec<(usize, &'static str)> {
    let defects = all(&[source("a", text)]);
    defects.iter().map(|it| (it.line, it.rule.id)).collect()
}

#[rstest]
#[case::owner("priority 100", "priority 255", &[(8, "LN24")])]
#[case::highest("priority 100", "priority 254", &[])]
#[case::notify("nopreempt", "nopreempt\nnotify_backup \"/bin/systemctl stop haproxy\"", &[(7, "LN26")])]
#[case::reload("nopreempt", "nopreempt\nnotify_master \"/bin/pkill -USR2 haproxy\"", &[])]
#[case::state("BACKUP", "SLAVE", &[(5, "LN28")])]
#[case::unknown_state("BACKUP", "${STATE}", &[])]
#[case::asks_the_vip(COMMAND, "/usr/bin/curl http://10.0.0.9:8100/", &[(2, "LN29")])]
#[case::asks_itself(COMMAND, "/usr/bin/curl http://10.0.0.91:8100/", &[])]
#[case::a_neighbour(COMMAND, "/usr/bin/pgrep nginx", &[])]
#[case::curly("\"/usr/bin/pgrep -x haproxy\"", "“/usr/bin/pgrep -x haproxy”", &[(2, "LN15")])]
#[case::strict(END, "/24\n}\nunicast_peer {\n10.0.0.2\n}\n}\nglobal_defs {\nvrrp_strict\n}\n", &[(15, "L13"), (20, "LN52")])]
#[case::no_accept("nopreempt", "nopreempt\nno_accept", &[(7, "LN52")])]
#[case::accept_is_ignored("nopreempt", "nopreempt\nstrict_mode\naccept", &[(7, "LN52")])]
#[case::accept_in_version_3("nopreempt", "nopreempt\nstrict_mode\naccept\nversion 3", &[])]
#[case::no_peers("nopreempt", "nopreempt\nunicast_peer {\n# 10.0.0.2\n}", &[(7, "LN46")])]
#[case::not_strict_here(END, "/24\n}\nstrict_mode off\nunicast_peer {\n10.0.0.2\n}\n}\nglobal_defs {\nvrrp_strict\n}\n", &[])]
fn changed_lines_are_judged(
    #[case] old: &str,
    #[case] new: &str,
    #[case] expected: &[(usize, &str)],
) {
    assert_eq!(of(&INSTANCE.replacen(old, new, 1)), expected);
}

/// The added lines begin at line 16.
#[rstest]
#[case::strict_multicast("global_defs {\nvrrp_strict\n}", &[(17, "LN52")])]
#[case::no_user("global_defs {\nenable_script_security\n}", &[(1, "LN27")])]
#[case::a_user("global_defs {\nenable_script_security\nscript_user root\n}", &[])]
#[case::a_user_elsewhere("global_defs {\nenable_script_security\n}\ninclude /etc/more.conf", &[])]
#[case::another_process("vrrp_script chk_haproxy {\nscript \"killall -0 nginx\"\n}", &[(17, "LN29")])]
#[case::hidden_process("vrrp_script chk_haproxy {\nscript \"killall -0 …\"\n}", &[])]
#[case::twice("vrrp_instance a {\n}", &[(16, "LN32"), (16, "LN48")])]
#[case::for_another_host("@^x vrrp_instance a {\n}", &[])]
#[case::no_list("vrrp_sync_group g {\na\n}", &[(16, "LN33")])]
#[case::one_member("vrrp_sync_group g {\ngroup {\na\n}\n}", &[(17, "LN33")])]
#[case::unknown_member("vrrp_sync_group g {\ngroup {\na\nb\n}\n}", &[(17, "LN33")])]
#[case::two_members("vrrp_instance b {\nvirtual_router_id 9\n}\nvrrp_sync_group g {\ngroup {\na\nb\n}\n}", &[])]
fn added_blocks_are_judged(#[case] more: &str, #[case] expected: &[(usize, &str)]) {
    assert_eq!(of(&format!("{INSTANCE}{more}\n")), expected);
}

#[rstest]
#[case::another_id(&[("id 5", "id 6")], &[("b", 7, "L13")])]
#[case::another_vip_and_id(&[("id 5", "id 6"), ("0.9", "0.8")], &[])]
#[case::unknown_id(&[("id 5", "id $ID")], &[])]
#[case::slower(&[("haproxy\"", "haproxy\"\nfall 3")], &[("b", 3, "LN31")])]
#[case::the_default(&[("haproxy\"", "haproxy\"\nfall 1")], &[])]
#[case::another_program(&[("pgrep -x", "pidof")], &[("b", 2, "LN31")])]
fn peers_are_compared(#[case] changes: &[(&str, &str)], #[case] expected: &[(&str, usize, &str)]) {
    let mut text = INSTANCE.to_owned();
    for (old, new) in changes {
        text = text.replacen(old, new, 1);
    }
    let defects = all(&[source("a", INSTANCE), source("b", &text)]);
    assert_eq!(found(&defects), expected);
}

#[test]
fn a_weight_without_the_peer_asks_for_its_file() {
    let files = article();
    let words = "node1.conf:31: L15 needs the peer's keepalived.conf to tell whether weight 10 can \
                 move the VIP";
    assert_eq!(Linted::of_files(files[1..2].to_vec()).hints, [words]);
    assert_eq!(Linted::of_files(files[1..3].to_vec()).hints.len(), 0);
    assert_eq!(Linted::of_files(vec![source("a", INSTANCE)]).hints.len(), 0);
}

/// The scripts as they come from a host.
#[rstest]
#[case::never_fails("pidof haproxy || echo \"…\"", 1)]
#[case::hidden_status("pidof haproxy || exit …\necho", 0)]
#[case::hidden_setting("set …\npidof haproxy\necho", 0)]
#[case::hidden_option("pgrep … haproxy", 0)]
fn hidden_words_invent_no_defect(#[case] text: &str, #[case] expected: usize) {
    let script = source("a:/etc/check_haproxy", &format!("#!/bin/sh\n{text}\n"));
    assert_eq!(all(&[script]).len(), expected);
}

#[test]
fn a_facility_is_shared_only_on_one_host() {
    let proxy = source("a:/haproxy.cfg", "global\nlog /dev/log local0\ndefaults\n");
    let options = |name: &str| source(name, "DAEMON_ARGS=\"… -S 0\"\n");
    let defects = all(&[proxy, options("a:/options"), options("b:/options")]);
    assert_eq!(found(&defects), [("a:/options", 1, "L9")]);
}

/// The files are named as in a copy of the host's folder, or as on the host itself.
#[rstest]
#[case::copied("x/", "/etc/keepalived/conf.d/*.conf")]
#[case::in_place("/etc/keepalived/", "/etc/keepalived/conf.d/*.conf")]
#[case::relative("", "conf.d/[a-c].con?")]
fn included_files_are_parts_of_their_main_file(#[case] folder: &str, #[case] pattern: &str) {
    let (script, instance) = INSTANCE.split_at(INSTANCE.find("vrrp_instance").unwrap());
    let file = |name: &str, text: &str| source(&format!("{folder}{name}"), text);
    let main = file("keepalived.conf", &format!("include {pattern}\n"));
    let linted = Linted::of_files(vec![
        file("conf.d/b.conf", &instance.replace("BACKUP", "SLAVE")),
        main.clone(),
        file("conf.d/a.conf", script),
        file("conf.d/c.conf", "static_routes {\n}\n"),
    ]);
    let part = format!("{folder}conf.d/b.conf");
    assert_eq!(found(&linted.defects), [(part.as_str(), 2, "LN28")]);
    assert_eq!(linted.unread, [""; 0]);
    let alone = Linted::of_files(vec![main]).unread;
    assert!(alone[0].ends_with("only includes other files, which were not checked"));
}

#[test]
fn the_file_of_a_peer_is_not_taken_for_an_included_one() {
    let main = format!("{INSTANCE}include /etc/keepalived/conf.d/*.conf\n");
    let peer = source("b.conf", &INSTANCE.replace("id 5", "id 6"));
    let defects = all(&[source("a.conf", &main), peer]);
    assert_eq!(found(&defects), [("b.conf", 7, "L13")]);
}

const FILE: &str = "track_file up {\n  file /run/up\n}\n";

#[rstest]
#[case::helps("", "", true)]
#[case::owner("priority 100", "priority 255", false)]
#[case::weighted_file("track_script {\n    up", "track_file {\n    up weight -100", false)]
#[case::files_weigh_one("track_script", "track_file", false)]
#[case::file_without_weight("track_script {\n    up", "track_file {\n    up weight 0", true)]
fn nopreempt_is_offered_only_where_it_helps(
    #[case] old: &str,
    #[case] new: &str,
    #[case] is_offered: bool,
) {
    let text = INSTANCE.replace("BACKUP\n  nopreempt", "MASTER");
    let defects = all(&[source(
        "a",
        &format!("{FILE}{}", text.replacen(old, new, 1)),
    )]);
    assert_eq!((defects.len(), defects[0].rule.id), (1, "L14"));
    assert_eq!(defects[0].better.is_some(), is_offered);
    let asks = defects[0].words.contains("lower the priority");
    assert_eq!(asks, new.contains("255"));
}

#[rstest]
#[case::waits("-100", &[("a", 13, "L15")])]
#[case::gives_up("-254", &[])]
fn the_weight_of_a_file_counts(#[case] weight: &str, #[case] expected: &[(&str, usize, &str)]) {
    let tracks = format!("track_file {{\n    up weight {weight}");
    let text = FILE.to_owned() + &INSTANCE.replace("track_script {\n    up", &tracks);
    let peer = text.replace("priority 100", "priority 90");
    let defects = all(&[source("a", &text), source("b", &peer)]);
    assert_eq!(found(&defects), expected);
}

#[test]
fn every_host_must_be_able_to_hand_the_vip_on() {
    let host = |name, priority, check| {
        let text = INSTANCE.replace("100", priority).replace("    up", check);
        source(name, &text)
    };
    let (first, second) = (host("a", "100", "up"), host("b", "80", "up weight -30"));
    let mut hosts = [first, second, host("c", "60", "up")];
    assert_eq!(found(&all(&hosts)), [("b", 10, "L15")]);
    hosts[2].text = hosts[2].text.replace("nopreempt", "");
    assert_eq!(found(&all(&hosts)), []);
}

/// The group begins at line 18.
#[rstest]
#[case::good("up", "", &[])]
#[case::dropped("up weight -50", "", &[(10, "L15")])]
#[case::allowed("up weight -50", "sync_group_tracking_weight", &[])]
#[case::unchecked("", "", &[(19, "LN25")])]
#[case::checked_as_a_whole("", "track_script {\nup\n}", &[])]
fn the_checks_of_a_sync_group_are_judged(
    #[case] check: &str,
    #[case] more: &str,
    #[case] expected: &[(usize, &str)],
) {
    let first = INSTANCE.replace("    up", check);
    let group = format!("vrrp_sync_group g {{\ngroup {{\na\nb\n}}\n{more}\n}}\n");
    assert_eq!(
        of(&format!(
            "{first}vrrp_instance b {{\nvirtual_router_id 9\n}}\n{group}"
        )),
        expected
    );
}
