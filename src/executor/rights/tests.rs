//! Checks how each answer is reported, without a cluster.

use super::openings::{Knocked, Opening, doors};
use super::sudo::for_watching;
use super::{Known, Need, State, merged};
use rmqtop_connections::config::file;
use rmqtop_connections::{Canary, Cluster, RemoteError, SecretSource};
use rmqtop_model::{
    ApiUser, FailureKind, HostName, Model, Observation, Payload, Shown, SourceFailure, SourceId,
    SourceKind, Sudoer, clock,
};
use rmqtop_runbooks::Group;
use rmqtop_runbooks::conditions::rights::for_family;
use std::collections::BTreeMap;
use std::path::Path;
use std::time::Duration;

const CONFIG: &str = r#"
[clusters.prod]
vip = "192.168.0.200"
amqp_port = 5671
[clusters.prod.management]
username = "mon"
password_env = "P"
[[clusters.prod.hosts]]
name = "a"
ssh = "ops@10.0.0.1"
sudo = true
node = "rabbit@a"
haproxy = { stats = "https://10.0.0.1:8100/stats", socket = "/run/h.sock" }
keepalived = true
[[clusters.prod.hosts]]
name = "b"
ssh = "ssh://ops@10.0.0.2:2222"
node = "rabbit@b"
"#;

fn cluster() -> Cluster {
    let config = file::parse(Path::new("/c.toml"), CONFIG).unwrap();
    config.choose(None).unwrap().clone()
}

type Logins = BTreeMap<HostName, Result<Sudoer, RemoteError>>;

fn name(host: &str) -> HostName {
    HostName::parse(host).unwrap()
}

fn failed(kind: FailureKind) -> Result<Sudoer, RemoteError> {
    Err(RemoteError {
        destination: Shown::new("x"),
        kind,
        message: Shown::new("it failed"),
    })
}

/// The result of `ask`, given these answers.
fn said<T>(
    model: &Model,
    logins: &Logins,
    doors: &[(Opening, Knocked)],
    ask: impl Fn(&Known<'_>) -> T,
) -> T {
    ask(&Known {
        cluster: &cluster(),
        model,
        now: clock::now(),
        probes: &BTreeMap::new(),
        logins,
        doors,
    })
}

fn sudo_for_watching(answers: [(&str, Result<Sudoer, RemoteError>); 2]) -> Vec<Need> {
    let logins = answers.map(|(host, login)| (name(host), login)).into();
    let model = Model::new(cluster().inventory);
    said(&model, &logins, &[], |known| known.sudo(for_watching, true))
}

#[test]
fn sudoers_line_names_the_login_and_the_hosts_program_paths() {
    let all = "login 1000 ops\nallowed sh /usr/bin/sh\nallowed socat /usr/bin/socat\n\
               allowed rabbitmqctl /usr/sbin/rabbitmqctl\n\
               VERDICT rabbitmq-diagnostics /usr/sbin/rabbitmq-diagnostics\nend\n";
    let login = |verdict: &str| Ok(Sudoer::read(&all.replace("VERDICT", verdict)));
    let needs = sudo_for_watching([("a", login("allowed")), ("b", login("allowed"))]);
    assert_eq!(
        needs[0].what,
        "ops ALL=(root) NOPASSWD: /usr/sbin/rabbitmq-diagnostics, /usr/sbin/rabbitmqctl, \
         /usr/bin/sh, /usr/bin/socat"
    );
    assert_eq!((needs[0].state, &needs[0].reason), (State::There, &None));
    // The rights are granted, but the configuration does not use them.
    assert_eq!(needs[1].state, State::Missing);
    assert!(needs[1].reason.as_ref().unwrap().contains("`sudo = true`"));
    assert!(!needs[1].what.contains("socat"), "b has no HAProxy");
    let needs = sudo_for_watching([("a", login("refused")), ("b", login("refused"))]);
    let reason = "sudo does not let ops run rabbitmq-diagnostics without a password";
    assert_eq!(needs[0].reason.as_deref(), Some(reason));
    assert_eq!(needs[0].state, State::Missing);
}

#[test]
fn root_needs_no_sudoers_line_and_silent_hosts_are_unknown() {
    let root = Sudoer::read("login 0 root\nend\n");
    let half = Sudoer::read("login 0 root\n");
    let needs = sudo_for_watching([("a", Ok(root)), ("b", Ok(half))]);
    let states: Vec<State> = needs.iter().map(|need| need.state).collect();
    assert_eq!(states, [State::There, State::Unknown]);
    let needs = sudo_for_watching([
        ("a", failed(FailureKind::Timeout)),
        ("b", failed(FailureKind::Login)),
    ]);
    assert!(needs.iter().all(|need| need.state == State::Unknown));
    assert!(needs[0].reason.as_ref().unwrap().contains("it failed"));
}

#[test]
fn runbook_family_needs_the_programs_that_it_runs() {
    let cluster = cluster();
    let host = &cluster.inventory.hosts[0];
    let programs = for_family(Group::Service, host);
    let programs: Vec<&str> = programs.iter().map(String::as_str).collect();
    assert_eq!(
        programs,
        ["rabbitmq-upgrade", "sh", "systemctl", "systemd-run"]
    );
    assert_eq!(for_family(Group::Policies, host).len(), 1, "the lock");
}

fn with_user(tags: Result<&[&str], FailureKind>) -> Model {
    let mut model = Model::new(cluster().inventory);
    let user = tags.map(|tags| {
        let tags = tags.iter().map(|tag| Shown::new(tag)).collect();
        let name = Shown::new("mon");
        Payload::User(ApiUser { name, tags })
    });
    model.apply(Observation {
        source: SourceId::new(SourceKind::User, name("a")),
        at: clock::now(),
        took: Duration::ZERO,
        outcome: user.map_err(|kind| SourceFailure::new(kind, "it failed")),
    });
    model
}

#[test]
fn watching_and_changing_need_different_tags() {
    let states = |tags| {
        let model = with_user(tags);
        let ask = |known: &Known<'_>| {
            let watches = known.user_who_watches().remove(0).state;
            let changes = known.user_who_changes(Group::Policies).into_iter();
            (watches, changes.map(|need| need.state).collect::<Vec<_>>())
        };
        said(&model, &Logins::new(), &[], ask)
    };
    let (there, missing) = (State::There, State::Missing);
    assert_eq!(states(Ok(&["monitoring"])), (there, vec![missing; 3]));
    let both: &[&str] = &["monitoring", "policymaker"];
    assert_eq!(states(Ok(both)), (there, vec![there, missing, missing]));
    assert_eq!(states(Ok(&["administrator"])), (there, vec![there; 3]));
    let silent = (State::Unknown, vec![State::Unknown; 3]);
    assert_eq!(states(Err(FailureKind::Timeout)), silent);
}

