//! Stand-ins for a tunnel and a TLS server, for the tests of this crate and of `sources`.

use crate::link::outcome::{Output, RemoteError};
use crate::link::{Lines, Observe};
use crate::way::{Endpoint, Forward, Found, Way};
use futures_util::FutureExt;
use futures_util::future::BoxFuture;
use rmqtop_commands::Read;
use rmqtop_model::{FailureKind, Shown};
use rustls::ServerConfig;
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use std::path::Path;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;
use tokio::net::TcpSocket;
use tokio_rustls::TlsAcceptor;

/// A host that forwards every port to the same socket.
#[derive(Debug, Clone)]
pub struct Tunnel {
    pub socket: Result<PathBuf, RemoteError>,
    pub found: Found,
}

/// A port of 127.0.0.1 that refuses connections. No other test gets it while the socket lives.
pub fn closed_port() -> (TcpSocket, u16) {
    let socket = TcpSocket::new_v4().expect("loopback has a free port");
    socket
        .bind(([127, 0, 0, 1], 0).into())
        .expect("loopback has a free port");
    let port = socket
        .local_addr()
        .expect("loopback has a free port")
        .port();
    (socket, port)
}

pub fn ssh_fault(kind: FailureKind) -> RemoteError {
    RemoteError {
        destination: Shown::new("root@bastion"),
        kind,
        message: Shown::new("the login was refused"),
    }
}

impl Tunnel {
    pub fn way(self) -> Way {
        Way::through(Arc::new(self))
    }
}

impl Forward for Tunnel {
    fn socket<'a>(&'a self, _to: &'a Endpoint) -> BoxFuture<'a, Result<PathBuf, RemoteError>> {
        std::future::ready(self.socket.clone()).boxed()
    }

    fn look<'a>(&'a self, _to: &'a Endpoint) -> BoxFuture<'a, Result<Found, RemoteError>> {
        let found = self.socket.clone().map(|_| self.found.clone());
        std::future::ready(found).boxed()
    }
}

impl Observe for Tunnel {
    fn read<'a>(
        &'a self,
        _read: &'a Read,
        _limit: Duration,
    ) -> BoxFuture<'a, Result<Output, RemoteError>> {
        std::future::ready(Err(ssh_fault(FailureKind::Server))).boxed()
    }

    fn lines<'a>(&'a self, _read: &'a Read) -> BoxFuture<'a, Result<Lines, RemoteError>> {
        std::future::ready(Err(ssh_fault(FailureKind::Server))).boxed()
    }

    fn forwards(&self) -> Option<&dyn Forward> {
        Some(self)
    }
}

pub fn fixture(name: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR"))
        .join("../../tests/fixtures/tls")
        .join(name)
}

/// A server with a self-signed certificate for `mq.example.org`.
pub fn acceptor(file: &str) -> TlsAcceptor {
    let certificate = CertificateDer::from_pem_file(fixture(file)).expect("the fixtures are valid");
    let key = PrivateKeyDer::from_pem_file(fixture("key.pem")).expect("the fixtures are valid");
    let provider = Arc::new(crate::tls::crypto_provider());
    let builder = ServerConfig::builder_with_provider(provider);
    let builder = builder
        .with_safe_default_protocol_versions()
        .expect("the fixtures are valid");
    let config = builder
        .with_no_client_auth()
        .with_single_cert(vec![certificate], key);
    TlsAcceptor::from(Arc::new(config.expect("the fixtures are valid")))
}
