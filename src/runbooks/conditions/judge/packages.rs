//! Checks whether a host has the packages it needs, according to its package manager.

use crate::prelude::*;
use rmqtop_model::{Package, PackageReport};

/// The host's report.
pub(crate) fn report<'m>(
    model: &'m Model,
    host: &HostName,
    now: Moment,
) -> Option<&'m PackageReport> {
    Model::current(&model.packages, host, SourceKind::Packages, now)
}

pub(crate) fn installed(
    model: &Model,
    host: &HostName,
    packages: &[Package],
    now: Moment,
) -> Judgement {
    let report = match Model::report(&model.packages, host, SourceKind::Packages, now) {
        Ok(report) => report,
        Err(why) => return unknown(format!("what is installed on {host} is not known: {why}")),
    };
    let lacks = |package: &&Package| !report.installed.contains_key(package);
    let missing: Vec<&Package> = packages.iter().filter(lacks).collect();
    if missing.is_empty() {
        yes(format!("{} installed on {host}", are(packages)))
    } else {
        no(format!("{} not installed on {host}", are(missing)))
    }
}

fn are<T: ToString>(packages: impl IntoIterator<Item = T>) -> String {
    let names: Vec<String> = packages.into_iter().map(|it| it.to_string()).collect();
    let verb = if names.len() == 1 { "is" } else { "are" };
    format!("{} {verb}", and(names))
}