#[test]
fn a_silent_port_is_closed_only_if_its_host_answers_elsewhere() {
    let model = Model::new(cluster().inventory);
    let found = doors(&cluster(), &model);
    let states = |knocked: Knocked, ssh: FailureKind| {
        let knocks: Vec<_> = found.iter().map(|door| (door.clone(), knocked)).collect();
        let logins = ["a", "b"].map(|host| (name(host), failed(ssh))).into();
        let needs = said(&model, &logins, &knocks, |known| {
            known.openings_from_here(None)
        });
        let lines: Vec<String> = needs
            .iter()
            .map(|need| format!("{} {} {}", need.of[0], need.what, need.state))
            .collect();
        lines
    };
    assert_eq!(
        states(Knocked::Silent, FailureKind::Login),
        [
            "a TCP 22 from this machine (SSH) granted",
            "b TCP 2222 from this machine (SSH) granted",
            "a TCP 15672 from this machine (management API) missing",
            "a TCP 8100 from this machine (statistics of HAProxy) missing",
            "b TCP 15672 from this machine (management API) missing",
        ]
    );
    for (knocked, ssh) in [
        (Knocked::Silent, FailureKind::Timeout),
        (Knocked::Refused, FailureKind::Refused),
    ] {
        let lines = states(knocked, ssh);
        assert!(
            lines.iter().all(|line| line.ends_with("not known")),
            "{lines:#?}"
        );
    }
}

#[test]
fn a_host_whose_ports_are_reached_through_ssh_needs_no_other_opening() {
    let mut cluster = cluster();
    cluster.canary = Some(Canary {
        client_cert: None,
        round_trip: false,
        username: "canary".to_owned(),
        password: SecretSource::Guest,
        vhost: "/".to_owned(),
        tls: false,
        tls_name: None,
        ca_file: None,
        broker_port: 5672,
        broker_tls: false,
    });
    let model = Model::new(cluster.inventory.clone());
    let counts = |cluster: &Cluster| {
        let doors = doors(cluster, &model);
        ["a", "b", "192.168.0.200"].map(|to| doors.iter().filter(|door| door.to == to).count())
    };
    assert_eq!(counts(&cluster), [4, 2, 2]);
    // Only `a` may hold the VIP; vip-drill still connects to the VIP directly, like a client.
    cluster.via_ssh.insert(name("a"));
    assert_eq!(counts(&cluster), [0, 2, 1]);
}

#[test]
fn a_need_shared_by_two_hosts_is_listed_once() {
    let root = || Ok(Sudoer::read("login 0 root\nend\n"));
    let needs = merged(sudo_for_watching([("a", root()), ("b", root())]));
    assert_eq!(needs.len(), 1);
    assert_eq!(needs[0].of, ["a", "b"]);
}

#[test]
fn watching_names_what_a_shell_allows_and_the_ports_of_the_tools() {
    let login = Sudoer::read("login 1000 ops\nallowed sh /usr/bin/sh\nend\n");
    let logins = [(name("a"), Ok(login))].into();
    let model = Model::new(cluster().inventory);
    let needs = said(&model, &logins, &[], |known| known.watching().needs);
    for words in ["full root rights", "35672-35682"] {
        let reasons = needs.iter().filter_map(|it| it.reason.as_ref());
        assert_eq!(
            reasons.filter(|it| it.contains(words)).count(),
            1,
            "{words}"
        );
    }
}

#[test]
fn via_ssh_needs_an_sshd_that_forwards() {
    let mut cluster = cluster();
    let logins = [(name("a"), Ok(Sudoer::default()))].into();
    let states = |cluster: &Cluster, failure| {
        let mut model = Model::new(cluster.inventory.clone());
        model.apply(Observation {
            source: SourceId::new(SourceKind::Management, name("a")),
            at: clock::now(),
            took: Duration::ZERO,
            outcome: Err(SourceFailure::new(failure, "it failed")),
        });
        let known = Known {
            cluster,
            model: &model,
            now: clock::now(),
            probes: &BTreeMap::new(),
            logins: &logins,
            doors: &[],
        };
        let needs = known.forwarding().into_iter();
        needs.map(|it| it.state).collect::<Vec<_>>()
    };
    assert_eq!(states(&cluster, FailureKind::Forward), []);
    cluster.via_ssh.insert(name("a"));
    assert_eq!(states(&cluster, FailureKind::Forward), [State::Missing]);
    assert_eq!(states(&cluster, FailureKind::Timeout), [State::Unknown]);
}
