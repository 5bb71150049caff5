//! Connects the way a client does, and waits for a broker to reply. Runs greet the clients' ports with it, and a drill
//! measures the outage. It never publishes or declares, and logs in only where the canary does.

pub mod amqp;
mod any_certificate;
mod protocols;

use crate::config::{Canary, Cluster};
use crate::http::{CONNECT_LIMIT, classify_io};
use crate::link::Observe;
use crate::password::password;
use crate::tls;
use crate::way::{Endpoint, Forward, Found};
use amqp::{HandshakeFailure, KnockLogin};
use futures_util::FutureExt;
use futures_util::future::BoxFuture;
use rmqtop_model::{
    ClientPort, ClientProtocol, FailureKind, GreetingFault, HostName, Offer, PortOwner, PortReply,
    Shown, Vantage,
};
use secrecy::{ExposeSecret, SecretString};
use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Debug;
use std::io;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;
use tokio::io::{AsyncRead, AsyncWrite, BufReader};
use tokio::net::{TcpStream, UnixStream};
use tokio::sync::Mutex;
use tokio::time::timeout;

/// How long a greeting may take, and again its login.
const REPLY_LIMIT: Duration = Duration::from_secs(5);
/// Names no client: a loopback address would get the rights of a local one.
const PROXY_HEADER: &[u8] = b"PROXY TCP4 0.0.0.0 0.0.0.0 1 1\r\n";

/// What counts as an answer.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Answered {
    /// The connection is accepted; a load balancer does that even without a broker.
    ByAnybody,
    /// A broker begins the AMQP handshake. It logs a warning when the probe then disconnects.
    ByBroker,
}

/// Connects as clients do.
pub trait Knock: Debug + Send + Sync {
    /// Whether this address answers. The future may never complete.
    fn knock(&self, at: SocketAddr, answered: Answered) -> BoxFuture<'static, bool>;

    /// Fetches what the next greetings need. Its time does not count against any port.
    fn prepare(&self) -> BoxFuture<'_, ()> {
        std::future::ready(()).boxed()
    }

    /// What `port` offers to a client at `from`. It ends within seconds, and is safe to cancel.
    fn greet<'a>(&'a self, port: &'a ClientPort, from: &'a Vantage) -> BoxFuture<'a, PortReply>;
}

/// Connects over the real network. By default only from here, and without a login.
#[derive(Debug, Default)]
pub struct OverNetwork {
    cluster: Option<Cluster>,
    links: BTreeMap<HostName, Arc<dyn Observe>>,
    /// The canary's.
    password: Mutex<Option<SecretString>>,
}

trait Duplex: AsyncRead + AsyncWrite + Unpin + Send {}

impl<S: AsyncRead + AsyncWrite + Unpin + Send> Duplex for S {}

/// The way to one port.
struct Route<'a> {
    to: Endpoint,
    /// The host that forwards the connection, and its socket on this machine.
    tunnel: Option<(&'a dyn Forward, PathBuf)>,
}

fn refused(words: &str) -> GreetingFault {
    GreetingFault::Refused(Shown::new(words))
}

fn silent() -> GreetingFault {
    GreetingFault::Silent(Shown::new("no answer"))
}

fn untried(words: &str) -> GreetingFault {
    GreetingFault::Untried(Shown::new(words))
}

fn explain(ended: &HandshakeFailure) -> GreetingFault {
    match ended {
        HandshakeFailure::Broken(error) => match classify_io(error) {
            Some((FailureKind::Tls, words)) => refused(&words),
            Some(_) | None => refused("the connection was closed"),
        },
        HandshakeFailure::Unheard => refused("the connection was accepted, but no broker answered"),
        HandshakeFailure::Closed(code, words) => refused(&format!("{code} {words}")),
        HandshakeFailure::Strange => refused("the reply is in another protocol"),
    }
}

