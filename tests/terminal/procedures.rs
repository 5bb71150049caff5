//! A team's procedures: mistakes in the file, commands and questions at a terminal, and what a resume repeats.

use crate::{LIMIT, Seat, config, demo};
use portable_pty::CommandBuilder;
use rmqtop_console::dialogs::confirm::ARMS_AFTER;
use rstest::rstest;
use std::path::PathBuf;
use std::process::Command;
use std::time::{Duration, Instant};

/// A cluster that does not answer, with the procedure `job`.
struct Team(tempfile::TempDir);

impl Team {
    fn with(steps: &str) -> Self {
        let team = Self(tempfile::tempdir().unwrap());
        let path = config(team.0.path());
        let text = std::fs::read_to_string(&path).unwrap();
        let text = text
            .replace("read_only = true", "procedures = \"ours\"")
            .replace(
                "password_command = \"echo x\"",
                "password_env = \"QUAY_SECRET\"",
            );
        std::fs::write(path, text).unwrap();
        std::fs::create_dir(team.path("ours")).unwrap();
        team.write(format!(
            "title = \"A job\"\nparameters = {{ unit = \"the service\" }}\n{steps}"
        ));
        team
    }

    fn path(&self, name: &str) -> PathBuf {
        self.0.path().join(name)
    }

    fn write(&self, content: impl AsRef<[u8]>) {
        std::fs::write(self.path("ours/job.toml"), content).unwrap();
    }

    fn log(&self) -> String {
        std::fs::read_to_string(self.path("log")).unwrap_or_default()
    }

    fn variables(&self) -> [(&str, PathBuf); 3] {
        [
            ("XDG_STATE_HOME", self.path("state")),
            ("QUAY_SECRET", "hunter2".into()),
            ("RMQTOP_PASSWORD", "hunter2".into()),
        ]
    }

    /// The exit code, and all output.
    fn batch(&self, line: &str) -> (i32, String) {
        let mut command = Command::new(env!("CARGO_BIN_EXE_rmqtop"));
        command
            .args(["--config", "config.toml"])
            .args(line.split(' '));
        let output = command
            .current_dir(&self.0)
            .envs(self.variables())
            .output()
            .unwrap();
        let text = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
        (output.status.code().unwrap(), text)
    }

    fn seat(&self, line: &str) -> Seat {
        let mut command = CommandBuilder::new(env!("CARGO_BIN_EXE_rmqtop"));
        command.args(["--config", "config.toml"]);
        command.args(line.split_whitespace());
        command.cwd(self.0.path());
        command.env("TERM", "xterm-256color");
        for (name, value) in self.variables() {
            command.env(name, value);
        }
        Seat::start(command, 60, 120)
    }

    fn start(&self) -> Seat {
        let mut seat = self.seat("run procedure job unit=shop --execute");
        seat.answer("Start at step 1", "y");
        seat
    }

    fn id(&self) -> String {
        self.batch("runs").1.split(' ').next().unwrap().to_owned()
    }

    fn resume(&self) -> Seat {
        let mut seat = self.seat(&format!("resume {} --execute", self.id()));
        seat.answer("Go on at step", "y");
        seat
    }
}

impl Seat {
    fn answer(&mut self, prompt: &str, line: &str) {
        self.wait_until(prompt, |screen| {
            screen
                .trim_end()
                .lines()
                .last()
                .is_some_and(|last| last.contains(prompt) && last.ends_with([')', ':']))
        });
        self.type_keys(format!("{line}\r").as_bytes());
        self.wait_until("the answer", |screen| {
            screen.contains(&format!(") {line}")) || screen.contains(&format!(": {line}"))
        });
    }

    fn exit_code(mut self) -> u32 {
        let end = Instant::now() + LIMIT;
        loop {
            self.look_on(Duration::from_millis(20));
            if let Some(status) = self.child.try_wait().unwrap() {
                return status.exit_code();
            }
            assert!(Instant::now() < end, "{}", self.screen.screen().contents());
        }
    }

    /// In the console.
    fn press_at(&mut self, prompt: &str, keys: &str) {
        self.wait_for(prompt);
        self.look_on(ARMS_AFTER * 2);
        self.type_keys(keys.as_bytes());
    }
}

