//! Owns the command that installs packages on a host. It is a one-line constant, and the packages
//! come from a fixed list.

use super::{Argv, script};
use crate::model::source::packages::{Manager, Package};

/// Debian starts a service when it installs it. HAProxy and keepalived must wait for their
/// configuration, so they are masked during the installation (a reboot also unmasks them). An
/// example file from a package is moved aside, because the plan expects no file; a file that
/// existed before stays. The broker is started, as a blank node.
const INSTALL: &str = concat!(
    "set -eu; manager=$1; shift; export DEBIAN_FRONTEND=noninteractive LC_ALL=C; held=; fresh=; ",
    "for name; do case $name in haproxy) file=/etc/haproxy/haproxy.cfg ;; ",
    "keepalived) file=/etc/keepalived/keepalived.conf ;; *) continue ;; esac; ",
    r#"held="$held $name.service"; if [ ! -e "$file" ]; then fresh="$fresh $file"; fi; done; "#,
    r#"free() { for file in $fresh; do if [ -e "$file" ]; then mv -- "$file" "$file.example"; fi; done; "#,
    r#"if [ -n "$held" ]; then systemctl --runtime --quiet unmask $held; fi; }; "#,
    r#"trap free EXIT; trap 'exit 1' HUP INT TERM; "#,
    r#"if [ -n "$held" ]; then systemctl --runtime --quiet mask $held; fi; "#,
    r#"if [ "$manager" = apt ]; then "#,
    r#"apt-get install -y -q -o Dpkg::Options::=--force-confold -o DPkg::Lock::Timeout=120 "$@" < /dev/null; "#,
    r#"else "$manager" install -y -q "$@" < /dev/null; fi; "#,
    r#"case " $* " in *" rabbitmq-server "*) systemctl --quiet enable --now rabbitmq-server ;; esac"#,
);

pub(super) fn install(manager: Manager, packages: &[Package]) -> Argv {
    let mut argv = script(INSTALL, [manager.into()]);
    argv.args.extend(packages.iter().map(Package::to_string));
    argv
}

#[cfg(test)]
mod tests {
    use super::{Manager, Package, install};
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
