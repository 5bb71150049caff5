//! Owns the AMQP handshake that proves clients can connect: connect, log in, open a channel, close.
//! With `round_trip` it also sends a message, unless the session is read-only. There is at most one connection per target, and it closes when
//! the poll ends.

mod dates;
mod trip;

use crate::management::Api;
use crate::source::AskOne;
use rmqtop_commands::Salt;
use rmqtop_connections::http::{CONNECT_LIMIT, classify_io};
use rmqtop_connections::knock::amqp::greet;
use rmqtop_connections::password::password;
use rmqtop_connections::{
    Canary, Cluster, Endpoint, HandshakeFailure, KnockLogin, Observe, TlsRefusal, Way, tls,
};
use rmqtop_model::{
    CanaryReport, FailureKind, HostEntry, HostName, MayProbe, NodeName, Payload, RoundTrip, Shown,
    SourceFailure, SourceId, SourceKind, Validity,
};
use secrecy::ExposeSecret;
use std::collections::BTreeMap;
use std::net::IpAddr;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::{TcpStream, UnixStream};
use tokio::time::{Instant, timeout};

/// How long the work after a result may take: naming the member, and closing the connection.
const AFTERWARDS: Duration = Duration::from_millis(400);

/// A round trip ends this long after the poll began, so that it does not delay a survey.
const TRIP_ENDS: Duration = Duration::from_secs(3);
/// With less time left, a missing answer would prove nothing.
const SHORTEST_TRIP: Duration = Duration::from_millis(1500);

/// One poll.
struct CanaryAttempt<'a> {
    login: KnockLogin<'a>,
    begun: Instant,
}

/// The means for a round trip.
#[derive(Debug)]
struct Trips {
    may_probe: MayProbe,
    /// Says on which member a queue is.
    api: Arc<Api>,
    /// Whether the API's user has no access to the canary's virtual host. The broker logs every attempt.
    is_barred: AtomicBool,
}

/// A target for clients: a VIP, a load balancer's own address, or a broker.
#[derive(Debug)]
pub(crate) struct Handshake {
    /// Whether it connects through the VIP or a load balancer, or directly to a broker.
    kind: SourceKind,
    /// `vip`, or the host of the load balancer or broker.
    target: HostName,
    at: Endpoint,
    way: Way,
    /// Whether the address is a VIP, which another host may hold.
    is_vip: bool,
    /// Whether the target speaks TLS.
    is_encrypted: bool,
    settings: Canary,
    /// `None` if no message may be sent.
    trips: Option<Arc<Trips>>,
    /// The password for the next handshake.
    fetched: tokio::sync::Mutex<Option<secrecy::SecretString>>,
}

impl Handshake {
    async fn password(&self) -> Result<secrecy::SecretString, SourceFailure> {
        let password = password(self.settings.password.clone()).await;
        password.map_err(|fault| SourceFailure::at(fault.kind, "canary", &fault.words))
    }

    /// All handshakes: at each VIP, with each load balancer, and with each broker.
    pub(crate) fn all(
        cluster: &Cluster,
        links: &BTreeMap<HostName, Arc<dyn Observe>>,
        api: &Arc<Api>,
    ) -> Vec<Self> {
        let inventory = &cluster.inventory;
        let Some(settings) = &cluster.canary else {
            return Vec::new();
        };
        let trips = Trips::of(cluster, settings, api);
        let with = |kind, entry: &HostEntry, port| Self {
            kind,
            target: entry.name.clone(),
            at: Endpoint {
                host: entry.address.clone(),
                port,
            },
            way: Way::to(&entry.name, cluster, links),
            is_vip: false,
            is_encrypted: if kind == SourceKind::DirectCanary {
                settings.broker_tls
            } else {
                settings.tls
            },
            settings: settings.clone(),
            trips: trips.clone(),
            fetched: None.into(),
        };
        let mut all = Vec::new();
        if let Some(port) = inventory.amqp_port {
            let balancers = inventory.balancers();
            all.extend(balancers.map(|(host, _)| with(SourceKind::Canary, host, port)));
            let at_vip = |vip: &IpAddr| {
                Some(Self {
                    kind: SourceKind::Canary,
                    target: inventory.canary_of(*vip)?,
                    at: Endpoint {
                        host: vip.to_string(),
                        port,
                    },
                    way: Way::to_vips(cluster, links),
                    is_vip: true,
                    is_encrypted: settings.tls,
                    settings: settings.clone(),
                    trips: trips.clone(),
                    fetched: None.into(),
                })
            };
            all.extend(inventory.vips.iter().filter_map(at_vip));
        }
        let brokers = inventory
            .nodes()
            .filter(|(host, _)| is_alone(host, cluster));
        let port = settings.broker_port;
        all.extend(brokers.map(|(host, _)| with(SourceKind::DirectCanary, host, port)));
        all
    }
}

