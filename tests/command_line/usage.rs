//! Mistakes that the program reports before it connects to anything.

use std::fs;
use std::process::{Command, Stdio};

/// Its only host is this machine, on a port that nothing listens on.
const LAB: &str = r#"[clusters.lab.management]
username = "monitor"
password_env = "RMQTOP_PASSWORD"
port = 1

[[clusters.lab.hosts]]
name = "broker"
address = "127.0.0.1"
node = "rabbit@broker"
"#;

/// The exit code, standard output and standard error; without a `config`, its path is a folder.
fn rmqtop(config: Option<&str>, args: &[&str]) -> (i32, String, String) {
    let home = tempfile::tempdir().unwrap();
    let path = home.path().join("config.toml");
    match config {
        Some(text) => fs::write(&path, text).unwrap(),
        None => fs::create_dir(&path).unwrap(),
    }
    let output = Command::new(env!("CARGO_BIN_EXE_rmqtop"))
        .arg("--config")
        .arg(path)
        .args(args)
        .env("XDG_STATE_HOME", home.path())
        .stdin(Stdio::null())
        .output()
        .unwrap();
    let text = |bytes| String::from_utf8(bytes).unwrap();
    let code = output.status.code().unwrap();
    (code, text(output.stdout), text(output.stderr))
}

#[test]
fn an_unknown_key_is_named_with_its_line() {
    let config = LAB.replace("username", "usernme");
    for (command, expected) in [("status", 1), ("check", 3), ("watch", 1)] {
        let (code, out, err) = rmqtop(Some(&config), &[command]);
        assert_eq!((code, out.as_str()), (expected, ""), "{command}");
        for words in ["config.toml:2:", "usernme", "did you mean `username"] {
            assert!(err.contains(words), "{command}: {err}");
        }
    }
}

#[test]
fn a_missing_configuration_is_named() {
    let (code, _, err) = rmqtop(None, &["status"]);
    assert_ne!(code, 0);
    assert!(err.contains("config.toml"), "{err}");
}

#[test]
fn an_unknown_cluster_is_reported_with_the_known_ones() {
    let (code, _, err) = rmqtop(Some(LAB), &["--cluster", "prod", "status"]);
    assert_ne!(code, 0);
    assert!(err.contains("prod") && err.contains("lab"), "{err}");
}

#[test]
fn a_wrong_command_line_is_64() {
    let (code, _, err) = rmqtop(Some(LAB), &["statsu"]);
    assert_eq!(code, 64);
    assert!(err.contains("status"), "{err}");
    assert_eq!(rmqtop(Some(LAB), &["check", "--no-such-option"]).0, 3);
}

#[test]
fn an_empty_value_is_a_wrong_command_line() {
    for line in [
        ["watch", "--on-critical", " "].as_slice(),
        &["run", "rebalance", "--execute", "--confirm", ""],
        &["run", "--confirm", "", "rebalance"],
        &["resume", "r-1", "--confirm", ""],
        &["abandon", ""],
        &["runs", ""],
        &["lint", ""],
        &["rights", "--probe", ""],
        &["init", "http://127.0.0.1:1", "--token-command", ""],
    ] {
        let (code, _, err) = rmqtop(Some(LAB), line);
        assert!(code == 64 && err.contains("is empty"), "{line:?}: {err}");
    }
    let (_, _, err) = rmqtop(Some(LAB), &["queues", "--filter", ""]);
    assert!(!err.contains("is empty"), "{err}");
}

#[test]
fn an_empty_name_does_not_turn_watching_off() {
    for entry in [
        "haproxy = { stats = \"http://127.0.0.1:1/\", backend = \"\" }",
        "[[clusters.lab.thresholds.queues]]\npattern = \"a\"\nready = 1\nvhost = \"\"",
        "[[clusters.lab.thresholds.exchanges]]\npattern = \"a\"\nmin_per_minute = 1\nvhost = \"\"",
    ] {
        let (code, _, err) = rmqtop(Some(&format!("{LAB}{entry}")), &["status"]);
        assert!(code == 1 && err.contains("is empty"), "{entry}: {err}");
    }
}