impl Route<'_> {
    async fn open(&self, port: &ClientPort) -> Result<Box<dyn Duplex>, GreetingFault> {
        let mut stream: Box<dyn Duplex> = match &self.tunnel {
            Some((_, socket)) => match UnixStream::connect(socket).await {
                Ok(stream) => Box::new(BufReader::new(stream)),
                Err(_gone) => return Err(untried("the SSH connection ended")),
            },
            None => Box::new(BufReader::new(self.connect().await?)),
        };
        if port.is_proxied {
            let sent = protocols::send(&mut stream, PROXY_HEADER).await;
            sent.map_err(|error| explain(&error.into()))?;
        }
        Ok(stream)
    }

    async fn connect(&self) -> Result<TcpStream, GreetingFault> {
        let connecting = TcpStream::connect((self.to.host.as_str(), self.to.port));
        match timeout(CONNECT_LIMIT, connecting).await {
            Ok(Ok(stream)) => {
                let _prompt = stream.set_nodelay(true);
                Ok(stream)
            }
            Ok(Err(error)) if error.kind() == io::ErrorKind::ConnectionRefused => {
                Err(refused("connection refused"))
            }
            Ok(Err(error)) => {
                let words = classify_io(&error).map_or(error.to_string(), |(_, words)| words);
                Err(GreetingFault::Silent(Shown::new(&words)))
            }
            Err(_elapsed) => Err(silent()),
        }
    }

    /// A tunnel accepts every connection and then drops it, whether the port is closed or the host forwards nothing.
    async fn diagnose(&self, reply: PortReply) -> PortReply {
        let Some((forward, _)) = &self.tunnel else {
            return reply;
        };
        match forward.look(&self.to).await {
            Ok(Found::Open) => reply,
            Ok(Found::Closed(FailureKind::Refused, words)) => refused(&words).into(),
            Ok(Found::Closed(_, words)) => GreetingFault::Silent(Shown::new(&words)).into(),
            Err(error) => untried(&error.to_string()).into(),
        }
    }
}

/// The port as it is believed to be, and as it may be instead.
fn variants(port: &ClientPort) -> Vec<ClientPort> {
    let mut other = port.clone();
    if port.is_proxied {
        // Each protocol has a setting of its own.
        other.is_proxied = false;
    } else if port.protocol.is_amqp() && !matches!(port.owner, PortOwner::Member(_)) {
        // `amqp_port` does not say whether clients use TLS.
        other.has_tls = !port.has_tls;
    } else {
        return vec![other];
    }
    vec![port.clone(), other]
}

impl OverNetwork {
    pub fn new(cluster: &Cluster, links: BTreeMap<HostName, Arc<dyn Observe>>) -> Self {
        Self {
            cluster: Some(cluster.clone()),
            links,
            password: Mutex::default(),
        }
    }

    fn canary(&self) -> Option<&Canary> {
        self.cluster.as_ref()?.canary.as_ref()
    }

