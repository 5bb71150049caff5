//! The binary in a pseudo-terminal: it starts, follows a resize, and restores the terminal whatever
//! ends it (a key, a signal, a panic).

mod closing;
mod plans;
mod procedures;

use portable_pty::{Child, CommandBuilder, MasterPty, PtySize, native_pty_system};
use rmqtop_console::Guard;
use rmqtop_console::dialogs::confirm::ARMS_AFTER;
use std::io::{Read, Write};
use std::net::TcpListener;
use std::num::NonZeroU16;
use std::path::Path;
use std::process::{Command, Stdio};
use std::sync::mpsc::{Receiver, channel};
use std::time::{Duration, Instant};

/// Far longer than a busy machine needs.
const LIMIT: Duration = Duration::from_secs(60);
/// Leaves the alternate screen (xterm control sequences).
const LEAVE: &[u8] = b"\x1b[?1049l";
/// Shows the cursor.
const SHOW_CURSOR: &[u8] = b"\x1b[?25h";
/// Set in a child process that runs this test program again.
const CHILD: &str = "RMQTOP_TERMINAL_TEST_CHILD";

/// A cluster of one broker that does not listen.
fn config(folder: &Path) -> String {
    let port = TcpListener::bind("127.0.0.1:0")
        .unwrap()
        .local_addr()
        .unwrap()
        .port();
    let path = folder.join("config.toml");
    let text = format!(
        "[clusters.quay]\nread_only = true\n\
         [clusters.quay.management]\nusername = \"u\"\npassword_command = \"echo x\"\nport = {port}\n\
         [[clusters.quay.hosts]]\nname = \"here\"\naddress = \"127.0.0.1\"\nnode = \"rabbit@here\"\n"
    );
    std::fs::write(&path, text).unwrap();
    path.to_str().unwrap().to_owned()
}

/// A program in a pseudo-terminal, with the screen it draws.
struct Seat {
    master: Box<dyn MasterPty + Send>,
    input: Box<dyn Write + Send>,
    child: Box<dyn Child + Send + Sync>,
    output: Receiver<Vec<u8>>,
    raw: Vec<u8>,
    screen: vt100::Parser,
    settings: String,
}

impl Seat {
    fn start(command: CommandBuilder, rows: u16, cols: u16) -> Self {
        let pty = native_pty_system().openpty(size(rows, cols)).unwrap();
        let settings = format!("{:?}", pty.master.get_termios());
        let child = pty.slave.spawn_command(command).unwrap();
        let mut reader = pty.master.try_clone_reader().unwrap();
        let input = pty.master.take_writer().unwrap();
        let (sender, output) = channel();
        std::thread::spawn(move || {
            let mut buffer = [0; 8192];
            while let Ok(count @ 1..) = reader.read(&mut buffer) {
                if sender
                    .send(buffer.get(..count).unwrap_or_default().to_vec())
                    .is_err()
                {
                    return;
                }
            }
        });
        let screen = parser(rows, cols);
        // The slave stays open, so that its settings can be read after the child has ended.
        std::mem::forget(pty.slave);
        Self {
            master: pty.master,
            input,
            child,
            output,
            raw: Vec::new(),
            screen,
            settings,
        }
    }

    fn console(config: &str, rows: u16, cols: u16) -> Self {
        let mut command = CommandBuilder::new(env!("CARGO_BIN_EXE_rmqtop"));
        command.args(["--config", config]);
        command.env("TERM", "xterm-256color");
        Self::start(command, rows, cols)
    }

    /// Reads output until the screen shows `text`.
    fn wait_for(&mut self, text: &str) {
        self.wait_until(text, |screen| screen.contains(text));
    }

    /// Reads output until the screen no longer shows `text`.
    fn wait_gone(&mut self, text: &str) {
        self.wait_until(text, |screen| !screen.contains(text));
    }

