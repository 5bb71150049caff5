//! Owns port forwarding over the connection to a host. Each port gets a socket in the master's
//! private directory, so that no other user on this machine can use it. The socket ends with the
//! master.

use super::master::Master;
use super::{Link, OPEN_LIMIT, is_refusal, words};
use crate::link::outcome::RemoteError;
use crate::way::{Endpoint, Forward, Found};
use futures_util::FutureExt;
use futures_util::future::BoxFuture;
use openssh::{Error, ForwardType, Socket};
use rmqtop_model::FailureKind;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;
use tokio::io::AsyncReadExt;
use tokio::net::UnixStream;
use tokio::time::timeout;

/// The host refuses at once if nothing listens at one of its own addresses, and `ssh` then closes
/// the connection. A connection that is still open after this time was accepted.
const CLOSED_WITHIN: Duration = Duration::from_millis(600);

impl Link {
    /// A socket that leads to `to`, and the live master that it belongs to.
    async fn forward(&self, to: &Endpoint) -> Result<(Arc<Master>, PathBuf), RemoteError> {
        let mut lost = None;
        // A connection that died unnoticed is replaced once.
        for _attempt in 0..2 {
            let master = self.master().await.map_err(|error| of_the_way(&error))?;
            let opened = async {
                // A dead master's socket would refuse connections, which would look like a closed
                // port.
                master.session.check().await?;
                master.socket_to(to).await
            };
            match timeout(OPEN_LIMIT, opened).await {
                Ok(Ok(socket)) => return Ok((master, socket)),
                Ok(Err(Error::SshMux(refusal))) if is_refusal(&refusal.to_string()) => {
                    let text = format!("no forwarding to {to}: {refusal}");
                    return Err(self.target.error(FailureKind::Forward, text));
                }
                Ok(Err(_dead)) => lost = Some(self.lost(&master)),
                Err(_elapsed) => lost = Some(self.half_open(&master)),
            }
        }
        let unknown = || {
            self.target
                .error(FailureKind::Lost, "the connection was lost")
        };
        Err(of_the_way(&lost.unwrap_or_else(unknown)))
    }

    async fn look_at(&self, to: &Endpoint) -> Result<Found, RemoteError> {
        let (master, socket) = self.forward(to).await?;
        let logged = master.read_log().len();
        let Ok(mut stream) = UnixStream::connect(socket).await else {
            return Err(of_the_way(&self.lost(&master)));
        };
        match timeout(CLOSED_WITHIN, stream.read_u8()).await {
            Err(_elapsed) => return Ok(Found::Open),
            Ok(Ok(_greeting)) => return Ok(Found::Open),
            Ok(Err(_closed)) => {}
        }
        let log = master.read_log();
        match words::why_closed(log.get(logged..).unwrap_or_default()) {
            Some((FailureKind::Forward, text)) => {
                Err(self.target.error(FailureKind::Forward, text))
            }
            Some((kind, text)) => Ok(Found::Closed(kind, text)),
            None => match timeout(OPEN_LIMIT, master.session.check()).await {
                // The listener accepted the connection and closed it.
                Ok(Ok(())) => Ok(Found::Open),
                Ok(Err(_)) | Err(_) => Err(of_the_way(&self.lost(&master))),
            },
        }
    }
}

/// What an SSH failure implies for the forwarded ports: a host that does not answer is down on all
/// ports, but a refused login or a closed SSH port says nothing about the others.
fn of_the_way(error: &RemoteError) -> RemoteError {
    let says_nothing = matches!(
        error.kind,
        FailureKind::Refused | FailureKind::HostKey | FailureKind::Login | FailureKind::Server
    );
    RemoteError {
        kind: if says_nothing {
            FailureKind::Forward
        } else {
            error.kind
        },
        ..error.clone()
    }
}

impl Forward for Link {
    fn socket<'a>(&'a self, to: &'a Endpoint) -> BoxFuture<'a, Result<PathBuf, RemoteError>> {
        async { self.forward(to).await.map(|(_, socket)| socket) }.boxed()
    }

    fn look<'a>(&'a self, to: &'a Endpoint) -> BoxFuture<'a, Result<Found, RemoteError>> {
        self.look_at(to).boxed()
    }
}

impl Master {
    /// The socket that leads to `to`, created on first use.
    async fn socket_to(&self, to: &Endpoint) -> Result<PathBuf, Error> {
        let mut sockets = self.sockets.lock().await;
        if let Some(socket) = sockets.get(to) {
            return Ok(socket.clone());
        }
        let socket = self.new_socket();
        let far = Socket::new(to.host.as_str(), to.port);
        self.session
            .request_port_forward(ForwardType::Local, socket.as_path(), far)
            .await?;
        sockets.insert(to.clone(), socket.clone());
        Ok(socket)
    }
}
