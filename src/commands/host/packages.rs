//! Owns the command that installs packages on a host. The packages come from a fixed list.

use crate::shell::argv::{Argv, script};
use rmqtop_model::{Manager, Package};
use rmqtop_scripts::change::INSTALL_PACKAGES;

pub(crate) fn install(manager: Manager, packages: &[Package]) -> Argv {
    let mut argv = script(INSTALL_PACKAGES, [manager.into()]);
    argv.args.extend(packages.iter().map(Package::to_string));
    argv
}

#[cfg(test)]
mod tests {
    use super::install;
    use rmqtop_model::{Manager, Package};
    use rstest::rstest;
    use std::os::unix::fs::PermissionsExt;
    use std::process::Command;

    /// HAProxy is masked so that it does not start unconfigured; the broker starts.
    #[rstest]
    #[case(
        Manager::Apt,
        "apt-get install -y -q -o Dpkg::Options::=--force-confold -o DPkg::Lock::Timeout=120"
    )]
    #[case(Manager::Dnf, "dnf install -y -q")]
    #[case(Manager::Yum, "yum install -y -q")]
    fn each_package_manager_gets_its_own_install_command(
        #[case] manager: Manager,
        #[case] words: &str,
    ) {
        let folder = tempfile::tempdir().unwrap();
        for name in ["apt-get", "dnf", "yum", "systemctl"] {
            let program = folder.path().join(name);
            std::fs::write(&program, format!("#!/bin/sh\necho {name} \"$@\"\n")).unwrap();
            let mode = std::fs::Permissions::from_mode(0o755);
            std::fs::set_permissions(program, mode).unwrap();
        }
        let argv = install(manager, &[Package::RabbitmqServer, Package::Haproxy]);
        let mut shell = Command::new("/bin/sh");
        let output = shell.env("PATH", folder.path()).args(argv.args).output();
        let output = output.unwrap();
        let said = String::from_utf8(output.stdout).unwrap();
        let expected = [
            "systemctl --runtime --quiet mask haproxy.service",
            &format!("{words} rabbitmq-server haproxy"),
            "systemctl --quiet enable --now rabbitmq-server",
            "systemctl --runtime --quiet unmask haproxy.service",
        ];
        assert_eq!(said.lines().collect::<Vec<_>>(), expected);
        assert!(output.status.success());
    }
}
