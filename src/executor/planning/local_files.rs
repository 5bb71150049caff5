//! Looks at the files on this machine that a plan reads or creates.

use crate::engine::Engine;
use rmqtop_connections::messages::file;
use rmqtop_connections::{Answered, Endpoint, Way, link};
use rmqtop_model::input::{self, FILE_MB, typed_path};
use rmqtop_model::{
    CopyFolder, Export, ExportSummary, Model, NodeState, Shown, VhostName, Withheld, clock,
};
use rmqtop_runbooks::{Action, InputFile};
use std::net::SocketAddr;
use std::time::Duration;
use tokio::time::timeout;

const PORT_LIMIT: Duration = Duration::from_secs(5);

impl Engine {
    /// The folder for copies of purged messages, if the AMQP port of a running member is open to this machine.
    pub fn copy_folder(&self, model: &Model) -> impl Future<Output = Option<CopyFolder>> + use<> {
        let members = model.nodes(clock::now()).into_iter();
        let mut members = members
            .filter(|member| matches!(member.state, NodeState::Running | NodeState::Unknown));
        let port = members.find_map(|member| {
            let (host, (port, _)) = (member.host?, model.message_port(&member.name)?);
            let way = Way::to(&host.name, &self.cluster, &link::observers(&self.links));
            let host = model.inventory.amqp.address_of(host).to_owned();
            Some((way, Endpoint { host, port }))
        });
        let (state, probe) = (self.state.clone(), self.knock.clone());
        async move {
            let (way, port) = port?;
            let is_open = match port.host.parse().ok().filter(|_| way.is_direct()) {
                Some(address) => {
                    timeout(
                        PORT_LIMIT,
                        probe.knock(SocketAddr::new(address, port.port), Answered::ByAnybody),
                    )
                    .await
                        == Ok(true)
                }
                None => way.knock(&port).await.is_ok(),
            };
            is_open.then_some(())?;
            let folder = state.open().ok()?.messages();
            let disk = rustix::fs::statvfs(&folder).ok()?;
            Some(CopyFolder {
                path: folder.into_os_string().into_string().ok()?,
                free: disk.f_bavail.saturating_mul(disk.f_frsize),
            })
        }
    }
}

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
    let checked = tokio::task::spawn_blocking(move || file::check(&path)).await;
    checked
        .map_err(|it| it.to_string())?
        .map_err(|it| it.to_string())
}

/// The largest message that any broker takes, 512 MiB, in MB.
const BODY_MB: u64 = 537;

/// The bytes of the file from which an action takes a body or a password; `-` is standard input.
pub(crate) async fn input_file(action: &Action) -> InputFile {
    let typed = action.input_file()?;
    let path = typed_path(if typed == "-" { "/dev/stdin" } else { &typed });
    let limit = if action.reads_password() {
        FILE_MB
    } else {
        BODY_MB
    };
    let read = tokio::task::spawn_blocking(move || input::read_bytes(path, limit).map(Withheld));
    let read = read
        .await
        .unwrap_or_else(|error| Err(std::io::Error::other(error)));
    Some(read.map_err(|error| format!("{} cannot be read: {error}", Shown::new(&typed))))
}

/// The definitions of one virtual host, or all.
pub(crate) fn excerpt(json: &str, vhost: Option<&VhostName>) -> String {
    match vhost.and_then(|it| Some((Export::parse(json).ok()?, it))) {
        Some((export, vhost)) => export.only_of(vhost.0.raw()).into_json(),
        None => json.to_owned(),
    }
}
