//! Owns the ports of the simulated cluster: management APIs and statistics pages on loopback. Each
//! port accepts, refuses, hangs or is silent, depending on the cluster's state. Handles only HTTP;
//! `api` and `stats` build the responses.

use super::haproxy_stats::{self, Asked};
use super::queues::Listing;
use super::{Answer, Body, Login, Request};
use crate::api;
use crate::faults::{self, Failure};
use crate::stage::Stage;
use crate::world::{Power, Unit, World};
use futures_util::stream;
use http_body_util::combinators::BoxBody;
use http_body_util::{BodyExt, Full, StreamBody};
use hyper::body::{Bytes, Frame, Incoming};
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper::{Method, Response, StatusCode};
use hyper_util::rt::TokioIo;
use std::convert::Infallible;
use std::io;
use std::net::{Ipv4Addr, SocketAddr};
use std::time::Duration;
use tokio::net::{TcpListener, TcpSocket, TcpStream};
use tokio::sync::watch;
use tokio::task::{JoinHandle, JoinSet};
use tokio::time::{sleep, timeout};

/// Interval between two updates of the ports.
const LOOK: Duration = Duration::from_millis(50);
/// The maximum number of connections opened to fill a port's accept queue.
const CLOG: usize = 4;
/// The request body limit, larger than anything rmqtop sends.
const BODY_LIMIT: usize = 1 << 20;

/// The service behind a port, with the index of its host.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Site {
    /// The management API of its broker.
    Api(usize),
    /// The statistics page of its HAProxy.
    Page(usize),
}

/// How a port behaves.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Manner {
    /// It accepts and answers.
    Open,
    /// It refuses connections.
    Shut,
    /// It accepts, but never answers.
    Mute,
    /// It does not respond at all.
    Silent,
}

impl Site {
    fn manner(self, world: &World) -> Manner {
        let (Self::Api(at) | Self::Page(at)) = self;
        let Some(host) = world.host(at) else {
            return Manner::Shut;
        };
        let is_open = match self {
            Self::Api(_) => host.broker.listens(),
            Self::Page(_) => host
                .balancer
                .as_ref()
                .is_some_and(|it| it.unit == Unit::Active),
        };
        let hangs = match self {
            Self::Api(_) => host.broker.hangs,
            Self::Page(_) => host.balancer.as_ref().is_some_and(|it| it.hangs),
        };
        match (host.power, is_open, hangs) {
            (Power::Gone, ..) => Manner::Silent,
            (Power::On, true, true) => Manner::Mute,
            (Power::On, true, false) => Manner::Open,
            (Power::On, false, _) => Manner::Shut,
        }
    }
}

/// A port. On Linux it stays bound while closed, so that no other program can take it. On macOS a bound port without a
/// listener is silent, and only a free one refuses.
#[derive(Debug)]
pub(crate) struct Gate {
    site: Site,
    at: SocketAddr,
    _ours: Option<TcpSocket>,
    state: PortState,
}

#[derive(Debug)]
enum PortState {
    Shut,
    Listening(JoinHandle<()>),
    Bound {
        _socket: TcpSocket,
    },
    /// Its accept queue is full, so no further connection succeeds.
    Clogged {
        _listener: TcpListener,
        _waiting: Vec<TcpStream>,
    },
}

impl Gate {
    /// Binds a free loopback port, initially closed.
    ///
    /// # Errors
    ///
    /// If no port is free.
    pub(crate) fn new(site: Site) -> io::Result<Self> {
        let ours = socket(SocketAddr::from((Ipv4Addr::LOCALHOST, 0)))?;
        Ok(Self {
            site,
            at: ours.local_addr()?,
            _ours: cfg!(target_os = "linux").then_some(ours),
            state: PortState::Shut,
        })
    }

    /// The port number.
    pub(crate) fn port(&self) -> u16 {
        self.at.port()
    }

    /// Changes its behaviour to match the cluster.
    pub(crate) async fn follow(&mut self, stage: &Stage) {
        let manner = stage.with(|world| self.site.manner(world));
        match (manner, &self.state) {
            (Manner::Open | Manner::Mute, PortState::Listening(_))
            | (Manner::Shut, PortState::Shut)
            | (Manner::Silent, PortState::Clogged { .. } | PortState::Bound { .. }) => return,
            _ => self.shut(),
        }
        self.state = match manner {
            Manner::Shut => PortState::Shut,
            Manner::Open | Manner::Mute => {
                match socket(self.at).and_then(|socket| socket.listen(128)) {
                    Ok(listener) => PortState::Listening(tokio::spawn(accept(
                        listener,
                        self.site,
                        stage.clone(),
                    ))),
                    // The next update tries again.
                    Err(_busy) => PortState::Shut,
                }
            }
            Manner::Silent if !cfg!(target_os = "linux") => socket(self.at)
                .map_or(PortState::Shut, |socket| PortState::Bound {
                    _socket: socket,
                }),
            Manner::Silent => match socket(self.at).and_then(|socket| socket.listen(0)) {
                Ok(listener) => PortState::Clogged {
                    _waiting: clog(self.at).await,
                    _listener: listener,
                },
                Err(_busy) => PortState::Shut,
            },
        };
    }

    fn shut(&mut self) {
        if let PortState::Listening(task) = &self.state {
            task.abort();
        }
        self.state = PortState::Shut;
    }
}

impl Drop for Gate {
    fn drop(&mut self) {
        self.shut();
    }
}