/// Release 0.4.0 was killed during the command of step 2.
#[test]
fn the_record_of_an_earlier_release_is_resumed() {
    let team = Team::with("");
    let folder = team.path("state/rmqtop/procedures");
    std::fs::create_dir_all(&folder).unwrap();
    let records = std::fs::read_dir("tests/fixtures/released/62626a59/state/procedures").unwrap();
    let newest = records.map(|entry| entry.unwrap().path()).max().unwrap();
    std::fs::copy(&newest, folder.join(newest.file_name().unwrap())).unwrap();
    let mut seat = team.resume();
    seat.answer("q stop", "d");
    seat.answer("healthy", "y");
    assert_eq!(seat.exit_code(), 0);
    let (_, shown) = team.batch(&format!("runs {} --format json", team.id()));
    let record: serde_json::Value = serde_json::from_str(&shown).unwrap();
    let attempts = record["procedure"]["attempts"].as_array().unwrap().iter();
    let counts: Vec<usize> = attempts
        .map(|step| step.as_array().unwrap().len())
        .collect();
    assert_eq!(counts, [1; 4]);
}

#[rstest]
#[case(
    "comand = 'true'",
    "job.toml:4: unknown key `comand`; did you mean `command`?"
)]
#[case(
    "ask = 'Sure?'\ncommand = 'true'",
    "job.toml:3: a step has exactly one of"
)]
#[case(
    "command = 'stop {unit}'",
    "job.toml:4: in a command, write \"$ARG_UNIT\""
)]
#[case("command = 'stop $ARG_UNTI'", "did you mean `unit`?")]
#[case(
    "command = 'true'\ntimeout = 30",
    "job.toml:5: write a timeout with its unit"
)]
#[case("rmqtop = 'status'", "write a list of strings")]
#[case(
    "rmqtop = ['queues', '--filter', 'a.{unit}']",
    "replaces a whole element"
)]
#[case("rmqtop = ['run', 'queue-prge', 'a']", "queue-purge")]
#[case("rmqtop = ['run', '{unit}']", "a value cannot choose")]
#[case("rmqtop = ['run', 'stop-app', 'there']", "job.toml:4: no host `there`")]
#[case(
    "rmqtop = ['run', 'queue-purge', 'a', '--confirm', 'a']",
    "the operator confirms"
)]
#[case(
    "rmqtop = ['run', 'queue-move', 'a', '--to', 'b', '--accept-loss']",
    "cannot accept a loss"
)]
#[case("rmqtop = ['status', '--cluster=other']", "the procedure's cluster")]
#[case(
    "rmqtop = ['status', '--url', 'http://127.0.0.1:1']",
    "the procedure's cluster"
)]
#[case("rmqtop = ['undo', 'last']", "a step can run a runbook")]
#[case("rmqtop = ['run', 'procedure', 'job']", "a step can run a runbook")]
fn a_mistake_gets_its_line_and_a_suggestion(#[case] step: &str, #[case] words: &str) {
    let (code, text) =
        Team::with(&format!("[[step]]\n{step}")).batch("plan procedure job unit=shop");
    assert!(code == 1 && text.contains(words), "{code}: {text}");
}

#[rstest]
#[case("job", "give a value for unit (the service)")]
#[case("job unti=a", "did you mean `unit`?")]
#[case("job unit=a;b", "only letters, digits")]
#[case("job unit=-f", "may not begin with a dash")]
#[case("jbo unit=a", "did you mean `job`?")]
fn a_wrong_name_or_value_is_refused(#[case] words: &str, #[case] expected: &str) {
    let team = Team::with("[[step]]\ncommand = 'echo \"$ARG_UNIT\"'");
    let (code, text) = team.batch(&format!("plan procedure {words}"));
    assert!(code == 1 && text.contains(expected), "{code}: {text}");
}

#[test]
fn files_are_read_as_editors_save_them_within_the_limits() {
    let (team, text) = (
        Team::with(""),
        "title = \"Café\"\r\n[[step]]\r\nask = \"Sure?\"\r\n",
    );
    let utf16: Vec<u8> = format!("\u{feff}{text}")
        .encode_utf16()
        .flat_map(u16::to_le_bytes)
        .collect();
    let many = format!("title = ''\n{}", "[[step]]\nask = 'Sure?'\n".repeat(201));
    for (content, code, words) in [
        (utf16, 0, "Café"),
        (format!("\u{feff}{text}").into_bytes(), 0, "Café"),
        (many.into_bytes(), 1, "at most 200 steps"),
        (vec![b'#'; 1_000_001], 1, "limit of 1 MB"),
    ] {
        team.write(content);
        let (seen, text) = team.batch("plan procedure job");
        assert!(seen == code && text.contains(words), "{seen}: {text}");
    }
}

