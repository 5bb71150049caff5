//! Compares wording with the files in `tests/transcripts/`. Other tests assert ids and types.

use std::process::Command;

pub fn compare(name: &str, text: &str) {
    let folder = concat!(env!("CARGO_MANIFEST_DIR"), "/../transcripts");
    insta::with_settings!({
        snapshot_path => folder,
        prepend_module_to_snapshot => false,
        omit_expression => true,
    }, {
        insta::assert_snapshot!(name, text);
    });
}

/// `line` has the arguments of `command`.
pub fn of_command(line: &str, command: &mut Command) -> String {
    let output = command.output().unwrap();
    let printed = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
    let code = output.status.code().unwrap();
    format!("$ rmqtop {}\n{printed}[exit {code}]\n\n", line.trim())
}
