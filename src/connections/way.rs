//! Owns the route to a host's ports: direct, or through its SSH connection (`via_ssh`) if this
//! machine can reach nothing else. Callers keep using the real address for names, certificates and
//! messages; only the connection is redirected.

#[cfg(test)]
mod tests;

use crate::config::Cluster;
use crate::http::{self, HttpFault};
use crate::link::Observe;
use crate::link::outcome::RemoteError;
use crate::tls::{self, TlsRefusal};
use futures_util::future::{BoxFuture, select_ok};
use rmqtop_model::{FailureKind, HostName};
use std::collections::BTreeMap;
use std::future::ready;
use std::net::Ipv4Addr;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::{fmt, io};
use tokio::io::{AsyncRead, AsyncWrite, copy_bidirectional_with_sizes};
use tokio::net::{TcpListener, TcpStream, UnixStream};
use tokio::time::timeout;

/// The address of a port, as it is configured. A forwarding host connects to the same address.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Endpoint {
    /// Name or address, without brackets.
    pub host: String,
    /// Port.
    pub port: u16,
}

impl fmt::Display for Endpoint {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.host.contains(':') {
            write!(f, "[{}]:{}", self.host, self.port)
        } else {
            write!(f, "{}:{}", self.host, self.port)
        }
    }
}

impl Endpoint {
    /// The endpoint of a URL; `None` if it has none.
    pub fn of(url: &str) -> Option<Self> {
        let url = reqwest::Url::parse(url).ok()?;
        Some(Self {
            host: url.host_str()?.trim_matches(['[', ']']).to_owned(),
            port: url.port_or_known_default()?,
        })
    }
}

/// The state of a forwarded port, as seen from the host.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Found {
    /// It accepts connections.
    Open,
    /// It does not, with the reason as a lower-case fragment.
    Closed(FailureKind, String),
}

/// Forwards connections to ports, over the connection to a host. A failure of that connection says
/// nothing about the port, and never has the kind `Refused`.
pub trait Forward: Send + Sync {
    /// A socket on this machine whose connections arrive at `to`. Valid while the connection to the
    /// host lasts, so it is asked for before each use.
    fn socket<'a>(&'a self, to: &'a Endpoint) -> BoxFuture<'a, Result<PathBuf, RemoteError>>;

    /// Whether anything listens at `to`, which is an address of the host itself. The socket accepts
    /// every connection, so it cannot tell.
    fn look<'a>(&'a self, to: &'a Endpoint) -> BoxFuture<'a, Result<Found, RemoteError>>;
}

/// How ports are reached: directly, or through any of these hosts.
#[derive(Debug, Clone, Default)]
pub struct Way(Vec<Arc<dyn Observe>>);

impl Way {
    /// The route to the ports of `host`.
    pub fn to(
        host: &HostName,
        cluster: &Cluster,
        links: &BTreeMap<HostName, Arc<dyn Observe>>,
    ) -> Self {
        let link = links.get(host).filter(|_| cluster.via_ssh.contains(host));
        Self(link.cloned().into_iter().collect())
    }

    /// The route to the VIPs. They are reached directly only if a host that may hold them is.
    pub fn to_vips(cluster: &Cluster, links: &BTreeMap<HostName, Arc<dyn Observe>>) -> Self {
        if !cluster.has_vips_via_ssh() {
            return Self::default();
        }
        let hosts = cluster.inventory.vrrp_hosts();
        Self(
            hosts
                .filter_map(|host| links.get(&host.name).cloned())
                .collect(),
        )
    }

    /// Through this host.
    pub fn through(link: Arc<dyn Observe>) -> Self {
        Self(vec![link])
    }

    pub fn is_direct(&self) -> bool {
        self.0.is_empty()
    }

    /// The socket that leads to `to`, through the first host that answers; `None` if the port is
    /// reached directly.
    pub async fn socket(&self, to: &Endpoint) -> Result<Option<PathBuf>, RemoteError> {
        let sockets = self.0.iter().filter_map(|link| link.forwards());
        let sockets: Vec<_> = sockets.map(|forward| forward.socket(to)).collect();
        if sockets.is_empty() {
            return Ok(None);
        }
        select_ok(sockets).await.map(|(socket, _)| Some(socket))
    }

