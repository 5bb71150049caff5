//! Owns the way from a broker's URL to its management API. The places that a URL leaves open are
//! tried without a login, so that no other server gets the password.

use super::api::{self, ApiAccess, LIMIT, advice, base};
use super::target::ApiTarget;
use super::url::BrokerUrl;
use crate::config::path_prefix;
use crate::model::observation::FailureKind;
use crate::model::text::Shown;
use crate::remote::{http, trace};
use futures_util::StreamExt;
use futures_util::stream::FuturesOrdered;
use reqwest::header::{HeaderName, LOCATION, WWW_AUTHENTICATE};
use std::time::Duration;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;

/// How long a port may take to show what it speaks.
const GREETING_LIMIT: Duration = Duration::from_secs(3);
const AMQP_HEADER: &[u8] = b"AMQP\x00\x00\x09\x01";

/// Why a URL leads to no management API.
#[derive(Debug, thiserror::Error)]
pub enum LocateError {
    #[error(
        "{port} is the AMQP port of {host}; give the port of the management API, usually 15672, or \
         begin the URL with amqp:// or amqps://"
    )]
    AmqpPort { host: String, port: u16 },
    #[error(
        "{port} is the SSH port of {host}; give the URL of the management API, or run `rmqtop init \
         ssh://USER@{host}:{port}`"
    )]
    SshPort { host: String, port: u16 },
    #[error(
        "no management API was found; give the URL at which a browser shows RabbitMQ's management \
         UI (the plugin rabbitmq_management)\n  {}", .0.join("\n  ")
    )]
    Nowhere(Vec<String>),
    #[error(
        "{api} may belong to another broker than the AMQP port {port}; give the URL of the \
         management API with --url, and this one with --amqp-url"
    )]
    OtherBroker { api: String, port: u16 },
}

/// The first of the URL's candidates at which a management API answers.
pub async fn locate(url: &BrokerUrl, access: &ApiAccess) -> Result<ApiTarget, LocateError> {
    let candidates = url.candidates().into_iter().enumerate();
    let tried = candidates.map(|(rank, target)| {
        let is_web = url.protocol.is_some() && url.amqp_port().is_none();
        let is_named = is_web && (rank == 0 || url.port.is_some());
        let origin = if is_named {
            Origin::Named
        } else {
            Origin::Guessed
        };
        try_at(target, origin, access)
    });
    let (mut tried, mut faults) = (tried.collect::<FuturesOrdered<_>>(), Vec::new());
    while let Some(answer) = tried.next().await {
        match answer {
            Ok(target) => return Ok(target),
            Err(fault) => faults.push(fault),
        }
    }
    let Some(port) = url.port.filter(|_| url.amqp_port().is_none()) else {
        return Err(LocateError::Nowhere(faults));
    };
    let host = url.host.clone();
    // A broker answers any other protocol's header with its own.
    let greeting = if url.is_tls() {
        Vec::new()
    } else {
        greeting(&host, port, b"HEAD / HTTP/1.0\r\n\r\n").await
    };
    Err(if greeting.starts_with(b"SSH-") {
        LocateError::SshPort { host, port }
    } else if greeting.starts_with(b"AMQP") || matches!(port, 5671 | 5672) {
        LocateError::AmqpPort { host, port }
    } else {
        LocateError::Nowhere(faults)
    })
}

/// Checks that an API that was found for an unusual AMQP port is that of the same broker, because a
/// machine may run several. A failed login is left to the requests that follow.
pub async fn confirm(
    url: &BrokerUrl,
    target: &ApiTarget,
    access: &ApiAccess,
) -> Result<(), LocateError> {
    let is_doubtful =
        |port: &u16| !matches!(port, 5671 | 5672) && url.paired_port() != Some(target.port);
    let Some(port) = url.amqp_port().filter(is_doubtful) else {
        return Ok(());
    };
    let Some((name, ports)) = api::identity(target, access).await else {
        return Ok(());
    };
    if ports.contains(&port) {
        return Ok(());
    }
    // Behind a proxy the port is another one, but `connection.start` names the cluster.
    if let (false, Ok(length)) = (url.is_tls(), u32::try_from(name.len())) {
        let field = [b"cluster_nameS", &length.to_be_bytes()[..], name.as_bytes()].concat();
        let start = greeting(&url.host, port, AMQP_HEADER).await;
        if memchr::memmem::find(&start, &field).is_some() {
            return Ok(());
        }
    }
    let api = base(target);
    Err(LocateError::OtherBroker { api, port })
}

