//! Opens an AMQP connection, and hands it out only if it belongs to the cluster of the plan. Every operation on
//! messages connects here.

use super::identity::{self, Witness};
use super::relay::{self, Relay};
use super::short_strings::StandIns;
use crate::config::secret::SecretSource;
use crate::config::{Cluster, NoTarget, OtherClusters};
use crate::http::HttpFault;
use crate::http::identity::Identity;
use crate::http::management::ApiWriter;
use crate::link;
use crate::messages::{CLOSE, Courier};
use crate::password::password;
use crate::trace::Trace;
use crate::way::Endpoint;
use lapin::uri::{AMQPAuthority, AMQPQueryString, AMQPScheme, AMQPUri, AMQPUserInfo};
use lapin::{Connection, ConnectionProperties};
use rmqtop_commands::{AmqpAddress, ApiAddress, OtherCluster, Permit};
use rmqtop_model::{AddressOrigin, FailureKind, HostEntry, Shown, VhostName};
use secrecy::ExposeSecret;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::{sleep, timeout};

/// The time limit for reaching the broker, and again for logging in.
const CONNECT: Duration = Duration::from_secs(10);
/// How long a broken connection is left to report its own reason.
const GRACE: Duration = Duration::from_secs(1);

const ADVICE: &str =
    "give the cluster's AMQP address with --amqp-url amqp://HOST:PORT (amqps:// for TLS)";

/// The AMQP password and TLS certificates.
#[derive(Debug, Clone)]
pub(crate) struct AmqpLogin {
    password: SecretSource,
    ca_file: Option<PathBuf>,
    client_cert: Option<PathBuf>,
    /// The host that the operator has named for AMQP; `None` if rmqtop guesses.
    named_host: Option<String>,
    others: OtherClusters,
}

impl AmqpLogin {
    /// The management API's login, unless the configuration has a separate one for AMQP.
    pub(crate) fn of(cluster: &Cluster, host: &HostEntry) -> Self {
        let (own, entry) = (cluster.amqp.clone(), &cluster.inventory.amqp);
        let is_named = entry.origin() != Some(AddressOrigin::Guess);
        Self {
            password: own
                .password
                .unwrap_or_else(|| cluster.management.password.clone()),
            ca_file: own.ca_file,
            client_cert: own.client_cert,
            named_host: is_named.then(|| entry.address_of(host).to_owned()),
            others: cluster.others.clone(),
        }
    }
}

/// Why there is no connection. Nothing was consumed, published or changed.
#[derive(Debug, thiserror::Error)]
pub(crate) enum ConnectError {
    #[error("{}; if that is the wrong address, {ADVICE}", .0.words)]
    Unreachable(HttpFault),
    #[error("{}", .0.words)]
    Login(HttpFault),
    #[error(
        "this is another broker ({0}) than that of the management API, and it got no password; {ADVICE}"
    )]
    OtherName(Shown),
    #[error("this is another broker than that of the management API; {ADVICE}")]
    OtherBroker,
    #[error(
        "this address is a guess, and nothing shows that it is the broker of the management API; {ADVICE}"
    )]
    Unproved,
    #[error(transparent)]
    NoTarget(#[from] NoTarget),
    #[error("your configuration no longer has the host {} in the cluster {}", .0.host, .0.name)]
    NoHost(OtherCluster),
}

impl ConnectError {
    pub(crate) fn kind(&self) -> FailureKind {
        match self {
            Self::Unreachable(fault) | Self::Login(fault) => fault.kind,
            Self::OtherName(_)
            | Self::OtherBroker
            | Self::Unproved
            | Self::NoTarget(_)
            | Self::NoHost(_) => FailureKind::NotConfigured,
        }
    }
}

fn late<T>(_elapsed: tokio::time::error::Elapsed) -> Result<T, HttpFault> {
    Err(HttpFault::new(
        FailureKind::Timeout,
        "no AMQP connection in time",
    ))
}

impl Courier {
    /// The courier with the login and the API of another cluster.
    pub(crate) fn of_other(&self, other: &OtherCluster) -> Result<Self, ConnectError> {
        let cluster = self.login.others.target(&other.name)?;
        let host = cluster.inventory.host(&other.host);
        let host = host.ok_or_else(|| ConnectError::NoHost(other.clone()))?;
        let at = ApiAddress::of(&cluster.inventory.api, host);
        Ok(Self {
            login: AmqpLogin::of(cluster, host),
            api: ApiWriter::new(
                at,
                cluster.management.clone(),
                link::way_to(cluster, &host.name),
            ),
        })
    }

