//! Owns requests that are tunnelled through a host's SSH connection. Only the transport differs:
//! the URL, certificate names and error messages all use the real address.

#[cfg(test)]
mod tests;

use super::url::{origin, subject};
use super::{HttpClient, Ready, http_client};
use rmqtop_connections::{Endpoint, Way};
use rmqtop_model::{FailureKind, SourceFailure};
use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::Arc;
use tokio::sync::Mutex;

/// The client for each server, with the socket that forwards to it. The sockets change when SSH
/// reconnects.
pub(super) type Forwarded = Arc<Mutex<BTreeMap<String, (PathBuf, reqwest::Client)>>>;

impl HttpClient {
    /// How the server of `url` is reached, if not directly.
    pub(super) fn way(&self, url: &str) -> Option<&Way> {
        let way = self.ways.get(origin(url));
        way.filter(|way| !way.is_direct())
    }

    /// The HTTP client that connects to the server of `url`.
    pub(super) async fn http(
        &self,
        ready: &Ready,
        url: &str,
    ) -> Result<reqwest::Client, SourceFailure> {
        let (Some(way), Some(to)) = (self.way(url), Endpoint::of(url)) else {
            return Ok(ready.http.clone());
        };
        let socket = way.socket(&to).await.map_err(|error| {
            let text = format!("{}: {error}", subject(url));
            SourceFailure::new(error.kind, text)
        })?;
        let Some(socket) = socket else {
            return Ok(ready.http.clone());
        };
        let mut made = ready.forwarded.lock().await;
        match made.get(origin(url)) {
            Some((at, client)) if *at == socket => Ok(client.clone()),
            Some(_) | None => {
                let client = http_client(self.trust.clone(), Some(socket.clone())).await?;
                made.insert(origin(url).to_owned(), (socket, client.clone()));
                Ok(client)
            }
        }
    }

    /// Explains a failed forwarded request from `kind` and `words`. The local socket accepts every
    /// connection, so the host checks whether anything listens on the port.
    pub(super) async fn explain_forwarded(
        &self,
        url: &str,
        kind: FailureKind,
        words: &str,
    ) -> SourceFailure {
        let (kind, words) = match (self.knock(url).await, kind) {
            (Some(Err(fault)), _) => (fault.kind, fault.words),
            (Some(Ok(())), FailureKind::Timeout) => {
                let words = format!("it accepted the connection; {words}");
                (FailureKind::Mute, words)
            }
            // The socket is gone, not the server.
            (_, FailureKind::Refused | FailureKind::Unreachable) => {
                let words = "the SSH connection ended before the answer was complete";
                (FailureKind::Lost, words.to_owned())
            }
            (_, kind) => (kind, words.to_owned()),
        };
        SourceFailure::new(kind, format!("{}: {words}", subject(url)))
    }
}