    fn wait_until(&mut self, what: &str, holds: impl Fn(&str) -> bool) {
        let end = Instant::now() + LIMIT;
        while !holds(&self.screen.screen().contents()) {
            let left = end.saturating_duration_since(Instant::now());
            let Ok(bytes) = self.output.recv_timeout(left) else {
                panic!(
                    "waited for `{what}` on:\n{}",
                    self.screen.screen().contents()
                );
            };
            self.screen.process(&bytes);
            self.raw.extend(bytes);
        }
    }

    /// Reads output for this long: a confirmation ignores keys until the user could have read it.
    fn look_on(&mut self, time: Duration) {
        let end = Instant::now() + time;
        while let Some(left) = end.checked_duration_since(Instant::now()) {
            if let Ok(bytes) = self.output.recv_timeout(left) {
                self.screen.process(&bytes);
                self.raw.extend(bytes);
            }
        }
    }

    fn type_keys(&mut self, keys: &[u8]) {
        self.input.write_all(keys).unwrap();
        self.input.flush().unwrap();
    }

    fn resize(&mut self, rows: u16, cols: u16) {
        self.screen = parser(rows, cols);
        self.master.resize(size(rows, cols)).unwrap();
    }

    fn signal(&self, name: &str) {
        let pid = self.child.process_id().unwrap().to_string();
        assert!(
            Command::new("sh")
                .args(["-c", r#"kill -s "$0" "$1""#, name, &pid])
                .status()
                .unwrap()
                .success()
        );
    }

    /// Waits for the end, then compares the terminal with its original state. Returns the exit
    /// code.
    fn ended_cleanly(mut self) -> u32 {
        let end = Instant::now() + LIMIT;
        let status = loop {
            // Output must still be read, or a full pipe would keep the child from ending.
            while let Ok(bytes) = self.output.recv_timeout(Duration::from_millis(20)) {
                self.screen.process(&bytes);
                self.raw.extend(bytes);
            }
            if let Some(status) = self.child.try_wait().unwrap() {
                break status;
            }
            assert!(
                Instant::now() < end,
                "it does not end on:\n{}",
                self.screen.screen().contents()
            );
        };
        while let Ok(bytes) = self.output.recv_timeout(Duration::from_millis(200)) {
            self.raw.extend(bytes);
        }
        let has = |needle: &[u8]| {
            self.raw
                .windows(needle.len())
                .filter(|w| *w == needle)
                .count()
        };
        assert_eq!(has(LEAVE), 1, "the alternate screen is left exactly once");
        assert!(has(SHOW_CURSOR) >= 1, "the cursor is shown again");
        assert_eq!(
            format!("{:?}", self.master.get_termios()),
            self.settings,
            "the line settings"
        );
        status.exit_code()
    }
}

fn size(rows: u16, cols: u16) -> PtySize {
    PtySize {
        rows,
        cols,
        pixel_width: 0,
        pixel_height: 0,
    }
}

fn parser(rows: u16, cols: u16) -> vt100::Parser {
    let side = |n: u16| NonZeroU16::new(n).unwrap();
    vt100::Parser::new(side(rows), side(cols), 0)
}

#[test]
fn the_console_starts_handles_a_resize_and_quits() {
    let folder = tempfile::tempdir().unwrap();
    let mut seat = Seat::console(&config(folder.path()), 24, 80);
    seat.wait_for("quay");
    seat.wait_for("2 Cluster");
    seat.resize(50, 200);
    seat.wait_for("READ-ONLY");
    seat.resize(20, 60);
    seat.wait_for("quay");
    seat.type_keys(b"2");
    seat.wait_for("Nodes");
    seat.type_keys(b"q");
    assert_eq!(seat.ended_cleanly(), 0);
}

/// Without a shell the process is not stopped, and takes the terminal again by itself.
#[test]
fn the_window_gets_its_title_again_after_a_suspension() {
    let folder = tempfile::tempdir().unwrap();
    let mut seat = Seat::console(&config(folder.path()), 24, 80);
    seat.wait_for("2 Cluster");
    seat.type_keys(b":suspend\r?");
    seat.wait_for("Help");
    let output = String::from_utf8_lossy(&seat.raw).into_owned();
    assert_eq!(output.matches("\x1b]0;rmqtop quay").count(), 2);
    seat.raw.clear();
    seat.type_keys(b"\x03");
    assert_eq!(seat.ended_cleanly(), 0);
}

#[test]
fn a_refused_connection_is_shown_and_the_console_keeps_running() {
    let folder = tempfile::tempdir().unwrap();
    let mut seat = Seat::console(&config(folder.path()), 50, 200);
    seat.wait_for("refused");
    seat.type_keys(b"?");
    seat.wait_for("Help");
    seat.type_keys(b"\x1b");
    seat.wait_gone("Help");
    seat.type_keys(b"\x03");
    assert_eq!(seat.ended_cleanly(), 0);
}

/// The console prompts for a missing password and does not echo it.
#[test]
fn a_missing_password_is_asked_for_and_never_shown() {
    let folder = tempfile::tempdir().unwrap();
    let path = config(folder.path());
    let text = std::fs::read_to_string(&path).unwrap();
    let text = text.replace(
        "password_command = \"echo x\"",
        "password_env = \"NOT_SET_ANYWHERE\"",
    );
    std::fs::write(&path, text).unwrap();
    let mut seat = Seat::console(&path, 50, 200);
    seat.wait_for("password of u on quay (NOT_SET_ANYWHERE is not set): ");
    // The echo is turned off right after the prompt.
    seat.look_on(Duration::from_millis(300));
    seat.type_keys(b"canary-7f3a\n");
    seat.wait_for("2 Cluster");
    seat.wait_for("refused");
    let shown = String::from_utf8_lossy(&seat.raw).into_owned();
    assert!(!shown.contains("canary-7f3a"), "{shown}");
    seat.type_keys(b"q");
    assert_eq!(seat.ended_cleanly(), 0);
}

#[test]
fn signals_restore_the_terminal() {
    for name in ["TERM", "HUP", "INT"] {
        let folder = tempfile::tempdir().unwrap();
        let mut seat = Seat::console(&config(folder.path()), 24, 80);
        seat.wait_for("2 Cluster");
        seat.signal(name);
        seat.ended_cleanly();
    }
}

fn demo(home: &Path, release: &str, rows: u16, cols: u16) -> Seat {
    demo_with(home, ["--release", release], rows, cols)
}

fn demo_with(home: &Path, [option, value]: [&str; 2], rows: u16, cols: u16) -> Seat {
    let mut command = CommandBuilder::new(env!("CARGO_BIN_EXE_rmqtop"));
    command.args(["demo", option, value]);
    command.env("TERM", "xterm-256color");
    for name in ["HOME", "TMPDIR", "XDG_STATE_HOME", "XDG_CONFIG_HOME"] {
        command.env(name, home);
    }
    let mut seat = Seat::start(command, rows, cols);
    seat.wait_for("nothing is wrong");
    seat
}

#[test]
fn the_deepest_queue_shows_its_application_and_messages_in_three_keys() {
    let home = tempfile::tempdir().unwrap();
    let mut seat = demo(home.path(), "4.3", 24, 80);
    seat.type_keys(b"3");
    seat.wait_for("READY↓");
    seat.wait_for("orders.new");
    seat.type_keys(b"\r");
    seat.wait_until("an application", |screen| {
        let mut lines = screen.lines().skip_while(|it| !it.contains("Consumed by"));
        lines
            .nth(1)
            .is_some_and(|it| it.contains("consumer") && !it.contains('@'))
    });
    seat.type_keys(b"m");
    seat.wait_for("Messages 10");
}

#[test]
fn a_look_that_counts_as_a_delivery_is_confirmed_first() {
    let home = tempfile::tempdir().unwrap();
    let mut seat = demo(home.path(), "4.0", 24, 80);
    seat.type_keys(b"3");
    seat.wait_for("orders.new");
    seat.type_keys(b"/=mail.dead.1\rm");
    seat.wait_for("Reads messages");
    seat.wait_for("counts as a delivery");
}

/// Runs a runbook on the embedded cluster by keys alone, and leaves nothing behind.
#[test]
fn the_demo_runs_a_runbook_by_keyboard_and_leaves_no_files() {
    let home = tempfile::tempdir().unwrap();
    let mut seat = demo(home.path(), "4.0", 44, 120);
    seat.wait_for("DEMO");
    seat.type_keys(b"2");
    seat.wait_for("DISK FREE");
    seat.type_keys(b"\x1b[B\x1b[Ba");
    seat.wait_for("Actions on rabbit@rabbit-node3");
    seat.type_keys(b"\r");
    seat.wait_for("Type the node, rabbit-node3");
    seat.look_on(ARMS_AFTER * 2);
    seat.type_keys(b"rabbit@rabbit-node3");
    seat.wait_for("rabbit-node3: rabbit@rabbit-node3");
    seat.type_keys(b"\r");
    seat.wait_for("done after");
    assert!(!seat.screen.screen().contents().contains("rabbitmqctl"));
    seat.type_keys(b"\r");
    seat.wait_for("rabbitmqctl");
    seat.type_keys(b"\x1b");
    seat.wait_gone("done after");
    seat.type_keys(b"q");
    seat.wait_for("restart-app rabbit@rabbit-node3: done");
    assert_eq!(seat.ended_cleanly(), 0);
    let left: Vec<_> = std::fs::read_dir(home.path()).unwrap().collect();
    assert!(left.is_empty(), "{left:?}");
}

#[test]
fn the_demo_switches_to_the_tutorial_and_on_to_a_fault() {
    let home = tempfile::tempdir().unwrap();
    let mut seat = demo(home.path(), "4.3", 44, 160);
    seat.wait_for(":demo plays another");
    seat.type_keys(b":demo\r");
    seat.wait_for("RabbitMQ 3.10.8");
    seat.type_keys(b"5");
    seat.wait_for("ha-all");
    seat.type_keys(b":demo node-down\r");
    seat.wait_for("RabbitMQ 4.3.6");
    seat.wait_for("nodes 2/3");
    // The earlier scenarios have left their own screens.
    seat.raw.clear();
    seat.type_keys(b"q");
    assert_eq!(seat.ended_cleanly(), 0);
    assert_eq!(std::fs::read_dir(home.path()).unwrap().count(), 0);
}

#[test]
fn a_panic_restores_the_terminal() {
    let mut command = CommandBuilder::new(std::env::current_exe().unwrap());
    command.args(["--exact", "child_that_panics", "--nocapture"]);
    command.env(CHILD, "panic");
    command.env("RUST_BACKTRACE", "0");
    let mut seat = Seat::start(command, 24, 80);
    seat.wait_for("a fault for the test");
    assert_ne!(seat.ended_cleanly(), 0);
}

/// Not a test of its own: the test above starts it in a separate terminal.
#[test]
fn child_that_panics() {
    if std::env::var_os(CHILD).is_some() {
        let _guard = Guard::enter("rmqtop test").unwrap();
        panic!("a fault for the test");
    }
}

#[test]
fn the_console_reports_that_it_needs_a_terminal() {
    let folder = tempfile::tempdir().unwrap();
    let output = Command::new(env!("CARGO_BIN_EXE_rmqtop"))
        .args(["--config", &config(folder.path())])
        .stdin(Stdio::null())
        .output()
        .unwrap();
    let words = String::from_utf8(output.stderr).unwrap();
    assert_eq!(output.status.code(), Some(1), "{words}");
    assert!(
        words.contains("needs a terminal") && words.contains("rmqtop status"),
        "{words}"
    );
    assert!(output.stdout.is_empty());
}

#[test]
fn the_timeline_starts_with_the_night_and_shows_its_log_entries() {
    let home = tempfile::tempdir().unwrap();
    let mut seat = demo_with(home.path(), ["--scenario", "last-night"], 40, 120);
    seat.type_keys(b"++");
    seat.wait_until("marks on a chart of the day", |screen| {
        screen
            .lines()
            .any(|line| line.contains("24 h ago") && line.contains('▲'))
    });
    seat.type_keys(b"0");
    seat.wait_for("memory alarm on rabbit-node2 (34s)");
    seat.type_keys(b"/out of memory\r\r");
    seat.wait_for("killed by the OOM");
}
