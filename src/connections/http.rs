//! Owns what all HTTP clients of the program share: how they are built, and what their errors mean.
//! Sends nothing; other modules decide what may be sent.

pub(crate) mod haproxy_page;
pub mod identity;
pub(crate) mod management;
pub mod reverse_proxy;
pub(crate) mod totals;

use crate::config::secret::SecretSource;
use crate::config::{Management, Scheme};
use crate::link::outcome::RemoteError;
use crate::tls;
use crate::way::{Endpoint, Way};
use reqwest::{Certificate, Identity, RequestBuilder, Response};
use rmqtop_model::FailureKind;
use rmqtop_model::SourceFailure;
use rmqtop_model::input::{self, FILE_MB};
use secrecy::{ExposeSecret, SecretString};
use std::error::Error as _;
use std::io;
use std::path::{Path, PathBuf};
use std::time::Duration;

/// The time limit for opening a connection.
pub const CONNECT_LIMIT: Duration = Duration::from_secs(3);
/// How long sent bytes may stay unacknowledged by the other host's kernel. This distinguishes a
/// dead host from a slow broker within seconds.
#[cfg(target_os = "linux")]
const UNACKNOWLEDGED_LIMIT: Duration = Duration::from_secs(3);

/// The largest reply of a management API, in bytes. 100,000 queues with statistics are about 60 MB.
pub const REPLY_LIMIT: usize = 128 << 20;

/// Why a client cannot be built, has no password, or gets no connection.
#[derive(Debug, Clone)]
pub struct HttpFault {
    pub kind: FailureKind,
    /// A lower-case message fragment that names its subject.
    pub words: String,
}

impl HttpFault {
    pub(crate) fn new(kind: FailureKind, words: impl Into<String>) -> Self {
        Self {
            kind,
            words: words.into(),
        }
    }
}

impl From<RemoteError> for HttpFault {
    fn from(error: RemoteError) -> Self {
        Self::new(error.kind, error.to_string())
    }
}

/// Which CAs to trust, and which client certificate to present.
#[derive(Debug, Clone)]
pub struct Trust {
    pub scheme: Scheme,
    /// The certificate of a private CA, in PEM format; if set, no other is trusted.
    pub ca_file: Option<PathBuf>,
    /// A client certificate with its key, PEM.
    pub client_cert: Option<PathBuf>,
}

impl Trust {
    /// The trust for the statistics page at `url`.
    pub fn of_page(url: &str, ca_file: Option<PathBuf>) -> Self {
        let is_encrypted = url.starts_with("https://");
        Self {
            scheme: if is_encrypted {
                Scheme::Https
            } else {
                Scheme::Http
            },
            ca_file,
            client_cert: None,
        }
    }
}

impl From<&Management> for Trust {
    fn from(management: &Management) -> Self {
        Self {
            scheme: management.scheme,
            ca_file: management.ca_file.clone(),
            client_cert: management.client_cert.clone(),
        }
    }
}

/// Builds a client that follows no redirects and uses no proxy. If `socket` is given, all
/// connections go through it, but host names and certificate checks still follow the URL. Reads
/// files, so it must run on a blocking thread.
pub fn client(trust: &Trust, socket: Option<&Path>) -> Result<reqwest::Client, HttpFault> {
    // Installing the provider a second time fails, which is fine.
    let _installed = tls::crypto_provider().install_default();
    let mut builder = reqwest::Client::builder()
        .no_proxy()
        .redirect(reqwest::redirect::Policy::none())
        .connect_timeout(CONNECT_LIMIT)
        .pool_idle_timeout(Duration::from_secs(50))
        .user_agent(concat!("rmqtop/", env!("CARGO_PKG_VERSION")));
    // On other systems, only the request's time limit ends a silent connection.
    #[cfg(target_os = "linux")]
    {
        builder = builder.tcp_user_timeout(UNACKNOWLEDGED_LIMIT);
    }
    if let Some(socket) = socket {
        builder = builder.unix_socket(socket);
    }
    if let Some(file) = &trust.ca_file {
        let pem = read(file)?;
        let certificates = Certificate::from_pem_bundle(&pem).map_err(|error| {
            let text = format!("{}: not a PEM certificate: {error}", file.display());
            HttpFault::new(FailureKind::Local, text)
        })?;
        builder = builder.tls_certs_only(certificates);
    } else if trust.scheme == Scheme::Http {
        // Plain HTTP needs no CA certificates, so it must work on a host that has none.
        builder = builder.tls_certs_only(Vec::new());
    }
    if let Some(file) = &trust.client_cert {
        let identity = Identity::from_pem(&read(file)?).map_err(|error| {
            let text = format!(
                "{}: not a PEM certificate with key: {error}",
                file.display()
            );
            HttpFault::new(FailureKind::Local, text)
        })?;
        builder = builder.identity(identity);
    }
    builder.build().map_err(|error| {
        let text = format!(
            "the HTTP client could not be created: {}",
            innermost(&error)
        );
        HttpFault::new(FailureKind::Tls, text)
    })
}

/// A client for a request that changes something at `url`. A forwarded connection is accepted even if
/// nothing listens behind it, and a request that is cut off may have arrived; so the host tests the port
/// first.
pub(crate) async fn writer(
    trust: Trust,
    url: &str,
    way: &Way,
) -> Result<reqwest::Client, HttpFault> {
    let socket = match Endpoint::of(url) {
        Some(to) if !way.is_direct() => {
            way.knock(&to).await?;
            way.socket(&to).await?
        }
        Some(_) | None => None,
    };
    let made = tokio::task::spawn_blocking(move || client(&trust, socket.as_deref())).await;
    let words = "the HTTP client could not be created";
    made.map_err(|_ended| HttpFault::new(FailureKind::Local, words))?
}

