//! Assembles the scripts that run on hosts.

use std::path::PathBuf;
use std::{env, fs, io};

/// Writes each script to `OUT_DIR` as it is sent. A script of several lines begins with its name, so that
/// a journal or the log of sudo says which file it was.
fn main() -> io::Result<()> {
    let out = PathBuf::from(env::var_os("OUT_DIR").unwrap_or_default()).join("scripts");
    if out.exists() {
        fs::remove_dir_all(&out)?;
    }
    for folder in ["lib", "read", "change"] {
        println!("cargo::rerun-if-changed={folder}");
        fs::create_dir_all(out.join(folder))?;
        for entry in fs::read_dir(folder)? {
            let path = entry?.path();
            if path.extension().is_none_or(|it| it != "sh" && it != "erl") {
                continue;
            }
            let name = format!(
                "{folder}/{}",
                path.file_name().unwrap_or_default().display()
            );
            let text = match lines_of(&name, &mut Vec::new())?.as_slice() {
                [only] => only.clone(),
                lines if path.extension().is_some_and(|it| it == "erl") => one_line(lines),
                lines => format!("# {name}\n{}\n", lines.join("\n")),
            };
            fs::write(out.join(name), text)?;
        }
    }
    Ok(())
}

/// An Erlang expression for `rabbitmqctl eval`, without its comments.
fn one_line(lines: &[String]) -> String {
    let code = lines
        .iter()
        .map(|it| it.trim())
        .filter(|it| !it.starts_with('%'));
    code.collect::<Vec<_>>().join(" ")
}

/// A script without its opening comment, and with each `. lib/NAME.sh` replaced by that file, once.
fn lines_of(name: &str, included: &mut Vec<String>) -> io::Result<Vec<String>> {
    let text = fs::read_to_string(name)?;
    let mut lines = Vec::new();
    for line in text
        .lines()
        .skip_while(|it| it.starts_with(['#', '%']))
        .skip(1)
    {
        match line.strip_prefix(". ") {
            None => lines.push(line.to_owned()),
            Some(library) if included.iter().any(|it| it == library) => {}
            Some(library) => {
                included.push(library.to_owned());
                lines.extend(lines_of(library, included)?);
            }
        }
    }
    Ok(lines)
}