    async fn route(&self, port: &ClientPort, from: &Vantage) -> Result<Route<'_>, GreetingFault> {
        let to = Endpoint {
            host: port.address.clone(),
            port: port.number,
        };
        let Vantage::Host(host) = from else {
            return Ok(Route { to, tunnel: None });
        };
        let Some(forward) = self.links.get(host).and_then(|link| link.forwards()) else {
            return Err(untried(&format!("there is no SSH connection to {host}")));
        };
        let socket = forward.socket(&to).await;
        let socket = socket.map_err(|error| untried(&error.to_string()))?;
        let tunnel = Some((forward, socket));
        Ok(Route { to, tunnel })
    }

    async fn visit(&self, port: &ClientPort, from: &Vantage) -> PortReply {
        let route = match self.route(port, from).await {
            Ok(route) => route,
            Err(fault) => return fault.into(),
        };
        let mut first = None;
        for port in variants(port) {
            let stream = match route.open(&port).await {
                Ok(stream) => stream,
                Err(fault) => return fault.into(),
            };
            let mut reply = PortReply::default();
            match timeout(REPLY_LIMIT, self.converse(stream, &port, &mut reply.offers)).await {
                Ok(Ok(())) => self.add_login(&route, &port, from, &mut reply).await,
                Ok(Err(ended)) => reply.fault = Some(explain(&ended)),
                Err(_elapsed) => reply.fault = Some(silent()),
            }
            if reply.works() || !reply.is_answer() {
                return reply;
            }
            first.get_or_insert(reply);
        }
        route.diagnose(first.unwrap_or_default()).await
    }

    /// Adds to `offers` as it goes, so that they also show how far a failed greeting got.
    async fn converse(
        &self,
        mut stream: Box<dyn Duplex>,
        port: &ClientPort,
        offers: &mut BTreeSet<Offer>,
    ) -> Result<(), HandshakeFailure> {
        if port.has_tls {
            let canary = self.canary();
            let name = canary.and_then(|canary| canary.tls_name.as_ref());
            let cluster = self.cluster.as_ref();
            let client_cert = canary
                .and_then(|canary| canary.client_cert.as_deref())
                .or_else(|| cluster?.amqp.client_cert.as_deref());
            let name = name.unwrap_or(&port.address);
            stream = Box::new(any_certificate::encrypt(stream, name, client_cert, offers).await?);
        }
        let mechanisms = protocols::greet(stream, port.protocol).await?;
        offers.insert(Offer::Greeting);
        offers.extend((!port.has_tls).then_some(Offer::Plain));
        offers.extend(port.is_proxied.then_some(Offer::ProxyHeader));
        offers.extend(mechanisms.into_iter().map(Offer::Mechanism));
        Ok(())
    }

    /// The canary, if it logs in at this very address and port, and with the same choice of TLS. The configuration
    /// decides that, because the port may come from a journal.
    fn canary_of(&self, port: &ClientPort, from: &Vantage) -> Option<&Canary> {
        let cluster = self.cluster.as_ref()?;
        let canary = cluster.canary.as_ref()?;
        let inventory = &cluster.inventory;
        let at_front = (inventory.amqp_port, canary.tls);
        let (address, (number, has_tls)) = match &port.owner {
            PortOwner::Vip(vip) => (
                inventory.vips.contains(vip).then(|| vip.to_string())?,
                at_front,
            ),
            PortOwner::Balancer(host) => (inventory.host(host)?.address.clone(), at_front),
            PortOwner::Member(node) => (
                inventory.host_of(node)?.address.clone(),
                (Some(canary.broker_port), canary.broker_tls),
            ),
        };
        let is_usual_way = match from {
            Vantage::Here => true,
            Vantage::Host(host) => cluster.via_ssh.contains(host),
        };
        let is_same = port.protocol == ClientProtocol::Amqp091
            && port.address == address
            && Some(port.number) == number
            && port.has_tls == has_tls;
        (is_same && is_usual_way).then_some(canary)
    }

    async fn add_login(
        &self,
        route: &Route<'_>,
        port: &ClientPort,
        from: &Vantage,
        reply: &mut PortReply,
    ) {
        let Some(canary) = self.canary_of(port, from) else {
            return;
        };
        match timeout(REPLY_LIMIT, self.log_in(route, port, canary)).await {
            Ok(Ok(())) => reply.offers.extend([Offer::Login]),
            Ok(Err(fault)) => reply.fault = Some(fault),
            Err(_elapsed) => reply.fault = Some(silent()),
        }
    }

    /// Uses a connection of its own, whose certificate is verified.
    async fn log_in(
        &self,
        route: &Route<'_>,
        port: &ClientPort,
        canary: &Canary,
    ) -> Result<(), GreetingFault> {
        let password = self.password.lock().await.clone();
        let password = password.ok_or_else(|| untried("the canary's password is not available"))?;
        let mut stream = route.open(port).await?;
        if port.has_tls {
            let name = canary.tls_name.as_ref().unwrap_or(&port.address);
            let ca_file = canary.ca_file.as_deref();
            let client_cert = canary.client_cert.as_deref();
            let encrypted = tls::encrypt(stream, name, ca_file, client_cert).await;
            stream = Box::new(encrypted.map_err(|refusal| refused(&refusal.fault.1))?);
        }
        let login = KnockLogin {
            user: &canary.username,
            password: password.expose_secret(),
            vhost: &canary.vhost,
            name: "rmqtop greeting",
        };
        let greeted = amqp::greet(stream, &login).await;
        let (_, mut talk) = greeted.map_err(|ended| explain(&ended))?;
        // A broker with an alarm may no longer read from the connection.
        let _closed = timeout(REPLY_LIMIT / 10, talk.close()).await;
        Ok(())
    }
}

impl Knock for OverNetwork {
    fn knock(&self, at: SocketAddr, answered: Answered) -> BoxFuture<'static, bool> {
        async move {
            let Ok(stream) = TcpStream::connect(at).await else {
                return false;
            };
            answered == Answered::ByAnybody || amqp::start(stream).await.is_ok()
        }
        .boxed()
    }

    fn prepare(&self) -> BoxFuture<'_, ()> {
        async move {
            if let Some(canary) = self.canary()
                && let Ok(fetched) = password(canary.password.clone()).await
            {
                *self.password.lock().await = Some(fetched);
            }
        }
        .boxed()
    }

    fn greet<'a>(&'a self, port: &'a ClientPort, from: &'a Vantage) -> BoxFuture<'a, PortReply> {
        self.visit(port, from).boxed()
    }
}