    /// Connects and disconnects. The error does not name the port.
    pub async fn knock(&self, to: &Endpoint) -> Result<(), HttpFault> {
        let looks = self.0.iter().filter_map(|link| link.forwards());
        let looks: Vec<_> = looks.map(|forward| forward.look(to)).collect();
        if looks.is_empty() {
            return knock_directly(to).await;
        }
        match select_ok(looks).await {
            Ok((Found::Open, _)) => Ok(()),
            Ok((Found::Closed(kind, words), _)) => Err(HttpFault::new(kind, words)),
            Err(error) => Err(HttpFault::from(error)),
        }
    }

    /// The address through which a TCP-only client reaches `to`. Valid for one connection, within
    /// seconds.
    pub async fn once(&self, to: &Endpoint) -> Result<Endpoint, HttpFault> {
        match self.socket(to).await? {
            Some(socket) => relay(async move { UnixStream::connect(&socket).await }).await,
            None => Ok(to.clone()),
        }
    }

    /// Like `once`, for a client without TLS where `to` requires it.
    pub(crate) async fn once_encrypted(
        &self,
        to: &Endpoint,
        ca_file: Option<&Path>,
        client_cert: Option<&Path>,
    ) -> Result<Endpoint, HttpFault> {
        let lost = |error: io::Error| {
            let kind = http::io_kind(&error).unwrap_or(FailureKind::Unreachable);
            HttpFault::new(kind, error.to_string())
        };
        let broken = |refusal: TlsRefusal| HttpFault::new(refusal.fault.0, refusal.fault.1);
        if let Some(socket) = self.socket(to).await? {
            let far = UnixStream::connect(&socket).await.map_err(lost)?;
            let far = tls::encrypt(far, &to.host, ca_file, client_cert).await;
            return relay(ready(Ok(far.map_err(broken)?))).await;
        }
        let far = TcpStream::connect((to.host.as_str(), to.port)).await;
        let far = far.and_then(|far| far.set_nodelay(true).map(|()| far));
        let far = tls::encrypt(far.map_err(lost)?, &to.host, ca_file, client_cert).await;
        relay(ready(Ok(far.map_err(broken)?))).await
    }
}

/// How many bytes a relay passes on at once.
const BUFFER: usize = 64 << 10;

/// A local port that relays to `far`. Accepts one connection, within seconds.
pub(crate) async fn relay<S>(
    far: impl Future<Output = io::Result<S>> + Send + 'static,
) -> Result<Endpoint, HttpFault>
where
    S: AsyncRead + AsyncWrite + Send + Unpin + 'static,
{
    let local = |error| {
        let text = format!("no free local port for a forwarded connection: {error}");
        HttpFault::new(FailureKind::Local, text)
    };
    let host = Ipv4Addr::LOCALHOST;
    let listener = TcpListener::bind((host, 0)).await.map_err(local)?;
    let port = listener.local_addr().map_err(local)?.port();
    tokio::spawn(async move {
        let accepted = timeout(http::CONNECT_LIMIT, listener.accept()).await;
        // Nobody else on this machine can connect after this.
        drop(listener);
        if let Ok(Ok((mut near, _))) = accepted
            && let Ok(mut far) = far.await
        {
            // A request must not wait for the answer to the one before it.
            let _prompt = near.set_nodelay(true);
            // Both ends notice when the connection closes.
            let _over = copy_bidirectional_with_sizes(&mut near, &mut far, BUFFER, BUFFER).await;
        }
    });
    Ok(Endpoint {
        host: host.to_string(),
        port,
    })
}

async fn knock_directly(to: &Endpoint) -> Result<(), HttpFault> {
    let connected = TcpStream::connect((to.host.as_str(), to.port));
    match timeout(http::CONNECT_LIMIT, connected).await {
        Ok(Ok(accepted)) => {
            // After an orderly close HAProxy still connects to a broker, and counts an error there.
            let _resets = accepted.set_zero_linger();
            Ok(())
        }
        Ok(Err(error)) => {
            let (kind, words) = http::classify_io(&error)
                .unwrap_or_else(|| (FailureKind::Unreachable, error.to_string()));
            Err(HttpFault::new(kind, words))
        }
        Err(_elapsed) => {
            let text = format!("no connection within {} s", http::CONNECT_LIMIT.as_secs());
            Err(HttpFault::new(FailureKind::Timeout, text))
        }
    }
}
