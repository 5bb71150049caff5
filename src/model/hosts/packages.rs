//! Owns what the package manager of a host says about the programs that a cluster needs: what is installed, and what it
//! would install.

use crate::cluster::broker::Version;
use crate::readings::source::Payload;
use crate::readings::spec::Script;
use crate::text::Shown;
use rmqtop_scripts::read::PACKAGES;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

pub(crate) const SCRIPT: Script = Script {
    text: PACKAGES,
    read: |text| read(text).map(Payload::Packages),
};

/// A package that a host may need.
#[derive(
    Debug,
    Clone,
    Copy,
    PartialEq,
    Eq,
    PartialOrd,
    Ord,
    Hash,
    Serialize,
    Deserialize,
    strum::Display,
    strum::EnumString,
    strum::IntoStaticStr,
)]
#[serde(rename_all = "kebab-case")]
#[strum(serialize_all = "kebab-case")]
pub enum Package {
    /// RabbitMQ.
    RabbitmqServer,
    /// HAProxy.
    Haproxy,
    /// keepalived.
    Keepalived,
    /// Carries commands to HAProxy's runtime socket.
    Socat,
}

/// A host's package manager.
#[derive(
    Debug,
    Clone,
    Copy,
    PartialEq,
    Eq,
    Hash,
    Serialize,
    Deserialize,
    strum::Display,
    strum::EnumString,
    strum::IntoStaticStr,
)]
#[serde(rename_all = "lowercase")]
#[strum(serialize_all = "lowercase")]
pub enum Manager {
    /// Debian and Ubuntu.
    Apt,
    /// Red Hat and Fedora.
    Dnf,
    /// Older Red Hat and Fedora releases.
    Yum,
}

/// A host's report about the packages.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct PackageReport {
    /// The package manager; `None` if the host has none that rmqtop knows.
    pub manager: Option<Manager>,
    /// The versions that are installed.
    pub installed: BTreeMap<Package, Shown>,
    /// The versions that it would install.
    pub candidates: BTreeMap<Package, Shown>,
}

/// The release in the version of a package, without epoch and revision.
pub fn release(version: &Shown) -> Version {
    let text = version.raw();
    let text = text.split_once(':').map_or(text, |(_, rest)| rest);
    Version::parse(text.split(['-', '+', '~']).next().unwrap_or_default())
}

/// `None` if the output has no end.
fn read(text: &str) -> Option<PackageReport> {
    let mut report = PackageReport::default();
    for line in text.lines() {
        let mut words = line.split_whitespace();
        let versions = match words.next()? {
            "end" => return Some(report),
            "manager" => {
                report.manager = Some(words.next()?.parse().ok()?);
                continue;
            }
            "installed" => &mut report.installed,
            "candidate" => &mut report.candidates,
            _ => return None,
        };
        versions.insert(words.next()?.parse().ok()?, Shown::new(words.next()?));
    }
    None
}

#[cfg(test)]
mod tests {
    use super::{Manager, Package, read, release};
    use crate::text::Shown;
    use rmqtop_scripts::read::PACKAGES;
    use rstest::rstest;
    use std::os::unix::fs::PermissionsExt;
    use std::path::Path;
    use std::process::Command;

    /// What the script prints on a host that has only these programs, and `sh` and `awk`.
    fn on_host(programs: &[(&str, &str)]) -> String {
        let folder = tempfile::tempdir().unwrap();
        let place = |name: &str| folder.path().join(name);
        for name in ["awk", "grep"] {
            let known = ["/usr/bin", "/bin"].map(|at| Path::new(at).join(name));
            let found = known.iter().find(|path| path.exists()).unwrap();
            std::os::unix::fs::symlink(found, place(name)).unwrap();
        }
        for (name, text) in programs {
            std::fs::write(place(name), format!("#!/bin/sh\n{text}\n")).unwrap();
            let mode = std::fs::Permissions::from_mode(0o755);
            std::fs::set_permissions(place(name), mode).unwrap();
        }
        let mut shell = Command::new("/bin/sh");
        let output = shell
            .env("PATH", folder.path())
            .args(["-c", PACKAGES])
            .output();
        String::from_utf8(output.unwrap().stdout).unwrap()
    }

    /// As on Debian 13 with RabbitMQ, before `HAProxy` is installed; keepalived is in no repository.
    #[test]
    fn reads_installed_and_candidate_versions_from_apt() {
        let policy = "cat << 'END'\nrabbitmq-server:\n  Installed: 4.0.5-6\n  Candidate: 4.0.5-6\n\
            \x20 Version table:\n *** 4.0.5-6 500\nhaproxy:\n  Installed: (none)\n\
            \x20 Candidate: 3.0.11-1+deb13u1\nkeepalived:\n  Installed: (none)\n  Candidate: (none)\nEND";
        let path = "export PATH=$PATH:/usr/bin:/bin\n";
        let said = on_host(&[("apt-get", ""), ("apt-cache", &format!("{path}{policy}"))]);
        let report = read(&said).unwrap();
        assert_eq!(report.manager, Some(Manager::Apt));
        assert_eq!(
            report.installed,
            [(Package::RabbitmqServer, Shown::new("4.0.5-6"))].into()
        );
        let haproxy = report.candidates.get(&Package::Haproxy).unwrap();
        assert_eq!(haproxy.raw(), "3.0.11-1+deb13u1");
        assert_eq!(report.candidates.get(&Package::Keepalived), None);
    }

    #[rstest]
    #[case("dnf", "--available", Manager::Dnf)]
    #[case("yum", "available", Manager::Yum)]
    fn red_hat_hosts_are_queried_with_their_own_package_manager(
        #[case] program: &str,
        #[case] option: &str,
        #[case] manager: Manager,
    ) {
        let lists = format!(
            "[ \"$3\" = {option} ] || exit 1\necho 'Available Packages'\n\
             echo 'haproxy.x86_64   2.4.22-3.el9   appstream'"
        );
        let rpm = "echo 'installed rabbitmq-server 3.13.7-1.el9'\necho 'package haproxy is not installed'";
        let report = read(&on_host(&[(program, &lists), ("rpm", rpm)])).unwrap();
        assert_eq!(report.manager, Some(manager));
        assert_eq!(report.installed.len(), 1);
        assert_eq!(
            report.candidates,
            [(Package::Haproxy, Shown::new("2.4.22-3.el9"))].into()
        );
    }

    #[rstest]
    #[case("1:4.1.0-1", (4, 1, 0))]
    #[case("4.0.5-6+deb13u1", (4, 0, 5))]
    #[case("3.13.7-1.el9", (3, 13, 7))]
    #[case("4.3.0~rc.1-1", (4, 3, 0))]
    fn package_epoch_and_revision_are_ignored(
        #[case] text: &str,
        #[case] numbers: (u16, u16, u16),
    ) {
        assert_eq!(release(&Shown::new(text)).numbers, numbers);
    }

    #[test]
    fn unknown_package_manager_is_none_and_truncated_output_is_rejected() {
        assert_eq!(read(&on_host(&[])).unwrap().manager, None);
        assert_eq!(read("manager apt\n"), None);
    }
}
