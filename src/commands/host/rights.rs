//! Owns the query that checks which programs a login may run as root. The script is a constant and
//! only reads.

use crate::shell::argv::{Argv, script};
use rmqtop_scripts::read::RIGHTS;

pub(crate) fn look(programs: &[String]) -> Argv {
    let mut argv = script(RIGHTS, []);
    argv.args.extend(programs.iter().cloned());
    argv
}

#[cfg(test)]
mod tests {
    use rmqtop_scripts::read::RIGHTS;
    use std::os::unix::fs::PermissionsExt;
    use std::process::Command;

    /// Uses a fake `sudo` that allows `ls` and needs a password for `sh`, and a fake `id` that is
    /// not root.
    #[test]
    fn a_program_counts_as_allowed_only_without_a_password() {
        let folder = tempfile::tempdir().unwrap();
        let tool = |name: &str, text: &str| {
            let path = folder.path().join(name);
            std::fs::write(&path, format!("#!/bin/sh\n{text}\n")).unwrap();
            std::fs::set_permissions(&path, std::fs::Permissions::from_mode(0o755)).unwrap();
        };
        tool("id", "[ $1 = -u ] && echo 1000 || echo ops");
        tool("sudo", "[ \"$2\" = -l ] && [ \"$4\" != cat ]");
        let path = format!("{}:/usr/bin:/bin", folder.path().display());
        let said = Command::new("/bin/sh")
            .args(["-c", RIGHTS, "rmqtop", "ls", "sh", "cat", "no-such-program"])
            .env("PATH", path)
            .output()
            .unwrap();
        let said = String::from_utf8(said.stdout).unwrap();
        let lines: Vec<&str> = said.lines().collect();
        assert_eq!(lines.len(), 6, "{said}");
        assert_eq!(lines[0], "login 1000 ops");
        assert!(lines[1].starts_with("allowed ls /"), "{said}");
        assert!(lines[2].starts_with("refused sh /"), "{said}");
        assert!(lines[3].starts_with("refused cat /"), "{said}");
        assert_eq!(lines[4..], ["absent no-such-program", "end"]);
    }
}