/// If two brokers share an address, there is no way to tell which one answered.
fn is_alone(host: &HostEntry, cluster: &Cluster) -> bool {
    let nodes = cluster.inventory.nodes();
    nodes
        .filter(|(other, _)| other.machine == host.machine)
        .count()
        < 2
}

impl Trips {
    fn of(cluster: &Cluster, settings: &Canary, api: &Arc<Api>) -> Option<Arc<Self>> {
        let (api, is_barred) = (Arc::clone(api), AtomicBool::new(false));
        let may_probe = cluster.may_probe.filter(|_| settings.round_trip)?;
        Some(Arc::new(Self {
            may_probe,
            api,
            is_barred,
        }))
    }

    /// The member that serves a connection: AMQP does not say, but an exclusive queue lives there.
    async fn member(&self, vhost: &str, queue: &str) -> Option<NodeName> {
        if self.is_barred.load(Ordering::Relaxed) {
            return None;
        }
        let home = timeout(AFTERWARDS, self.api.home_of(vhost, queue))
            .await
            .ok()?;
        let is_barred = home
            .as_ref()
            .is_err_and(|it| it.kind == FailureKind::Forbidden);
        self.is_barred.fetch_or(is_barred, Ordering::Relaxed);
        home.ok()?
    }
}

impl AskOne for Handshake {
    async fn fetch_password(&self) -> Result<(), SourceFailure> {
        *self.fetched.lock().await = Some(self.password().await?);
        Ok(())
    }

    fn source(&self) -> SourceId {
        SourceId::new(self.kind, self.target.clone())
    }

    async fn ask(&self) -> Result<Payload, SourceFailure> {
        let begun = Instant::now();
        let fetched = self.fetched.lock().await.take();
        let password = match fetched {
            Some(password) => password,
            None => self.password().await?,
        };
        let name = format!("rmqtop canary {}", self.target);
        let login = KnockLogin {
            user: &self.settings.username,
            password: password.expose_secret(),
            vhost: &self.settings.vhost,
            name: &name,
        };
        let attempt = CanaryAttempt { login, begun };
        let socket = self.way.socket(&self.at).await;
        let socket = socket.map_err(|error| self.fault((error.kind, error.to_string())))?;
        let report = match socket {
            None => self.greet_directly(&attempt).await?,
            Some(socket) => self.greet_through(&socket, &attempt).await?,
        };
        Ok(if self.kind == SourceKind::DirectCanary {
            Payload::DirectCanary(report)
        } else {
            Payload::Canary(report)
        })
    }

    fn place(&self) -> String {
        format!("AMQP {}", self.at)
    }

    async fn is_open(&self) -> bool {
        // Through SSH we cannot tell whether another host's address accepts connections.
        let can_tell = self.way.is_direct() || !self.is_vip;
        can_tell && self.way.knock(&self.at).await.is_ok()
    }
}

impl Handshake {
    /// Does the handshake over TCP.
    async fn greet_directly(
        &self,
        attempt: &CanaryAttempt<'_>,
    ) -> Result<CanaryReport, SourceFailure> {
        let begun = Instant::now();
        let stream = timeout(
            CONNECT_LIMIT,
            TcpStream::connect((self.at.host.as_str(), self.at.port)),
        )
        .await;
        let late = format!("no answer within {} s", CONNECT_LIMIT.as_secs());
        let stream = stream.map_err(|_elapsed| self.fault((FailureKind::Timeout, late)))?;
        let stream = stream.map_err(|error| {
            // Any other error means that the name does not resolve.
            let other = || (FailureKind::Unreachable, error.to_string());
            self.fault(classify_io(&error).unwrap_or_else(other))
        })?;
        let connect = begun.elapsed();
        let greeted = self.greet_over(stream, attempt).await;
        let greeted = greeted.map_err(|refusal| self.fault(refusal))?;
        Ok(CanaryReport {
            connect: Some(connect),
            took: connect + greeted.took,
            ..greeted
        })
    }

