//! Runs the probe that `rights --probe` writes for a configured host.

use crate::config::file;
use rmqtop_commands::shell::probe::USUAL_PATH;
use rmqtop_commands::{HostProbe, ProbeError, Read};
use rmqtop_model::NodeName;
use std::path::Path;
use std::process::{Command, Output};

/// The probe of the article's first host, with more keys for that host.
fn probe(keys: &str) -> HostProbe {
    let text = include_str!("../../../tests/fixtures/article.toml");
    let text = text.replacen(
        "keepalived = true",
        &format!("{keys}\nkeepalived = true"),
        1,
    );
    let config = file::parse(Path::new("config.toml"), &text).unwrap();
    let inventory = &config.choose(None).unwrap().inventory;
    HostProbe::new(inventory, &inventory.hosts[0], USUAL_PATH)
}

fn run(probe: &HostProbe, words: &[&str], input: &str) -> Output {
    let file = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(&file, probe.text()).unwrap();
    let mut shell = Command::new("sh");
    shell
        .args(["-c", r#"printf %s "$0" | sh "$@""#, input])
        .arg(file.path());
    shell.args(words).output().unwrap()
}

#[test]
fn it_accepts_only_the_name_of_a_read() {
    for probe in [
        probe(""),
        probe("container = { broker = 'mq', keepalived = 'vrrp' }"),
    ] {
        assert!(run(&probe, &["version"], "").status.success());
        let others: [&[&str]; 5] = [
            &[],
            &["id"],
            &["cookie_sealed"],
            &["keepalived_files", "/etc/passwd"],
            &["*"],
        ];
        for words in others {
            assert_eq!(run(&probe, words, "").status.code(), Some(64), "{words:?}");
        }
        assert_eq!(run(&probe, &["logs"], "1:a[$(id)]").status.code(), Some(64));
        let node = NodeName::parse("rabbit@rabbit-node1").unwrap();
        assert_eq!(probe.call(&Read::Definitions { node }), None);
        assert!(!probe.text().contains("# change/"));
    }
}

#[test]
fn the_answer_of_another_probe_is_not_used() {
    let (installed, needed) = (probe(""), probe("services = { broker = 'mq' }"));
    let said = String::from_utf8(run(&installed, &["machine"], "").stdout).unwrap();
    assert!(installed.answer(&said, "").unwrap().starts_with("clock "));
    assert!(matches!(
        needed.answer(&said, ""),
        Err(ProbeError::Outdated { .. })
    ));
    assert!(matches!(
        needed.answer("", "sudo: no"),
        Err(ProbeError::NotRun { .. })
    ));
}