/// Leaves a connection in the client's pool for a later request, which then takes one round trip instead of two.
/// `root` is the URL of the management UI, whose icon needs no login and causes no log entry.
pub async fn open_connection(client: reqwest::Client, root: String) {
    // The icon itself would take several round trips.
    let request = client
        .get(format!("{root}/favicon.ico"))
        .header("if-none-match", "*");
    // A failure is left to the requests that matter.
    if let Ok(reply) = request.timeout(CONNECT_LIMIT).send().await {
        let _empty = text(reply, CONNECT_LIMIT).await;
    }
}

/// Adds authentication to the request. `secret` comes from `source`: either the password of `user`,
/// or a token, which identifies the user.
pub fn logged_in(
    request: RequestBuilder,
    user: &str,
    source: &SecretSource,
    secret: &SecretString,
) -> RequestBuilder {
    if source.is_token() {
        request.bearer_auth(secret.expose_secret())
    } else {
        request.basic_auth(user, Some(secret.expose_secret()))
    }
}

/// The body of a reply, up to `REPLY_LIMIT`. `limit` is the time that its request was given.
pub async fn text(mut reply: Response, limit: Duration) -> Result<String, HttpFault> {
    let lost = |error| {
        let (kind, words) = explain(&error, limit);
        HttpFault::new(kind, words)
    };
    let mut body = Vec::new();
    while let Some(chunk) = reply.chunk().await.map_err(lost)? {
        if body.len() + chunk.len() > REPLY_LIMIT {
            let words = format!("the reply exceeds the limit of {} MiB", REPLY_LIMIT >> 20);
            return Err(HttpFault::new(FailureKind::TooLarge, words));
        }
        body.extend_from_slice(&chunk);
    }
    Ok(String::from_utf8(body)
        .unwrap_or_else(|error| String::from_utf8_lossy(error.as_bytes()).into_owned()))
}

fn read(file: &Path) -> Result<Vec<u8>, HttpFault> {
    input::read(file, FILE_MB)
        .map(|it| it.text.into_bytes())
        .map_err(|error| {
            let text = format!("cannot read {}: {error}", file.display());
            HttpFault::new(FailureKind::Local, text)
        })
}

fn causes(error: &reqwest::Error) -> impl Iterator<Item = &(dyn std::error::Error + 'static)> {
    std::iter::successors(error.source(), |cause| (*cause).source())
}

pub(crate) fn innermost(error: &reqwest::Error) -> String {
    causes(error)
        .last()
        .map_or_else(|| error.to_string(), ToString::to_string)
}

/// What the causes of an error mean, if they are known.
pub fn classify_causes(error: &reqwest::Error) -> Option<(FailureKind, String)> {
    if let Some(tls) = causes(error).find_map(|cause| cause.downcast_ref::<rustls::Error>()) {
        return Some((FailureKind::Tls, format!("TLS failed: {tls}")));
    }
    causes(error)
        .filter_map(|cause| cause.downcast_ref::<io::Error>())
        .find_map(classify_io)
}

/// Why a request got no answer within `limit`.
pub fn explain(error: &reqwest::Error, limit: Duration) -> (FailureKind, String) {
    if let Some(found) = classify_causes(error) {
        return found;
    }
    if error.is_timeout() {
        let words = if error.is_connect() {
            format!("no connection within {} s", CONNECT_LIMIT.as_secs())
        } else {
            format!("no complete answer within {} s", limit.as_secs_f32())
        };
        return (FailureKind::Timeout, words);
    }
    if error.is_builder() {
        return (
            FailureKind::Local,
            format!("not a usable URL: {}", innermost(error)),
        );
    }
    if error.is_connect() {
        // The only remaining cause of a connect error is name resolution.
        return (FailureKind::Unreachable, innermost(error));
    }
    let words = format!("the response was cut off: {}", innermost(error));
    (FailureKind::Lost, words)
}

pub fn classify_io(error: &io::Error) -> Option<(FailureKind, String)> {
    // A failed handshake arrives as an error of the connection, wrapped one or more times.
    if let Some(inner) = error.get_ref() {
        if let Some(tls) = inner.downcast_ref::<rustls::Error>() {
            return Some((FailureKind::Tls, format!("TLS failed: {tls}")));
        }
        if let Some(found) = inner.downcast_ref::<io::Error>().and_then(classify_io) {
            return Some(found);
        }
    }
    let kind = io_kind(error)?;
    let words = if kind == FailureKind::Refused {
        "connection refused"
    } else if kind == FailureKind::Unreachable {
        "no route to the host"
    } else if kind == FailureKind::Timeout {
        "the host does not answer"
    } else {
        "the response was cut off: the connection was closed"
    };
    Some((kind, words.to_owned()))
}

/// Classifies a network error; `None` for an unknown one.
pub(crate) fn io_kind(error: &io::Error) -> Option<FailureKind> {
    use std::io::ErrorKind as Io;
    let kinds = [
        (Io::ConnectionRefused, FailureKind::Refused),
        (Io::HostUnreachable, FailureKind::Unreachable),
        (Io::NetworkUnreachable, FailureKind::Unreachable),
        (Io::TimedOut, FailureKind::Timeout),
        (Io::ConnectionReset, FailureKind::Lost),
        (Io::ConnectionAborted, FailureKind::Lost),
        (Io::BrokenPipe, FailureKind::Lost),
        (Io::UnexpectedEof, FailureKind::Lost),
    ];
    let found = kinds.iter().find(|(io, _)| *io == error.kind());
    found.map(|(_, kind)| *kind)
}

impl From<HttpFault> for SourceFailure {
    fn from(fault: HttpFault) -> Self {
        Self::new(fault.kind, fault.words)
    }
}
