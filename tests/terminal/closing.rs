//! The terminal goes away under a console, as when its window is closed.

use crate::{LIMIT, config, parser, size};
use portable_pty::{CommandBuilder, native_pty_system};
use std::io::Read;
use std::sync::mpsc::channel;

#[test]
fn a_console_whose_terminal_is_closed_exits_quietly() {
    let folder = tempfile::tempdir().unwrap();
    let mut command = CommandBuilder::new(env!("CARGO_BIN_EXE_rmqtop"));
    command.args(["--config", &config(folder.path())]);
    command.env("TERM", "xterm-256color");
    let pty = native_pty_system().openpty(size(50, 200)).unwrap();
    let mut child = pty.slave.spawn_command(command).unwrap();
    drop(pty.slave);
    let mut killer = child.clone_killer();
    let (sender, ended) = channel();
    std::thread::spawn(move || {
        let mut reader = pty.master.try_clone_reader().unwrap();
        let (mut screen, mut buffer) = (parser(50, 200), [0; 8192]);
        while !screen.screen().contents().contains("refused") {
            let count = reader.read(&mut buffer).unwrap();
            assert!(count > 0, "it ended on:\n{}", screen.screen().contents());
            screen.process(buffer.get(..count).unwrap());
        }
        drop((reader, pty.master));
        sender.send(child.wait().unwrap()).unwrap();
    });
    let status = ended
        .recv_timeout(LIMIT)
        .inspect_err(|_| drop(killer.kill()))
        .unwrap();
    // A panic exits with 101, or aborts.
    assert!(
        status.signal().is_none() && status.exit_code() != 101,
        "{status}"
    );
}