#[rstest]
#[case("plan procedure job unit=a", 0)]
#[case("--read-only plan procedure job unit=a", 0)]
#[case("--read-only run procedure job unit=a --execute", 2)]
#[case("run procedure job unit=a --execute", 4)]
fn without_an_operator_only_the_outline_is_shown(#[case] line: &str, #[case] expected: i32) {
    let team = Team::with("[[step]]\ncommand = 'echo ran >> log'");
    let (code, text) = team.batch(line);
    assert!(
        text.contains("echo ran >> log") && text.contains("effects are unknown"),
        "{text}"
    );
    assert_eq!((code, team.log()), (expected, String::new()));
}

#[test]
fn a_command_gets_the_values_but_no_password_and_the_record_has_everything() {
    let team = Team::with(
        "[[step]]\nask = 'Stop {unit}?'\n[[step]]\ntitle = 'Pause {unit}'\ncommand = 'env > log; printf \"\\033[2J$ARG_UNIT\"'",
    );
    let mut seat = team.start();
    seat.answer("Stop shop?", "y");
    seat.wait_for(r"| \x1b[2Jshop");
    assert_eq!(seat.exit_code(), 0);
    assert!(team.log().contains("ARG_UNIT=shop") && !team.log().contains("hunter2"));
    let (_, ticket) = team.batch(&format!("runs {} --format markdown", team.id()));
    for words in [
        "# A job",
        "Outcome: done",
        "said yes",
        "## Step 2: Pause shop",
        "UTC: done",
        r"\x1b[2Jshop",
        "[[step]]",
    ] {
        assert!(ticket.contains(words), "{words}: {ticket}");
    }
}

const SLOW_SECOND_STEP: &str = "[[step]]\ncommand = 'echo one >> log'\n\
    [[step]]\ncommand = 'echo two >> log; echo wait\"\"ing; for _ in $(seq 600); do test -e go && break; sleep 0.1; done'\n\
    [[step]]\ncommand = 'echo three >> log'";

#[rstest]
#[case::again("a", "one two two three ", 0)]
#[case::by_hand("d", "one two three ", 0)]
#[case::skip("s", "one two three ", 6)]
#[case::stop("q", "one two ", 3)]
fn after_a_kill_the_operator_decides_and_the_journal_has_the_text(
    #[case] choice: &str,
    #[case] log: &str,
    #[case] code: u32,
) {
    let team = Team::with(SLOW_SECOND_STEP);
    let mut seat = team.start();
    seat.wait_for("| waiting");
    let id = team.id();
    assert!(
        team.batch(&format!("resume {id}"))
            .1
            .contains("still running")
    );
    seat.signal("KILL");
    seat.exit_code();
    team.write("title = 'Another'\n[[step]]\ncommand = 'echo changed >> log'");
    assert!(team.batch("runs").1.contains("stopped at step 2 of 3"));
    let mut seat = team.resume();
    seat.wait_for("may still be running");
    assert_eq!(team.log(), "one\ntwo\n");
    std::fs::write(team.path("go"), "").unwrap();
    seat.answer("a again", choice);
    assert_eq!(seat.exit_code(), code);
    assert_eq!(team.log().replace('\n', " "), log);
}

#[test]
fn an_interrupt_lets_the_command_end_and_starts_nothing_more() {
    let team = Team::with(SLOW_SECOND_STEP);
    let mut seat = team.start();
    seat.wait_for("| waiting");
    seat.type_keys(b"\x03");
    seat.wait_for("no further step starts");
    std::fs::write(team.path("go"), "").unwrap();
    seat.wait_for("left to do:\n  3. command echo three");
    assert_eq!((seat.exit_code(), team.log()), (1, "one\ntwo\n".to_owned()));
    assert_eq!(team.resume().exit_code(), 0);
    assert_eq!(team.log(), "one\ntwo\nthree\n");
}

#[rstest]
#[case("false; echo late >> log'", "failed: exit code 1")]
#[case("sleep 60; echo late >> log'\ntimeout = '3s'", "timed out after 3s")]
fn a_command_that_did_not_succeed_waits_for_a_decision(#[case] rest: &str, #[case] words: &str) {
    let team = Team::with(&format!("[[step]]\ncommand = 'echo once >> log; {rest}"));
    let mut seat = team.start();
    seat.wait_for(words);
    seat.answer("a again", "q");
    assert_ne!(seat.exit_code(), 0);
    assert_eq!(team.log(), "once\n");
    let id = team.id();
    assert_eq!(team.batch(&format!("abandon {id}")).0, 0);
    assert_eq!(team.batch(&format!("resume {id} --execute")).0, 2);
}

