//! Tests placing our VRRP instance in files that others wrote.

use super::{InstanceObstacle, PlacedInstance, edit};
use crate::templates::keepalived::{HaproxyCheck, Instance};
use crate::templates::{Edit, changes};
use proptest::prelude::*;

/// The article's configuration as the host sends it, plus lines that rmqtop did not write.
const ARTICLE: &str = "\
global_defs {
    router_id
}

vrrp_script chk_haproxy {
    script haproxy
    interval 5
    weight 10
}

vrrp_instance VI_1 {
    state MASTER
    interface eth0
    virtual_router_id 51
    priority 100
    advert_int 2
    unicast_src_ip 192.168.0.12
    unicast_peer {
        192.168.0.14
    }
    authentication {
        auth_type
        auth_pass
    }
    track_script {
        chk_haproxy
        chk_disk
    }
    virtual_ipaddress {
        192.168.0.200/24 dev eth0
    }
    notify_master
}
";

fn instance() -> Instance {
    Instance {
        cluster: "prod".to_owned(),
        known_as: Some("VI_1".to_owned()),
        interface: "eth0".to_owned(),
        router_id: 51,
        priority: 100,
        own: "192.168.0.12".parse().unwrap(),
        peers: vec!["192.168.0.14".parse().unwrap()],
        addresses: vec!["192.168.0.200".parse().unwrap()],
        password: None,
        check: Some(HaproxyCheck::Answers {
            host: "192.168.0.12".to_owned(),
            port: 8100,
        }),
    }
}

fn new() -> Instance {
    Instance {
        known_as: None,
        ..instance()
    }
}

fn lines(text: &str) -> Vec<String> {
    text.lines().map(str::to_owned).collect()
}

fn edited(lines: &[String], edit: &Edit) -> Vec<String> {
    let kept = |at: usize| lines.get(at - 1).filter(|_| !edit.drop.contains(&at));
    let all = (1..=lines.len() + 1).flat_map(|at| {
        let text = (at == edit.at).then_some(edit.text.as_slice());
        text.unwrap_or_default().iter().chain(kept(at))
    });
    all.cloned().collect()
}

/// The edited file, which needs no further edit.
fn after(before: &[String], instance: &Instance, adopt: Option<&str>) -> Vec<String> {
    let placed = edit(before, instance, adopt).unwrap();
    let after = edited(before, &placed.edit.unwrap());
    let again = edit(&after, instance, None).unwrap();
    assert_eq!(again.edit, None, "{}", after.join("\n"));
    assert_eq!(again.language, placed.language);
    after
}

#[test]
fn appends_an_instance_to_a_file_that_has_none() {
    let whole = after(&[], &new(), None).join("\n");
    insta::assert_snapshot!(whole);
}

#[test]
fn a_foreign_instance_is_changed_only_if_it_is_adopted() {
    let before = lines(ARTICLE);
    let refused = edit(&before, &instance(), None);
    assert_eq!(refused, Err(InstanceObstacle::Holds("VI_1".to_owned())));
    let missing = edit(&before, &instance(), Some("VI_2"));
    assert_eq!(missing, Err(InstanceObstacle::Missing("VI_2".to_owned())));
    let PlacedInstance { edit: wanted, .. } = edit(&before, &instance(), Some("VI_1")).unwrap();
    let diff = changes(&before, &wanted.unwrap());
    for line in [
        "-     state MASTER",
        "-         chk_haproxy",
        "+     nopreempt",
    ] {
        assert!(diff.iter().any(|it| it == line), "{line} of {diff:#?}");
    }
    let after = after(&before, &instance(), Some("VI_1"));
    let end = after.iter().position(|line| line == "# rmqtop: end prod");
    // The shared settings, the password and other tracked scripts are unchanged.
    let stays = "    interface eth0
    virtual_router_id 51
    advert_int 2
    unicast_src_ip 192.168.0.12
    unicast_peer {
        192.168.0.14
    }
    authentication {
        auth_type
        auth_pass
    }
    track_script {
        chk_disk
    }
    virtual_ipaddress {
        192.168.0.200/24 dev eth0
    }
    notify_master
}";
    assert_eq!(after[end.unwrap() + 1..].join("\n"), stays);
}

#[test]
fn settings_that_hosts_must_share_are_reported() {
    let adopted = edit(&lines(ARTICLE), &instance(), Some("VI_1")).unwrap();
    let fresh = edit(&[], &new(), None).unwrap();
    assert_ne!(adopted.language, fresh.language);
    assert!(adopted.language.has_password && !fresh.language.has_password);
    assert_eq!(adopted.language.interval, "2");
}

#[test]
fn an_instance_that_would_not_work_is_refused() {
    let article = lines(ARTICLE);
    let other = Instance {
        addresses: vec!["192.168.0.201".parse().unwrap()],
        ..instance()
    };
    let lacks = InstanceObstacle::Lacks("VI_1".to_owned(), other.addresses[0]);
    assert_eq!(edit(&article, &other, Some("VI_1")), Err(lacks));
    let taken = InstanceObstacle::Taken("VI_1".to_owned(), 51);
    assert_eq!(edit(&article, &new(), None), Err(taken));
    let included = InstanceObstacle::Elsewhere("VI_1".to_owned());
    assert_eq!(edit(&[], &instance(), None), Err(included));
    let strict = lines("global_defs {\n    vrrp_strict\n}\n");
    assert_eq!(edit(&strict, &new(), None), Err(InstanceObstacle::Strict));
    let by_host = lines(&ARTICLE.replace("    state MASTER", "@"));
    let unclear = InstanceObstacle::Unclear(12);
    assert_eq!(edit(&by_host, &instance(), Some("VI_1")), Err(unclear));
    assert_eq!(
        edit(&lines("a {\n"), &new(), None),
        Err(InstanceObstacle::Unclear(1))
    );
}

proptest! {
    /// For any file, the edit is either refused or leaves nothing more to change.
    #[test]
    fn edits_are_idempotent(text in "((vrrp_instance VI_1 \\{|state X|track_script \\{|haproxy|\\}|[a-z@#]{1,4})\n){0,12}") {
        let before = lines(&text);
        for (instance, adopt) in [(new(), None), (instance(), Some("VI_1"))] {
            if let Ok(PlacedInstance { edit: Some(wanted), .. }) = edit(&before, &instance, adopt) {
                let after = edited(&before, &wanted);
                let again = edit(&after, &instance, None);
                prop_assert_eq!(again.unwrap().edit, None);
            }
        }
    }
}

#[test]
fn a_vrrp_password_is_added_unless_one_is_already_set() {
    let with_password = |instance| Instance {
        password: Some("<password>".to_owned()),
        ..instance
    };
    let placed = edit(&[], &with_password(new()), None).unwrap();
    let text = placed.edit.unwrap().text;
    assert!(
        text.iter().any(|it| it.trim() == "auth_pass <password>"),
        "{text:#?}"
    );
    assert!(placed.language.has_password);
    assert_eq!(placed.had_password, None);
    let again = edit(&text, &with_password(instance()), None).unwrap();
    assert_eq!((again.edit, again.had_password), (None, Some(true)));
    let theirs = edit(&lines(ARTICLE), &with_password(instance()), Some("VI_1")).unwrap();
    let text = theirs.edit.unwrap().text;
    assert!(!text.iter().any(|it| it.contains("auth_pass")), "{text:#?}");
}