fn socket(at: SocketAddr) -> io::Result<TcpSocket> {
    let socket = TcpSocket::new_v4()?;
    socket.set_reuseaddr(true)?;
    // On other systems only this option allows a second socket on the port.
    #[cfg(not(target_os = "linux"))]
    socket.set_reuseport(true)?;
    socket.bind(at)?;
    Ok(socket)
}

/// Fills the accept queue of a port, so that further connections get no answer.
async fn clog(at: SocketAddr) -> Vec<TcpStream> {
    let mut waiting = Vec::new();
    for _ in 0..CLOG {
        match timeout(LOOK, TcpStream::connect(at)).await {
            Ok(Ok(stream)) => waiting.push(stream),
            Ok(Err(_)) | Err(_) => break,
        }
    }
    waiting
}

/// Keeps all ports in sync with the cluster until aborted, and counts the update rounds.
pub(crate) async fn keep(mut gates: Vec<Gate>, stage: Stage, rounds: watch::Sender<u64>) {
    loop {
        for gate in &mut gates {
            gate.follow(&stage).await;
        }
        rounds.send_modify(|count| *count += 1);
        sleep(LOOK).await;
    }
}

/// Accepts connections; they are dropped when the port closes.
async fn accept(listener: TcpListener, site: Site, stage: Stage) {
    let mut open = JoinSet::new();
    loop {
        let Ok((stream, _)) = listener.accept().await else {
            sleep(LOOK).await;
            continue;
        };
        while open.try_join_next().is_some() {}
        if stage.faults().is_active() {
            // A sweep makes so many connections that those in TIME_WAIT would use up the ports.
            drop(stream.set_zero_linger());
        }
        let stage = stage.clone();
        open.spawn(async move {
            let service = service_fn(|request| serve(request, site, stage.clone()));
            let served = http1::Builder::new().serve_connection(TokioIo::new(stream), service);
            // Ignore clients that disconnect early.
            drop(served.await);
        });
    }
}

type Sent = Response<BoxBody<Bytes, Infallible>>;

async fn serve(request: hyper::Request<Incoming>, site: Site, stage: Stage) -> io::Result<Sent> {
    let (head, body) = request.into_parts();
    let body = http_body_util::Limited::new(body, BODY_LIMIT)
        .collect()
        .await;
    let body = body.map_or_default(http_body_util::Collected::to_bytes);
    match stage.with(|world| site.manner(world)) {
        Manner::Open => {}
        Manner::Mute | Manner::Silent => std::future::pending().await,
        Manner::Shut => return Err(io::ErrorKind::ConnectionReset.into()),
    }
    let login = head
        .headers
        .get("authorization")
        .and_then(|value| value.to_str().ok());
    let body = String::from_utf8_lossy(&body);
    let uri = &head.uri;
    let (at, sent) = match site {
        Site::Page(at) => {
            let text = stage.with(|world| haproxy_stats::page(world, at, Asked::Page));
            let status = if text.is_some() { 200 } else { 503 };
            (at, whole(status, text.unwrap_or_default()))
        }
        Site::Api(at) => {
            let path = uri.path().strip_prefix("/api/").unwrap_or_default();
            while !api::is_own_word(path) && stage.with(|world| world.is_held_up(at)) {
                sleep(LOOK).await;
            }
            let request = Request {
                method: head.method.as_str(),
                path,
                query: uri.query().unwrap_or_default(),
                login: login.map_or(Login::Wrong, check),
                body: &body,
            };
            let Answer { status, body } = stage.with(|world| api::answer(world, at, request));
            match body {
                Body::Whole(text) => (at, whole(status, text)),
                Body::Queues(listing) => (at, listed(listing, stage.clone())),
            }
        }
    };
    if head.method == Method::GET && stage.faults().is_active() {
        return Ok(subject_to_faults(sent, &format!("GET {uri}"), at, &stage).await);
    }
    Ok(sent)
}

/// What becomes of the answer to `reading` on host `at`.
async fn subject_to_faults(sent: Sent, reading: &str, at: usize, stage: &Stage) -> Sent {
    let status = sent.status().as_u16();
    let Ok(body) = sent.into_body().collect().await;
    let text = String::from_utf8_lossy(&body.to_bytes()).into_owned();
    match stage.faults().meet(reading, at, &text) {
        None => whole(status, text),
        Some(Failure::Error) => whole(503, String::new()),
        Some(Failure::Timeout) => std::future::pending().await,
        Some(Failure::Cut) => whole(status, faults::first_half(text)),
        Some(Failure::BadRows) => whole(status, faults::with_bad_rows(text)),
    }
}

/// Checks for the demo's credentials, `demo` with password `guest`, in Base64 (RFC 7617).
fn check(header: &str) -> Login {
    const EXPECTED: &str = "Basic ZGVtbzpndWVzdA==";
    if header == EXPECTED {
        Login::Right
    } else {
        Login::Wrong
    }
}

fn whole(status: u16, text: String) -> Sent {
    let mut sent = Response::new(Full::new(Bytes::from(text)).boxed());
    *sent.status_mut() = StatusCode::from_u16(status).unwrap_or(StatusCode::INTERNAL_SERVER_ERROR);
    sent
}

/// Streams a listing as it is generated.
fn listed(listing: Listing, stage: Stage) -> Sent {
    let pieces = stream::unfold(Some(0), move |next| {
        let piece = next.map(|from| stage.with(|world| listing.piece(world, from)));
        async move {
            let (text, next) = piece?;
            Some((Ok(Frame::data(Bytes::from(text))), next))
        }
    });
    Response::new(BodyExt::boxed(StreamBody::new(pieces)))
}