#[test]
fn a_second_run_names_the_first_and_does_nothing() {
    let team = Team::with(SLOW_SECOND_STEP);
    let mut early = team.seat("run procedure job unit=shop --execute");
    early.wait_for("Start at step 1");
    let mut first = team.start();
    first.wait_for("| waiting");
    let id = team.id();
    early.answer("Start at step 1", "y");
    early.wait_for("nothing was started");
    assert_eq!(early.exit_code(), 5);
    let second = || team.batch("run procedure job unit=other --execute");
    let (code, text) = second();
    assert!(code == 5 && text.contains(&id), "{code}: {text}");
    first.signal("KILL");
    first.exit_code();
    std::fs::write(team.path("go"), "").unwrap();
    let (code, text) = second();
    assert!(code == 2 && text.contains(&id), "{code}: {text}");
    assert_eq!(team.log(), "one\ntwo\n");
    assert_eq!(team.batch(&format!("abandon {id}")).0, 0);
    assert_eq!(team.start().exit_code(), 0);
}

#[rstest]
#[case::a_handler_gets_its_grace(
    "sh -c 'trap \"sleep 1; echo handled >> log; exit\" TERM; echo $$ > pid; sleep 60 & wait'",
    "handled\n"
)]
#[case::another_group("timeout 90 sh -c 'echo $$ > pid; sleep 60'", "")]
#[case::another_session("setsid -w sh -c 'echo $$ > pid; sleep 60'", "")]
#[case::an_orphan_that_ignores_the_signal(
    "(timeout 90 sh -c 'trap \"\" TERM; echo $$ > pid; sleep 60' &); sleep 60",
    ""
)]
#[cfg(target_os = "linux")]
fn a_timeout_ends_every_process_of_the_command(#[case] line: &str, #[case] log: &str) {
    let team = Team::with(&format!(
        "[[step]]\ncommand = '''\n{line}\necho next >> log\n'''\ntimeout = '3s'"
    ));
    let mut seat = team.start();
    seat.wait_for("a again");
    let pid = std::fs::read_to_string(team.path("pid")).unwrap();
    let stat = std::fs::read_to_string(format!("/proc/{}/stat", pid.trim())).unwrap_or_default();
    assert!(stat.is_empty() || stat.contains(") Z "), "{stat}");
    assert_eq!(team.log(), log);
    seat.answer("a again", "q");
    assert_eq!(seat.exit_code(), 3);
}

#[test]
fn the_console_shows_an_unfinished_procedure_and_resumes_it() {
    let team = Team::with("[[step]]\ncommand = 'echo try >> log; echo no luck; test -e go'");
    let mut seat = team.start();
    seat.answer("a again", "q");
    seat.exit_code();
    let mut seat = team.seat("");
    seat.wait_for("Overview");
    seat.type_keys(b"9");
    seat.wait_for("unfinished");
    seat.type_keys(b"\r");
    seat.press_at("r resumes it", "r");
    seat.press_at("y starts at step 1", "y");
    seat.wait_for("needs your decision");
    std::fs::write(team.path("go"), "").unwrap();
    seat.press_at("no luck", "a");
    seat.wait_for("job  done");
    assert_eq!(team.log(), "try\ntry\n");
}

#[test]
fn the_demo_plays_a_procedure_and_each_runbook_asks_for_itself() {
    let home = tempfile::tempdir().unwrap();
    let mut seat = demo(home.path(), "4.3", 24, 80);
    seat.type_keys(b"2");
    seat.wait_for("DISK FREE");
    seat.type_keys(b"aprocedure\r");
    seat.press_at("enter goes on to its outline", "rabbit-node3\r");
    seat.press_at("y starts at step 1", "y");
    seat.press_at("y yes", "y");
    seat.press_at("? notes, checks, commands", "\x1b");
    seat.wait_for("not run: not confirmed");
    seat.press_at("a again", "a");
    for runbook in ["stop-node rabbit@", "start-node rabbit@"] {
        seat.wait_for(runbook);
        seat.press_at("? notes, checks, commands", "");
        let asks_name = seat.screen.screen().contents().contains("Type the");
        seat.type_keys(if asks_name { b"rabbit-node3\r" } else { b"y" });
    }
    seat.wait_for("the demo starts no program");
    seat.wait_for("patch-host  done");
}

#[test]
fn what_a_command_prints_is_masked() {
    let team = Team::with(
        "[[step]]\ncommand = 'word=hunter; echo amqp://ops:${word}2@mq; printf \"%0480d amqp://ops:${word}2-and-much-more@mq\" 0'",
    );
    let mut seat = team.start();
    seat.wait_for("| amqp://mq");
    assert_eq!(seat.exit_code(), 0);
    for format in ["markdown", "text", "json"] {
        let (_, record) = team.batch(&format!("runs {} --format {format}", team.id()));
        assert!(
            record.contains("amqp://mq") && !record.contains("hunter2"),
            "{record}"
        );
    }
}
