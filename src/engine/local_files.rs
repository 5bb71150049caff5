//! Looks at the files on this machine that a plan reads or creates.

use crate::input::typed_path;
use crate::model::definitions::Export;
use crate::model::message::export::ExportSummary;
use crate::model::name::VhostName;
use crate::model::text::Shown;
use crate::remote::message_file;

/// The absolute path of a file that can be created.
pub(super) fn new_file(typed: &str) -> Result<String, String> {
    let shown = Shown::new(typed);
    let path = std::path::absolute(typed_path(typed)).map_err(|it| format!("{shown}: {it}"))?;
    if path.symlink_metadata().is_ok() {
        return Err(format!("{shown} exists, and is never overwritten"));
    }
    let folder = path.parent().filter(|_| !typed.ends_with('/'));
    let folder = folder.ok_or_else(|| format!("{shown} names no file"))?;
    // This file has no name, or loses it at once.
    tempfile::tempfile_in(folder)
        .map_err(|it| format!("{shown} cannot be created: {}", it.kind()))?;
    let path = path.into_os_string().into_string();
    path.map_err(|_path| format!("the path of {shown} is not UTF-8"))
}

pub(super) async fn message_file(typed: &str) -> Result<ExportSummary, String> {
    let path = typed_path(typed);
    let checked = tokio::task::spawn_blocking(move || message_file::check(&path)).await;
    checked
        .map_err(|it| it.to_string())?
        .map_err(|it| it.to_string())
}

/// The definitions of one virtual host, or all.
pub(super) fn excerpt(json: &str, vhost: Option<&VhostName>) -> String {
    match vhost.and_then(|it| Some((Export::parse(json).ok()?, it))) {
        Some((export, vhost)) => export.only_of(vhost.0.raw()).into_json(),
        None => json.to_owned(),
    }
}
