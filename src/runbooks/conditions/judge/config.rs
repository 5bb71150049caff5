//! Checks whether a host's configuration file has the content that a run expects.

use super::packages;
use crate::prelude::*;
use rmqtop_model::{ConfigFile, ConfigKind, Digest, FileContent, Package};

/// The report of `host` on the files of this kind, or why it is missing.
pub(crate) fn report<'m>(
    model: &'m Model,
    host: &HostName,
    kind: ConfigKind,
    now: Moment,
) -> Result<&'m ConfigFile, String> {
    let files = Model::report(&model.config_files, host, SourceKind::ConfigFiles, now);
    let silent = || "the host does not report it".to_owned();
    let report = files.and_then(|files| files.get(&kind).ok_or_else(silent));
    report.map_err(|why| format!("{kind} of {host} is not known: {why}"))
}

/// The file on `host`.
///
/// # Errors
///
/// Fails with a reason if the file is not known, or its program reads several.
pub(crate) fn file<'m>(
    model: &'m Model,
    host: &HostName,
    kind: ConfigKind,
    now: Moment,
) -> Result<&'m FileContent, String> {
    let report = report(model, host, kind, now)?;
    let content = report.content.as_ref();
    // HAProxy has no file yet if it is about to be installed, or if a run installed it and then ended.
    let packages = packages::report(model, host, now);
    let is_new = packages.is_some_and(|it| !it.installed.contains_key(&Package::Haproxy))
        || model.haproxy_is_started(host, now) == Some(false);
    let comes = kind == ConfigKind::Haproxy && is_new;
    if content.is_some_and(|it| !it.is_there && !kind.may_be_missing() && !comes) {
        return Err(format!("there is no {kind} on {host}"));
    }
    content.ok_or_else(|| match report.given.as_slice() {
            [one] => format!("{one} on {host} cannot be read"),
            several => {
                let several = and(several);
                format!(
                    "{host} has several files instead of one {kind}, and rmqtop edits only one: {several}"
                )
            }
        })
}

/// Whether these lines follow each other in a file.
pub(crate) fn has(file: &FileContent, host: &HostName, text: &[String]) -> Judgement {
    let has = file.lines.windows(text.len()).any(|lines| lines == text);
    let not = if has { "" } else { "not " };
    so(has, format!("{} on {host} is {not}as planned", file.path))
}

/// Whether the file matches this digest, byte for byte.
pub(crate) fn is(file: &FileContent, host: &HostName, digest: &Digest) -> Judgement {
    let is_same = file.digest == *digest;
    let not = if is_same { "" } else { "not " };
    let words = format!("{} on {host} is {not}as it was before", file.path);
    so(is_same, words)
}

/// Whether the program has loaded the file since it last changed.
pub(crate) fn is_read(file: &FileContent, host: &HostName) -> Judgement {
    let path = &file.path;
    if file.is_read {
        yes(format!("{path} on {host} is in use"))
    } else {
        no(format!("{path} on {host} has not been read yet"))
    }
}