/// Who chose a place.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Origin {
    /// The operator. A proxy there may ask for the login in its own way.
    Named,
    /// rmqtop, so the server must say that it is RabbitMQ.
    Guessed,
}

async fn try_at(
    mut target: ApiTarget,
    origin: Origin,
    access: &ApiAccess,
) -> Result<ApiTarget, String> {
    let root = format!("{}://{}:{}", target.scheme(), target.host, target.port);
    let client = http::client(&access.trust(target.scheme()), None);
    let client = client.map_err(|fault| format!("{root}: {}", fault.words))?;
    let get = async |path: String| {
        let asked = client.get(format!("{root}{path}")).timeout(LIMIT);
        trace::send(asked).await.map_err(|error| {
            let (kind, words) = http::explain(&error, LIMIT);
            let is_plain = root.starts_with("http:") && kind == FailureKind::Lost;
            let tls = if is_plain {
                "; does it need https?"
            } else {
                ""
            };
            format!("{root}: {words}{}{tls}", advice(kind, &words))
        })
    };
    let header = |answer: &reqwest::Response, name: HeaderName| {
        let value = answer.headers().get(name).and_then(|it| it.to_str().ok());
        value.unwrap_or_default().to_owned()
    };
    // The broker logs every other request of its API that has no login.
    let mut answer = get(format!("{}/api/index.html", target.prefix)).await?;
    if answer.status() == 404 && target.prefix.is_empty() {
        // A broker with `management.path_prefix` redirects from its root to the prefix.
        let moved = header(&get("/".to_owned()).await?, LOCATION);
        if moved.starts_with('/') {
            target.prefix = path_prefix(&moved);
            answer = get(format!("{}/api/index.html", target.prefix)).await?;
        }
    }
    if is_api_reference(&mut answer).await {
        return Ok(target);
    }
    // A proxy may pass only the API itself.
    if answer.status() != 401 {
        answer = get(format!("{}/api/whoami", target.prefix)).await?;
    }
    let (status, at) = (answer.status().as_u16(), base(&target));
    match status {
        404 => Err(format!(
            "{at}: status 404; the URL's path must be the broker's management.path_prefix, if it has one"
        )),
        300..=399 => {
            let moved = header(&answer, LOCATION);
            Err(format!("{at}: it redirects to {}", Shown::new(&moved)))
        }
        _ if origin == Origin::Named => Ok(target),
        401 if header(&answer, WWW_AUTHENTICATE).contains("RabbitMQ") => Ok(target),
        _ => Err(format!("{at}: status {status}, and no sign of RabbitMQ")),
    }
}

/// Reads no further than the title.
async fn is_api_reference(answer: &mut reqwest::Response) -> bool {
    let mut head = Vec::new();
    while answer.status() == 200
        && head.len() < 1024
        && let Ok(Some(chunk)) = answer.chunk().await
    {
        head.extend(chunk);
    }
    memchr::memmem::find(&head, b"<title>RabbitMQ Management").is_some()
}

/// What a port first answers to `hello`; nothing if it does not.
async fn greeting(host: &str, port: u16, hello: &[u8]) -> Vec<u8> {
    let talk = async {
        let mut stream = TcpStream::connect((host, port)).await.ok()?;
        stream.write_all(hello).await.ok()?;
        let mut answer = Vec::with_capacity(4096);
        stream.read_buf(&mut answer).await.ok()?;
        Some(answer)
    };
    let answer = tokio::time::timeout(GREETING_LIMIT, talk).await;
    answer.ok().flatten().unwrap_or_default()
}