    /// Does the handshake through the SSH connection behind `socket`.
    async fn greet_through(
        &self,
        socket: &Path,
        attempt: &CanaryAttempt<'_>,
    ) -> Result<CanaryReport, SourceFailure> {
        let greeted = match UnixStream::connect(socket).await {
            Ok(stream) => self.greet_over(stream, attempt).await,
            Err(_gone) => Err((FailureKind::Lost, "the SSH connection ended".to_owned()).into()),
        };
        let (kind, words) = match greeted {
            Ok(greeted) => return Ok(greeted),
            Err(refusal) if dates::lapse(&refusal).is_some() => return Err(self.fault(refusal)),
            Err(refusal) => refusal.fault,
        };
        // The local socket accepts every connection and merely drops it if the port is closed, so
        // ask the host.
        if matches!(kind, FailureKind::Lost | FailureKind::Tls)
            && let Err(fault) = self.way.knock(&self.at).await
        {
            return Err(self.fault((fault.kind, fault.words)));
        }
        // The VIP may have no holder, in which case nothing accepted the connection.
        let is_unsure = self.is_vip && kind == FailureKind::Lost;
        let cut = || "the connection was cut before a channel was open".to_owned();
        Err(self.fault((kind, if is_unsure { cut() } else { words })))
    }

    async fn greet_over<S: AsyncRead + AsyncWrite + Unpin>(
        &self,
        stream: S,
        attempt: &CanaryAttempt<'_>,
    ) -> Result<CanaryReport, TlsRefusal> {
        let (begun, settings) = (Instant::now(), &self.settings);
        if !self.is_encrypted {
            return self.visit(stream, attempt, begun, None).await;
        }
        let name = settings.tls_name.as_ref().unwrap_or(&self.at.host);
        let (ca_file, own) = (settings.ca_file.as_deref(), settings.client_cert.as_deref());
        let stream = tls::encrypt(stream, name, ca_file, own).await?;
        let certificate = dates::validity(&stream);
        self.visit(stream, attempt, begun, certificate).await
    }

    /// Opens a channel, makes the round trip if there is one, and closes the connection.
    async fn visit<S: AsyncRead + AsyncWrite + Unpin>(
        &self,
        stream: S,
        attempt: &CanaryAttempt<'_>,
        begun: Instant,
        certificate: Option<Validity>,
    ) -> Result<CanaryReport, TlsRefusal> {
        let (host, mut talk) = greet(stream, &attempt.login)
            .await
            .map_err(|ended| explain(&ended))?;
        let took = begun.elapsed();
        let mut round_trip = None;
        let left = TRIP_ENDS.saturating_sub(attempt.begun.elapsed());
        if let Some(trips) = self.trips.as_ref().filter(|_| left >= SHORTEST_TRIP) {
            let queue = format!("rmqtop.canary.{}", Salt::new().as_str());
            let mut trip = trip::round_trip(&mut talk, trips.may_probe, &queue, left).await;
            if let RoundTrip::Done { by, .. } = &mut trip {
                *by = trips.member(attempt.login.vhost, &queue).await;
            }
            round_trip = Some(trip);
        }
        // The result is known, and a broker that blocks this connection no longer reads from it.
        drop(timeout(AFTERWARDS, talk.close()).await);
        let shown = |text: Option<String>| text.map(|text| Shown::new(&text));
        Ok(CanaryReport {
            connect: None,
            took,
            cluster_name: shown(host.cluster_name),
            version: shown(host.version),
            certificate,
            round_trip,
        })
    }

    fn fault(&self, refusal: impl Into<TlsRefusal>) -> SourceFailure {
        let refusal = refusal.into();
        let lapse = dates::lapse(&refusal);
        let (kind, words) = refusal.fault;
        SourceFailure {
            lapse,
            ..SourceFailure::at(kind, &AskOne::place(self), &words)
        }
    }
}

fn explain(ended: &HandshakeFailure) -> (FailureKind, String) {
    match ended {
        HandshakeFailure::Broken(error) => {
            classify_io(error).unwrap_or_else(|| (FailureKind::Lost, error.to_string()))
        }
        HandshakeFailure::Unheard => {
            let words = "the connection was accepted, and closed before a broker answered";
            (FailureKind::Lost, words.to_owned())
        }
        HandshakeFailure::Closed(code, words) => {
            let kind = match code {
                // ACCESS_REFUSED: user or password; NOT_ALLOWED: the virtual host.
                403 => FailureKind::Unauthorized,
                530 => FailureKind::Forbidden,
                _ => FailureKind::Server,
            };
            (kind, format!("{code} {words}"))
        }
        HandshakeFailure::Strange => {
            let words = "the service on that port is not a broker, or expects TLS";
            (FailureKind::Malformed, words.to_owned())
        }
    }
}

