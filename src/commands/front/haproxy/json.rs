//! Owns the JSON of a command to `HAProxy`. Its fields are a contract: `socket` was released before
//! `via`, so both are written, and either is read.

use super::{AdminChannel, ServerState, SetServer};
use rmqtop_model::{HaproxyName, SocketPath};
use serde::{Deserialize, Serialize};

/// The fields of a `SetServer`.
#[derive(Serialize, Deserialize)]
pub(super) struct SetServerJson {
    via: Option<AdminChannel>,
    /// Absent if the command goes to the statistics page.
    #[serde(skip_serializing_if = "Option::is_none")]
    socket: Option<SocketPath>,
    backend: HaproxyName,
    server: HaproxyName,
    state: ServerState,
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    is_down: bool,
}

/// The JSON does not say where the command goes.
#[derive(Debug, thiserror::Error)]
#[error("missing field `via`")]
pub(super) struct NoChannel;

impl From<SetServer> for SetServerJson {
    fn from(set: SetServer) -> Self {
        let socket = match &set.via {
            AdminChannel::Socket(path) => Some(path.clone()),
            AdminChannel::Page(_) => None,
        };
        Self {
            via: Some(set.via),
            socket,
            backend: set.backend,
            server: set.server,
            state: set.state,
            is_down: set.is_down,
        }
    }
}

impl TryFrom<SetServerJson> for SetServer {
    type Error = NoChannel;

    fn try_from(json: SetServerJson) -> Result<Self, NoChannel> {
        let socket = json.socket.map(AdminChannel::Socket);
        Ok(Self {
            via: json.via.or(socket).ok_or(NoChannel)?,
            backend: json.backend,
            server: json.server,
            state: json.state,
            is_down: json.is_down,
        })
    }
}