    /// Connects as the client `name`. The identity is unknown if only the operator vouches for the address.
    pub(crate) async fn connect(
        &self,
        permit: &Permit,
        (vhost, name): (&VhostName, &str),
        at: &AmqpAddress,
        stand_ins: &Arc<StandIns>,
    ) -> Result<(Connection, Identity), ConnectError> {
        let api = self.api.session(permit).await.ok();
        let witness = Witness::new(api.as_ref(), vhost);
        let password = password(self.login.password.clone())
            .await
            .map_err(ConnectError::Login)?;
        let (relay, cluster) = tokio::join!(timeout(CONNECT, self.reach(at)), witness.cluster());
        let relay = relay
            .unwrap_or_else(late)
            .map_err(ConnectError::Unreachable)?;
        let is_named = self.login.named_host.as_ref() == Some(&at.host);
        let greeting = relay.greeting();
        if let Some(other) = identity::stranger(greeting.as_ref(), cluster.as_ref()) {
            return Err(ConnectError::OtherName(other));
        }
        // A guess gets the password only after it has greeted with the cluster's name.
        if !is_named && (greeting.is_none() || cluster.is_none()) {
            return Err(ConnectError::Unproved);
        }
        // A relay of our own stands between us and a port that is encrypted or forwarded.
        let socket = relay
            .socket_name()
            .filter(|_| !at.with_tls && self.api.way().is_direct());
        let near = relay
            .start(Arc::clone(stand_ins))
            .await
            .map_err(ConnectError::Login)?;
        let uri = AMQPUri {
            scheme: AMQPScheme::AMQP,
            authority: AMQPAuthority {
                userinfo: AMQPUserInfo {
                    username: at.user.clone(),
                    password: password.expose_secret().to_owned(),
                },
                host: near.host,
                port: near.port,
            },
            vhost: vhost.0.raw().to_owned(),
            query: AMQPQueryString::default(),
        };
        let properties =
            witness.marked(ConnectionProperties::default().with_connection_name(name.into()));
        let connection = timeout(CONNECT, log_in(uri, properties)).await;
        let connection = connection
            .unwrap_or_else(late)
            .map_err(ConnectError::Login)?;
        let error = match witness.judge(&connection, socket.as_deref()).await {
            Identity::Same => return Ok((connection, Identity::Same)),
            Identity::Unknown if is_named => return Ok((connection, Identity::Unknown)),
            Identity::Unknown if witness.finds_in_statistics().await => {
                return Ok((connection, Identity::Same));
            }
            Identity::Unknown => ConnectError::Unproved,
            Identity::Different => ConnectError::OtherBroker,
        };
        let _closed = timeout(CLOSE, connection.close(200, "done".into())).await;
        Err(error)
    }

    /// Connects only to see whether `at` belongs to the cluster.
    pub(crate) async fn identify(
        &self,
        permit: &Permit,
        vhost: &VhostName,
        at: &AmqpAddress,
    ) -> Result<(), ConnectError> {
        let (connection, _) = self
            .connect(permit, (vhost, "rmqtop"), at, &Arc::default())
            .await?;
        let _closed = timeout(CLOSE, connection.close(200, "done".into())).await;
        Ok(())
    }

    async fn reach(&self, at: &AmqpAddress) -> Result<Relay, HttpFault> {
        let (way, login) = (self.api.way(), &self.login);
        let to = Endpoint {
            host: at.host.clone(),
            port: at.port,
        };
        let near = if at.with_tls {
            way.once_encrypted(&to, login.ca_file.as_deref(), login.client_cert.as_deref())
                .await
        } else {
            way.once(&to).await
        };
        relay::open(&near?).await
    }
}

async fn log_in(uri: AMQPUri, properties: ConnectionProperties) -> Result<Connection, HttpFault> {
    let user = &uri.authority.userinfo.username;
    let trace = Trace::begin(|| format!("AMQP login of {user} to {}", Shown::new(&uri.vhost)));
    let connection = Connection::connect_uri(uri, properties).await;
    trace.end(connection.as_ref().map(|_| "connected"));
    connection.map_err(|error| HttpFault::new(FailureKind::Refused, error.to_string()))
}

/// Ends soon after the connection has broken. lapin then leaves some requests waiting for ever.
pub(crate) async fn broken(connection: &Connection) {
    while connection.status().connected() {
        sleep(GRACE).await;
    }
    sleep(CLOSE + GRACE).await;
}