#[cfg(test)]
mod tests {
    use super::Handshake;
    use crate::source::AskOne;
    use rmqtop_connections::doubles::{Tunnel, ssh_fault};
    use rmqtop_connections::{Canary, Endpoint, Found, SecretSource, Way};
    use rmqtop_model::{FailureKind, HostName, SourceKind};
    use rstest::rstest;
    use tokio::net::{TcpListener, UnixListener};

    fn to(port: u16) -> Handshake {
        Handshake {
            kind: SourceKind::Canary,
            target: HostName::parse("lb1").unwrap(),
            at: Endpoint {
                host: "127.0.0.1".to_owned(),
                port,
            },
            way: Way::default(),
            is_vip: false,
            is_encrypted: false,
            settings: Canary {
                username: "canary".to_owned(),
                password: SecretSource::Command(vec!["echo".to_owned(), "word".to_owned()]),
                vhost: "/".to_owned(),
                tls: false,
                tls_name: None,
                ca_file: None,
                broker_port: port,
                broker_tls: false,
                client_cert: None,
                round_trip: false,
            },
            trips: None,
            fetched: None.into(),
        }
    }

    #[tokio::test]
    async fn the_failing_layer_is_reported() {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let port = listener.local_addr().unwrap().port();
        let handshake = to(port);
        let closes = async { drop(listener.accept().await) };
        let (asked, ()) = tokio::join!(handshake.ask(), closes);
        let failure = asked.unwrap_err();
        assert_eq!(failure.kind, FailureKind::Lost);
        let words = "accepted, and closed before a broker answered";
        assert!(failure.to_string().ends_with(words), "{failure}");
        assert!(
            handshake.is_open().await,
            "so that silence is told from a dead host"
        );
        drop(listener);
        assert_eq!(
            handshake.ask().await.unwrap_err().kind,
            FailureKind::Refused
        );
    }

    /// The socket accepts every connection, whatever is behind it.
    #[rstest]
    #[case::closed_port(
        Found::Closed(FailureKind::Refused, "connection refused".to_owned()),
        FailureKind::Refused,
        "AMQP 127.0.0.1:5672: connection refused"
    )]
    #[case::no_broker(
        Found::Open,
        FailureKind::Lost,
        "AMQP 127.0.0.1:5672: the connection was accepted, and closed before a broker answered"
    )]
    #[tokio::test]
    async fn cut_ssh_tunnel_is_diagnosed_by_probing_from_the_host(
        #[case] found: Found,
        #[case] kind: FailureKind,
        #[case] words: &str,
        #[values(false, true)] is_encrypted: bool,
    ) {
        let dir = tempfile::tempdir().unwrap();
        let socket = dir.path().join("port-0");
        let listener = UnixListener::bind(&socket).unwrap();
        tokio::spawn(async move { while listener.accept().await.is_ok() {} });
        let is_closed = found != Found::Open;
        let mut handshake = to(5672);
        handshake.is_encrypted = is_encrypted;
        handshake.settings.tls_name = is_encrypted.then(|| "mq.example.org".to_owned());
        handshake.way = Tunnel {
            socket: Ok(socket),
            found,
        }
        .way();
        let failure = handshake.ask().await.unwrap_err();
        if is_closed || !is_encrypted {
            assert_eq!((failure.kind, failure.to_string().as_str()), (kind, words));
        } else {
            assert_eq!(failure.kind, FailureKind::Tls, "{failure}");
        }
        assert_eq!(handshake.is_open().await, !is_closed);
        handshake.is_vip = true;
        assert!(!handshake.is_open().await, "nobody can tell");
    }

    #[tokio::test]
    async fn an_ssh_failure_is_not_blamed_on_the_broker() {
        let mut handshake = to(5672);
        handshake.way = Tunnel {
            socket: Err(ssh_fault(FailureKind::Forward)),
            found: Found::Open,
        }
        .way();
        let failure = handshake.ask().await.unwrap_err();
        assert_eq!(failure.kind, FailureKind::Forward);
        let words = "AMQP 127.0.0.1:5672: ssh root@bastion: the login was refused";
        assert_eq!(failure.to_string(), words);
    }
}
